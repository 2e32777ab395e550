package drills

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/drill/load"
)

// saleCustomers is the default for --customers with --mix sale. It is large enough that nobody orders twice.
const saleCustomers = 100_000_000

func BenchCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "bench",
		Short: "Run a load test",
		Long: `Run a load test and report the throughput, latencies, rejections and failures. The command creates
events, runs operations on them over many connections, and then removes them. It simulates managers
and customers, so if the cluster requires tokens, set DEMS_KEY to the path of the cluster's
tokens.key. Each connection sends one request at a time. Requests are never retried, and only
successful operations count towards the throughput.

With --batch, the operations are streamed to /v1/batch, and each connection has thousands of them in
progress at a time. In this mode, --connections defaults to 1.

With --mix orders, each operation books or cancels one order. An order has four seats: two for one
event and two for another. Add --events 2 to make all orders compete for the same two events. Add
--shop to send all operations as one online shop, on behalf of its customers.

With --mix sale, each operation is an order from a new customer for four seats at one event, in two
categories. This workload always uses custom IDs (--ids own). Nothing is cancelled, so an event
sells out after 250,000 orders. The report shows the number of seats booked and the number of orders
acknowledged, so you can check that there are four seats for every order. If you add --places, each
event has 100,000 numbered seats and sells out after 25,000 orders, and each order gets the best
available seats.

The exit status is 0 if at least one operation succeeded.`,
		Example: `  demsctl bench --connections 64 --duration 10s
  demsctl bench --mix read --duration 10s -o json
  demsctl bench --batch --duration 10s
  demsctl bench --ids own --customers 1000000
  demsctl bench --mix orders --events 2 --shop
  demsctl bench --mix sale --events 1 --shop
  demsctl bench --mix sale --places --events 20 --shop
  demsctl bench --events 1 --operations 100000
  demsctl bench --connections 1 --rate 20      # latency of an idle system`,
	}
	config := load.Defaults
	flags := command.Flags()
	flags.IntVar(&config.Connections, "connections", config.Connections, "number of connections, each sending one request at a time")
	flags.DurationVar(&config.Duration, "duration", config.Duration, "how long the load lasts after the warm-up")
	flags.Uint64Var(&config.Operations, "operations", 0,
		"stop after this many operations; without --duration, there is no time limit")
	flags.DurationVar(&config.Warmup, "warmup", config.Warmup, "how long to run before measuring")
	flags.Float64Var(&config.Rate, "rate", 0, "operations per second; 0 means as many as possible")
	flags.StringVar((*string)(&config.Mix), "mix", string(config.Mix),
		"workload: book, read (schedules and single events), mixed (half book, half read), orders (four seats each) or sale")
	flags.IntVar(&config.Events, "events", config.Events, "number of events to spread the load over")
	flags.IntVar(&config.Customers, "customers", config.Customers, "number of customers per city; at most 10000 with short IDs")
	flags.StringVar((*string)(&config.IDs), "ids", string(config.IDs),
		"kind of IDs for events and customers: short, or own for custom IDs")
	flags.BoolVar(&config.Batch, "batch", false, "send the operations of each connection as one batch stream")
	flags.BoolVar(&config.Shop, "shop", false, "send all operations as one shop instead of as the customers")
	flags.BoolVar(&config.Places, "places", false, "sell numbered seats; implies --mix sale")
	flags.BoolVar(&config.Keep, "keep", false, "do not remove the events afterwards")
	flags.Uint64Var(&config.Seed, "seed", 0, "seed for the choice of dates, events and customers; 0 picks a random one")
	command.RunE = func(command *cobra.Command, _ []string) error {
		config.Endpoints, config.Timeout = p.Endpoints, p.Timeout
		config.Mix = load.Mix(strings.ToLower(string(config.Mix)))
		config.IDs = load.IDs(strings.ToLower(string(config.IDs)))
		if config.Operations > 0 && !flags.Changed("duration") {
			config.Duration = 24 * time.Hour
		}
		if config.Batch && !flags.Changed("connections") {
			config.Connections = 1
		}
		if config.Places && !flags.Changed("mix") {
			config.Mix = load.Sale
		}
		if config.Mix == load.Sale && !flags.Changed("ids") {
			config.IDs = load.OwnIDs
		}
		if config.Mix == load.Sale && !flags.Changed("customers") {
			config.Customers = saleCustomers
		}
		err := config.Validate()
		if err == nil {
			config.Token, err = userTokens(p, command.Context())
		}
		if err != nil {
			return err
		}
		config.RootCAs = p.Roots
		return bench(p, command, config)
	}
	return command
}

