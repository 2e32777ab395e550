// Command compare measures the booking of DEMS done as a transaction in etcd: three etcd members,
// each a process of its own on this machine with fsync on, and clients that read an event and then,
// in one transaction, take a seat and write the booking if nothing changed in between. It is a
// module of its own, so that etcd stays out of DEMS. It also compares two versions of DEMS, plots
// latency against throughput, measures DEMS with many bookings stored, orders beside PostgreSQL,
// the rush of a sale beside PostgreSQL and Redis, a whole sale to browsers over TLS,
// and what one caller costs the others.
//
// It owns the processes that it starts and the data folder that it makes, and ends and removes
// them. Every goroutine ends before its function returns.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	endings := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		endings = append(endings, syscall.SIGHUP)
	}
	// A write to a closed output then fails. Otherwise it would end the program before the data is removed.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)

	ctx, stop := signal.NotifyContext(context.Background(), endings...)
	err := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) (err error) {
	if len(args) > 0 && args[0] == memberCommand {
		return runMember(ctx, args[1:], stdout)
	}
	if len(args) > 0 && args[0] == restCommand {
		return runREST(ctx, stdin, stdout)
	}

	s, err := parseSettings(args, stderr)
	if err != nil {
		return err
	}
	if s.plot {
		return presentCurves(s.data, stdout)
	}
	s.warnOfDistortions(stderr)

	dir, err := os.MkdirTemp(s.dir, "dems-compare-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	switch {
	case s.arrivals != nil:
		return runArrivals(ctx, s, dir, stdout, stderr)
	case s.rush:
		return runRush(ctx, s, dir, stdout, stderr)
	case s.costly:
		return runCostly(ctx, s, dir, stdout, stderr)
	case s.curves:
		return runCurves(ctx, s, dir, stdout, stderr)
	case s.orders:
		return runOrders(ctx, s, dir, stdout, stderr)
	case s.places:
		return runPlaces(ctx, s, dir, stdout, stderr)
	case s.stored:
		return runStored(ctx, s, dir, stdout, stderr)
	case s.against != "":
		return runAgainst(ctx, s, dir, stdout, stderr)
	case s.kills > 0:
		return runKills(ctx, s, dir, stdout, stderr)
	case s.rounds > 0:
		return runBeside(ctx, s, dir, stdout, stderr)
	}
	return compare(ctx, s, stdout, stderr)
}

// compare measures etcd and reports.
func compare(ctx context.Context, s settings, stdout, stderr io.Writer) error {
	reports, err := measureEtcd(ctx, s, stderr)
	if err != nil {
		return err
	}
	if s.json {
		encoder := json.NewEncoder(stdout)
		encoder.SetIndent("", "  ")
		return encoder.Encode(reports)
	}
	return writeTable(stdout, reports)
}

// measureEtcd starts a cluster and runs both scenarios.
func measureEtcd(ctx context.Context, s settings, stderr io.Writer) (reports []report, err error) {
	dir, err := os.MkdirTemp(s.dir, "dems-compare-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	fmt.Fprintln(stderr, "starting three etcd members")
	cluster, err := startCluster(ctx, dir, 0, stderr)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, cluster.stop()) }()
	for _, scenario := range []scenario{{"spread", s.events}, {"hot", 1}} {
		fmt.Fprintf(stderr, "%s: %d connections, %d events, %v\n", scenario.name, s.connections, scenario.events, s.duration)
		load := load{name: scenario.name, events: scenario.events, settings: s, endpoints: cluster.endpoints()}
		measured, err := load.run(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", scenario.name, err)
		}
		reports = append(reports, measured)
	}
	return reports, nil
}
