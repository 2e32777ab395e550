package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/cmd/demsd/internal/balancer"
	"dems/cmd/demsd/internal/directtcp"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/internal/language"
	"dems/internal/program/input"
	"dems/internal/program/socket"
	"dems/internal/signin"
	"dems/internal/stored/startcheck"
	"dems/transport"
)

type frontEndFlags struct {
	id, listen, url, pkiDir, pidDir, issuers, issuersCAFile, tlsCert, tlsKey string

	acme                        acmeFlags
	mail                        mailFlags
	accounts                    accountFlags
	backupStamp, membersFile    string
	isSpare                     bool
	redirectListen, socket      string
	nodes, proxyProtocol        []string
	trustedProxies              []string
	balancers                   balancer.Networks // parsed from proxyProtocol by checkHTTPS
	plainHTTP, noAuthentication bool
	serving                     rest.Config
}

func newFrontEndCommand() *cobra.Command {
	command, _ := frontEndCommand()
	return command
}

// frontEndCommand returns the command demsd frontend, and the struct into which it parses its flags.
func frontEndCommand() (*cobra.Command, *frontEndFlags) {
	var flags frontEndFlags
	command := &cobra.Command{
		Use:   "frontend",
		Short: "Run a front end, which handles web and API requests",
		Long: `Run a front end, the service that handles web and API requests. It returns a result only if a
majority of the nodes agree on it. A front end stores no data, so you can run as many as you like.
Its --pki-dir must contain a certificate issued by the cluster CA, and the public keys for verifying
tokens (tokens*.pub). See demsd pki.

Clients authenticate with a token, which you can create with demsd pki token. Clients on other
machines must also use TLS. Pass --acme-domain to get a certificate from Let's Encrypt, --tls-cert
and --tls-key to use your own certificate, or --plain-http if a reverse proxy handles TLS.`,
		Example: `  demsd pki all --nodes n1,n2,n3 --frontends fe1
  demsd frontend --id fe1 --listen 127.0.0.1:8080 --nodes 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003`,
		RunE: func(command *cobra.Command, _ []string) error { return runFrontEnd(command.Context(), flags) },
	}
	set := command.Flags()
	set.StringVar(&flags.id, "id", "fe1", "the front end's ID, which must be unique in the cluster")
	set.StringVar(&flags.listen, "listen", defaultListen, "HOST:PORT for the REST API (TCP)")
	set.StringSliceVar(&flags.nodes, "nodes", nil,
		"node addresses for the first connection, as HOST:PORT,…; later changes are picked up automatically (required)")
	set.StringVar(&flags.membersFile, "members-file", "",
		"path of the local node's --members-file; if --nodes lists only the local node, the other nodes' addresses are "+
			"read from this file (default: none)")
	set.StringVar(&flags.pkiDir, "pki-dir", defaultPKIDir, "directory with the cluster's certificates and tokens*.pub")
	flags.addAdmissionFlags(command)
	set.StringVar(&flags.issuersCAFile, "issuers-ca-file", "",
		"PEM file with additional CA certificates to trust when connecting to identity providers")
	set.StringVar(&flags.tlsCert, "tls-cert", "",
		"PEM file with the TLS certificate to present to clients (default: plain HTTP)")
	set.StringVar(&flags.tlsKey, "tls-key", "", "PEM file with the private key for --tls-cert")
	flags.acme.add(set)
	set.AddFlagSet(flags.mail.flagSet())
	set.StringVar(&flags.redirectListen, "redirect-listen", "",
		"HOST:PORT on which plain HTTP is redirected to HTTPS, usually :80 (default: none)")
	set.StringVar(&flags.socket, "socket", "",
		"also serve the REST API on a Unix socket at this path; clients still need tokens, but do not use TLS (default: none)")
	set.BoolVar(&flags.plainHTTP, "plain-http", false,
		"allow plain HTTP on any address, for use behind a TLS proxy or inside a container; private addresses then "+
			"count as --trusted-proxies, unless you pass --proxy-protocol")
	set.StringSliceVar(&flags.trustedProxies, "trusted-proxies", nil,
		"comma-separated CIDR ranges of reverse proxies that are trusted to report the client's address in X-Forwarded-For, "+
			"besides those on this machine (default: none)")
	set.StringSliceVar(&flags.proxyProtocol, "proxy-protocol", nil, proxyProtocolHelp)
	set.IntVar(&flags.serving.ProxyHops, "proxy-hops", 1,
		"number of addresses that your proxies append to X-Forwarded-For; the first of them is the visitor's")
	set.StringVar(&flags.url, "url", "",
		"URL at which clients reach this front end (default: the listening address, with http:// or https://)")
	set.BoolVar(&flags.noAuthentication, "no-authentication", false,
		"do not require tokens, so anyone can act as any user or as an operator; allowed only on loopback addresses")
	set.StringVar(&flags.pidDir, "pid-dir", "",
		"write the process ID to a file named pid in this directory (default: none)")
	set.StringVar(&flags.backupStamp, "backup-stamp", "",
		"file that the hourly backup job touches when it succeeds, so that the front end can report on backups, and "+
			"stop sales after a rollback; on failure, the job touches the same path with .failed appended (default: none)")
	set.BoolVar(&flags.isSpare, "spare", false,
		"do not report it as a problem when this front end stops, although it has --backup-stamp or --acme-domain")
	set.BoolVar(&flags.serving.EnableFaults, "enable-faults", false,
		"let operators inject faults into nodes through /v1/faults, for drills; the nodes also need this flag")
	set.DurationVar(&flags.serving.Deadline, "deadline", 10*time.Second,
		"how long a request can wait for a majority of the nodes to respond")
	return command, &flags
}

