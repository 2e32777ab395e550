package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"dems/test/compare/internal/arrivals"
	"dems/test/internal/visit"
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
	medianOfLast  figure = "median, % of the longest"
	lastTicket    figure = "longest wait until the ticket is shown, s"
	lastOfAPI     figure = "that wait, % of that of api"
	lastOfCommit  figure = "that wait, % of that of the commit"
	lastOfCalm    figure = "that wait, % of that without the script"
	lastOfNoMail  figure = "that wait, % of that without accounts and mail"
	mailed        figure = "tickets emailed by then"
	requestsEach  figure = "requests a visitor"
	retries       figure = "requests turned away"
	givenUp       figure = "requests given up"
	requestsLost  figure = "requests whose connection was refused or closed"
	reconnections figure = "additional connections"
	reloads       figure = "pages reloaded by hand"
	openOrderP99  figure = "the shop's orders, p99 ms"
	openScanP99   figure = "scans, p99 ms"
	newScan       figure = "slowest scan on a new connection, ms"
	shopRead      figure = "slowest read of a shop, ms"
	failedScans   figure = "failed scans"
	failedShop    figure = "failed requests of shops"
	interruptions figure = "failures of polls"
	nodesMissed   figure = "nodes taken for unreachable"
	entranceCost  figure = "front ends and nginx, µs a visitor"
	buyerNodeCost figure = "nodes, µs a visitor"
	loadCost      figure = "load, µs a visitor"
	loadShare     figure = "load, % of the processor time"
	frontEndPeak  figure = "peak memory of a front end, MiB"

	processesKilled figure = "processes killed"
	groupPeak       figure = "peak memory of all servers, with the page cache, MiB"
	looped          figure = "the script's requests"
	loopedAway      figure = "the script's requests turned away"
)

var arrivalFigures = []figure{
	waitingRate, waitingCost, waitingNodes, waitingScanP99, processesKilled, unseated, refusalWait, connectRate, medianWait,
	lastWait, medianOfLast, lastTicket, lastOfAPI, lastOfCommit, lastOfCalm, lastOfNoMail, mailed,
	requestsEach, retries, givenUp, requestsLost,
	reconnections, reloads, looped, loopedAway, openOrderP99, openScanP99, newScan, shopRead, failedScans, failedShop,
	interruptions, nodesMissed, entranceCost, buyerNodeCost, loadCost, loadShare, frontEndPeak, groupPeak,
}

// Clients other than the page make no requests while they wait, so a front end would close their idle connections. They
// arrive and wait for at most these times.
const longestAPIArrival, longestAPIWait = 15 * time.Second, 5 * time.Second

// arrivalSide is one column of the table.
type arrivalSide struct {
	system    system
	entrance  string
	client    arrivals.Client
	loops     int
	recording visit.Recording
	accounts  bool // mail is on, and the visitors have signed in by email
}

func (side arrivalSide) String() string {
	name := fmt.Sprintf("%s, %s, %s", side.system.name, side.entrance, side.client)
	if side.loops > 0 {
		name += ", script"
	}
	if side.accounts {
		name += ", accounts"
	}
	return name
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
		recording, err := visit.Recorded()
		if system.name == s.against {
			recording, err = recordingOf(ctx, s.against, stderr)
		}
		if err != nil {
			return err
		}
		for _, kind := range s.entrances {
			for _, client := range s.clients {
				for _, loops := range slices.Compact([]int{0, s.looping}) {
					sides = append(sides, arrivalSide{system: system, entrance: kind, client: client, loops: loops, recording: recording})
				}
			}
		}
	}
	if s.accounts {
		sides = withAccounts(sides, s.against)
	}

	for _, visitors := range s.arrivals {
		turns, err := allInTurns(len(sides), s.rounds, stderr, func(index int, f figures) error {
			side := sides[index]
			return side.system.serve(ctx, func(running service) error {
				return withEntrance(ctx, running, side.entrance, side.accounts, func(e *entrance) error {
					return whileBusy(s.busy, 19, func() error {
						return measureArrivals(ctx, s, side, visitors, e, f, stderr)
					})
				})
			})
		})
		if err != nil {
			return err
		}
		relate(sides, turns, lastOfAPI, func(base *arrivalSide) { base.client = arrivals.API })
		relate(sides, turns, lastOfCommit, func(base *arrivalSide) {
			base.system.name = s.against
			base.accounts = false
		})
		relate(sides, turns, lastOfCalm, func(base *arrivalSide) { base.loops = 0 })
		relate(sides, turns, lastOfNoMail, func(base *arrivalSide) { base.accounts = false })
		if err := writeArrivals(stdout, visitors, sides, turns); err != nil {
			return err
		}
	}
	return nil
}

