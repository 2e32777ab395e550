package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dems/test/internal/release"
)

// The figures of a version of DEMS.
const (
	idleShare   figure = "idle, % of a core"
	singleTime  figure = "one booking on an idle cluster, ms"
	readRate    figure = "verified reads/s"
	bookingRate figure = "bookings/s"
	bookingP99  figure = "their p99 in ms"
	streamRate  figure = "one stream, bookings/s"
	farSingle   figure = "far: one booking, ms"
	farPaced    figure = "far: p50 at 2,000 bookings/s, ms"
	farRate     figure = "far: 400 connections, bookings/s"
	killPause   figure = "leader killed, pause in ms"
)

const (
	farConnections, farPace = "400", "2000"
	// farEvents are few, because making them takes round trips.
	farEvents = "100"
)

// parts are what -only can choose, in the order of their measurement.
var parts = []string{"idle", "single", "reads", "bookings", "stream", "far", "kills"}

// runAgainst measures the working tree and another commit in turns.
func runAgainst(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	versions, err := bothVersions(ctx, s, dir, stderr)
	if err != nil {
		return err
	}

	turns, err := inTurns(s.rounds, stderr, func(side int, f figures) error {
		return versions[side].figures(ctx, filepath.Join(dir, "clusters"), f)
	})
	if err != nil {
		return err
	}
	return writeVersions(stdout, s.against, turns)
}

// bothVersions returns the programs of the working tree and of the other commit. The load generator shares the
// processors with the servers, so it has to be the same for both. The older one can speak to both.
func bothVersions(ctx context.Context, s settings, dir string, stderr io.Writer) ([]*programs, error) {
	tree, err := treePrograms(ctx, s, dir, stderr)
	if err != nil {
		return nil, err
	}
	other, err := commitPrograms(ctx, s, dir, stderr)
	if err != nil {
		return nil, err
	}

	tree.generator = other.generator
	if other.streamer != "" {
		tree.streamer = other.streamer
	}
	return []*programs{tree, other}, nil
}

// commitPrograms returns the programs of the other commit. It builds them in dir unless -against-bin has them.
func commitPrograms(ctx context.Context, s settings, dir string, stderr io.Writer) (*programs, error) {
	if s.againstBin != "" {
		return builtPrograms(ctx, s, s.againstBin, stderr)
	}

	source := filepath.Join(dir, "source")
	if err := checkOut(ctx, s.against, source); err != nil {
		return nil, err
	}
	hash, err := exec.CommandContext(ctx, "git", "-C", source, "rev-parse", "HEAD").Output()
	if err != nil {
		return nil, fmt.Errorf("find the hash of %s: %w", s.against, err)
	}
	return buildPrograms(ctx, s, source, filepath.Join(dir, "other"), releaseEnvironment(string(hash)), stderr)
}

// releaseEnvironment returns the variable that selects a release's version of Go, or nil if hash is not that of a release.
func releaseEnvironment(hash string) []string {
	for _, r := range release.All {
		if strings.HasPrefix(hash, r.Commit) {
			return []string{r.Toolchain()}
		}
	}
	return nil
}

// checkOut puts the files of a commit into a new folder.
func checkOut(ctx context.Context, commit, dir string) error {
	for _, args := range [][]string{
		{"clone", "--shared", "--no-checkout", workingTree, dir}, {"-C", dir, "switch", "--detach", commit},
	} {
		if output, err := exec.CommandContext(ctx, "git", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("check out %s: %w: %s", commit, err, output)
		}
	}
	return nil
}

// figures measures fresh clusters in a folder, and removes it.
func (p *programs) figures(ctx context.Context, dir string, f figures) (err error) {
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	if slices.ContainsFunc(parts[:slices.Index(parts, "far")], p.measures) {
		data := filepath.Join(dir, "near")
		err := p.withDEMS(ctx, data, members, func(url string) error { return p.nearFigures(ctx, data, url, f) })
		if err != nil {
			return err
		}
	}

	if p.measures("far") {
		err := p.withDEMS(ctx, filepath.Join(dir, "far"), members, func(url string) error {
			return p.separate(ctx, url, func() error { return p.farFigures(ctx, url, f) })
		})
		if err != nil {
			return err
		}
	}

	if p.measures("kills") && p.kills > 0 {
		killed, err := p.drill(ctx, dir)
		if err != nil {
			return err
		}
		f[killPause] = median(killed.Pauses, func(pause float64) float64 { return pause })
	}
	return nil
}

// nearFigures measures a cluster without delays. The loads that store most come last, so that both versions
// begin each with the same state.
func (p *programs) nearFigures(ctx context.Context, dataDir, url string, f figures) (err error) {
	if err := awaitQuiet(ctx, dataDir); err != nil {
		return err
	}
	if p.measures("idle") {
		if f[idleShare], err = idleCost(ctx, dataDir, p.duration); err != nil {
			return err
		}
	}

	if p.measures("single") {
		got, err := p.benchSingle(ctx, url)
		if err != nil {
			return err
		}
		f[singleTime] = got.Latency.P50
	}

	events := strconv.Itoa(p.events)
	if p.measures("reads") {
		got, err := p.bench(ctx, url, "--keep", "--events", events, "--mix", "read")
		if err != nil {
			return err
		}
		f[readRate] = got.Rate
	}

	standsInForStream := p.measures("stream") && p.streamer == ""
	if p.measures("bookings") || standsInForStream {
		got, err := p.bench(ctx, url, "--keep", "--events", events)
		if err != nil {
			return err
		}
		f[bookingRate], f[bookingP99] = got.Rate, got.Latency.P99
	}

	if p.measures("stream") && p.streamer != "" {
		got, err := p.benchStream(ctx, url, "--keep", "--events", events)
		if err != nil {
			return err
		}
		f[streamRate] = got.Rate
	}
	return nil
}

// farFigures measures a cluster whose nodes are far apart. The paced load is an open loop: a booking that finds no
// connection free is measured from when it was due.
func (p *programs) farFigures(ctx context.Context, url string, f figures) error {
	single, err := p.benchSingle(ctx, url)
	if err != nil {
		return err
	}

	many := []string{"--keep", "--events", farEvents, "--connections", farConnections}
	paced, err := p.bench(ctx, url, append(many, "--rate", farPace)...)
	if err != nil {
		return err
	}
	full, err := p.bench(ctx, url, append(many, "--customers", strconv.Itoa(allCustomers))...)
	if err != nil {
		return err
	}

	f[farSingle] = single.Latency.P50
	f[farPaced] = paced.Latency.P50
	f[farRate] = full.Rate
	return p.checkFar(single.Latency.P50)
}

// writeVersions prints the working tree beside a commit.
func writeVersions(w io.Writer, commit string, turns []turn) error {
	rows := alike(farSingle, farRate, farPaced, bookingRate, bookingP99, streamRate)
	if _, streams := turns[0][1][streamRate]; !streams {
		rows = append(rows, pairing{"one stream, beside the commit's bookings/s", streamRate, bookingRate})
	}
	rows = append(rows, alike(singleTime, readRate, idleShare, killPause)...)
	return writeTurns(w, "this tree", commit, turns, rows)
}
