package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"dems/test/compare/internal/hall"
	"dems/test/compare/internal/postgres"
)

const (
	seatsOfOrder = 4
	// mostOrders ends a measurement before a hot event is full. It has seats for 250,000, with those of the warm-up.
	mostOrders = 200_000
	// streamed stands for one batch stream in place of a number of connections.
	streamed = 0
)

// scenario is over how many events the orders are spread.
type scenario struct {
	name   string
	events int
}

func (s *settings) scenarios() []scenario {
	if s.places {
		return []scenario{inHall(hall.Picked)}
	}
	return []scenario{{"spread", s.events}, {"one event", 1}}
}

// rate names the orders a second over a number of connections.
func (s scenario) rate(connections int) figure { return figure(s.name + ", " + over(connections)) }

func over(connections int) string {
	if connections == streamed {
		return "one stream"
	}
	return fmt.Sprintf("%d connections", connections)
}

// postgresPoints returns the numbers of connections with which PostgreSQL is measured, in ascending order.
func (s *settings) postgresPoints() []int {
	return slices.Compact(slices.Sorted(slices.Values(append([]int{s.connections}, s.points...))))
}

// demsPoints returns those of DEMS, which gains nothing from fewer connections.
func (s *settings) demsPoints() []int {
	points := s.postgresPoints()
	return append(points[slices.Index(points, s.connections):], streamed)
}

// runOrders measures the same orders in DEMS and in PostgreSQL, in turns. Each has new servers in each round.
func runOrders(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	if err := postgres.CheckInstalled(); err != nil {
		return err
	}
	p, err := treePrograms(ctx, s, dir, stderr)
	if err != nil {
		return err
	}

	turns, err := inTurns(s.rounds, stderr, func(side int, f figures) error {
		if side == 0 {
			return p.sell(ctx, filepath.Join(dir, "cluster"), f)
		}
		return sellInPostgres(ctx, s, stderr, f)
	})
	if err != nil {
		return err
	}
	return writeOrders(stdout, s, turns)
}

// sell measures each scenario in DEMS.
func (p *programs) sell(ctx context.Context, dataDir string, f figures) error {
	err := p.withDEMS(ctx, dataDir, members, func(url string) error {
		for _, connections := range p.demsPoints() {
			for _, scenario := range p.scenarios() {
				if err := awaitQuiet(ctx, dataDir); err != nil {
					return err
				}

				got, err := p.benchSale(ctx, url, scenario.events, connections)
				if err != nil {
					return err
				}
				f[scenario.rate(connections)] = got.Rate
			}
		}
		return nil
	})
	return errors.Join(err, os.RemoveAll(dataDir))
}

// benchSale measures orders, and compares the seats booked with them. Like those in PostgreSQL, the events stay.
func (p *programs) benchSale(ctx context.Context, url string, events, connections int) (benched, error) {
	args := []string{
		"--mix", "sale", "--shop", "--keep", "--events", strconv.Itoa(events), "--operations", strconv.Itoa(mostOrders),
	}
	if connections == streamed {
		args = append(args, oneStream...)
	} else {
		args = append(args, "--connections", strconv.Itoa(connections))
	}

	got, err := p.bench(ctx, url, args...)
	if sold := got.Sold; err == nil && (sold.Orders == 0 || sold.Seats != seatsOfOrder*sold.Orders) {
		err = fmt.Errorf("DEMS has booked %d seats for %d orders", sold.Seats, sold.Orders)
	}
	return got, err
}

// sellInPostgres measures each scenario in PostgreSQL.
func sellInPostgres(ctx context.Context, s settings, stderr io.Writer, f figures) (err error) {
	fmt.Fprintln(stderr, "starting PostgreSQL with two standbys")
	points := s.postgresPoints()
	cluster, err := postgres.Start(ctx, s.dir, slices.Max(points))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()

	for _, connections := range points {
		for _, scenario := range s.scenarios() {
			name := scenario.rate(connections)
			got, err := cluster.Sell(ctx, postgres.Sale{
				Events: scenario.events, Connections: connections, WarmUp: s.warmUp(), Duration: s.duration,
				Picked: s.places,
			})
			if err != nil {
				return fmt.Errorf("PostgreSQL, %s: %w", name, err)
			}

			f[name] = got.Rate
			fmt.Fprintf(stderr, "  %s: %.0f/s, p50 %.1f ms, p99 %.1f ms\n",
				name, got.Rate, percentile(got.Latencies, 0.5), percentile(got.Latencies, 0.99))
		}
	}
	return nil
}

// writeOrders compares DEMS with PostgreSQL over as many connections, and over those that suit PostgreSQL best.
func writeOrders(w io.Writer, s settings, turns []turn) error {
	var rows []pairing
	for _, scenario := range s.scenarios() {
		rows = append(rows, alike(scenario.rate(s.connections))...)

		best := slices.MaxFunc(s.postgresPoints(), func(a, b int) int {
			return cmp.Compare(medianOf(turns, 1, scenario.rate(a)), medianOf(turns, 1, scenario.rate(b)))
		})
		for _, connections := range s.demsPoints() {
			name := fmt.Sprintf("%s, beside PostgreSQL's best (%d)", scenario.rate(connections), best)
			rows = append(rows, pairing{name, scenario.rate(connections), scenario.rate(best)})
		}
	}

	if _, err := fmt.Fprint(w, "Orders of four seats a second:\n\n"); err != nil {
		return err
	}
	return writeTurns(w, "DEMS", "PostgreSQL", turns, rows)
}
