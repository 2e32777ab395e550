package drills

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/drill"
	"dems/drill/report"
	"dems/drill/target"
	"dems/drill/traffic"
	"dems/internal/program/commandline"
	"dems/internal/program/safetext"
)

// openTimeout is the time limit for finding the containers of a Docker Compose project.
const openTimeout = time.Minute

// drillFlags are the flags of a drill that choose its target.
type drillFlags struct{ dataDir, project string }

func DrillCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:     "drill SCENARIO",
		Short:   "Inject failures under load, and check every response",
		Long:    drillHelp(),
		Example: drillExamples,
	}
	var (
		config drill.Config
		more   drillFlags
	)
	flags := command.Flags()
	flags.IntVar(&config.Rounds, "rounds", 3,
		"rounds per scenario (default: 3, or 1 for on-sale; with --duration, as many as fit)")
	flags.DurationVar(&config.Duration, "duration", 0,
		"keep starting rounds for this long, up to 24h; with --rounds, stop at whichever limit is reached first")
	flags.Uint64Var(&config.Seed, "seed", 0, "seed for the failures and requests; 0 picks a random one")
	flags.IntVar(&config.Clients, "clients", 24,
		"number of clients, each sending one request at a time (default: 24, or 256 for on-sale)")
	flags.Float64Var(&config.Rate, "rate", 0,
		"operations per second; 0 selects 400, or fewer if --duration is long, so that the drill's history stays small enough")
	flags.IntVar(&config.Customers, "customers", 0,
		"on-sale: number of customers (default: four for each seat)")
	flags.IntVar(&config.Seats, "seats", 0,
		"on-sale: total seats (default: 50000, or a quarter of --customers if set)")
	// These defaults depend on the scenario, so the help texts describe them. A DefValue of "0"
	// stops pflag from appending a default too.
	for _, name := range []string{"rounds", "clients"} {
		flags.Lookup(name).DefValue = "0"
	}
	flags.BoolVar(&config.Hang, "hang", false, "shared-bug: make the order hang, so all requests wait until the nodes have restarted")
	flags.BoolVar(&config.Places, "places", false, "on-sale: sell numbered seats, choosing the best adjacent ones")
	flags.BoolVar(&config.ChangeLimit, "change-limit", false,
		"change the cluster's monthly limit before each round, and reset it at the end")
	flags.StringVar(&more.dataDir, "data-dir", "dems-data",
		"data directory of the local demsd dev cluster to test")
	flags.StringVar(&more.project, "compose", "",
		"Docker Compose project to test, instead of --data-dir")
	flags.StringVar(&config.Keep, "keep", "",
		"directory for the report and the history (default ./dems-drill-YYYYMMDD-HHMMSS)")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		config.Scenario = strings.ToLower(arguments[0])
		isSale := config.Scenario == drill.OnSale
		if (config.Duration != 0 || isSale) && !flags.Changed("rounds") {
			config.Rounds = 0
		}
		if !isSale && (flags.Changed("customers") || flags.Changed("seats")) {
			return errors.New("--customers and --seats apply only to the scenario " + drill.OnSale)
		}
		if flags.Changed("customers") && config.Customers == 0 || flags.Changed("seats") && config.Seats == 0 {
			return errors.New("--customers and --seats: use 1 or more")
		}
		if config.Clients == 0 {
			return errors.New("--clients 0: a drill needs clients")
		}
		if isSale && !flags.Changed("clients") {
			config.Clients = 0
		}
		if flags.Changed("rounds") && config.Rounds < 1 {
			return fmt.Errorf("--rounds %d: use 1 or more", config.Rounds)
		}
		if more.project != "" && flags.Changed("data-dir") {
			return errors.New("--data-dir is for demsd dev, and --compose for containers: pass one of them")
		}
		if config.Seed == 0 {
			if err := flags.Set("seed", strconv.FormatUint(traffic.NewSeed(), 10)); err != nil {
				return err
			}
		}
		config.Command = repetition(command, config.Scenario)

		// A closed terminal must not leave nodes paused or cut off.
		ctx, stop := commandline.UntilHangup(command.Context())
		defer stop()
		config.Version = commandline.VersionOf(command)
		return runDrill(p, ctx, config, more)
	}
	command.AddCommand(drillCheckCommand(p))
	return command
}

const drillExamples = `  demsd dev --data-dir /tmp/dems                                      # in another terminal
  demsctl drill leader-kill --rounds 10 --data-dir /tmp/dems
  demsctl drill all --duration 10m --data-dir /tmp/dems
  demsctl drill on-sale --data-dir /tmp/dems
  demsctl drill partition --rounds 4 --compose dems                   # after DEMSD_ENABLE_FAULTS=true make up
  demsctl drill all --seed 42 --keep /tmp/drill --data-dir /tmp/dems  # repeats the failures of seed 42`

