package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems/test/compare/internal/caller"
	"dems/test/compare/internal/rush"
)

const (
	// rushDuration ends a rush whose house is not sold by then. It is twice the deadline of a request.
	rushDuration = 20 * time.Second
	// generatorGC is the GOGC of this program while it makes a load. The servers do not inherit it.
	generatorGC = 400
	// shopPrefix begins the name of a shape whose clients come through a shop.
	shopPrefix = "shop"
	// mapPrefix begins that of a shape whose clients poll the map of a hall.
	mapPrefix = "map"
)

// The figures of a rush.
const (
	requestRate   figure = "requests/s"
	shareOfFirst  figure = "% of the first shape"
	attemptRate   figure = "with those turned away"
	writeRate     figure = "writes/s"
	orderRate     figure = "orders/s"
	saleTime      figure = "length of the sale, s"
	writesAway    figure = "writes turned away, %"
	pollsAway     figure = "polls turned away, %"
	lockedOut     figure = "buyers locked out"
	writeP50      figure = "write p50, ms"
	writeP99      figure = "write p99, ms"
	clientCost    figure = "client, µs a request"
	frontEndCost  figure = "front end, µs a request"
	nodesCost     figure = "nodes, µs a request"
	seatsTaken    figure = "seats booked or held"
	writesRefused figure = "writes refused"
)

var rushFigures = []figure{
	requestRate, shareOfFirst, attemptRate, writeRate, orderRate, writesAway, pollsAway, lockedOut, writeP50, writeP99,
	clientCost, frontEndCost, nodesCost, seatsTaken, writesRefused, saleTime,
}

// of names the figure of one shape or case.
func (f figure) of(name string) figure { return figure(name+": ") + f }

// service is running servers with the REST interface of DEMS.
type service struct {
	url             string
	signer          caller.Signer
	frontEnd, nodes []int        // process IDs
	dataDir, demsd  string       // of DEMS
	group           *memoryGroup // of DEMS, with -memory
}

// system is a version of DEMS, or a peer.
type system struct {
	name string
	// serve runs new servers while use runs, and removes their data.
	serve func(ctx context.Context, use func(service) error) error
}

// versions returns the working tree, and with -against the commit. The flags are further ones of demsd dev.
func versions(ctx context.Context, s settings, dir string, stderr io.Writer, flags ...string) ([]system, error) {
	tree, err := treePrograms(ctx, s, dir, stderr)
	if err != nil {
		return nil, err
	}
	systems := []system{tree.system("this tree", dir, flags)}
	if s.against == "" {
		return systems, nil
	}

	other, err := commitPrograms(ctx, s, dir, stderr)
	if err != nil {
		return nil, err
	}
	return append(systems, other.system(s.against, dir, flags)), nil
}

// system returns development clusters that demand tokens. With -memory, they have one node.
func (p *programs) system(name, dir string, flags []string) system {
	dataDir := filepath.Join(dir, "cluster")
	nodes := members
	if p.memory > 0 {
		nodes = 1
	}

	serve := func(ctx context.Context, group *memoryGroup, use func(service) error) error {
		limited := *p
		limited.group = group
		return limited.withDEMS(ctx, dataDir, nodes, func(url string) error {
			running := service{url: url, dataDir: dataDir, demsd: filepath.Join(p.folder, "demsd"), group: group}
			var errs [3]error
			running.signer, errs[0] = caller.LoadSigner(filepath.Join(dataDir, "pki", "tokens.key"))
			running.frontEnd, errs[1] = serverIDs(dataDir, "fe*")
			running.nodes, errs[2] = serverIDs(dataDir, "n*")
			if err := errors.Join(errs[:]...); err != nil {
				return err
			}
			return use(running)
		}, append([]string{"--auth"}, flags...)...)
	}
	return system{name, func(ctx context.Context, use func(service) error) error {
		err := withMemoryGroup(p.memory, func(group *memoryGroup) error { return serve(ctx, group, use) })
		return errors.Join(err, os.RemoveAll(dataDir))
	}}
}

// runRush measures each shape of the rush in each system, in turns.
func runRush(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	defer debug.SetGCPercent(debug.SetGCPercent(generatorGC))
	others, err := peerSystems(s, stderr)
	if err != nil {
		return err
	}
	systems, err := versions(ctx, s, dir, stderr)
	if err != nil {
		return err
	}
	systems = append(systems, others...)

	turns, err := allInTurns(len(systems), s.rounds, stderr, func(side int, f figures) error {
		for _, shape := range s.shapes {
			name := shapeName(shape)
			err := systems[side].serve(ctx, func(running service) error {
				return measureRush(ctx, s, systems[side].name, running, shape, f)
			})
			if err != nil {
				return fmt.Errorf("%s, %s: %w", systems[side].name, name, err)
			}

			rate := f[requestRate.of(name)]
			f[shareOfFirst.of(name)] = 100 * rate / f[requestRate.of(shapeName(s.shapes[0]))]
			fmt.Fprintf(stderr, "  %s, %s: %.0f/s, %.1f %% of the writes turned away, p99 %.0f ms; the audit has passed\n",
				systems[side].name, name, rate, f[writesAway.of(name)], f[writeP99.of(name)])
		}
		return nil
	})
	if err != nil {
		return err
	}
	return writeRush(stdout, s.shapes, systems, turns)
}

