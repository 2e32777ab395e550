package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/demsctl/internal/drills"
	"dems/cmd/demsctl/internal/feed"
	"dems/cmd/demsctl/internal/sheets"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
)

// version replaces the program's version if the linker sets it.
var version = ""

// variablePrefix begins the environment variable of each flag.
const variablePrefix = "DEMSCTL_"

// run runs demsctl and returns the exit status. When ctx ends, it gives up the work in progress.
func run(ctx context.Context, arguments []string, stdin io.Reader, stdout, stderr io.Writer,
	getenv func(string) string) int {
	p := &cli.Program{Stdin: stdin, Stdout: stdout, Stderr: stderr, Getenv: getenv}
	p.Colour = cli.IsTerminal(stdout) && getenv("NO_COLOR") == "" && getenv("TERM") != "dumb"
	p.Chatty = cli.IsTerminal(stderr)
	return cli.ExitStatus(execute(p, ctx, newRoot(p), input.Arguments(arguments)))
}

// execute runs one command line and prints its error.
func execute(p *cli.Program, ctx context.Context, root *cobra.Command, arguments []string) error {
	root.SetArgs(arguments)
	root.SetIn(p.Stdin)
	root.SetOut(p.Stdout)
	root.SetErr(p.Stderr)
	if len(arguments) > 0 && strings.HasPrefix(arguments[0], cobra.ShellCompRequestCmd) {
		offerValues(p, root)
	}
	command, err := root.ExecuteContextC(ctx)
	if err != nil {
		suggestType(p, ctx, err)
		complain(p, command, err)
	}
	return err
}

// newRoot returns the command tree.
func newRoot(p *cli.Program) *cobra.Command {
	root := &cobra.Command{
		Use:   "demsctl",
		Short: "Manage and book events in a DEMS cluster",
		Long: `demsctl is the command-line client for DEMS. It connects to a front end, the service that handles
web and API requests for a DEMS cluster.

If the cluster requires a token, set DEMS_TOKEN. For details, run "demsctl help authentication".`,
		Example: `  demsctl --user TORM2345 event add TORM100519 seminar --capacity 3
  demsctl --user MTLC0001 book TORM100519 seminar
  demsctl --user MTLC0001 schedule -o json
  demsctl cluster status`,
		PersistentPreRunE: func(command *cobra.Command, _ []string) error {
			if err := p.ReadConfig(command, variablePrefix); err != nil {
				return err
			}
			return readFlags(p, command)
		},
	}
	flags := root.PersistentFlags()
	flags.StringVar(&p.User, "user", "",
		"user to act as, such as TORM2345 or TORC:48213 (default: the user in the token)")
	p.AddConnectionFlags(flags)
	flags.StringVar(&p.LogDir, "log-dir", "",
		"directory for the per-user operation logs, or none to disable them (default $XDG_STATE_HOME/dems/logs, "+
			"or ~/.local/state/dems/logs)")
	flags.StringVarP(&p.Output, "output", "o", "table",
		"output format: table, or json for the front end's unmodified response")
	flags.BoolVar(&p.Names, "names", false,
		"show customers' names and addresses in lists, tickets and import previews, even if the output is not a terminal")
	flags.BoolVar(&p.NoNames, "no-names", false, "do not show those names and addresses, even in a terminal")
	root.AddCommand(operations(p)...)
	root.AddCommand(registryCommand(p), clusterCommand(p), incidentsCommand(p), logCommand(p), snapshotCommand(p),
		faultCommand(p), shellCommand(p), tokenCommand(p), revokeCommand(p),
		revocationsCommand(p), cityCommand(p), settingsCommand(p), feed.Command(p))
	root.AddCommand(drills.BenchCommand(p), drills.DrillCommand(p))
	root.AddCommand(sheets.Commands(p)...)
	root.AddCommand(sheets.PlanCommand(p))
	root.AddCommand(historyCommands(p)...)
	root.AddCommand(mailCommand(p))
	commandline.Suggest(root, guesses)
	commandline.Finish(root, commandline.Version(version))
	organiseHelp(root)
	return root
}

// readFlags takes flags that were not given from the environment, and checks the global ones.
func readFlags(p *cli.Program, command *cobra.Command) error {
	asksForNames := command.Flags().Changed("names") && p.Names && !p.NoNames
	if err := p.ReadFlags(command, variablePrefix); err != nil {
		return err
	}
	if asksForNames { // the command line overrides DEMSCTL_NO_NAMES
		p.NoNames = false
	}

	p.Output = strings.ToLower(p.Output)
	if p.Output != "table" && p.Output != "json" {
		return fmt.Errorf("--output %q: use table or json", p.Output)
	}
	return nil
}

