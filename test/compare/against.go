package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"
)

// figures are the measurements of one version of DEMS in one round.
type figures struct {
	idle            float64 // percent of one core
	bookings, reads float64 // per second
	pause           float64 // of writes after the leader's death, the median in milliseconds
}

// turn is one round: the figures of the working tree and of the other commit.
type turn [2]figures

// runAgainst measures the working tree and another commit in turns. They alternate in going first.
func runAgainst(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	tree := &programs{settings: s, stderr: stderr, bin: filepath.Join(dir, "tree")}
	other := &programs{settings: s, stderr: stderr, bin: filepath.Join(dir, "other")}
	source := filepath.Join(dir, "source")
	if err := checkOut(ctx, s.against, source); err != nil {
		return err
	}
	if err := errors.Join(tree.build(ctx, workingTree), other.build(ctx, source)); err != nil {
		return err
	}
	versions, turns := []*programs{tree, other}, make([]turn, s.rounds)
	for round := range turns {
		fmt.Fprintf(stderr, "round %d of %d\n", round+1, s.rounds)
		for _, version := range []int{round % 2, 1 - round%2} {
			measured, err := versions[version].figures(ctx, other, filepath.Join(dir, "clusters"))
			if err != nil {
				return err
			}
			turns[round][version] = measured
		}
	}
	return writeTurns(stdout, s.against, turns)
}

// checkOut puts the files of a commit into a new folder.
func checkOut(ctx context.Context, commit, dir string) error {
	for _, args := range [][]string{
		{"clone", "--shared", "--no-checkout", workingTree, dir}, {"-C", dir, "switch", "--detach", commit},
	} {
		if output, err := exec.CommandContext(ctx, "git", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("check out %s: %w: %s", commit, err, output)
		}
	}
	return nil
}

// figures measures fresh clusters in a folder, and removes it. The load comes from the demsctl of
// generator. It shares the processors with the servers, so it has to be the same for both versions.
// The older one can speak to both.
func (p *programs) figures(ctx context.Context, generator *programs, dir string) (f figures, err error) {
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	data, events := filepath.Join(dir, "load"), strconv.Itoa(p.events)
	err = p.withDEMS(ctx, data, func(url string) (err error) {
		if f.idle, err = idleCost(ctx, data, p.duration); err != nil {
			return err
		}
		if f.bookings, err = generator.bench(ctx, url, []string{"--events", events}); err != nil {
			return err
		}
		f.reads, err = generator.bench(ctx, url, []string{"--events", events, "--mix", "read"})
		return err
	})
	if err != nil || p.kills == 0 {
		return f, err
	}
	killed, err := p.drill(ctx, dir)
	if err != nil {
		return f, err
	}
	f.pause = median(killed.Pauses, func(pause float64) float64 { return pause })
	return f, nil
}

// idleCost returns the percentage of one core that the servers of a development cluster use.
func idleCost(ctx context.Context, dataDir string, duration time.Duration) (float64, error) {
	before, err := processorTime(dataDir)
	if err != nil {
		return 0, err
	}
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(duration):
	}
	after, err := processorTime(dataDir)
	return 100 * float64(after-before) / float64(duration), err
}

// processorTime returns the time that the servers of a development cluster have run. It needs
// Linux.
func processorTime(dataDir string) (sum time.Duration, err error) {
	servers, _ := filepath.Glob(filepath.Join(dataDir, "*", "pid"))
	for _, server := range servers {
		pid, err := firstNumber(server)
		if err != nil {
			return 0, err
		}
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
		for _, thread := range threads {
			nanoseconds, err := firstNumber(thread)
			if err != nil {
				return 0, err
			}
			sum += time.Duration(nanoseconds)
		}
	}
	if sum == 0 {
		return 0, fmt.Errorf("/proc has no processor time of the servers in %s; measure on Linux", dataDir)
	}
	return sum, nil
}

// firstNumber returns the number with which a file begins.
func firstNumber(path string) (number int64, err error) {
	data, err := os.ReadFile(path)
	if err == nil {
		_, err = fmt.Sscan(string(data), &number)
	}
	return number, err
}

// writeTurns prints medians. The range of the ratios within a round shows the noise.
func writeTurns(w io.Writer, commit string, turns []turn) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\tthis tree\t%s\tratio\trange\n", commit)
	row := func(name string, of func(figures) float64) {
		var ratios []float64
		for _, t := range turns {
			ratios = append(ratios, of(t[0])/of(t[1]))
		}
		fmt.Fprintf(table, "%s\t%.1f\t%.1f\t%.2f\t%.2f to %.2f\n", name,
			median(turns, func(t turn) float64 { return of(t[0]) }),
			median(turns, func(t turn) float64 { return of(t[1]) }),
			median(ratios, func(ratio float64) float64 { return ratio }), slices.Min(ratios), slices.Max(ratios))
	}
	row("bookings/s", func(f figures) float64 { return f.bookings })
	row("verified reads/s", func(f figures) float64 { return f.reads })
	row("idle, % of a core", func(f figures) float64 { return f.idle })
	if turns[0][0].pause > 0 {
		row("leader killed, pause in ms", func(f figures) float64 { return f.pause })
	}
	return table.Flush()
}