// userTokens returns the function that signs tokens for the simulated users of a load test or a drill. It returns nil if
// authentication is off.
func userTokens(p *cli.Program, ctx context.Context) (load.Tokens, error) {
	config, err := p.ClientConfig()
	config.User = dems.UserID{}
	if err == nil {
		err = cli.Authenticate(ctx, &config)
	}
	if err == nil && config.Token != nil && p.Setting("DEMS_KEY") == "" {
		err = errors.New("this command acts as many users, so one token is not enough: set DEMS_KEY to a tokens.key")
	}
	return config.Token, err
}

func bench(p *cli.Program, command *cobra.Command, config load.Config) error {
	if p.Chatty {
		config.Progress = func(progress load.Progress) {
			fmt.Fprintf(p.Stderr, "%4.0f s  %8d operations/s  %10d done  %6d refused  %6d failed\n",
				progress.Elapsed.Seconds(), progress.Second, progress.Operations, progress.Refusals, progress.Failures)
		}
	}
	report, err := load.Run(command.Context(), config)
	if report == nil {
		return err
	}
	if err != nil {
		fmt.Fprintf(p.Stderr, "demsctl: %s\n", cli.Printable(err.Error()))
	}
	if err := p.EmitValue(report, func(page io.Writer) { writeReport(page, report) }); err != nil {
		return err
	}
	if report.Operations == 0 {
		return &client.Error{Code: dems.Unavailable, Detail: "No operation succeeded; see the report for the reason."}
	}
	return nil
}

func writeReport(page io.Writer, report *load.Report) {
	over := fmt.Sprintf("%d connections", report.Connections)
	if report.Batch {
		over += " with a batch stream each"
	}
	if report.Shop {
		over += ", as one shop"
	}
	if report.Places {
		over += ", for numbered seats"
	}
	fmt.Fprintf(page, "%d operations in %.2f s: %.0f operations/s over %s\n", report.Operations, report.Seconds,
		report.PerSecond, over)
	fmt.Fprintf(page, "mix %s, %d events, %d customers of each city, seed %d, %s IDs\n", report.Mix,
		report.Events, report.Customers, report.Seed, report.IDs)
	fmt.Fprintf(page, "client %.1f us processor time an operation; latencies in ms\n\n", report.ClientMicroseconds)
	kinds := report.Kinds
	if len(kinds) != 1 {
		kinds = append(kinds, report.Kind)
	}
	fmt.Fprintln(page, "OPERATION\tDONE\tPER SECOND\tP50\tP90\tP99\tP99.9\tMAX")
	for _, kind := range kinds {
		l := kind.Latency
		fmt.Fprintf(page, "%s\t%d\t%.0f\t%.2f\t%.2f\t%.2f\t%.2f\t%.2f\n", cmp.Or(kind.Operation, "all"),
			kind.Operations, kind.PerSecond, l.P50, l.P90, l.P99, l.P999, l.Max)
	}
	fmt.Fprintln(page)
	writeCounts(page, "refused", report.Refusals)
	writeCounts(page, "failed", report.Failures)
	if sold := report.Sold; sold != nil {
		fmt.Fprintf(page, "sold\t%d seats in %d orders, warm-up included\n", sold.Seats, sold.Orders)
	}
}

func writeCounts(page io.Writer, what string, counts map[string]uint64) {
	if len(counts) == 0 {
		fmt.Fprintf(page, "%s\tnone\n", what)
	}
	for _, code := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(page, "%s\t%s\t%d\n", what, code, counts[code])
	}
}
