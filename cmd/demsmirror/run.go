package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/cmd/demsmirror/internal/database"
	"dems/cmd/demsmirror/internal/mirror"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
)

// version replaces the program's version if the linker sets it.
var version = ""

// variablePrefix begins the environment variable of each flag.
const variablePrefix = "DEMSMIRROR_"

const help = `demsmirror keeps a SQL copy of the events, orders and tickets in a DEMS cluster, including the
cancelled ones. It never changes the cluster. By default, it brings the copy up to date and exits.

DATABASE is the path of a SQLite file, or the URL of a PostgreSQL database, where the copy is in the
schema dems. The file or schema is created if it does not exist. Instead of passing DATABASE, you
can set DEMSMIRROR_DATABASE. Put a PostgreSQL password in PGPASSWORD or ~/.pgpass.

If the cluster requires authentication, set DEMS_TOKEN to a shop's or an auditor's token, or set
DEMS_TOKEN_FILE to a file that contains one. demsmirror also reads DEMS_ENDPOINTS, DEMS_CA_FILE,
DEMS_KEY and DEMS_CONFIG, as demsctl does. You can set any flag with an environment variable, such
as DEMSMIRROR_TIMEOUT for --timeout.

Exit status: 0 success
             1 the copy differs from the cluster or cannot continue, or the token was rejected
             2 invalid usage, or a database error, such as a wrong password or a full disk
             3 the cluster or the database server is unavailable
             4 a front end failed, or its response could not be read`

// program is one invocation.
type program struct {
	cli.Program
	follow, verify, resync bool
	query                  string
}

// run runs demsmirror and returns the exit status. When ctx is done, it abandons the current transaction.
func run(ctx context.Context, arguments []string, stdout, stderr io.Writer, getenv func(string) string) int {
	p := &program{Program: cli.Program{Stdout: stdout, Stderr: stderr, Getenv: getenv}}
	root := p.command()
	root.SetArgs(input.Arguments(arguments))
	root.SetOut(stdout)
	root.SetErr(stderr)

	err := root.ExecuteContext(ctx)
	if err != nil && ctx.Err() != nil {
		p.note("interrupted; the next run continues where this one has stopped")
		return cli.ExitUnavailable
	}
	if err != nil {
		p.complain(err)
	}
	return exitStatus(err)
}

func (p *program) command() *cobra.Command {
	root := &cobra.Command{
		Use:   "demsmirror DATABASE",
		Short: "Keep a SQL copy of a DEMS cluster's events, orders and tickets",
		Long:  help,
		Example: `  demsmirror sales.db
  demsmirror --query 'select * from daily_sales' sales.db
  demsmirror --follow postgres://shop@db/shop
  demsmirror --verify sales.db`,
		Args: cobra.ArbitraryArgs, // the usual error would print an argument, which can contain a password
	}

	flags := root.Flags()
	flags.BoolVar(&p.follow, "follow", false, "keep the copy up to date until interrupted, and wait out outages")
	flags.BoolVar(&p.verify, "verify", false, "bring the copy up to date, and compare it with the cluster")
	flags.BoolVar(&p.resync, "resync", false, "continue from an export after the history was trimmed past the copy's bookmark")
	flags.StringVar(&p.query, "query", "", "run a read-only `SQL` query on the copy and print the result, without contacting the cluster")
	p.AddConnectionFlags(flags)

	commandline.Finish(root, commandline.Version(version))
	root.RunE = p.execute
	return root
}

func (p *program) execute(command *cobra.Command, arguments []string) error {
	if err := p.ReadConfig(command, variablePrefix); err != nil {
		return err
	}
	if err := p.ReadFlags(command, variablePrefix); err != nil {
		return err
	}

	isQuery := command.Flags().Changed("query")
	switch {
	case isQuery && (p.follow || p.verify || p.resync):
		return errors.New("--query only reads the copy, so it cannot be combined with --follow, --verify or --resync")
	case isQuery && strings.TrimSpace(p.query) == "":
		return errors.New("--query is empty; pass a query, such as 'select * from daily_sales'")
	case p.verify && (p.follow || p.resync):
		return errors.New("--verify cannot be combined with --follow or --resync; run it separately, even while another demsmirror is following")
	}

	target, err := p.target(arguments)
	if err != nil {
		return err
	}
	db, err := database.Open(target, isQuery)
	if err != nil {
		return err
	}
	defer db.Close()

	if isQuery {
		return printQuery(command.Context(), db, p.query, p.Stdout)
	}
	return p.copy(command.Context(), db)
}

