// Command ageing measures what a long history costs. It fills three nodes, each a process, with bookings
// and cancellations of the same few events. At each size it fills on until a snapshot is nearly due,
// which is the worst moment, and then restarts a follower and replaces it.
//
//	go run ./test/ageing -operations 1000000,2000000,10000000 -against fd23ef8
//
// With -years it plays the seasons of a theatre on one node instead, and archives each year the one before. It fails
// unless the last year costs about what the third did.
//
//	go run ./test/ageing -years 10 -rounds 5
//
// It runs in the root of the repository, on Linux. It owns the processes that it starts and the folder
// that it makes, and ends and removes them.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"text/tabwriter"
	"time"

	"dems/internal/program/input"
)

func main() {
	operations := flag.String("operations", "1000000,2000000,10000000", "the sizes of the history, ascending")
	against := flag.String("against", "", "a commit to measure, too")
	theirs := flag.String("against-operations", "2000000", "the sizes for that commit")
	rounds := flag.Int("rounds", 3, "measurements at each size; the median counts, with -years the best")
	dir := flag.String("dir", os.TempDir(), "where the data folders are made")
	years := flag.Int("years", 0, "play so many seasons instead, at least 3")
	tickets := flag.Int("tickets", 200_000, "with -years: the tickets of a year")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := inFolder(*dir, func(dir string, table *tabwriter.Writer) error {
		if *years > 0 {
			return playYears(ctx, dir, max(*years, comparedYear), *tickets, max(*rounds, 1), table)
		}
		return run(ctx, dir, max(*rounds, 1), version{"", *operations}, version{*against, *theirs}, table)
	})
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "ageing:", err)
		os.Exit(1)
	}
}

// version is a program and the sizes at which it is measured.
type version struct {
	commit string // "": the working tree
	sizes  string
}

// inFolder has a function measure in a new folder, and prints its table.
func inFolder(parent string, measure func(dir string, table *tabwriter.Writer) error) (err error) {
	dir, err := os.MkdirTemp(parent, "dems-ageing-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer table.Flush()
	return measure(dir, table)
}

func run(ctx context.Context, dir string, rounds int, own, other version, table *tabwriter.Writer) error {
	fmt.Fprintln(table,
		"version\toperations\tfilled/s\treplacement\trestart\tmemory\traft.db\tsnapshot\tsealed/operation")

	err := own.measure(ctx, filepath.Join(dir, "own"), rounds, table)
	if err == nil && other.commit != "" {
		err = other.measure(ctx, filepath.Join(dir, "other"), rounds, table)
	}
	return err
}

// measure adds a row for each size to the table.
func (v version) measure(ctx context.Context, dir string, rounds int, table *tabwriter.Writer) error {
	program, err := v.build(ctx, dir)
	if err != nil {
		return err
	}

	c, err := startCluster(ctx, program, dir, "n1", "n2", "n3")
	defer c.close()
	if err != nil {
		return fmt.Errorf("%w\n%s", err, c.lastLines())
	}

	for _, text := range input.List(v.sizes) {
		size, err := strconv.Atoi(text)
		if err != nil {
			return fmt.Errorf("size %q: write a whole number", text)
		}

		row, err := v.measureAt(ctx, c, size, rounds)
		if err != nil {
			return fmt.Errorf("at %d operations: %w\n%s", size, err, c.lastLines())
		}
		fmt.Fprintln(os.Stderr, row)
		fmt.Fprintln(table, row)
	}
	return nil
}

func (v version) measureAt(ctx context.Context, c *nodes, size, rounds int) (row string, err error) {
	start, before := time.Now(), c.operations
	if err := c.fill(ctx, size); err != nil {
		return "", err
	}
	rate := float64(c.operations-before) / time.Since(start).Seconds()

	name := v.commit
	if name == "" { // older versions count only entries
		name, err = "this", c.fillUntilDue(ctx)
	}
	if err != nil {
		return "", err
	}

	memory, err := c.medianMemory()
	if err != nil {
		return "", err
	}
	restart, err := median(ctx, rounds, c.restart)
	if err != nil {
		return "", err
	}
	replacement, err := median(ctx, rounds, c.replace)
	if err != nil {
		return "", err
	}

	return fmt.Sprintf("%s\t%d\t%.0f\t%.2f s\t%.2f s\t%d MiB\t%d MiB\t%d MiB\t%.1f B", name, c.operations, rate,
		replacement.Seconds(), restart.Seconds(), memory>>20, c.bytesOf("raft.db")>>20, c.newestSnapshot().size>>20,
		float64(c.bytesOf("history/*.zst"))/float64(c.operations)), nil
}

func median(ctx context.Context, rounds int, do func(context.Context) (time.Duration, error)) (time.Duration, error) {
	var all []time.Duration
	for range rounds {
		took, err := do(ctx)
		if err != nil {
			return 0, err
		}
		all = append(all, took)
	}

	slices.Sort(all)
	return all[len(all)/2], nil
}

// build builds demsd into a new folder.
func (v version) build(ctx context.Context, dir string) (program string, err error) {
	source, program := filepath.Join(dir, "source"), filepath.Join(dir, "demsd")
	if err := os.MkdirAll(source, 0o700); err != nil {
		return "", err
	}

	steps := [][]string{{"go", "build", "-o", program, "./cmd/demsd"}}
	if v.commit != "" {
		steps = [][]string{
			{"git", "archive", "--output", source + ".tar", v.commit},
			{"tar", "-xf", source + ".tar", "-C", source},
			{"go", "build", "-C", source, "-o", program, "./cmd/demsd"},
		}
	}

	for _, step := range steps {
		if said, err := exec.CommandContext(ctx, step[0], step[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w: %s", step, err, said)
		}
	}
	return program, nil
}
