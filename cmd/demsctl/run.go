package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"dems"
	"dems/client"
	"dems/internal/commandline"
	"dems/internal/input"
)

// version replaces the program's version if the linker sets it.
var version = ""

// program is one invocation: its input and output, and the global flags. It has many methods
// because each command is one.
type program struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	getenv         func(string) string
	colour         bool // standard output is a terminal that shows colours
	chatty         bool // standard error is a terminal: progress is welcome

	user      string
	endpoints []string
	output    string
	timeout   time.Duration
	wait      bool
	logDir    string
	caFile    string

	allTickets bool // --tickets of the command that is being done

	roots     *x509.CertPool    // of --ca-file, once clientConfig has read it
	place     string            // in a script, the line that is being done, as errors begin with it
	shared    *client.Client    // in a shell, the client of all lines
	transport http.RoundTripper // nil: the network
}

// run runs demsctl and returns the exit status. When ctx ends, it gives up the work in progress.
func run(ctx context.Context, arguments []string, stdin io.Reader, stdout, stderr io.Writer,
	getenv func(string) string) int {
	p := &program{stdin: stdin, stdout: stdout, stderr: stderr, getenv: getenv}
	p.colour = isTerminal(stdout) && getenv("NO_COLOR") == "" && getenv("TERM") != "dumb"
	p.chatty = isTerminal(stderr)
	return exitStatus(p.execute(ctx, newRoot(p), input.Arguments(arguments)))
}

// execute runs one command line and prints its error.
func (p *program) execute(ctx context.Context, root *cobra.Command, arguments []string) error {
	root.SetArgs(arguments)
	root.SetIn(p.stdin)
	root.SetOut(p.stdout)
	root.SetErr(p.stderr)
	if len(arguments) > 0 && strings.HasPrefix(arguments[0], cobra.ShellCompRequestCmd) {
		p.offerValues(root)
	}
	command, err := root.ExecuteContextC(ctx)
	if err != nil {
		p.suggestType(ctx, err)
		p.complain(command, err)
	}
	return err
}

// newRoot returns the command tree.
func newRoot(p *program) *cobra.Command {
	root := &cobra.Command{
		Use:   "demsctl",
		Short: "Manage and book events in a DEMS cluster",
		Long: `demsctl asks a front end of a DEMS cluster.

Where the cluster demands tokens, give one in DEMS_TOKEN, or a file with one in DEMS_TOKEN_FILE. With
a tokens.key in DEMS_KEY, demsctl signs tokens itself: for --user, and for everything but operations
for an operator with your name.

Every flag can be given in the environment: --log-dir as DEMSCTL_LOG_DIR, and so on. --endpoint is
also read from DEMS_ENDPOINTS or DEMS_ENDPOINT, --user from DEMS_USER, --ca-file from DEMS_CA_FILE
and --log-dir from DEMS_LOG_DIR. A flag overrides DEMSCTL_…, and that overrides DEMS_….

An endpoint without a scheme is reached by http on loopback, else by https.

EVENT is a type and an ID, as in seminar/TORM100519 or play/TOR:hamlet-0115, or in two words in either
order. A user is TORC2345 or TORC:48213; there, letter case counts after the colon. A shop is
TORS:webshop and acts for any --customer. A door is TORD:gate-1.

Exit status: 0 done; 1 the system refused it, or a drill did not pass; 2 wrong usage, or a file, the
user log or the output cannot be read or written; 3 unavailable or too much at once, nothing was
applied or no answer has a majority; 4 indeterminate, it may have been applied.`,
		Example: `  demsctl --user TORM2345 event add TORM100519 seminar --capacity 3
  demsctl --user MTLC0001 book TORM100519 seminar
  demsctl --user MTLC0001 schedule -o json
  demsctl cluster status`,
		PersistentPreRunE: func(command *cobra.Command, _ []string) error { return p.readFlags(command) },
	}
	flags := root.PersistentFlags()
	flags.StringVar(&p.user, "user", "", "the user who asks, for example TORM2345 or TORC:48213 (default: the token's)")
	flags.StringSliceVar(&p.endpoints, "endpoint", []string{"http://127.0.0.1:8080"},
		"URL of a front end; several, or a list with commas: the next is asked where one fails")
	flags.StringVar(&p.caFile, "ca-file", "",
		"PEM file with the authorities that https front ends are checked against (default: the system's)")
	flags.DurationVar(&p.timeout, "timeout", 10*time.Second, "how long an operation may take with all its retries")
	flags.BoolVar(&p.wait, "wait", false, "keep trying where no front end takes the connection")
	flags.StringVar(&p.logDir, "log-dir", "",
		"folder of the user logs, or none (default $XDG_STATE_HOME/dems/logs, else ~/.local/state/dems/logs)")
	flags.StringVarP(&p.output, "output", "o", "table",
		"table for people, json for programs, as the front end answered")
	root.AddCommand(p.operations()...)
	root.AddCommand(p.registryCommand(), p.clusterCommand(), p.incidentsCommand(), p.logCommand(), p.snapshotCommand(),
		p.faultCommand(), p.shellCommand(), p.benchCommand(), p.drillCommand(), p.tokenCommand(), p.revokeCommand(),
		p.revocationsCommand(), p.cityCommand(), p.settingsCommand(), p.changesCommand())
	root.AddCommand(p.sheetCommands()...)
	root.AddCommand(p.historyCommands()...)
	commandline.Finish(root, commandline.Version(version))
	return root
}