const proxyProtocolHelp = "comma-separated CIDR ranges of load balancers that are trusted to report the client's " +
	"address in a PROXY protocol header (default: none)"

const languagesHelp = "languages of the guests' pages and emails, such as fr,en; the first is for browsers that ask for none " +
	"of them (default: en)"

// addAdmissionFlags adds the flags that demsd frontend shares with demsd dev. They control which clients are admitted,
// whether their requests are logged, and what the console shows to visitors.
func (f *frontEndFlags) addAdmissionFlags(command *cobra.Command) {
	set := command.Flags()
	set.StringVar(&f.issuers, "issuers", "",
		"JSON file listing identity providers whose tokens are also accepted (default: none)")
	set.StringSliceVar(&f.serving.Origins, "cors-origins", nil,
		"other web origins that are allowed to call this front end, such as https://desk.example.org")
	set.BoolVar(&f.serving.PublicEvents, "public-events", false,
		"let anyone browse events and event types without a token, with a rate limit per address")
	set.BoolVar(&f.serving.AccessLog, "access-log", false, "log one line for each request")
	set.StringVar(&f.serving.SiteName, "site-name", "", "name of your venue, shown in the web console (default: DEMS)")
	set.StringVar(&f.serving.HowToBuy, "how-to-buy", "",
		"tell visitors how to buy tickets for paid events: text, an https:// URL, or both (default: none)")
	set.StringSliceVar(&f.serving.Languages, "languages", nil, languagesHelp)
	set.AddFlagSet(f.accounts.flagSet())
}

// admissionArgs converts the flags of addAdmissionFlags back into arguments, which demsd dev passes to its front ends.
func (f *frontEndFlags) admissionArgs() (args []string) {
	if f.issuers != "" {
		args = append(args, "--issuers", f.issuers)
	}
	for _, origin := range f.serving.Origins {
		args = append(args, "--cors-origins", origin)
	}
	if f.serving.PublicEvents {
		args = append(args, "--public-events")
	}
	if f.serving.AccessLog {
		args = append(args, "--access-log")
	}
	if f.serving.SiteName != "" {
		args = append(args, "--site-name", f.serving.SiteName)
	}
	if f.serving.HowToBuy != "" {
		args = append(args, "--how-to-buy", f.serving.HowToBuy)
	}
	for _, code := range f.serving.Languages {
		args = append(args, "--languages", code)
	}
	args = append(args, fmt.Sprintf("--no-paid-holds=%t", f.accounts.noPaidHolds))
	if f.accounts.noLimits {
		args = append(args, "--no-account-limits")
	}
	return args
}

// parseLanguages returns the languages in values, which are those of --languages.
func parseLanguages(values ...string) (language.List, error) {
	languages, err := language.Parse(values)
	if err != nil {
		return nil, fmt.Errorf("--languages: %w", err)
	}
	return languages, nil
}

// checkAdmission validates the flags of addAdmissionFlags.
func (f *frontEndFlags) checkAdmission() error {
	if _, err := parseLanguages(f.serving.Languages...); err != nil {
		return err
	}

	for i, origin := range f.serving.Origins {
		f.serving.Origins[i] = strings.TrimSuffix(origin, "/") // a URL copied from a browser's address bar ends with a slash
	}
	if err := f.serving.Validate(); err != nil {
		return fmt.Errorf("--cors-origins: %w", err)
	}
	return nil
}

