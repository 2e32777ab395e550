package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/cluster"
	"dems/cmd/demsd/internal/acme"
	"dems/cmd/demsd/internal/host"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
	"dems/transport"
)

// rootVariable is the environment variable that sets host.Host.Root. With it, tests run commands such as demsd setup on
// a directory instead of the real machine.
const rootVariable = "DEMSD_TEST_ROOT"

type setupFlags struct {
	host.Options
	domains, manager string
	cities, zones    commandline.RepeatedFlag
	timeout          time.Duration
	frontEnd         frontEndFlags  // holds the values of some forwarded flags, for checkHTTPS
	forwarded        *pflag.FlagSet // the flags that are written to the front end's configuration file
}

func newSetupCommand() *cobra.Command {
	var flags setupFlags
	flags.cities.Kind = "string"
	flags.zones.Kind = "string"
	command := &cobra.Command{
		Use:   "setup",
		Short: "Set up DEMS on this server, with HTTPS and backups",
		Long: `Set up DEMS on a single server. Run this command as root on a server that has the Debian package
installed.

The command first checks the disk, the ports and the domain. It then generates the keys, starts one
node and one front end, and turns on hourly backups. Finally, it configures demsctl for root, and
prints a sign-in link for a manager. Once the server is set up, visitors can browse events without
signing in.

The TLS certificate comes from Let's Encrypt if you accept its terms of service. To use your own
certificate instead, pass --tls-cert and --tls-key.

To let guests sign in and get their tickets by email, pass --smtp and --mail-from. The password
file is copied. On a server that is already set up, the email flags, --languages, --no-paid-holds
and --no-account-limits need no --domain, --city or --zone.

You can safely run the command again, even after an interruption. It never overwrites data or keys,
and any setting that you omit keeps its value. To add more servers, use demsd invite and demsd join.`,
		Example: `  demsd setup --domain tickets.example.org --city BRS=Bristol --zone Europe/London
  demsd setup --domain tickets.example.org --city BRS=Bristol --zone Europe/London --dry-run
  demsd setup --smtp smtp://user@mail.example.org --smtp-password-file password.txt --mail-from tickets@example.org`,
		PreRunE: func(command *cobra.Command, arguments []string) error {
			if isMailStep(command) {
				return nil
			}
			return required("domain", "city", "zone")(command, arguments)
		},
		RunE: func(command *cobra.Command, _ []string) error {
			if err := flags.parse(); err != nil {
				return usageError{err}
			}
			flags.Confirm = func(ctx context.Context, question string) bool { return confirm(ctx, command, question) }
			return newHost(command, flags.timeout).Setup(command.Context(), flags.Options)
		},
	}

	set := command.Flags()
	set.StringVar(&flags.domains, "domain", "",
		"domain name that points to this server, or several separated by commas (required)")
	set.Var(&flags.cities, "city",
		"the city, as PREFIX=NAME, such as BRS=Bristol; all IDs begin with the three-letter prefix; repeat the flag "+
			"for more cities (required)")
	set.Var(&flags.zones, "zone", "the time zone, such as Europe/London; pass one for all cities, or one for each (required)")
	set.StringVar(&flags.manager, "manager", "manager", "name of the manager that the sign-in link is for, in the first city")
	set.BoolVar(&flags.DryRun, "dry-run", false, "show the steps and files, without changing anything")
	set.BoolVar(&flags.StartOver, "start-over", false,
		"start again with no data, on a single server whose data directory has been lost")
	set.BoolVar(&flags.NewKeys, "new-keys", false,
		"if keys have been stolen, replace the cluster CA, token-signing key, ACME account and certificates, and "+
			"deactivate the old ACME account (single server only)")
	set.BoolVar(&flags.AcceptsTerms, "acme-accept-terms", false,
		"accept the ACME certificate authority's terms of service (default: ask, if run in a terminal)")
	set.StringVar(&flags.CAFile, "ca-file", "",
		"PEM file with the root certificates for the TLS certificate, if the system does not already trust them")
	set.StringVar(&flags.NodeListen, "node-listen", "127.0.0.1:7000", "HOST:PORT that a new node listens on (UDP)")
	set.DurationVar(&flags.timeout, "timeout", time.Minute,
		"how long to wait for the node to start and for the certificate to be issued")
	flags.addForwarded(set)
	commandline.Accumulate(set, "proxy-protocol")
	commandline.Accumulate(set, "languages")
	return command
}

func (f *setupFlags) addForwarded(all *pflag.FlagSet) {
	set, to := pflag.NewFlagSet("", pflag.ContinueOnError), &f.frontEnd
	set.String("site-name", "", "name of your venue, shown in the web console")
	set.String("how-to-buy", "", "tell visitors how to buy tickets: text, an https:// URL, or both")
	set.String("languages", "", languagesHelp)
	set.StringVar(&to.listen, "listen", ":443", "HOST:PORT for HTTPS")
	set.StringVar(&to.redirectListen, "redirect-listen", ":80",
		"HOST:PORT on which HTTP is redirected to HTTPS; pass \"\" to disable the redirect")
	set.String("proxy-protocol", "", proxyProtocolHelp)
	set.StringVar(&to.tlsCert, "tls-cert", "",
		"your own TLS certificate and its chain: a file managed by certbot, or a PEM file that the dems user can read")
	set.StringVar(&to.tlsKey, "tls-key", "",
		"private key for --tls-cert: a file managed by certbot, or a PEM file that the dems user can read")
	set.StringVar(&to.acme.Email, "acme-email", "", "email address for notices from the ACME certificate authority")
	set.StringVar(&to.acme.Directory, "acme-directory", acme.LetsEncrypt,
		"directory URL of the ACME certificate authority")
	set.StringVar(&to.acme.caFile, "acme-ca", "",
		"PEM file with the root certificates to trust for a private --acme-directory")
	set.AddFlagSet(to.mail.flagSet())
	set.AddFlagSet(to.accounts.flagSet())
	set.Lookup("sign-in-budget").Usage = signInBudgetHelp + " (default: " + host.SignInBudget + " when you turn email on)"
	f.forwarded = set
	all.AddFlagSet(set)
}

