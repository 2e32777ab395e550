package main

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems/test/compare/internal/costly"
	"dems/test/internal/launch"
)

const (
	// costlyDuration lets all cases end in about three minutes.
	costlyDuration = time.Second
	// mostSlowdown is how many times as long the others' orders may take beside a costly caller as beside a cheap one.
	mostSlowdown = 3
)

// The figures of a costly caller.
const (
	slowdown     figure = "ratio"
	orderP50     figure = "order p50, ms"
	orderP99     figure = "order p99, ms"
	cheapP50     figure = "beside cheap, ms"
	failedOrders figure = "failed orders"
	pageP50      figure = "page p50, ms"
	failedPages  figure = "failed pages"
	callerServed figure = "caller answered"
	callerAway   figure = "caller turned away"
)

var costlyFigures = []figure{
	slowdown, orderP50, cheapP50, orderP99, failedOrders, pageP50, failedPages, callerServed, callerAway,
}

// chooseCases returns the roles with those cases that a list names: as role/case, or by role or case alone.
func chooseCases(list string) (roles []costly.Role, err error) {
	var names, known []string
	for name := range strings.SplitSeq(list, ",") {
		names = append(names, strings.TrimSpace(name))
	}

	matched := map[string]bool{}
	for _, role := range costly.Roles {
		all := role.Cases
		role.Cases = nil
		for _, c := range all {
			full := role.Name + "/" + c.Name
			known = append(known, full)
			matched[full] = true
			matched[role.Name] = true
			matched[c.Name] = true
			if slices.Contains(names, full) || slices.Contains(names, role.Name) || slices.Contains(names, c.Name) {
				role.Cases = append(role.Cases, c)
			}
		}
		if role.Cases != nil {
			roles = append(roles, role)
		}
	}

	for _, name := range names {
		if !matched[name] {
			return nil, fmt.Errorf("%q is no role and no case of %s", name, strings.Join(known, ", "))
		}
	}
	return roles, nil
}

func caseName(role costly.Role, c costly.Case, connections int) string {
	return role.Name + "/" + c.Name + ", " + strconv.Itoa(connections)
}

// runCostly measures the others' orders beside each costly caller, in each version, in turns.
func runCostly(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	defer debug.SetGCPercent(debug.SetGCPercent(generatorGC))
	systems, err := versions(ctx, s, dir, stderr, "--public-events")
	if err != nil {
		return err
	}

	turns, err := allInTurns(len(systems), s.rounds, stderr, func(side int, f figures) error {
		fmt.Fprintf(stderr, "filling %s\n", systems[side].name)
		return systems[side].serve(ctx, func(running service) error {
			b := costlyBench{settings: s, stderr: stderr, system: systems[side].name, running: running}
			b.target = &costly.Target{URL: running.url, Signer: running.signer, WarmUp: s.warmUp(), Duration: s.duration}
			return b.measureAll(ctx, f)
		})
	})
	if err != nil {
		return err
	}
	return writeCostly(stdout, s, systems, turns)
}

// costlyBench measures the cases in one cluster.
type costlyBench struct {
	settings
	stderr  io.Writer
	system  string
	running service
	target  *costly.Target
}

func (b *costlyBench) measureAll(ctx context.Context, f figures) error {
	if err := b.target.Fill(ctx); err != nil {
		return err
	}

	for _, role := range b.roles {
		for _, connections := range b.points {
			cheap, err := b.measure(ctx, role, costly.Cheap, connections)
			if err != nil {
				return err
			}

			for _, c := range role.Cases {
				got, err := b.measure(ctx, role, c, connections)
				if err != nil {
					return err
				}

				got[cheapP50], got[slowdown] = cheap[orderP50], got[orderP50]/cheap[orderP50]
				for of, value := range got {
					f[of.of(caseName(role, c, connections))] = value
				}
			}
		}
	}
	return nil
}

// measure measures one case, once the servers have finished the work of the one before.
func (b *costlyBench) measure(ctx context.Context, role costly.Role, c costly.Case, connections int) (figures, error) {
	if err := awaitQuiet(ctx, b.running.dataDir); err != nil {
		return nil, err
	}

	name := caseName(role, c, connections)
	var got costly.Result
	err := withProfiles(b.profile, b.system+" "+name, b.running, func() error {
		return whileBusy(b.busy, 0, func() (err error) {
			got, err = b.target.Measure(ctx, role, c, connections)
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("%s, %s: %w", b.system, name, err)
	}

	f := figures{
		orderP50: percentile(got.Orders.Latencies, 0.5), orderP99: percentile(got.Orders.Latencies, 0.99),
		failedOrders: float64(got.Orders.Failed),
		pageP50:      percentile(got.Pages.Latencies, 0.5), failedPages: float64(got.Pages.Failed),
		callerServed: float64(got.Answered), callerAway: float64(got.TurnedAway),
	}
	fmt.Fprintf(b.stderr, "  %s: orders take %.1f ms; %d orders and %d pages have failed\n",
		name, f[orderP50], got.Orders.Failed, got.Pages.Failed)
	return f, nil
}

// whileBusy has so many processes spin during some work.
func whileBusy(processes, niceness int, work func() error) error {
	for range processes {
		spin, err := launch.Start(exec.Command("nice", "-n", fmt.Sprint(niceness), "sh", "-c", "while :; do :; done"))
		if err != nil {
			return err
		}
		defer spin.Kill()
	}
	return work()
}

// writeCostly prints a table for each version, and names the cases that miss the target.
func writeCostly(w io.Writer, s settings, systems []system, turns []turn) error {
	var names []string
	for _, role := range s.roles {
		for _, c := range role.Cases {
			for _, connections := range s.points {
				names = append(names, caseName(role, c, connections))
			}
		}
	}

	var text strings.Builder
	for side, system := range systems {
		columns := []string{system.name + ": case, connections"}
		for _, column := range costlyFigures {
			columns = append(columns, string(column))
		}
		_ = writeHeader(&text, columns...) // a Builder does not fail

		var missed []string
		for _, name := range names {
			of := func(column figure) (value float64) {
				if column != failedOrders && column != failedPages {
					return medianOf(turns, side, column.of(name))
				}
				for _, t := range turns { // a median would hide the failures of one round
					value += t[side][column.of(name)]
				}
				return value
			}
			cells := []string{name}
			for _, column := range costlyFigures {
				cells = append(cells, figureText(of(column)))
			}
			_ = writeRow(&text, cells...)

			if of(slowdown) > mostSlowdown || of(failedOrders)+of(failedPages) > 0 {
				missed = append(missed, "- "+name+"\n")
			}
		}
		fmt.Fprintf(&text, "\n%d of %d have a ratio above %d, or failures.\n%s\n",
			len(missed), len(names), mostSlowdown, strings.Join(missed, ""))
	}

	_, err := io.WriteString(w, text.String())
	return err
}