// variables are the further names that flags have in the environment.
var variables = map[string][]string{
	"endpoint": {"DEMS_ENDPOINTS", "DEMS_ENDPOINT"}, "user": {"DEMS_USER"}, "log-dir": {"DEMS_LOG_DIR"},
	"ca-file": {"DEMS_CA_FILE"},
}

// readFlags takes flags that were not given from the environment, and checks the global ones.
func (p *program) readFlags(command *cobra.Command) error {
	if err := commandline.FromEnvironment(command, "DEMSCTL_", variables, p.getenv); err != nil {
		return err
	}

	for i, endpoint := range p.endpoints {
		p.endpoints[i] = input.URL(endpoint)
	}

	p.output = strings.ToLower(p.output)
	if p.output != "table" && p.output != "json" {
		return fmt.Errorf("--output %q: write table or json", p.output)
	}
	if p.timeout <= 0 {
		return fmt.Errorf("--timeout %v: write a time above zero, as in 10s", p.timeout)
	}
	return nil
}

// setting returns a variable of the environment that belongs to no flag.
func (p *program) setting(name string) string {
	return input.Setting(input.Variable(p.getenv, name))
}

// connect returns a client for the user of this invocation, who may be nobody.
func (p *program) connect() (*client.Client, error) {
	if p.shared != nil {
		return p.shared, nil
	}
	config, err := p.clientConfig()
	if err != nil {
		return nil, err
	}
	return client.New(config)
}

// connectUser returns a client for the user of this invocation, who must be somebody.
func (p *program) connectUser(ctx context.Context) (*client.Client, error) {
	api, err := p.connectLogged(ctx)
	if err == nil && api.User() == (dems.UserID{}) {
		return nil, dems.Errorf(dems.Unauthenticated, "Say who is asking: --user TORM2345, or DEMS_USER.")
	}
	return api, err
}

// connectLogged is connect with the user log, if the user is somebody.
func (p *program) connectLogged(ctx context.Context) (*client.Client, error) {
	if p.shared != nil {
		return p.shared, nil
	}
	config, err := p.clientConfig()
	if err == nil && config.Token != nil {
		err = authenticate(ctx, &config)
	}
	if err == nil && config.User != (dems.UserID{}) {
		config.UserLog, err = p.userLog()
	}
	if err != nil {
		return nil, err
	}
	return client.New(config)
}

// userLog returns the user log, or nil where none is wanted. If no folder was named and the default
// one cannot be used, for example without a home directory, it prints a warning and returns nil.
func (p *program) userLog() (log *client.UserLog, err error) {
	folder := p.logDir
	switch folder {
	case "none":
		return nil, nil
	case "":
		folder, err = client.DefaultLogFolder(p.setting)
	}
	if err == nil {
		log, err = client.OpenUserLog(folder)
	}
	if err == nil || p.logDir != "" {
		return log, err
	}
	fmt.Fprintf(p.stderr, "demsctl: going on without a user log: %s (--log-dir names a folder, or none)\n",
		printable(err.Error()))
	return nil, nil
}

// clientConfig returns the client's configuration by the global flags, without the user log.
func (p *program) clientConfig() (client.Config, error) {
	config := client.DefaultConfig()
	config.Endpoints = p.endpoints
	config.Timeout, config.FailFast = p.timeout, !p.wait
	config.Logger = p.logger()
	config.RoundTripper = p.transport
	err := p.readAuthorities()
	if err != nil {
		return config, err
	}
	config.RootCAs = p.roots
	config.Token, err = client.TokensFromEnvironment(p.getenv)
	if err != nil {
		return config, err
	}
	if p.user != "" {
		err = config.User.UnmarshalText([]byte(p.user))
	}
	return config, err
}

// readAuthorities reads --ca-file. It reads only once, because the file may be a pipe. SSL_CERT_FILE
// is no substitute: Go ignores it on macOS.
func (p *program) readAuthorities() error {
	if p.caFile == "" || p.roots != nil {
		return nil
	}

	text, err := input.ReadFile(p.caFile)
	if err != nil {
		return fmt.Errorf("--ca-file: %w", err)
	}

	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return fmt.Errorf("--ca-file: %s holds no certificate in PEM", p.caFile)
	}
	p.roots = roots
	return nil
}

