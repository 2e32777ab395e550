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
	"time"

	"dems/test/compare/internal/arrivals"
)

// The figures of a whole sale.
const (
	waitingRate    figure = "waiting: requests a second"
	waitingCost    figure = "waiting: all servers, % of a core"
	waitingNodes   figure = "waiting: the nodes alone, % of a core"
	waitingScanP99 figure = "waiting: scans, p99 ms"

	unseated      figure = "visitors without a seat"
	refusalWait   figure = "their longest wait, s"
	connectRate   figure = "handshakes a second"
	medianWait    figure = "median wait, s"
	lastWait      figure = "longest wait, s"
	lastOfAPI     figure = "longest wait, % of that of api"
	medianOfLast  figure = "median, % of the longest"
	lastTicket    figure = "longest wait until the ticket is shown, s"
	requestsEach  figure = "requests a visitor"
	retries       figure = "requests turned away"
	overdue       figure = "requests that the console would give up"
	openOrderP99  figure = "the shop's orders, p99 ms"
	openScanP99   figure = "scans, p99 ms"
	interruptions figure = "failures of shop, door or polls"
	nodesMissed   figure = "nodes taken for unreachable"
	entranceCost  figure = "front ends and nginx, µs a visitor"
	buyerNodeCost figure = "nodes, µs a visitor"
	loadCost      figure = "load, µs a visitor"
	loadShare     figure = "load, % of the processor time"
	frontEndPeak  figure = "peak memory of a front end, MiB"
)

var arrivalFigures = []figure{
	waitingRate, waitingCost, waitingNodes, waitingScanP99, unseated, refusalWait, connectRate, medianWait, lastWait, lastOfAPI,
	medianOfLast, lastTicket, requestsEach, retries, overdue, openOrderP99, openScanP99, interruptions, nodesMissed,
	entranceCost, buyerNodeCost, loadCost, loadShare, frontEndPeak,
}

// Clients other than the page make no requests while they wait, so a front end would close their idle connections. They
// arrive and wait for at most these times.
const longestAPIArrival, longestAPIWait = 15 * time.Second, 5 * time.Second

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

	for _, visitors := range s.arrivals {
		turns, err := allInTurns(len(sides), s.rounds, stderr, func(index int, f figures) error {
			side := sides[index]
			return side.system.serve(ctx, func(running service) error {
				return withEntrance(ctx, running, side.entrance, func(e *entrance) error {
					return whileBusy(s.busy, 19, func() error {
						return measureArrivals(ctx, s, side, visitors, e, f, stderr)
					})
				})
			})
		})
		if err != nil {
			return err
		}
		compareWithAPI(sides, turns)
		if err := writeArrivals(stdout, visitors, sides, turns); err != nil {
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

func measureArrivals(ctx context.Context, s settings, side arrivalSide, visitors int, e *entrance, f figures, stderr io.Writer) error {
	name := fmt.Sprint(side, ", ", visitors)
	crowd := arrivals.Crowd{
		Visitors: visitors, Client: side.client, Arrive: s.arrive, Wait: s.wait, Choose: s.choose, Silent: s.silent,
		Stalled: s.stalled, Distance: s.distance, Addresses: e.addresses, Office: e.url, Signer: e.signer,
	}
	if side.client != arrivals.Page && s.wait > 0 {
		crowd.Arrive = min(s.arrive, longestAPIArrival)
		crowd.Wait = min(s.wait, longestAPIWait)
	}
	crowd.Observe = func(phase arrivals.Phase, run func()) error {
		runtime.GC() // now, and not during the phase
		return withProfiles(s.profile, fmt.Sprint(name, ", ", phase), e.service, func() error {
			return observeCost(&crowd, phase, run, e, f)
		})
	}
	got, err := crowd.Run(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	noteArrivals(&crowd, &got, f)
	fmt.Fprintf(stderr, "  %s: %d without a seat, median %.1f s, last %.1f s\n", name, len(got.Failed), f[medianWait], f[lastWait])
	if err := errors.Join(got.Failure, got.Interruption); err != nil {
		fmt.Fprintln(stderr, "  for example:", err)
	}
	return nil
}

// observeCost calls run, and notes the processor time and the memory that the phase has taken.
func observeCost(crowd *arrivals.Crowd, phase arrivals.Phase, run func(), e *entrance, f figures) error {
	spent, err := timeSpent(run, map[figure][]int{
		loadCost: {os.Getpid()}, entranceCost: slices.Concat(e.proxies, e.frontEnd), buyerNodeCost: e.nodes,
	})
	if phase == arrivals.Waiting {
		f[waitingCost] = 100 * (spent[entranceCost] + spent[buyerNodeCost]).Seconds() / crowd.Wait.Seconds()
		f[waitingNodes] = 100 * spent[buyerNodeCost].Seconds() / crowd.Wait.Seconds()
		return err
	}

	for cost, duration := range spent {
		f[cost] = float64(duration.Microseconds()) / float64(crowd.Visitors)
	}
	f[loadShare] = 100 * f[loadCost] / (f[loadCost] + f[entranceCost] + f[buyerNodeCost])
	return errors.Join(err, e.inspect(f))
}

// noteArrivals notes what the visitors, the shop and the door have experienced.
func noteArrivals(crowd *arrivals.Crowd, got *arrivals.Result, f figures) {
	if crowd.Wait > 0 {
		f[waitingRate] = float64(got.WaitingRequests) / crowd.Wait.Seconds()
		f[waitingScanP99] = percentile(got.BeforeSale.Scans, 0.99)
	} else {
		f[connectRate] = float64(len(got.Seated)) / got.Connecting.Seconds()
	}

	f[unseated] = float64(len(got.Failed))
	f[refusalWait] = percentile(got.Failed, 1) / 1000
	f[medianWait] = percentile(got.Seated, 0.5) / 1000
	f[lastWait] = percentile(got.Seated, 1) / 1000
	f[medianOfLast] = 100 * f[medianWait] / f[lastWait]
	f[lastTicket] = percentile(got.Shown, 1) / 1000
	f[requestsEach] = float64(got.SellingRequests) / float64(crowd.Visitors)
	f[retries] = float64(got.TurnedAway)
	f[overdue] = float64(got.Overdue)
	f[openOrderP99] = percentile(got.DuringSale.Orders, 0.99)
	f[openScanP99] = percentile(got.DuringSale.Scans, 0.99)
	f[interruptions] = 0
	if got.Interruption != nil {
		f[interruptions] = 1
	}
}

// writeArrivals prints the median of each figure, and its worst round: a median would hide one with failures.
func writeArrivals(w io.Writer, visitors int, sides []arrivalSide, turns []turn) error {
	header := []string{fmt.Sprint(visitors, " visitors: median (worst)")}
	for _, side := range sides {
		header = append(header, side.String())
	}
	var text strings.Builder
	_ = writeHeader(&text, header...) // a Builder does not fail
	for _, row := range arrivalFigures {
		if _, isKnown := turns[0][0][row]; !isKnown {
			continue // -clients has no api, or -wait leaves out a phase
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
