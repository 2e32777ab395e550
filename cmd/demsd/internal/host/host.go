// Package host manages a server that runs one node and one front end from the Debian package. It implements demsd
// setup, invite, join, move, go-alone and restore --in-place.
//
// It owns the Debian package's paths and all calls to systemd. It never overwrites a certificate authority (CA), and
// never deletes a data directory that a cluster has used: it moves them aside instead. Its goroutines exit before its
// functions return.
package host

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"dems/client"
	"dems/internal/program/socket"
	"dems/internal/wait"
)

// The paths and systemd units of the Debian package; see the directory packaging.
const (
	configDir    = "/etc/dems"
	authorityDir = configDir + "/authority"
	authorityKey = authorityDir + "/ca.key"
	tokenKey     = authorityDir + "/tokens.key"
	pkiDir       = configDir + "/pki"
	nodeConf     = configDir + "/node.conf"
	frontEndConf = configDir + "/frontend.conf"
	clientConf   = configDir + "/demsctl.conf"
	backupConf   = configDir + "/backup.conf"
	pendingFile  = configDir + "/new-cluster" // exists until a new cluster has the production settings
	membersFile  = configDir + "/members/members.json"
	copiesDir    = configDir + "/copies"       // for files that the inviting server keeps outside configDir
	mailDir      = configDir + "/mail"         // the node's unit hides it
	accountFiles = configDir + "/acme-account" // prefix of the files that each hold a retiredAccount
	dataDir      = "/var/lib/dems"
	acmeDir      = "/var/lib/dems-frontend"
	backupDir    = "/var/backups/dems"
	archiveDir   = "/var/backups/dems-log"
	scratchDir   = "/run/dems-join"
	backupPage   = "/usr/share/doc/dems/docs/operating/backup-and-recovery.md"
	socketPath   = "/run/dems-frontend/socket"

	nodeUnit     = "dems-node"
	frontEndUnit = "dems-frontend"
	backupUnit   = "dems-backup"
	archiveUnit  = "dems-backup-log"
	renewalUnit  = "dems-renew"
	relayUnit    = "dems-relay"
	mirrorUnit   = "dems-mirror"
)

const (
	// askTimeout bounds one request to a node or front end.
	askTimeout = 10 * time.Second
	// askInterval is the pause between two attempts while waiting for a node or front end.
	askInterval = 250 * time.Millisecond
	// lookupTimeout bounds a DNS lookup whose result is only used for a warning.
	lookupTimeout = 3 * time.Second
	// maxRestarts is how often systemd may restart a service before await gives up. systemd itself never stops
	// restarting it.
	maxRestarts = 3
)

var errInterrupted = errors.New("interrupted")

// Host is the machine that this process runs on.
type Host struct {
	Root    string        // prefix for every path, including systemd's programs; "" except in tests
	Out     io.Writer     // for progress messages
	Timeout time.Duration // how long a service may take to start
	Version string        // of this demsd binary

	// MakeKeys creates any missing keys and certificates for the CA, the node and the front end.
	MakeKeys func(authorityDir, pkiDir, node, frontEnd string) error
	// AskNode returns nil if the local node id, which listens on listen, responds and has caught up.
	AskNode func(ctx context.Context, pkiDir, id, listen string) error
}

// lockMachine checks that this process runs as root on a machine with the Debian package and systemd. It then locks
// configDir, so that no other command of this package can run until the caller closes the returned file.
func (h *Host) lockMachine(ctx context.Context) (*os.File, error) {
	if h.Root == "" && os.Geteuid() != 0 {
		return nil, errors.New("only root can do this: put sudo before the command")
	}
	if !h.has(pkiDir) {
		return nil, fmt.Errorf("%s is missing: install the Debian package first", h.Root+pkiDir)
	}
	if !h.has("/run/systemd/system") {
		return nil, errors.New("systemd is not running on this machine: see docs/operating/deploy.md for other " +
			"ways to deploy DEMS")
	}

	folder, err := os.Open(h.Root + configDir)
	if err != nil {
		return nil, err
	}
	lock := func() error { return syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }
	if err := wait.While(ctx, syscall.EWOULDBLOCK, askTimeout, lock); err != nil {
		return nil, errors.Join(fmt.Errorf("another setup, invite, join, move or restore is running on this server: %w", err), folder.Close())
	}
	return folder, nil
}

func (h *Host) has(path string) bool { return exists(h.Root + path) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// run runs one of systemd's programs, and returns its output.
func (h *Host) run(ctx context.Context, program string, args ...string) (string, error) {
	output, err := exec.CommandContext(ctx, h.Root+"/usr/bin/"+program, args...).CombinedOutput()
	text := strings.TrimSpace(string(output))
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, text)
	}
	return text, nil
}

func (h *Host) systemctl(ctx context.Context, args ...string) error {
	_, err := h.run(ctx, "systemctl", args...)
	return err
}

