package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
)

// fillPerEvent is how many bookings an event gets on average while a cluster is filled. Events are
// chosen at random, and one that all customers have booked would be cancelled again.
const fillPerEvent = allCustomers / 2

const mebibyte = 1 << 20

var storedColumns = []string{
	"bookings stored", "bookings/s", "p50", "p99", "one booking", "filled at", "resident", "peak", "history", "folder",
}

// storedFigures are the measurements of a cluster with a number of bookings.
type storedFigures struct {
	size         int
	fill         benched // from the size before to this one
	load, single benched
	node         footprint
}

// The figures of a cluster at the largest of -sizes.
const (
	fillRate         figure = "filled at, bookings/s"
	peakMemory       figure = "a node's peak memory, MiB"
	snapshotsRate    figure = "with snapshots: bookings/s"
	snapshotsP99     figure = "with snapshots: p99 in ms"
	snapshotsP999    figure = "with snapshots: p99.9 in ms"
	snapshotsPeak    figure = "with snapshots: peak memory, MiB"
	snapshotsSeconds figure = "with snapshots: seconds measured"
	snapshotsTaken   figure = "with snapshots: fewest of a node"
)

var largestFigures = []figure{
	fillRate, peakMemory, snapshotsRate, snapshotsP99, snapshotsP999, snapshotsPeak, snapshotsSeconds, snapshotsTaken,
}

// runStored measures the working tree with many bookings, and with -against the commit, too.
func runStored(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	dataDir := filepath.Join(dir, "data")
	if s.against == "" {
		p, err := treePrograms(ctx, s, dir, stderr)
		if err != nil {
			return err
		}
		return p.store(ctx, dataDir, stdout, figures{})
	}

	versions, err := bothVersions(ctx, s, dir, stderr)
	if err != nil {
		return err
	}
	if versions[1].streamer == "" {
		return fmt.Errorf("-stored fills a cluster through a batch stream, and %s has none", s.against)
	}

	names := []string{"this tree", s.against}
	turns, err := inTurns(s.rounds, stderr, func(side int, f figures) error {
		if _, err := fmt.Fprintf(stdout, "%s:\n\n", names[side]); err != nil {
			return err
		}
		return versions[side].store(ctx, dataDir, stdout, f)
	})
	if err != nil {
		return err
	}
	return writeTurns(stdout, names[0], names[1], turns, alike(largestFigures...))
}

// store fills one cluster step by step, and removes it. It prints each row at once, because the next takes minutes.
func (p *programs) store(ctx context.Context, dataDir string, stdout io.Writer, largest figures) error {
	err := p.withDEMS(ctx, dataDir, members, func(url string) error {
		if err := writeHeader(stdout, storedColumns...); err != nil {
			return err
		}

		before := 0
		for _, size := range append([]int{0}, p.sizes...) {
			fill, err := p.fill(ctx, url, size-before)
			if err != nil {
				return err
			}
			before = size

			f := storedFigures{size: size, fill: fill}
			if err := f.measure(ctx, p, dataDir, url); err != nil {
				return err
			}
			if err := f.write(stdout); err != nil {
				return err
			}
			largest[fillRate], largest[peakMemory] = fill.Rate, float64(f.node.peak)/mebibyte
		}
		return p.snapshotFigures(ctx, dataDir, url, stdout, largest)
	})
	return errors.Join(err, os.RemoveAll(dataDir))
}

// snapshotFigures measures a load during which every node takes a snapshot, and prints the outcome.
func (p *programs) snapshotFigures(ctx context.Context, dataDir, url string, stdout io.Writer, f figures) error {
	if p.snapshotRun == 0 {
		return nil
	}

	got, snapshots, err := p.benchSnapshots(ctx, dataDir, url)
	if err != nil {
		return err
	}
	node, err := largestFootprint(dataDir)
	if err != nil {
		return err
	}

	f[snapshotsRate] = got.Rate
	f[snapshotsP99] = got.Latency.P99
	f[snapshotsP999] = got.Latency.P999
	f[snapshotsPeak] = float64(node.peak) / mebibyte
	f[snapshotsSeconds], f[snapshotsTaken] = got.Seconds, float64(snapshots)

	_, err = fmt.Fprintf(stdout, "\nOver %.0f s, in which each node took %d or more snapshots: %s/s, p50 %s, p99 %s.\n\n",
		got.Seconds, snapshots, rateText(got.Rate), latencyText(got.Latency.P50), latencyText(got.Latency.P99))
	return err
}

// fill adds so many bookings through one batch stream.
func (p *programs) fill(ctx context.Context, url string, bookings int) (benched, error) {
	if bookings == 0 {
		return benched{}, nil
	}

	filled, err := p.benchStream(ctx, url, "--keep", "--duration", "24h",
		"--operations", strconv.Itoa(bookings), "--events", strconv.Itoa(bookings/fillPerEvent+1))
	if err == nil && filled.Operations != bookings {
		err = fmt.Errorf("the stream made %d of %d bookings", filled.Operations, bookings)
	}
	return filled, err
}

// measure leaves the number of bookings as it is, because the loads remove their events.
func (f *storedFigures) measure(ctx context.Context, p *programs, dataDir, url string) (err error) {
	if err := awaitQuiet(ctx, dataDir); err != nil {
		return err
	}
	if f.node, err = largestFootprint(dataDir); err != nil {
		return err
	}

	if f.single, err = p.benchSingle(ctx, url); err != nil {
		return err
	}
	f.load, err = p.bench(ctx, url, "--events", strconv.Itoa(p.events))
	return err
}

// write prints a row with storedColumns.
func (f *storedFigures) write(w io.Writer) error {
	filled := ""
	if f.size > 0 {
		filled = rateText(f.fill.Rate) + "/s"
	}
	mebibytes := func(bytes int64) string { return grouped(float64(bytes)/mebibyte) + " MiB" }

	return writeRow(w, grouped(float64(f.size)), rateText(f.load.Rate),
		latencyText(f.load.Latency.P50), latencyText(f.load.Latency.P99), latencyText(f.single.Latency.P50), filled,
		mebibytes(f.node.resident), mebibytes(f.node.peak), mebibytes(f.node.history), mebibytes(f.node.folder))
}
