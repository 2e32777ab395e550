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
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/cluster"
	"dems/cmd/demsd/internal/balancer"
	"dems/cmd/demsd/internal/directtcp"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/internal/program/input"
	"dems/internal/program/socket"
	"dems/transport"
)

type frontEndFlags struct {
	id, listen, url, pkiDir, pidDir, issuers, issuersCAFile, tlsCert, tlsKey string

	acme                        acmeFlags
	backupStamp, membersFile    string
	redirectListen, socket      string
	nodes, proxyProtocol        []string
	balancers                   balancer.Networks // checkHTTPS parses proxyProtocol
	plainHTTP, noAuthentication bool
	serving                     rest.Config
}

func newFrontEndCommand() *cobra.Command {
	var flags frontEndFlags
	command := &cobra.Command{
		Use:   "frontend",
		Short: "Run a front end of a cluster",
		Long: `frontend runs a front end: it serves REST to clients and answers only what a majority
of the nodes answered. It keeps nothing; run as many as you like. It needs a certificate of the
cluster and the public keys of tokens, tokens*.pub, in --pki-dir; see demsd pki.

Clients send a token; see demsd pki token. Beyond this machine they need TLS as well: give
--acme-domain to get a certificate from Let's Encrypt, --tls-cert and --tls-key for one of your own,
or --plain-http where a proxy in front has TLS.`,
		Example: `  demsd pki all --nodes n1,n2,n3 --frontends fe1
  demsd frontend --id fe1 --listen 127.0.0.1:8080 --nodes 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003`,
		RunE: func(command *cobra.Command, _ []string) error { return runFrontEnd(command.Context(), flags) },
	}
	set := command.Flags()
	set.StringVar(&flags.id, "id", "fe1", "the front end's ID; different for every front end of a cluster")
	set.StringVar(&flags.listen, "listen", defaultListen, "HOST:PORT to serve REST on (TCP)")
	set.StringSliceVar(&flags.nodes, "nodes", nil,
		"the cluster's nodes as HOST:PORT,…, for first contact; the front end follows later changes (required)")
	set.StringVar(&flags.membersFile, "members-file", "",
		"the --members-file of the node on this machine; used to find the other nodes if --nodes names only that one (default: none)")
	set.StringVar(&flags.pkiDir, "pki-dir", defaultPKIDir, "the folder with the cluster's certificates and tokens*.pub")
	flags.addAdmissionFlags(command)
	set.StringVar(&flags.issuersCAFile, "issuers-ca-file", "",
		"a PEM file with CA certificates to trust for identity providers, besides the system's")
	set.StringVar(&flags.tlsCert, "tls-cert", "",
		"the certificate for clients, a PEM file (default: plain HTTP)")
	set.StringVar(&flags.tlsKey, "tls-key", "", "the key of --tls-cert, a PEM file")
	flags.acme.add(set)
	set.StringVar(&flags.redirectListen, "redirect-listen", "",
		"HOST:PORT on which plain HTTP is redirected to HTTPS, usually :80 (default: none)")
	set.StringVar(&flags.socket, "socket", "",
		"also serve REST on a Unix socket at this path, with tokens but without TLS (default: none)")
	set.BoolVar(&flags.plainHTTP, "plain-http", false,
		"listen on any address without TLS: behind a proxy that has it, or inside a container")
	set.StringSliceVar(&flags.proxyProtocol, "proxy-protocol", nil, proxyProtocolHelp)
	set.StringVar(&flags.url, "url", "",
		"the URL that clients reach this front end by (default: http:// or https:// and the listening address)")
	set.BoolVar(&flags.noAuthentication, "no-authentication", false,
		"ask for no tokens: anybody can act as any user and as an operator; on loopback addresses only")
	set.StringVar(&flags.pidDir, "pid-dir", "",
		"a folder to write the process ID to, as a file named pid (default: none)")
	set.StringVar(&flags.backupStamp, "backup-stamp", "",
		"the file that each hourly backup touches; a failed one touches FILE.failed (default: none)")
	set.BoolVar(&flags.serving.EnableFaults, "enable-faults", false,
		"for drills: let operators make nodes misbehave through /v1/faults; the nodes need this flag, too")
	set.DurationVar(&flags.serving.Deadline, "deadline", 10*time.Second, "how long a request may wait for a majority")
	return command
}

const proxyProtocolHelp = "the addresses of load balancers, as CIDR,…; their PROXY header gives the client's address (default: none)"

// addAdmissionFlags adds the flags that say whom a front end serves, and what it logs of them. dev has them, too.
func (f *frontEndFlags) addAdmissionFlags(command *cobra.Command) {
	set := command.Flags()
	set.StringVar(&f.issuers, "issuers", "",
		"a JSON file with the identity providers whose tokens count, too (default: none)")
	set.StringSliceVar(&f.serving.Origins, "cors-origins", nil,
		"web pages that may use this front end besides its own, as in https://desk.example.org")
	set.BoolVar(&f.serving.PublicEvents, "public-events", false,
		"let anybody browse events and types without a token, at a bounded rate for each address")
	set.BoolVar(&f.serving.AccessLog, "access-log", false, "log one line for each request")
	set.StringVar(&f.serving.SiteName, "site-name", "", "the name of the venue, for the console (default: DEMS)")
	set.StringVar(&f.serving.HowToBuy, "how-to-buy", "",
		"tells guests how to get tickets of paid events: a text, an https:// address, or both (default: none)")
}

// admissionArgs returns those flags as the arguments of another process.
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
	return args
}

