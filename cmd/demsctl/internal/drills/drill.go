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
	"dems/cmd/demsctl/internal/cli"
	"dems/drill"
	"dems/drill/report"
	"dems/drill/target"
	"dems/drill/traffic"
	"dems/internal/program/commandline"
	"dems/internal/program/quote"
)

// openTimeout bounds finding the processes of a cluster.
const openTimeout = time.Minute

// drillFlags are the flags of a drill that choose its target.
type drillFlags struct{ dataDir, project string }

func DrillCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:     "drill SCENARIO",
		Short:   "Break a cluster on purpose, under load, and report what clients saw",
		Long:    drillHelp(),
		Example: drillExamples,
	}
	var (
		config drill.Config
		more   drillFlags
	)
	flags := command.Flags()
	flags.IntVar(&config.Rounds, "rounds", 3,
		"rounds of each scenario; unless given, as many as fit into --duration, and 1 for on-sale")
	flags.DurationVar(&config.Duration, "duration", 0,
		"begin rounds for so long, up to 24h; with --rounds, whichever ends first")
	flags.Uint64Var(&config.Seed, "seed", 0, "seed for the failures and the requests of clients; 0: a random one")
	flags.IntVar(&config.Clients, "clients", 24,
		"clients, each with one request at a time; unless given, 256 for on-sale")
	flags.Float64Var(&config.Rate, "rate", 0,
		"operations started each second; 0 means 400, or fewer for a long --duration, so that the history fits")
	flags.IntVar(&config.Customers, "customers", drill.DefaultCustomers,
		"on-sale: customers (default: four for each seat; 20000 at level 2)")
	flags.IntVar(&config.Seats, "seats", drill.DefaultSeats,
		"on-sale: seats in all (default: 50000, or a quarter of --customers if you give that; 1000 at level 2)")
	// The usage names the defaults, which depend on the level. "0" keeps pflag from printing another.
	flags.Lookup("customers").DefValue, flags.Lookup("seats").DefValue = "0", "0"
	flags.BoolVar(&config.Hang, "hang", false, "shared-bug: the order hangs, so all requests wait until the nodes have restarted")
	flags.BoolVar(&config.Places, "places", false, "on-sale: sell numbered seats, the best together")
	flags.BoolVar(&config.ChangeLimit, "change-limit", false,
		"change the cluster's monthly limit before each round, and put it back at the end")
	flags.StringVar(&more.dataDir, "data-dir", "dems-data",
		"data folder of the demsd dev on this machine whose nodes are broken")
	flags.StringVar(&more.project, "compose", "",
		"instead of --data-dir: the compose project whose containers are broken")
	flags.StringVar(&config.Keep, "keep", "",
		"folder for the report and the history (default ./dems-drill-YYYYMMDD-HHMMSS)")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		config.Scenario = strings.ToLower(arguments[0])
		isSale := config.Scenario == drill.OnSale
		if (config.Duration != 0 || isSale) && !flags.Changed("rounds") {
			config.Rounds = 0
		}
		if !isSale && (flags.Changed("customers") || flags.Changed("seats")) {
			return errors.New("--customers and --seats are for the scenario " + drill.OnSale)
		}
		if config.Customers == 0 || config.Seats == 0 {
			return errors.New("--customers and --seats: write 1 or more")
		}
		if !flags.Changed("customers") { // the default depends on the cluster's level
			config.Customers = 0
		}
		if !flags.Changed("seats") {
			config.Seats = 0
		}
		if config.Clients == 0 {
			return errors.New("--clients 0: a drill needs clients")
		}
		if isSale && !flags.Changed("clients") {
			config.Clients = 0
		}
		if flags.Changed("rounds") && config.Rounds < 1 {
			return fmt.Errorf("--rounds %d: write 1 or more", config.Rounds)
		}
		if more.project != "" && flags.Changed("data-dir") {
			return errors.New("--data-dir is for a demsd dev, --compose for containers: give one of them")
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
  demsctl drill partition --rounds 4 --compose dems                   # a cluster of DEMSD_ENABLE_FAULTS=true make up
  demsctl drill all --seed 42 --keep /tmp/drill --data-dir /tmp/dems  # the same failures as with seed 42 before`

// drillHelp returns the long help of the command.
func drillHelp() string {
	var text strings.Builder
	text.WriteString(`Break the nodes of a cluster, one after the other, while clients use it, and
report what the clients saw. Every request is unique, so a lost or repeated one is noticed. SCENARIO
is one of

`)
	for _, name := range drill.Scenarios() {
		text.WriteString(cli.Fold(fmt.Sprintf("  %-15s  ", name), drill.About(name)) + "\n")
	}
	fmt.Fprintf(&text, "  %-15s  does all of the above in turns, but not the two below.\n", drill.All)
	for _, name := range []string{drill.SharedBug, drill.OnSale} {
		text.WriteString(cli.Fold(fmt.Sprintf("  %-15s  ", name), drill.About(name)) + "\n")
	}
	text.WriteString(`
A round begins when every node is a healthy voter. It breaks something, waits
for the effect and until clients are answered, mends it, and ends when every node is a healthy voter
again. At the end clients learn the outcome of every request and read everything, the states of all
nodes are compared, the history of every group of events is checked for linearizability, and the
clients' events are removed. Clients also hold seats and wait for them, and a consumer
rebuilds everything from the changes, at each endpoint in turn; the result has to equal an export.
Clients use own IDs, change dates, and remove events, whose bookings then move to an event with the
same title or to a named one. The drill adds an event type called drill, which stays afterwards.
The drill works under any monthly limit, and changes the limit only
with --change-limit. Clients also take numbered seats, pass tickets on and step out.

The processes are those of a demsd dev on this machine (--data-dir), or of containers that compose
brought up (--compose), and --endpoint leads to a front end of that cluster. All scenarios but those
that kill, stop and restart need nodes and front ends that were started with --enable-faults, as
those of demsd dev are. Where the cluster demands tokens, DEMS_KEY has to name a tokens.key: the
drill signs for its users, and for an operator. Never run it where data matters, or where somebody
else makes events in years after 2050. A node that is made wrong more than three times within an
hour goes into quarantine, and the drill then orders its replacement.

If you interrupt it, it ends its faults and prints the report. A second interrupt stops it at once,
and leaves the faults in place.

Exit status: 0 all checks passed; 1 a check failed, or could not be decided; 2 wrong usage, or the
cluster is not the one named or cannot run the scenario; 3 the cluster cannot be reached, or was not
healthy at the beginning. --timeout is how long an operation may take with all its retries before it
counts as failed or unknown.`)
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
	if config.Token, err = players(p, ctx); err != nil {
		return notBegun(err)
	}
	config.Target, config.Endpoints, config.Timeout = cluster, p.Endpoints, p.Timeout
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

// openTarget returns the processes that the flags name.
func openTarget(ctx context.Context, more drillFlags) (target.Cluster, error) {
	if more.project == "" {
		return target.OpenDev(more.dataDir)
	}
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	return target.OpenCompose(ctx, more.project)
}

// notBegun returns the error of a drill that could not begin. Nothing was broken, so an unknown
// outcome counts as a cluster that cannot be reached.
func notBegun(err error) error {
	if cli.Passes(err) {
		return &client.Error{Code: dems.Unavailable, Detail: "The drill could not begin, and nothing was broken.",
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
		case flag.Name == "keep": // what was kept is there already
		case flag.NoOptDefVal != "": // after a space its value would be an argument
			line += " --" + flag.Name + "=" + quote.Shell(value)
		default:
			line += " --" + flag.Name + " " + quote.Shell(value)
		}
	})
	return line
}
