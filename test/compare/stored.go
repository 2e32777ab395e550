package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
)

// fillPerEvent is how many bookings an event gets on average while a cluster is filled. Events are
// chosen at random, and one that all customers have booked would be cancelled again.
const fillPerEvent = allCustomers / 2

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

// runStored fills one cluster step by step. It prints each row at once, because the next takes minutes.
func runStored(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	p, err := treePrograms(ctx, s, dir, stderr)
	if err != nil {
		return err
	}

	dataDir := filepath.Join(dir, "data")
	return p.withDEMS(ctx, dataDir, members, func(url string) error {
		if err := writeHeader(stdout, storedColumns...); err != nil {
			return err
		}

		before := 0
		for _, size := range append([]int{0}, s.sizes...) {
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
		}
		return nil
	})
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
	mebibytes := func(bytes int64) string { return grouped(float64(bytes)/(1<<20)) + " MiB" }

	return writeRow(w, grouped(float64(f.size)), rateText(f.load.Rate),
		latencyText(f.load.Latency.P50), latencyText(f.load.Latency.P99), latencyText(f.single.Latency.P50), filled,
		mebibytes(f.node.resident), mebibytes(f.node.peak), mebibytes(f.node.history), mebibytes(f.node.folder))
}