// measureRush runs one rush.
func measureRush(ctx context.Context, s settings, system string, running service, shape rush.Shape, f figures) error {
	name := shapeName(shape)
	var spent map[figure]time.Duration
	load := rush.Rush{Shape: shape, URL: running.url, Signer: running.signer, WarmUp: s.warmUp(), Duration: s.duration}
	load.Observe = func(sale func()) error {
		return withProfiles(s.profile, system+" "+name, running, func() (err error) {
			spent, err = timeSpent(sale, map[figure][]int{
				clientCost: {os.Getpid()}, frontEndCost: running.frontEnd, nodesCost: running.nodes,
			})
			return err
		})
	}
	got, err := load.Run(ctx)
	if err != nil {
		return err
	}
	if got.Writes.Answered == 0 {
		return fmt.Errorf("no write was answered within %v; choose a longer -duration", s.duration)
	}

	answered := float64(got.Polls.Answered + got.Writes.Answered)
	for of, value := range (figures{
		requestRate: answered / got.Elapsed.Seconds(), writeRate: float64(got.Writes.Answered) / got.Elapsed.Seconds(),
		attemptRate: (answered + float64(got.Polls.TurnedAway+got.Writes.TurnedAway)) / got.Elapsed.Seconds(),
		writesAway:  percentAway(got.Writes), pollsAway: percentAway(got.Polls), lockedOut: float64(got.LockedOut),
		writeP50: percentile(got.Latencies, 0.5), writeP99: percentile(got.Latencies, 0.99),
		seatsTaken: float64(got.Booked + got.Held), writesRefused: float64(got.Refused),
		orderRate: float64(got.Orders) / got.Elapsed.Seconds(), saleTime: got.Elapsed.Seconds(),
	}) {
		f[of.of(name)] = value
	}
	for cost, duration := range spent {
		f[cost.of(name)] = float64(duration.Microseconds()) / answered
	}
	return nil
}

func percentAway(c rush.Count) float64 {
	return 100 * float64(c.TurnedAway) / float64(max(1, c.Answered+c.TurnedAway))
}

// timeSpent returns the processor time that each group of processes takes during some work.
func timeSpent(work func(), groups map[figure][]int) (map[figure]time.Duration, error) {
	spent := map[figure]time.Duration{}
	read := func() error {
		for name, pids := range groups {
			total, err := runTime(pids)
			if err != nil {
				return err
			}
			spent[name] = total - spent[name]
		}
		return nil
	}

	err := read()
	work()
	return spent, errors.Join(err, read())
}

// writeRush prints a table for each system, and the working tree beside each other one.
func writeRush(w io.Writer, all shapes, systems []system, turns []turn) error {
	names := strings.Split(all.String(), ",")
	var text strings.Builder
	for side, system := range systems {
		_ = writeHeader(&text, append([]string{system.name}, names...)...) // a Builder does not fail
		for _, row := range rushFigures {
			cells := []string{string(row)}
			for _, name := range names {
				cells = append(cells, figureText(medianOf(turns, side, row.of(name))))
			}
			_ = writeRow(&text, cells...)
		}
		text.WriteString("\n")
	}

	var rows []pairing
	for _, name := range names {
		rows = append(rows, alike(requestRate.of(name), writeRate.of(name), writeP50.of(name),
			frontEndCost.of(name), nodesCost.of(name))...)
	}
	for side := 1; side < len(systems); side++ {
		var pairs []turn
		for _, t := range turns {
			pairs = append(pairs, turn{t[0], t[side]})
		}
		_ = writeTurns(&text, systems[0].name, systems[side].name, pairs, rows)
		text.WriteString("\n")
	}

	_, err := io.WriteString(w, text.String())
	return err
}

// shapes is a flag with the shapes of a rush, separated by commas.
type shapes []rush.Shape

func shapeName(shape rush.Shape) string {
	if shape.Map {
		return mapPrefix + strconv.Itoa(shape.Clients)
	}
	if shape.Shop {
		return shopPrefix + strconv.Itoa(shape.Clients)
	}
	return strconv.Itoa(shape.Clients)
}

func (s *shapes) String() string {
	var names []string
	for _, shape := range *s {
		names = append(names, shapeName(shape))
	}
	return strings.Join(names, ",")
}

func (s *shapes) Set(list string) error {
	*s = nil
	for name := range strings.SplitSeq(list, ",") {
		number, shop := strings.CutPrefix(strings.TrimSpace(name), shopPrefix)
		number, polled := strings.CutPrefix(number, mapPrefix)
		clients, err := strconv.Atoi(number)
		isBoth := shop && polled
		if err != nil || isBoth || clients < 1 {
			return fmt.Errorf("%q is not a number of clients, such as 3000 or %s3000", name, shopPrefix)
		}
		if shape := (rush.Shape{Clients: clients, Shop: shop, Map: polled}); !slices.Contains(*s, shape) {
			*s = append(*s, shape)
		}
	}
	return nil
}