// withAccounts adds a side with accounts for each of sides, except those of commit. Only an account's page shows the QR
// code right after the order. The other sides don't fetch one, because that would hide its cost from the comparison.
func withAccounts(sides []arrivalSide, commit string) (all []arrivalSide) {
	for _, side := range sides {
		all = append(all, side)
		if side.system.name != commit {
			side.accounts = true
			side.recording = side.recording.OfAccount()
			all = append(all, side)
		}
	}
	return all
}

// recordingOf returns the requests that the console of a commit makes.
func recordingOf(ctx context.Context, commit string, stderr io.Writer) (visit.Recording, error) {
	text, err := exec.CommandContext(ctx, "git", "-C", workingTree, "show", commit+":test/internal/visit/recording.json").Output()
	if err != nil {
		fmt.Fprintf(stderr, "warning: git shows no recording in %s (%v), so its pages make this tree's requests\n", commit, err)
		return visit.Recorded()
	}
	return visit.Parse(text)
}

// relate notes each side's wait for the last ticket in row, as a percentage of another side's in the same round. toBase
// turns a side into that other one.
func relate(sides []arrivalSide, turns []turn, row figure, toBase func(*arrivalSide)) {
	for index, side := range sides {
		toBase(&side)
		base := slices.IndexFunc(sides, func(other arrivalSide) bool { return other.String() == side.String() })
		if base < 0 || base == index {
			continue
		}
		for _, t := range turns {
			if t[index][unseated]+t[base][unseated] == 0 { // otherwise the last ticket was never shown
				t[index][row] = 100 * t[index][lastTicket] / t[base][lastTicket]
			}
		}
	}
}