func (h *Host) isActive(ctx context.Context, unit string) bool {
	return h.systemctl(ctx, "is-active", unit) == nil
}

// pause stops the node and the front end. resume starts those that were running, and works even after ctx is done.
// resume is also valid if pause returns an error.
func (h *Host) pause(ctx context.Context) (resume func() error, err error) {
	ctx = context.WithoutCancel(ctx)
	running := slices.DeleteFunc([]string{nodeUnit, frontEndUnit}, func(unit string) bool { return !h.isActive(ctx, unit) })
	resume = func() (err error) {
		for _, unit := range running {
			err = errors.Join(err, h.systemctl(ctx, "start", unit))
		}
		return err
	}
	return resume, h.systemctl(ctx, "stop", frontEndUnit, nodeUnit)
}

// restarts returns how often systemd has restarted unit, or 0 if that is unknown.
func (h *Host) restarts(ctx context.Context, unit string) int {
	text, _ := h.run(ctx, "systemctl", "show", "--value", "--property=NRestarts", unit)
	count, _ := strconv.Atoi(text)
	return count
}

// withLog appends the last lines of unit's log to cause, because they usually explain the failure. It omits lines at
// level INFO.
func (h *Host) withLog(ctx context.Context, unit string, cause error) error {
	log, err := h.run(ctx, "journalctl", "--unit", unit, "--lines", "20", "--output", "cat")
	if err != nil {
		return cause
	}

	lines := slices.DeleteFunc(strings.Split(log, "\n"), func(line string) bool {
		return strings.Contains(line, " level=INFO ") || strings.Contains(line, `,"level":"INFO",`)
	})
	return fmt.Errorf("%w\nThe log of %s says:\n  %s", cause, unit, strings.Join(lines, "\n  "))
}

// await calls ask until it succeeds. It gives up after h.Timeout, when unit has failed or keeps crashing, or when the
// front end's certificate is from an untrusted CA.
func (h *Host) await(ctx context.Context, unit string, ask func(context.Context) error) error {
	earlier := h.restarts(ctx, unit)
	hasFailed := func() bool {
		return h.systemctl(ctx, "is-failed", unit) == nil || h.restarts(ctx, unit) > earlier+maxRestarts
	}

	for deadline := time.Now().Add(h.Timeout); ; {
		attempt, cancel := context.WithTimeout(ctx, askTimeout)
		err := ask(attempt)
		cancel()

		// Until a front end has its first certificate, it presents an expired placeholder. An error about the expiry
		// would be misleading.
		if invalid, is := errors.AsType[x509.CertificateInvalidError](err); is && invalid.Reason == x509.Expired {
			err = errors.New("it has no valid certificate")
		}

		_, untrusted := errors.AsType[x509.UnknownAuthorityError](err)
		switch {
		case err == nil:
			return nil
		case untrusted:
			return fmt.Errorf("%w\n"+
				"If the certificate comes from a private CA, pass its root certificates to demsd setup with "+
				"--ca-file", err)
		case time.Now().After(deadline) || hasFailed():
			return h.withLog(ctx, unit, fmt.Errorf("%s is not serving requests: %w", unit, err))
		case !wait.For(ctx, askInterval):
			return errInterrupted
		}
	}
}

// startNode starts the node, and waits until it has caught up.
func (h *Host) startNode(ctx context.Context, c *config) error {
	if err := h.systemctl(ctx, "start", nodeUnit); err != nil {
		return err
	}
	return h.await(ctx, nodeUnit, func(ctx context.Context) error {
		return h.AskNode(ctx, h.pkiFolder(c), c.node.Get("DEMSD_ID"), c.node.Get("DEMSD_LISTEN"))
	})
}

// route selects how connect reaches the front end. The first two use HTTPS, and verify the certificate.
type route int

const (
	byDomain  route = iota // through DNS, as visitors do
	byOwnPort              // to the local port, because DNS may lead to another server of the cluster
	bySocket               // through the Unix socket, which works without DNS or a valid certificate
)

// connect returns a client for the front end that authenticates as the operator "root".
func (h *Host) connect(c *config, way route) (*client.Client, error) {
	roots, err := c.roots()
	if err != nil {
		return nil, err
	}
	tokens, err := client.SignedTokens(h.Root+tokenKey, "root")
	if err != nil {
		return nil, err
	}

	settings := client.Config{Endpoints: []string{c.url()}, Token: tokens, RootCAs: roots, FailFast: true}
	switch way {
	case byOwnPort:
		dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, localAddress(c.frontEnd.Get("DEMSD_LISTEN")))
		}
		settings.RoundTripper = &http.Transport{DialContext: dial, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	case bySocket:
		settings.RoundTripper = socket.Transport(h.socket(c), roots)
	}
	return client.New(settings)
}
