package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"dems/test/compare/internal/arrivals"
)

// The figures of the first second of a sale.
const (
	unseated      figure = "buyers without a seat"
	refusalWait   figure = "their longest wait, s"
	connectRate   figure = "handshakes a second"
	medianWait    figure = "median wait, s"
	lastWait      figure = "longest wait, s"
	medianOfLast  figure = "median, % of the longest"
	openOrderP99  figure = "orders on open connections, p99 ms"
	openScanP99   figure = "scans on open connections, p99 ms"
	interruptions figure = "failures on open connections"
	nodesMissed   figure = "nodes taken for unreachable"
	entranceCost  figure = "front ends and nginx, µs a buyer"
	buyerNodeCost figure = "nodes, µs a buyer"
	loadCost      figure = "load, µs a buyer"
	loadShare     figure = "load, % of the processor time"
	frontEndPeak  figure = "peak memory of a front end, MiB"
)

var arrivalFigures = []figure{
	unseated, refusalWait, connectRate, medianWait, lastWait, medianOfLast, openOrderP99, openScanP99, interruptions, nodesMissed,
	entranceCost, buyerNodeCost, loadCost, loadShare, frontEndPeak,
}

// runArrivals measures each crowd at each entrance of each version, in turns.
func runArrivals(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	defer debug.SetGCPercent(debug.SetGCPercent(generatorGC))
	systems, err := versions(ctx, s, dir, stderr)
	if err != nil {
		return err
	}
	var names []string
	for _, system := range systems {
		for _, kind := range s.entrances {
			names = append(names, system.name+", "+kind)
		}
	}

	for _, buyers := range s.arrivals {
		turns, err := allInTurns(len(names), s.rounds, stderr, func(side int, f figures) error {
			return systems[side/len(s.entrances)].serve(ctx, func(running service) error {
				return withEntrance(ctx, running, s.entrances[side%len(s.entrances)], func(e *entrance) error {
					return whileBusy(s.busy, 19, func() error {
						return measureArrivals(ctx, s, fmt.Sprint(names[side], ", ", buyers), buyers, e, f, stderr)
					})
				})
			})
		})
		if err != nil {
			return err
		}
		if err := writeArrivals(stdout, buyers, names, turns); err != nil {
			return err
		}
	}
	return nil
}

func measureArrivals(ctx context.Context, s settings, name string, buyers int, e *entrance, f figures, stderr io.Writer) error {
	crowd := arrivals.Crowd{
		Buyers: buyers, Silent: s.silent, Stalled: s.stalled, Distance: s.distance,
		Addresses: e.addresses, Office: e.url, Signer: e.signer,
	}
	crowd.Observe = func(sale func()) error {
		runtime.GC() // now, and not during the sale
		return withProfiles(s.profile, name, e.service, func() error {
			spent, err := timeSpent(sale, map[figure][]int{
				loadCost: {os.Getpid()}, entranceCost: append(e.proxies, e.frontEnd...), buyerNodeCost: e.nodes,
			})
			for cost, duration := range spent {
				f[cost] = float64(duration.Microseconds()) / float64(buyers)
			}
			return errors.Join(err, e.inspect(f))
		})
	}
	got, err := crowd.Run(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	f[unseated], f[refusalWait] = float64(len(got.Failed)), percentile(got.Failed, 1)/1000
	f[medianWait], f[lastWait] = percentile(got.Seated, 0.5)/1000, percentile(got.Seated, 1)/1000
	f[openOrderP99], f[openScanP99] = percentile(got.Orders, 0.99), percentile(got.Scans, 0.99)
	f[connectRate] = float64(len(got.Seated)) / got.Connecting.Seconds()
	f[medianOfLast] = 100 * f[medianWait] / f[lastWait]
	f[loadShare] = 100 * f[loadCost] / (f[loadCost] + f[entranceCost] + f[buyerNodeCost])
	if got.Interruption != nil {
		f[interruptions] = 1
	}

	fmt.Fprintf(stderr, "  %s: %d without a seat, median %.1f s, last %.1f s\n", name, len(got.Failed), f[medianWait], f[lastWait])
	if err := errors.Join(got.Failure, got.Interruption); err != nil {
		fmt.Fprintln(stderr, "  for example:", err)
	}
	return nil
}

// writeArrivals prints the median of each figure, and its worst round: a median would hide one with failures.
func writeArrivals(w io.Writer, buyers int, names []string, turns []turn) error {
	var text strings.Builder
	_ = writeHeader(&text, append([]string{fmt.Sprint(buyers, " buyers: median (worst)")}, names...)...) // a Builder does not fail
	for _, row := range arrivalFigures {
		cells := []string{string(row)}
		for side := range names {
			worst := 0.0
			for _, t := range turns {
				worst = max(worst, t[side][row])
			}
			cells = append(cells, figureText(medianOf(turns, side, row))+" ("+figureText(worst)+")")
		}
		_ = writeRow(&text, cells...)
	}
	_, err := fmt.Fprintln(w, text.String())
	return err
}
