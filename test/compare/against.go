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
	"text/tabwriter"
)

// figures are the measurements of one version of DEMS in one round.
type figures struct {
	idle            float64 // percent of one core
	bookings, reads float64 // per second
	p99             float64 // of these bookings, in milliseconds
	single          float64 // a booking on an idle cluster, the median in milliseconds
	stream          float64 // bookings per second in one batch stream; only of the working tree
	pause           float64 // of writes after the leader's death, the median in milliseconds
}

// turn is one round: the figures of the working tree and of the other commit.
type turn [2]figures

// runAgainst measures the working tree and another commit in turns. They alternate in going first.
func runAgainst(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	tree, err := treePrograms(ctx, s, dir, stderr)
	if err != nil {
		return err
	}
	other, err := commitPrograms(ctx, s, dir, stderr)
	if err != nil {
		return err
	}

	versions, turns := []*programs{tree, other}, make([]turn, s.rounds)
	for round := range turns {
		fmt.Fprintf(stderr, "round %d of %d\n", round+1, s.rounds)
		for _, version := range []int{round % 2, 1 - round%2} {
			measured, err := versions[version].figures(ctx, other, filepath.Join(dir, "clusters"))
			if err != nil {
				return err
			}
			turns[round][version] = measured
		}
	}
	return writeTurns(stdout, s.against, turns)
}

// commitPrograms returns the programs of the other commit. It builds them in dir unless -against-bin has them.
func commitPrograms(ctx context.Context, s settings, dir string, stderr io.Writer) (*programs, error) {
	if s.againstBin != "" {
		return builtPrograms(s, s.againstBin, stderr)
	}

	source := filepath.Join(dir, "source")
	if err := checkOut(ctx, s.against, source); err != nil {
		return nil, err
	}
	return buildPrograms(ctx, s, source, filepath.Join(dir, "other"), stderr)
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

// figures measures fresh clusters in a folder, and removes it. The load comes from the demsctl of
// generator. It shares the processors with the servers, so it has to be the same for both versions.
// The older one can speak to both.
func (p *programs) figures(ctx context.Context, generator *programs, dir string) (f figures, err error) {
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	data := filepath.Join(dir, "load")
	err = p.withDEMS(ctx, data, members, func(url string) (err error) {
		f, err = p.loadFigures(ctx, generator, data, url)
		return err
	})
	if err != nil || p.kills == 0 {
		return f, err
	}

	killed, err := p.drill(ctx, dir)
	if err != nil {
		return f, err
	}
	f.pause = median(killed.Pauses, func(pause float64) float64 { return pause })
	return f, nil
}

// loadFigures measures all but the pause. The loads that store most come last, so that both versions
// begin each with the same state.
func (p *programs) loadFigures(ctx context.Context, generator *programs, dataDir, url string) (f figures, err error) {
	if err := awaitQuiet(ctx, dataDir); err != nil {
		return f, err
	}
	if f.idle, err = idleCost(ctx, dataDir, p.duration); err != nil {
		return f, err
	}

	single, err := generator.benchSingle(ctx, url)
	if err != nil {
		return f, err
	}
	events := strconv.Itoa(p.events)
	reads, err := generator.bench(ctx, url, "--keep", "--events", events, "--mix", "read")
	if err != nil {
		return f, err
	}
	bookings, err := generator.bench(ctx, url, "--keep", "--events", events)
	if err != nil {
		return f, err
	}
	f.single, f.reads, f.bookings, f.p99 = single.Latency.P50, reads.Rate, bookings.Rate, bookings.Latency.P99

	if p == generator {
		return f, nil // the commit may have no batch streams
	}
	stream, err := p.benchStream(ctx, url, "--keep", "--events", events)
	f.stream = stream.Rate
	return f, err
}

// writeTurns prints medians. The range of the ratios within a round shows the noise.
func writeTurns(w io.Writer, commit string, turns []turn) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\tthis tree\t%s\tratio\trange\n", commit)

	beside := func(name string, ofTree, ofCommit func(figures) float64) {
		var ratios []float64
		for _, t := range turns {
			ratios = append(ratios, ofTree(t[0])/ofCommit(t[1]))
		}
		fmt.Fprintf(table, "%s\t%.1f\t%.1f\t%.2f\t%.2f to %.2f\n", name,
			median(turns, func(t turn) float64 { return ofTree(t[0]) }),
			median(turns, func(t turn) float64 { return ofCommit(t[1]) }),
			median(ratios, func(ratio float64) float64 { return ratio }), slices.Min(ratios), slices.Max(ratios))
	}
	row := func(name string, of func(figures) float64) { beside(name, of, of) }

	bookings := func(f figures) float64 { return f.bookings }
	row("bookings/s", bookings)
	row("their p99 in ms", func(f figures) float64 { return f.p99 })
	row("one booking on an idle cluster, ms", func(f figures) float64 { return f.single })
	beside("one stream, beside the commit's bookings/s", func(f figures) float64 { return f.stream }, bookings)
	row("verified reads/s", func(f figures) float64 { return f.reads })
	row("idle, % of a core", func(f figures) float64 { return f.idle })
	if turns[0][0].pause > 0 {
		row("leader killed, pause in ms", func(f figures) float64 { return f.pause })
	}
	return table.Flush()
}