// parse checks the flags, and sets the fields of f.Options that are derived from them.
func (f *setupFlags) parse() (err error) {
	if f.domains != "" { // see isMailStep
		if f.Domains, err = acme.ParseDomains(f.domains); err != nil {
			return fmt.Errorf("--domain: %w", err)
		}
	}
	if err := f.parseVenue(); err != nil {
		return err
	}
	if err := checkAddress(f.NodeListen); err != nil {
		return fmt.Errorf("--node-listen: %w", err)
	}
	if err := f.checkHTTPS(); err != nil {
		return err
	}

	for _, path := range []*string{&f.CAFile, &f.frontEnd.tlsCert, &f.frontEnd.tlsKey, &f.frontEnd.acme.caFile} {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}

	f.FrontEnd = map[string]string{}
	f.forwarded.VisitAll(func(flag *pflag.Flag) {
		value := flag.Value.String()
		if !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl) {
			err = fmt.Errorf("--%s %q: use a single line of UTF-8 text", flag.Name, value)
		}
		if flag.Changed {
			f.FrontEnd[variableOf(flag.Name)] = value
		}
	})
	if err != nil {
		return err
	}
	if err := f.normaliseLanguages(); err != nil {
		return err
	}
	return f.parseMail()
}

// normaliseLanguages checks --languages, and replaces what was typed with the codes. An empty value stays empty, because
// it removes the setting.
func (f *setupFlags) normaliseLanguages() error {
	variable := variableOf("languages")
	if f.FrontEnd[variable] == "" {
		return nil
	}

	languages, err := parseLanguages(f.FrontEnd[variable])
	if err != nil {
		return err
	}
	f.FrontEnd[variable] = languages.String()
	return nil
}

func variableOf(flag string) string {
	return "DEMSD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

func (f *setupFlags) parseVenue() (err error) {
	if len(f.cities.Values) == 0 { // see isMailStep
		return nil
	}
	if f.Cities, err = parseCitiesAndZones(f.cities.Values, f.zones.Values); err != nil {
		return err
	}

	prefix := f.Cities[0].City.String() + "M:"
	for _, city := range f.Cities {
		if own := city.City.String() + "M:"; strings.HasPrefix(f.manager, own) {
			prefix = own
		}
	}

	var ok bool
	if f.Manager, ok = dems.ParseUserID(prefix + strings.TrimPrefix(f.manager, prefix)); !ok {
		return fmt.Errorf("--manager %q: use a name without spaces or accents, such as maria", f.manager)
	}
	return nil
}

// checkHTTPS rejects the flags that the front end would reject, by running the front end's own check on a copy. The
// copy counts as having accepted the ACME terms, because package host asks the operator about them later.
func (f *setupFlags) checkHTTPS() error {
	proposed := f.frontEnd
	proposed.proxyProtocol = strings.Split(f.forwarded.Lookup("proxy-protocol").Value.String(), ",")
	if _, _, err := net.SplitHostPort(proposed.listen); err != nil {
		return fmt.Errorf("--listen %q: use HOST:PORT, such as :443", proposed.listen)
	}

	switch {
	case proposed.tlsCert == "":
		proposed.acme.Domain = cmp.Or(f.domains, "any.test")
		proposed.acme.Dir = "any"
		proposed.acme.acceptTerms = true
	case f.AcceptsTerms || proposed.acme.Email != "" || proposed.acme.caFile != "":
		return errors.New("--tls-cert cannot be combined with the flags that begin with --acme")
	}
	return proposed.checkHTTPS()
}

// confirm asks question on the terminal, and reports whether the answer is yes. It returns false if standard input is
// not a terminal.
func confirm(ctx context.Context, command *cobra.Command, question string) bool {
	terminal := command.InOrStdin()
	if !isTerminal(terminal) {
		return false
	}

	fmt.Fprint(command.ErrOrStderr(), question, " [y/N] ")
	answer := make(chan string, 1)
	go func() { // after Ctrl-C, this goroutine stays blocked until the process exits
		line, _ := bufio.NewReader(terminal).ReadString('\n')
		answer <- strings.ToLower(input.Trim(line))
	}()

	select {
	case word := <-answer:
		return word == "y" || word == "yes"
	case <-ctx.Done():
		return false
	}
}

// newHost returns the host.Host for this machine. It also ignores SIGPIPE, so that a command is not killed halfway if
// the reader of its output exits.
func newHost(command *cobra.Command, timeout time.Duration) *host.Host {
	ignoreSIGPIPE()
	return &host.Host{
		Root: os.Getenv(rootVariable), Out: command.OutOrStdout(), Timeout: timeout, Version: programVersion(),
		MakeKeys: func(authorityDir, pkiDir, node, frontEnd string) error {
			servers := []identity{{transport.RoleNode, node}, {transport.RoleFrontEnd, frontEnd}}
			return certificateStore{authorityDir, pkiDir}.complete(io.Discard, servers)
		},
		AskNode: func(ctx context.Context, pkiDir, id, listen string) error {
			address, err := reachable(listen)
			if err == nil {
				_, err = askNode(ctx, pkiDir, cluster.NodeID(id), address)
			}
			return err
		},
	}
}