func (f *frontEndFlags) check() error {
	if err := checkID(f.id); err != nil {
		return err
	}
	if f.serving.ProxyHops < 1 {
		return errors.New("--proxy-hops must be at least 1")
	}
	if len(f.nodes) == 0 {
		return errors.New("--nodes is required")
	}
	for _, address := range f.nodes {
		if strings.Contains(address, "=") {
			return fmt.Errorf("--nodes %q: use HOST:PORT, without the ID= prefix that --peers takes", address)
		}
		if err := checkAddress(address); err != nil {
			return fmt.Errorf("--nodes: %w", err)
		}
	}
	if f.serving.Deadline <= 0 {
		return errors.New("--deadline: use a positive duration, for example 10s")
	}
	if err := f.checkAdmission(); err != nil {
		return err
	}
	if err := f.checkHTTPS(); err != nil {
		return err
	}
	if err := f.checkMail(); err != nil {
		return err
	}
	isLocal, err := isLoopback(f.listen)
	switch {
	case err != nil:
		return err
	case f.issuersCAFile != "" && f.issuers == "":
		return errors.New("--issuers-ca-file needs --issuers")
	case f.noAuthentication && f.issuers != "":
		return errors.New("--issuers and --no-authentication cannot be combined")
	case !isLocal && f.noAuthentication:
		return fmt.Errorf("--listen %s can be reached from other machines, where --no-authentication would let "+
			"anyone act as any user; listen on 127.0.0.1 instead", f.listen)
	case !isLocal && !f.hasTLS() && !f.plainHTTP:
		return fmt.Errorf("--listen %s can be reached from other machines, so tokens would be sent unencrypted: "+
			"pass --acme-domain, or --tls-cert and --tls-key, or --plain-http if a reverse proxy handles TLS", f.listen)
	}
	return nil
}

// isLoopback reports whether the address listen can be reached only from this machine.
func isLoopback(listen string) (bool, error) {
	host, _, err := net.SplitHostPort(listen)
	if err != nil {
		return false, fmt.Errorf("--listen %q: use HOST:PORT", listen)
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback(), nil
}

// runFrontEnd runs a front end until ctx is done, for example after SIGTERM. The front end then shuts down in this
// order:
//
//   - It stops accepting requests, and finishes those in progress.
//   - It stops sending email, and leaves the outbox to another front end.
//   - It stops proposing batches and sending reads, and closes its connections to the nodes (see frontend.Core.Run).
//   - It writes the rest of the audit trail.
//   - It closes its UDP socket.
func runFrontEnd(ctx context.Context, flags frontEndFlags) (err error) {
	exitWithSupervisor()
	ignoreSIGPIPE()
	if err := flags.check(); err != nil {
		return usageError{err}
	}
	logger, registry := slog.With("frontend", flags.id), newRegistry()
	flags.serving.Logger, flags.serving.Registry = logger, registry
	registry.MustRegister(backupStamp(flags.backupStamp))
	credentials, err := transport.LoadCredentials(flags.pkiDir, transport.RoleFrontEnd, flags.id)
	if err != nil {
		return err
	}
	certificates := newCertificates(logger, registry)
	certificates.add("servers", credentials)
	var core *frontend.Core
	flags.acme.FrontEnds = func(ctx context.Context) int { return flags.countFrontEnds(ctx, core) }
	var ports clientPorts
	defer ports.close()
	if err := ports.open(&flags, certificates); err != nil {
		return err
	}
	listener := ports.main
	endpoint, err := openEndpoint(transport.Config{Credentials: credentials, Logger: logger})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, endpoint.Close()) }()
	if flags.pidDir != "" {
		removePID, err := writePID(flags.pidDir)
		if err != nil {
			return err
		}
		defer removePID()
	}
	watch := &serverWatch{
		backupStamp: flags.backupStamp, domain: flags.acme.Domain, started: time.Now(), certificates: certificates,
		isSpare: flags.isSpare,
		restart: startcheck.New(logger, startChecks(&flags, frontEndCommand)...),
	}
	mailer, err := flags.newMailer(logger)
	if err != nil {
		return err
	}
	flags.serving.Mailer, flags.serving.FrontEndID = mailer, flags.id
	config := frontend.Config{
		ID: flags.id, Address: flags.address(listener), Version: programVersion(), Nodes: flags.contacts(),
		Dial:   func(address string) frontend.NodeClient { return endpoint.Replica(address) },
		Logger: logger, Metrics: registry, Revoked: endpoint.Revoke, Bulletin: watch.bulletin, Notes: watch.notes,
		BackupStamp: flags.backupStamp,
	}
	background := append(ports.tasks, certificates.run, watch.restart.Run)
	if mailer != nil {
		background = append(background, mailer.Run)
	}
	accountKeys := &signin.Keys{Dir: flags.pkiDir}
	revokedAccounts := new(signin.Revocations)
	if !flags.noAuthentication {
		cities := func(ctx context.Context) (dems.Cities, bool) { return core.Cities(ctx) }
		verifier, err := flags.newVerifier(cities, accountKeys, logger)
		if err != nil {
			return err
		}
		config.Revoked = func(void map[string]time.Time) {
			endpoint.Revoke(void)
			revokedAccounts.Set(void)
			verifier.SetRevocations(void)
			watch.tokens.setRevocations(void)
		}
		watch.verifier, watch.tokens = verifier, newEndingTokens(verifier.VerifyAt)
		flags.serving.Verify, flags.serving.SignIns = watch.tokens.verify, verifier.SignIns
		flags.serving.VerifyUnattended = watch.tokens.verifyUnattended
		background = append(background, verifier.Run)
	}
	if core, err = frontend.NewCore(config); err != nil {
		return usageError{err}
	}
	if !flags.noAuthentication {
		if watch.accounts, err = flags.addAccounts(core, accountKeys, revokedAccounts, mailer); err != nil {
			return usageError{err}
		}
		background = append(background, watch.accounts.Run)
	}
	logger.Info("the front end is starting", "url", flags.address(listener), "nodes", config.Nodes)
	checked := checkedCore{core, certificates, pendingMarker(os.Getenv(pendingMarkerVariable))}
	return flags.serveClients(ctx, checked, listener, ports.tls, append(background, core.Run, watchdog(checked.isAlive)))
}