// complain prints err on standard error, with hints on what to do. With -o json, it prints a front end's error response
// unchanged instead.
func complain(p *cli.Program, command *cobra.Command, err error) {
	if _, printed := errors.AsType[*cli.LineError](err); printed {
		return
	}
	if _, alone := err.(*cli.VerdictError); alone && p.Output == "table" {
		return // the report has already printed it as its last line
	}
	failed, ok := errors.AsType[*client.Error](err)
	if refused, is := errors.AsType[*dems.Error](err); is && !ok {
		failed, ok = &client.Error{Code: refused.Code, Detail: refused.Detail}, true
	}
	if ok && p.Output == "json" {
		fmt.Fprintln(p.Stderr, string(problemDocument(failed)))
		return
	}
	message := err.Error()
	if ok {
		detail := cmp.Or(failed.Detail, failed.Code.Advice())
		message = strings.Replace(message, detail, cli.InOwnTerms(detail), 1)
	}
	fmt.Fprintf(p.Stderr, "demsctl: %s%s\n", p.Place, cli.Printable(message))
	if ok && failed.Key != "" && cli.ExitStatus(err) == cli.ExitIndeterminate {
		fmt.Fprintf(p.Stderr, "demsctl: to find out the outcome, run the same command again with --idempotency-key %s\n",
			failed.Key)
	}
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		fmt.Fprintln(p.Stderr, "demsctl: the front end's certificate is not trusted; pass its CA certificate with "+
			"--ca-file")
	} else if p.LacksRoot && !p.HasCredentials() && !command.Flags().Changed("endpoint") {
		fmt.Fprintln(p.Stderr, "demsctl: only root can use this server's DEMS configuration: put sudo before the command")
	} else if ok && failed.Code == dems.Unavailable && failed.Status == 0 && !p.Wait && !isInterrupted(command) {
		fmt.Fprintln(p.Stderr, "demsctl: pass --wait to keep trying, or start a cluster on this machine with demsd dev")
	}
	if ok && failed.Code == dems.ForbiddenRole && showsEvents(command) {
		fmt.Fprintln(p.Stderr, "demsctl: any user can browse events with:", browseCommand(command))
	}
	if ok && !failed.CheckedIn.IsZero() {
		fmt.Fprintln(p.Stderr, "demsctl:", describeEarlierScan(failed))
	}
	if ok && failed.Places != "" {
		fmt.Fprintln(p.Stderr, "demsctl: this concerns the", cli.Legible(cli.DescribePlaces(failed.Places)))
	}
	if ok && failed.Code == dems.NotTogether {
		fmt.Fprintln(p.Stderr, "demsctl: pass --apart to accept seats that are not side by side")
	}
	if ok && failed.Code == dems.HasBookings {
		fmt.Fprintln(p.Stderr, "demsctl: to see what would happen to each booking, pass --bookings rebook --dry-run. For a past "+
			"event, use demsctl event archive, which saves its guest list")
	}
	if ok && failed.Code == dems.ClosesCannotMove {
		fmt.Fprintln(p.Stderr, "demsctl: run the command again with --closes or --clear closes")
	}
	if ok && failed.Code == dems.HistoryGone && command.Name() == "changes" {
		fmt.Fprintln(p.Stderr, "demsctl: to recover, load an export (GET /v1/export) into your application, and continue "+
			"from its Dems-Bookmark: replace the contents of the --cursor file with that bookmark, or pass it to --after. "+
			"Do not delete the cursor file: after a restore, a relay would send all old changes again with new IDs")
	}
	if ok && failed.Status == http.StatusUnauthorized && !p.HasCredentials() {
		fmt.Fprintln(p.Stderr, "demsctl: set DEMS_TOKEN or DEMS_TOKEN_FILE to provide a token, or set DEMS_KEY to "+
			"the path of tokens.key; if the cluster does not require tokens, pass --user")
	}
	if ok && failed.Status == http.StatusUnauthorized && p.Setting("DEMS_TOKEN_FILE") != "" {
		fmt.Fprintf(p.Stderr, "demsctl: the token was read from %s\n", cli.Printable(p.Setting("DEMS_TOKEN_FILE")))
	}
	if cli.ExitStatus(err) == cli.ExitUsage && command != nil {
		fmt.Fprintf(p.Stderr, "demsctl: see '%s --help'\n", command.CommandPath())
	}
}

// isInterrupted reports whether a signal has ended a command, which may be nil.
func isInterrupted(command *cobra.Command) bool {
	return command != nil && command.Context() != nil && command.Context().Err() != nil
}

// problemDocument returns failed as JSON: the front end's response if there was one, or else an equivalent document.
func problemDocument(failed *client.Error) []byte {
	if failed.Body != nil {
		return bytes.TrimSpace(failed.Body)
	}
	problem := struct {
		dems.Problem
		Key   string `json:"idempotencyKey,omitzero"`
		Cause string `json:"cause,omitzero"`
	}{Problem: failed.Code.Problem(failed.Status, failed.Detail), Key: failed.Key}
	problem.Item = failed.Item
	if failed.Err != nil {
		problem.Cause = failed.Err.Error()
	}
	document, err := json.Marshal(problem)
	if err != nil {
		return []byte(`{"code":"internal"}`) // strings always have a JSON form
	}
	return document
}
