package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"text/tabwriter"
)

// round is one round's rates, operations per second.
type round struct{ dems, demsHot, demsReads, etcd, etcdHot float64 }

// runBeside measures DEMS and etcd in turns, so that other work on the machine slows both. It
// reports the median of each rate and of the ratios within a round.
func runBeside(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	p, err := treePrograms(ctx, s, dir, stderr)
	if err != nil {
		return err
	}
	var rounds []round
	for i := range s.rounds {
		fmt.Fprintf(stderr, "round %d of %d\n", i+1, s.rounds)
		r, err := p.measure(ctx, filepath.Join(dir, strconv.Itoa(i)))
		if err != nil {
			return err
		}
		rounds = append(rounds, r)
	}
	return writeRounds(stdout, rounds)
}

// measure does one round: DEMS, then etcd, each alone on the machine.
func (p *programs) measure(ctx context.Context, dataDir string) (round, error) {
	var r round
	err := p.withDEMS(ctx, dataDir, members, func(url string) error {
		for _, scenario := range []struct {
			rate *float64
			args []string
		}{
			{&r.dems, []string{"--events", strconv.Itoa(p.events)}},
			{&r.demsHot, []string{"--events", "1"}},
			{&r.demsReads, []string{"--mix", "read", "--events", strconv.Itoa(p.events)}},
		} {
			measured, err := p.bench(ctx, url, scenario.args...)
			if err != nil {
				return err
			}
			*scenario.rate = measured.Rate
		}
		return nil
	})
	if err != nil {
		return r, err
	}
	reports, err := measureEtcd(ctx, p.settings, p.stderr)
	if err != nil {
		return r, err
	}
	r.etcd, r.etcdHot = reports[0].Rate, reports[1].Rate
	return r, nil
}

// median returns the median of one figure of all rounds.
func median[T any](rounds []T, of func(T) float64) float64 {
	values := make([]float64, len(rounds))
	for i, r := range rounds {
		values[i] = of(r)
	}
	slices.SortFunc(values, cmp.Compare)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

func writeRounds(w io.Writer, rounds []round) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "DEMS\tper second\tbeside\tper second\tratio")
	row := func(name string, dems func(round) float64, other string, beside func(round) float64) {
		ratio := median(rounds, func(r round) float64 { return dems(r) / beside(r) })
		fmt.Fprintf(table, "%s\t%.0f\t%s\t%.0f\t%.1f\n", name, median(rounds, dems), other, median(rounds, beside), ratio)
	}
	booked := func(r round) float64 { return r.dems }
	row("bookings, spread", booked, "etcd", func(r round) float64 { return r.etcd })
	row("bookings, one event", func(r round) float64 { return r.demsHot }, "etcd", func(r round) float64 { return r.etcdHot })
	row("verified reads", func(r round) float64 { return r.demsReads }, "DEMS bookings", booked)
	return table.Flush()
}
