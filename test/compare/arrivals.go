package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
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
	lastOfAPI     figure = "longest wait, % of that of api"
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
	unseated, refusalWait, connectRate, medianWait, lastWait, lastOfAPI, medianOfLast, openOrderP99, openScanP99, interruptions,
	nodesMissed, entranceCost, buyerNodeCost, loadCost, loadShare, frontEndPeak,
}

// arrivalSide is one column of the table.
type arrivalSide struct {
	system   system
	entrance string
	client   arrivals.Client
}

func (side arrivalSide) String() string {
	return fmt.Sprintf("%s, %s, %s", side.system.name, side.entrance, side.client)
}

func (s *settings) setClients(list string) error {
	s.clients = nil
	for name := range strings.SplitSeq(list, ",") {
		client := arrivals.Client(strings.TrimSpace(name))
		if !slices.Contains(arrivals.Clients, client) {
			return fmt.Errorf("%q is not one of %s", client, arrivals.Clients)
		}
		s.clients = append(s.clients, client)
	}
	return nil
}

// runArrivals measures each crowd with each client at each entrance of each version, in turns.
func runArrivals(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	defer debug.SetGCPercent(debug.SetGCPercent(generatorGC))
	systems, err := versions(ctx, s, dir, stderr)
	if err != nil {
		return err
	}
	var sides []arrivalSide
	for _, system := range systems {
		for _, kind := range s.entrances {
			for _, client := range s.clients {
				sides = append(sides, arrivalSide{system, kind, client})
			}
		}
	}

	for _, buyers := range s.arrivals {
		turns, err := allInTurns(len(sides), s.rounds, stderr, func(index int, f figures) error {
			side := sides[index]
			return side.system.serve(ctx, func(running service) error {
				return withEntrance(ctx, running, side.entrance, func(e *entrance) error {
					return whileBusy(s.busy, 19, func() error {
						return measureArrivals(ctx, s, side, buyers, e, f, stderr)
					})
				})
			})
		})
		if err != nil {
			return err
		}
		compareWithAPI(sides, turns)
		if err := writeArrivals(stdout, buyers, sides, turns); err != nil {
			return err
		}
	}
	return nil
}

// compareWithAPI relates each longest wait to that of the API clients of the same round, version and entrance.
func compareWithAPI(sides []arrivalSide, turns []turn) {
	for index, side := range sides {
		base := slices.IndexFunc(sides, func(other arrivalSide) bool {
			return other.client == arrivals.API && other.system.name == side.system.name && other.entrance == side.entrance
		})
		if base < 0 {
			continue
		}
		for _, t := range turns {
			t[index][lastOfAPI] = 100 * t[index][lastWait] / t[base][lastWait]
		}
	}
}

func measureArrivals(ctx context.Context, s settings, side arrivalSide, buyers int, e *entrance, f figures, stderr io.Writer) error {
	name := fmt.Sprint(side, ", ", buyers)
	crowd := arrivals.Crowd{
		Buyers: buyers, Client: side.client, Silent: s.silent, Stalled: s.stalled, Distance: s.distance,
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
func writeArrivals(w io.Writer, buyers int, sides []arrivalSide, turns []turn) error {
	header := []string{fmt.Sprint(buyers, " buyers: median (worst)")}
	for _, side := range sides {
		header = append(header, side.String())
	}
	var text strings.Builder
	_ = writeHeader(&text, header...) // a Builder does not fail
	for _, row := range arrivalFigures {
		if _, isKnown := turns[0][0][row]; row == lastOfAPI && !isKnown {
			continue // -clients has no api
		}
		cells := []string{string(row)}
		for side := range sides {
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