func (f *frontEndFlags) checkOrigins() error {
	for i, origin := range f.serving.Origins {
		f.serving.Origins[i] = strings.TrimSuffix(origin, "/") // as a browser's address bar has it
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
	if len(f.nodes) == 0 {
		return errors.New("--nodes is required")
	}
	for _, address := range f.nodes {
		if strings.Contains(address, "=") {
			return fmt.Errorf("--nodes %q: write HOST:PORT, without the ID that --peers has", address)
		}
		if err := checkAddress(address); err != nil {
			return fmt.Errorf("--nodes: %w", err)
		}
	}
	if f.serving.Deadline <= 0 {
		return errors.New("--deadline: use a positive duration, for example 10s")
	}
	if err := f.checkOrigins(); err != nil {
		return err
	}
	if err := f.checkHTTPS(); err != nil {
		return err
	}
	near, err := isLoopback(f.listen)
	switch {
	case err != nil:
		return err
	case f.issuersCAFile != "" && f.issuers == "":
		return errors.New("--issuers-ca-file needs --issuers")
	case f.noAuthentication && f.issuers != "":
		return errors.New("--issuers and --no-authentication contradict each other")
	case !near && f.noAuthentication:
		return fmt.Errorf("--listen %s can be reached from other machines: with --no-authentication anybody there "+
			"could act as anybody; listen on 127.0.0.1", f.listen)
	case !near && !f.hasTLS() && !f.plainHTTP:
		return fmt.Errorf("--listen %s can be reached from other machines, and tokens would pass in the clear: give "+
			"--acme-domain, or --tls-cert and --tls-key, or --plain-http where a proxy in front has TLS", f.listen)
	}
	return nil
}

// isLoopback reports whether only this machine can reach an address.
func isLoopback(listen string) (bool, error) {
	host, _, err := net.SplitHostPort(listen)
	if err != nil {
		return false, fmt.Errorf("--listen %q: write HOST:PORT", listen)
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback(), nil
}

func runFrontEnd(ctx context.Context, flags frontEndFlags) (err error) {
	exitWithSupervisor()
	outliveReaders()
	if err := flags.check(); err != nil {
		return usageError{err}
	}
	tuneCollector(frontEndPercent)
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
	}
	config := frontend.Config{
		ID: flags.id, Address: flags.address(listener), Version: programVersion(), Nodes: flags.contacts(),
		Dial:   func(address string) cluster.Replica { return endpoint.Replica(address) },
		Logger: logger, Metrics: registry, Revoked: endpoint.Revoke, Bulletin: watch.bulletin,
	}
	background := append(ports.tasks, certificates.run)
	if !flags.noAuthentication {
		cities := func(ctx context.Context) (dems.Cities, bool) { return core.Cities(ctx) }
		verifier, err := flags.newVerifier(cities, logger)
		if err != nil {
			return err
		}
		config.Revoked = func(void map[string]time.Time) {
			endpoint.Revoke(void)
			verifier.SetRevocations(void)
		}
		watch.verifier, watch.tokens = verifier, newEndingTokens(verifier.VerifyAt)
		flags.serving.Verify, flags.serving.SignIns = watch.tokens.verify, verifier.SignIns
		flags.serving.VerifyUnattended = watch.tokens.verifyUnattended
		background = append(background, verifier.Run)
	}
	if core, err = frontend.NewCore(config); err != nil {
		return usageError{err}
	}
	logger.Info("front end", "url", flags.address(listener), "nodes", config.Nodes)
	checked := certified{core, certificates}
	return flags.serveClients(ctx, checked, listener, ports.tls, append(background, core.Run, watchdog(checked.isAlive)))
}

// serveClients serves REST until ctx ends and the last request in progress has its answer. The
// background tasks run meanwhile. They start last, so a front end that cannot serve does not
// register.
func (f *frontEndFlags) serveClients(
	ctx context.Context, core frontend.Cluster, listener net.Listener, secure *tls.Config,
	background []func(context.Context),
) error {
	f.serving.SharedAddress = f.plainHTTP && len(f.balancers) == 0 // that of a proxy
	handler := rest.NewHandler(core, f.serving)
	defer handler.Flush()
	server := rest.NewServer(handler, f.serving)
	if f.noAuthentication {
		if err := asOperator(server, f.pkiDir); err != nil {
			return err
		}
	}
	if f.socket != "" {
		local := rest.NewServer(handler, f.serving)
		local.ConnContext = server.ConnContext
		background = append(background, func(ctx context.Context) { f.serveSocket(ctx, local) })
	}
	defer startAll(append(background, handler.Watch))()

	listener = f.balancers.Listen(directtcp.Listener(listener), false, f.serving.Logger)
	if secure != nil {
		listener = handler.ListenTLS(server, listener, secure)
	}
	return serveUntil(ctx, server, listener, f.serving.Deadline+time.Second)
}

// serveSocket serves --socket. A failure does not close the box office, because its clients also know the URL.
func (f *frontEndFlags) serveSocket(ctx context.Context, server *http.Server) {
	listener, err := socket.Listen(f.socket)
	if err == nil {
		err = serveUntil(ctx, server, listener, time.Second)
	}
	if err != nil {
		f.serving.Logger.Error("--socket is not served", "error", err)
	}
}

// openEndpoint opens an endpoint on a free port.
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

// certified is a cluster whose checks tell when the front end's certificates end.
type certified struct {
	*frontend.Core
	certificates *certificates
}

// Checks implements frontend.Cluster.
func (c certified) Checks(ctx context.Context) []frontend.Check {
	return append(c.Core.Checks(ctx), c.certificates.checks(time.Now())...)
}

// startAll runs each task in a goroutine. The returned function ends them and waits.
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