// drillHelp returns the long help of the command.
func drillHelp() string {
	var text strings.Builder
	text.WriteString(`Inject failures into a cluster, one at a time, while simulated clients use it, and check every
response. Every request is unique, so the drill notices if one is lost or applied twice. Never run a
drill on a cluster whose data matters, or that has events after the year 2050. SCENARIO is one of:

`)
	for _, name := range drill.Scenarios() {
		text.WriteString(cli.Fold(fmt.Sprintf("  %-15s  ", name), drill.About(name)) + "\n")
	}
	fmt.Fprintf(&text, "  %-15s  runs each of the above in turn, but not the two below.\n", drill.All)
	for _, name := range []string{drill.SharedBug, drill.OnSale} {
		text.WriteString(cli.Fold(fmt.Sprintf("  %-15s  ", name), drill.About(name)) + "\n")
	}
	text.WriteString(`Each round starts when every node is a healthy voting member. The drill injects a failure, waits for
it to take effect, and then waits until clients get responses again. It then undoes the failure and
waits for the cluster to recover.

The clients book and hold seats, join waiting lists, choose numbered seats, transfer tickets, and
check guests out at the door. They also create events with custom IDs, reschedule events, and remove
events so that their bookings move to other events. Meanwhile, the drill reads the change feed from
each endpoint in turn.

At the end, the drill determines the outcome of every request and reads all the data back. It checks
that the nodes agree with each other, and that the change feed matches an export of the data. It
also checks that a single server could have given the same responses (linearizability). Finally, it
removes its events. The event type "drill" remains, but visitors don't see it in the console,
because it has no events.

The drill works with any monthly booking limit (see "demsctl settings"), and changes that limit only
if you pass --change-limit.

The cluster must be a demsd dev cluster on this machine (--data-dir) or a Docker Compose project
(--compose), and --endpoint must be one of its front ends. The nodes and front ends need
--enable-faults (which demsd dev sets), unless the scenario only kills, pauses or restarts nodes. If
the cluster requires tokens, set DEMS_KEY to the path of its tokens.key, so that the drill can sign
tokens for its users and for an operator. If a node is convicted more than three times within an
hour, the cluster quarantines it, and the drill then asks the cluster to replace it.

If you interrupt the drill, it undoes its faults and prints the report. A second interrupt stops it
immediately, and leaves the faults in place.

--timeout is how long an operation may take, including retries, before it counts as failed or unknown.

Exit status: 0 all checks passed
             1 a check failed or did not finish
             2 the usage is invalid, --endpoint does not belong to the cluster in --data-dir or
               --compose, or the cluster cannot run the scenario
             3 the cluster is unreachable, or was not healthy at the start`)
	return text.String()
}

// runDrill runs a drill, reports its progress, and prints its report.
func runDrill(p *cli.Program, ctx context.Context, config drill.Config, more drillFlags) error {
	if err := config.Validate(); err != nil {
		return err
	}
	cluster, err := openTarget(ctx, more)
	if err != nil {
		return err
	}
	if config.Token, err = userTokens(p, ctx); err != nil {
		return notBegun(err)
	}
	config.Target = cluster
	config.Endpoints = p.Endpoints
	config.Timeout = p.Timeout
	config.RootCAs = p.Roots
	if config.Keep == "" {
		config.Keep = "dems-drill-" + time.Now().Format("20060102-150405")
	}
	config.Round = func(round report.Round) {
		fmt.Fprintf(p.Stderr, "demsctl: %s\n", cli.Printable(describeRound(&round)))
	}
	if p.Chatty {
		config.Doing = func(what string) { fmt.Fprintf(p.Stderr, "demsctl: %s\n", cli.Printable(what)) }
	}
	found, err := drill.Run(ctx, config)
	if found == nil {
		return notBegun(err)
	}
	err = errors.Join(err, p.EmitValue(found, func(page io.Writer) { writeDrill(page, found) }))
	if !found.Passed {
		err = errors.Join(&cli.VerdictError{Objections: found.Objections()}, err)
	}
	return err
}

// openTarget returns the cluster that --data-dir or --compose specifies.
func openTarget(ctx context.Context, more drillFlags) (target.Cluster, error) {
	if more.project == "" {
		return target.OpenDev(more.dataDir)
	}
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	return target.OpenCompose(ctx, more.project)
}

// notBegun returns the error for a drill that could not start. No failure has been injected yet, so every temporary
// error, even an unknown outcome, is reported as Unavailable.
func notBegun(err error) error {
	if cli.Passes(err) {
		return &client.Error{Code: dems.Unavailable, Detail: "The drill could not start. No failure was injected.",
			Err: err}
	}
	return err
}

// repetition returns the command line that runs a drill again.
func repetition(command *cobra.Command, scenario string) string {
	line := command.CommandPath() + " " + scenario
	command.Flags().Visit(func(flag *pflag.Flag) {
		value := flag.Value.String()
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}

		switch {
		case flag.Name == "keep": // that directory will already contain this drill's results
		case flag.NoOptDefVal != "": // a Boolean flag needs "=", or its value would be read as an argument
			line += " --" + flag.Name + "=" + safetext.ShellWord(value)
		default:
			line += " --" + flag.Name + " " + safetext.ShellWord(value)
		}
	})
	return line
}