// serveClients serves the REST API on listener until ctx is done and the requests in progress have finished. It uses
// TLS unless secure is nil.
//
// The tasks in background run for the same time. They start only after every step that can fail, because one of them
// registers the front end with the cluster, and a front end that cannot serve must not register.
func (f *frontEndFlags) serveClients(
	ctx context.Context, core rest.Cluster, listener net.Listener, secure *tls.Config,
	background []func(context.Context),
) error {
	f.serving.SharedAddress = f.plainHTTP && len(f.balancers) == 0 // behind a balancer, a private address is a client's own
	budget := newMemoryBudget()
	tuneCollector(budget.collectorPercent)
	f.serving.Memory = budget.bytes.Load
	handler := rest.NewHandler(core, f.serving)
	defer handler.Flush()
	server, err := f.newServer(handler)
	if err != nil {
		return err
	}
	if f.socket != "" {
		local, err := f.newServer(handler)
		if err != nil {
			return err
		}
		// The socket opens before the port is served, because its clients rely on that; see socket.Transport.
		background = append(background, f.openSocket(local))
	}
	defer startAll(append(background, budget.run))()
	defer startAll([]func(context.Context){handler.Watch})() // it stops first, because it records its last deliveries

	listener = f.balancers.Listen(directtcp.Listener(listener), false, f.serving.Logger)
	if secure != nil {
		listener = handler.ListenTLS(server, listener, secure)
	}
	return serveUntil(ctx, server, listener, f.serving.Deadline+time.Second)
}

func (f *frontEndFlags) newServer(handler *rest.Handler) (*http.Server, error) {
	server := rest.NewServer(handler, f.serving)
	if f.noAuthentication {
		return server, asOperator(server, f.pkiDir)
	}
	return server, nil
}

// openSocket opens the Unix socket of --socket, and returns the task that serves it. A failure is only logged, and does
// not stop the front end, because clients of the socket can also use its URL.
func (f *frontEndFlags) openSocket(server *http.Server) (serve func(context.Context)) {
	listener, err := socket.Listen(f.socket)
	return func(ctx context.Context) {
		if err == nil {
			err = serveUntil(ctx, server, listener, time.Second)
		}
		if err != nil {
			f.serving.Logger.Error("the Unix socket of --socket is not being served; the front end keeps serving its URL", "error", err)
		}
	}
}

// openEndpoint opens an endpoint on a free UDP port, for connections to nodes.
func openEndpoint(config transport.Config) (_ *transport.Endpoint, err error) {
	if config.PacketConn, err = net.ListenPacket("udp", ":0"); err != nil {
		return nil, fmt.Errorf("open a UDP socket: %w", err)
	}
	return transport.Listen(config)
}

// address returns the URL of the front end.
func (f *frontEndFlags) address(listener net.Listener) string {
	if f.acme.Domain != "" {
		return cmp.Or(input.URL(f.url), httpsOrigin(f.acme.Domain, listener))
	}
	scheme := "http://"
	if f.tlsCert != "" {
		scheme = "https://"
	}
	return cmp.Or(input.URL(f.url), scheme+listener.Addr().String())
}

// checkedCore adds two kinds of check to those of frontend.Core for /readyz: when the front end's certificates expire,
// and whether demsd dev still has to apply the cluster's settings.
type checkedCore struct {
	*frontend.Core
	certificates *certificates
	pending      pendingMarker
}

// Checks implements rest.Cluster.
func (c checkedCore) Checks(ctx context.Context) []frontend.Check {
	return slices.Concat(c.Core.Checks(ctx), c.certificates.checks(time.Now()), c.pending.checks())
}

// startAll runs each of tasks in a goroutine. stop cancels their context, and waits for them to return.
func startAll(tasks []func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, task := range tasks {
		running.Go(func() { task(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}