func measureArrivals(ctx context.Context, s settings, side arrivalSide, visitors int, e *entrance, f figures, stderr io.Writer) error {
	name := fmt.Sprint(side, ", ", visitors)
	crowd := arrivals.Crowd{
		Visitors: visitors, Client: side.client, Arrive: s.arrive, Wait: s.wait, Choose: s.choose, Silent: s.silent,
		Stalled: s.stalled, Distance: s.distance, Addresses: e.addresses, Office: e.url, Signer: e.signer,
		Recording: side.recording, Patience: s.patience, Loops: side.loops, Crashed: e.started[0].Ended,
	}
	if side.client != arrivals.Page && s.wait > 0 {
		crowd.Arrive = min(s.arrive, longestAPIArrival)
		crowd.Wait = min(s.wait, longestAPIWait)
	}
	if side.accounts {
		var err error
		if crowd.Accounts, err = e.mailbox.Register(ctx, "https://"+e.addresses[0], visitors); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	crowd.Observe = func(phase arrivals.Phase, run func()) error {
		runtime.GC() // now, and not during the phase
		err := withProfiles(s.profile, fmt.Sprint(name, ", ", phase), e.service, func() error {
			return observeCost(&crowd, phase, run, e, f)
		})
		if err := e.group.inspect(f); err != nil {
			return err
		}

		e.wasKilled = f[processesKilled] > 0
		if e.wasKilled {
			return nil // the costs of a dead process can't be read
		}
		return err
	}
	got, err := crowd.Run(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	noteArrivals(&crowd, &got, f)
	fmt.Fprintf(stderr, "  %s: %d without a seat, median %.1f s, last %.1f s\n", name, len(got.Failed), f[medianWait], f[lastWait])
	examples := []error{got.Failure, got.Interruption}
	for _, service := range []arrivals.Service{got.BeforeSale, got.DuringSale, got.Newcomers} {
		f[failedScans] += float64(service.Scans.Failed)
		f[failedShop] += float64(service.Orders.Failed + service.Reads.Failed)
		examples = append(examples, service.Scans.Failure, service.Orders.Failure, service.Reads.Failure)
	}
	if err := errors.Join(examples...); err != nil {
		fmt.Fprintln(stderr, "  for example:", err)
	}
	return nil
}

// observeCost calls run, and notes the processor time and the memory that the phase has taken.
func observeCost(crowd *arrivals.Crowd, phase arrivals.Phase, run func(), e *entrance, f figures) error {
	spent, err := timeSpent(run, map[figure][]int{
		loadCost: {os.Getpid()}, entranceCost: slices.Concat(e.proxies, e.frontEnd), buyerNodeCost: e.nodes,
	})
	if err != nil {
		return err
	}
	if phase == arrivals.Waiting {
		f[waitingCost] = 100 * (spent[entranceCost] + spent[buyerNodeCost]).Seconds() / crowd.Wait.Seconds()
		f[waitingNodes] = 100 * spent[buyerNodeCost].Seconds() / crowd.Wait.Seconds()
		return nil
	}

	for cost, duration := range spent {
		f[cost] = float64(duration.Microseconds()) / float64(crowd.Visitors)
	}
	f[loadShare] = 100 * f[loadCost] / (f[loadCost] + f[entranceCost] + f[buyerNodeCost])
	if e.mailbox != nil {
		f[mailed] = float64(e.mailbox.Others.Load())
	}
	return e.inspect(f)
}

// noteArrivals notes what the visitors, the shop and the door have experienced.
func noteArrivals(crowd *arrivals.Crowd, got *arrivals.Result, f figures) {
	if crowd.Wait > 0 {
		f[waitingRate] = float64(got.WaitingRequests) / crowd.Wait.Seconds()
		f[waitingScanP99] = percentile(got.BeforeSale.Scans.Took, 0.99)
	} else {
		f[connectRate] = float64(len(got.Seated)) / got.Connecting.Seconds()
	}

	f[unseated] = float64(len(got.Failed))
	f[refusalWait] = percentile(got.Failed, 1) / 1000
	f[medianWait] = percentile(got.Seated, 0.5) / 1000
	f[lastWait] = percentile(got.Seated, 1) / 1000
	if len(got.Seated) > 0 {
		f[medianOfLast] = 100 * f[medianWait] / f[lastWait]
	}
	f[lastTicket] = percentile(got.Shown, 1) / 1000
	f[requestsEach] = float64(got.SellingRequests) / float64(crowd.Visitors)
	f[retries] = float64(got.TurnedAway)
	f[givenUp] = float64(got.GivenUp)
	f[requestsLost] = float64(got.Lost)
	f[reconnections] = float64(got.Reconnections)
	f[reloads] = float64(got.Reloads)
	if crowd.Loops > 0 {
		f[looped] = float64(got.Looped)
		f[loopedAway] = float64(got.LoopedAway)
	}
	f[newScan] = percentile(got.Newcomers.Scans.Took, 1)
	f[shopRead] = percentile(got.Newcomers.Reads.Took, 1)
	f[openOrderP99] = percentile(got.DuringSale.Orders.Took, 0.99)
	f[openScanP99] = percentile(got.DuringSale.Scans.Took, 0.99)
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
		cells := make([]string, len(sides))
		for side := range sides {
			cells[side] = arrivalCell(turns, side, row)
		}
		if strings.Join(cells, "") != "" {
			_ = writeRow(&text, append([]string{string(row)}, cells...)...)
		}
	}
	_, err := fmt.Fprintln(w, text.String())
	return err
}

// arrivalCell leaves out the rounds that lack the figure, and is empty if all do.
func arrivalCell(turns []turn, side int, row figure) string {
	var values []float64
	for _, t := range turns {
		if value, isKnown := t[side][row]; isKnown {
			values = append(values, value)
		}
	}
	if values == nil {
		return ""
	}
	return figureText(median(values, func(value float64) float64 { return value })) + " (" + figureText(slices.Max(values)) + ")"
}