// logger returns the log of the client: its retries, for people who wait, and the records that are
// missing in the user log.
func (p *program) logger() *slog.Logger {
	level := slog.LevelWarn
	if p.chatty {
		level = slog.LevelInfo
	}
	return slog.New(&lineHandler{writer: p.stderr, level: level})
}

// complain prints an error and its remedy on standard error. With -o json it prints a front end's
// answer unchanged.
func (p *program) complain(command *cobra.Command, err error) {
	if _, printed := errors.AsType[*lineError](err); printed {
		return
	}
	if _, alone := err.(*verdictError); alone && p.output == "table" {
		return // it is the last line of the report
	}
	failed, ok := errors.AsType[*client.Error](err)
	if refused, is := errors.AsType[*dems.Error](err); is && !ok {
		failed, ok = &client.Error{Code: refused.Code, Detail: refused.Detail}, true
	}
	if ok && p.output == "json" {
		fmt.Fprintln(p.stderr, string(problemDocument(failed)))
		return
	}
	fmt.Fprintf(p.stderr, "demsctl: %s%s\n", p.place, printable(err.Error()))
	if ok && failed.Key != "" && exitStatus(err) == exitIndeterminate {
		fmt.Fprintf(p.stderr, "demsctl: to learn the outcome, give the same command with --idempotency-key %s\n",
			failed.Key)
	}
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		fmt.Fprintln(p.stderr, "demsctl: the front end's certificate is not trusted; --ca-file names its authority")
	} else if ok && failed.Code == dems.Unavailable && failed.Status == 0 && !p.wait {
		fmt.Fprintln(p.stderr, "demsctl: --wait keeps trying; demsd dev starts a cluster on this machine")
	}
	if ok && failed.Code == dems.ForbiddenRole && showsEvents(command) {
		fmt.Fprintln(p.stderr, "demsctl: everybody can look at events:", browseCommand(command))
	}
	if ok && !failed.CheckedIn.IsZero() {
		fmt.Fprintln(p.stderr, "demsctl:", describeEarlierScan(failed))
	}
	if ok && failed.Code == dems.UnknownCategory {
		fmt.Fprintln(p.stderr, "demsctl: event list shows the categories under each event")
	}
	if ok && failed.Code == dems.HasBookings {
		fmt.Fprintln(p.stderr, "demsctl: write --bookings rebook or --bookings cancel; --dry-run shows what each does")
	}
	if ok && failed.Code == dems.HistoryGone && command.Name() == "changes" {
		fmt.Fprintln(p.stderr, "demsctl: without --after and an old --cursor, it begins with the oldest change kept")
	}
	if ok && failed.Status == http.StatusUnauthorized &&
		p.setting("DEMS_TOKEN")+p.setting("DEMS_TOKEN_FILE")+p.setting("DEMS_KEY") == "" {
		fmt.Fprintln(p.stderr, "demsctl: give a token in DEMS_TOKEN or DEMS_TOKEN_FILE, or a tokens.key in DEMS_KEY; "+
			"where none are needed, say who asks with --user")
	}
	if ok && failed.Status == http.StatusUnauthorized && p.setting("DEMS_TOKEN_FILE") != "" {
		fmt.Fprintf(p.stderr, "demsctl: the token was read from %s\n", printable(p.setting("DEMS_TOKEN_FILE")))
	}
	if exitStatus(err) == exitUsage && command != nil {
		fmt.Fprintf(p.stderr, "demsctl: see '%s --help'\n", command.CommandPath())
	}
}

// lineHandler writes log records as lines for people, each line once.
type lineHandler struct {
	writer  io.Writer
	level   slog.Level
	printed sync.Map // lines
}

func (h *lineHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= h.level }

func (h *lineHandler) Handle(_ context.Context, record slog.Record) error {
	var line bytes.Buffer
	fmt.Fprintf(&line, "demsctl: %s", printable(record.Message))
	record.Attrs(func(attribute slog.Attr) bool {
		fmt.Fprintf(&line, ": %s", printable(attribute.Value.String()))
		return true
	})
	if _, printed := h.printed.LoadOrStore(line.String(), true); printed {
		return nil
	}
	_, err := fmt.Fprintln(h.writer, line.String())
	return err
}

// The client does not use WithAttrs and WithGroup, so both add nothing.
func (h *lineHandler) WithAttrs([]slog.Attr) slog.Handler { return h }
func (h *lineHandler) WithGroup(string) slog.Handler      { return h }

// isTerminal reports whether a reader or a writer is a terminal.
func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