// target returns the path or URL of the database.
func (p *program) target(arguments []string) (string, error) {
	target := p.Setting(variablePrefix + "DATABASE")
	switch {
	case len(arguments) > 1:
		return "", errors.New("there is more than one argument; pass one DATABASE, and put straight quotes around a query or a name with spaces")
	case len(arguments) == 1:
		target = input.Trim(arguments[0])
	}

	// The last two would become the names of new files, and the output would look like success.
	switch {
	case target == "":
		return "", errors.New("DATABASE is missing; pass the path of a SQLite file, such as sales.db, or a postgres:// URL")
	case slices.Contains([]string{"follow", "verify", "resync", "query"}, target):
		return "", fmt.Errorf("%q is not a command; run demsmirror --%[1]s, followed by the database", target)
	case looksLikeQuery.MatchString(target):
		return "", errors.New("DATABASE looks like a query; the usage is: demsmirror --query 'select …' DATABASE")
	}
	return target, nil
}

var looksLikeQuery = regexp.MustCompile(`(?i)^(select|with|attach)\s`)

// copy does the work that needs the cluster.
func (p *program) copy(ctx context.Context, db *database.DB) error {
	config, err := p.ClientConfig()
	if err != nil {
		return err
	}
	m := mirror.New(db, config, p.note)
	defer m.Close()

	if p.resync {
		if err := m.Resync(ctx); err != nil {
			return err
		}
	}

	switch {
	case p.follow:
		return m.Follow(ctx)
	case p.verify:
		counts, err := m.Verify(ctx)
		if err != nil {
			return err
		}
		return p.report("Verified: %s has the same %s, %s and %s as the cluster", db.Name(),
			cli.Count(int(counts.Events), "event"), cli.Count(int(counts.Orders), "order"), cli.Count(int(counts.Tickets), "ticket"))
	}

	if err := m.CatchUp(ctx); err != nil {
		return err
	}
	return p.report("Synced: %s is up to date, after %s", db.Name(), cli.Count(m.Copied, "new change"))
}

// report prints the result.
func (p *program) report(format string, arguments ...any) error {
	_, err := fmt.Fprintln(p.Stdout, cli.Legible(fmt.Sprintf(format, arguments...)))
	return err
}

// password matches a password in a URL or a connection string. An error about a flag repeats its value, which can be one of
// those by mistake.
var password = regexp.MustCompile(`(://[^:/@\s]*:)\S*(@)|(password\s*=\s*).*`)

// note prints a line on standard error.
func (p *program) note(line string) {
	fmt.Fprintf(p.Stderr, "demsmirror: %s\n", cli.Legible(password.ReplaceAllString(line, "$1$3…$2")))
}

// complain prints an error and its remedy.
func (p *program) complain(err error) {
	p.note(err.Error())

	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, isOfDatabase := errors.AsType[*database.Error](err)
	switch {
	case isOfDatabase:
	case isUntrusted:
		p.note("the front end's certificate is not trusted; pass its CA certificate with --ca-file")
	case dems.CodeOf(err) == dems.Unavailable && p.LacksRoot && !p.HasCredentials():
		p.note("only root can use this server's DEMS configuration; pass --endpoint, and set DEMS_TOKEN_FILE")
	case dems.CodeOf(err) == dems.Unavailable:
		p.note("check --endpoint or DEMS_ENDPOINTS, or pass --follow to keep trying")
	}
}

func exitStatus(err error) int {
	if _, ok := errors.AsType[*mirror.StopError](err); ok {
		return cli.ExitRefused
	}
	if failed, ok := errors.AsType[*database.Error](err); ok && failed.Kind == database.Unavailable {
		return cli.ExitUnavailable
	}
	return cli.ExitStatus(err)
}
