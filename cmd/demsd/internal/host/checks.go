package host

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"dems/internal/peer/ask"
	"dems/internal/program/safetext"
	"dems/internal/stored/keyfile"
)

// minFreeMiB is the free disk space that a new server needs. A node keeps a reserve, and rejects bookings long before
// its disk is full.
const minFreeMiB = 512

// check looks for anything that would make the setup fail, before anything is changed.
func (s *setup) check(ctx context.Context) error {
	if err := s.wanted.checkPort80(); err != nil && s.isOneOfSeveral() {
		return err
	}
	return firstFailure(ctx, s.checkTerms, s.checkFiles, s.checkNode, s.checkFrontEnd)
}

// checkTerms makes sure that the operator has accepted the terms of the ACME CA, and asks if necessary. Consent from an
// earlier setup counts only if it was for the same CA.
func (s *setup) checkTerms(ctx context.Context) error {
	const terms, directory = "DEMSD_ACME_ACCEPT_TERMS", "DEMSD_ACME_DIRECTORY"
	found, wanted := s.found.frontEnd, s.wanted.frontEnd
	acceptedBefore := found.Get(terms) == "true" && found.Get(directory) == wanted.Get(directory)
	if wanted.Get(terms) == "" || s.AcceptsTerms || acceptedBefore {
		return nil
	}

	authority := cmp.Or(wanted.Get(directory), "Let's Encrypt (https://letsencrypt.org/repository/)")
	if s.Confirm(ctx, "The certificate comes from "+authority+". Do you accept its terms?") {
		return nil
	}
	return fmt.Errorf("to get a certificate from %s, you must accept its terms: add --acme-accept-terms, or "+
		"supply your own certificate with --tls-cert and --tls-key", authority)
}

// checkFiles checks the certificate files that the operator has passed, and that the front end will be able to read
// them.
func (s *setup) checkFiles(ctx context.Context) error {
	wanted := s.wanted.frontEnd
	if wanted.Get("DEMSD_TLS_CERT") != "" && wanted.Get("DEMSD_ACME_EMAIL")+wanted.Get("DEMSD_ACME_CA") != "" {
		return errors.New("this server uses your own certificate files: to get certificates automatically " +
			"instead, add --acme-accept-terms")
	}

	roots, err := s.wanted.roots()
	if err != nil {
		return fmt.Errorf("--ca-file: %w", err)
	}
	if path := s.FrontEnd["DEMSD_TLS_CERT"]; path != "" {
		if err := checkCertificate(path, s.FrontEnd["DEMSD_TLS_KEY"], s.Domains, roots); err != nil {
			return fmt.Errorf("--tls-cert %s: %w", path, err)
		}
	}

	for _, name := range []string{"DEMSD_TLS_CERT", "DEMSD_TLS_KEY", "DEMSD_ACME_CA"} {
		path := s.FrontEnd[name]
		if path == "" || path != wanted.Get(name) { // not passed, or the front end will read a copy from certbot's hook
			continue
		}

		_, err := s.run(ctx, "systemd-run", "--collect", "--service-type=oneshot", "--uid=dems",
			"--property=ProtectHome=yes", "--property=PrivateTmp=yes", "test", "-r", path)
		if err != nil {
			return fmt.Errorf("the front end runs as the user dems, and cannot read %s. Pass a copy instead. "+
				"Create it with this command, and add the command to the deploy hook of the tool that renews the "+
				"file:\n  install --group dems --mode 640 %s %s/", path, safetext.ShellWord(path), configDir)
		}
	}
	return nil
}

func checkCertificate(path, keyPath string, domains []string, roots *x509.CertPool) error {
	chain, err := keyfile.ReadCertificates(path)
	if err != nil {
		return err
	}
	certificate, err := keyfile.ReadPEM(path)
	if err != nil {
		return err
	}
	key, err := keyfile.ReadPEM(keyPath)
	if err != nil {
		return err
	}
	if _, err := tls.X509KeyPair(certificate, key); err != nil {
		return err
	}

	_, err = chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: poolOf(chain[1:])})
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return fmt.Errorf("%w: supply the whole certificate chain, or pass a private CA's root certificates with "+
			"--ca-file", err)
	}
	for _, domain := range domains {
		err = cmp.Or(err, chain[0].VerifyHostname(domain))
	}
	return err
}

// checkNode checks the disk and the port of a node that does not run yet.
func (s *setup) checkNode(ctx context.Context) error {
	if s.isActive(ctx, nodeUnit) {
		return nil
	}

	if err := checkDisk(s.dataFolder(s.wanted)); err != nil {
		return err
	}

	socket, err := net.ListenPacket("udp", s.wanted.node.Get("DEMSD_LISTEN"))
	if err != nil {
		return explainPort(err)
	}
	return socket.Close()
}

func checkDisk(dir string) error {
	var disk syscall.Statfs_t
	for syscall.Statfs(dir, &disk) != nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	if free := disk.Bavail * uint64(disk.Bsize) >> 20; free < minFreeMiB {
		return fmt.Errorf("the disk of %s is too full: %d MiB are free, and %d are needed", dir, free, minFreeMiB)
	}
	return nil
}

// checkFrontEnd checks that the front end's ports are free, and that its domains lead to this machine. A running front
// end occupies the ports, so these checks are impossible. In that case, checkFrontEnd rejects any change to the ports,
// the domains or the ACME CA, because an unchecked mistake there would take a working site offline.
func (s *setup) checkFrontEnd(ctx context.Context) error {
	found, wanted := s.found.frontEnd, s.wanted.frontEnd
	if s.isActive(ctx, frontEndUnit) {
		for _, name := range []string{
			"DEMSD_URL", "DEMSD_LISTEN", "DEMSD_REDIRECT_LISTEN", "DEMSD_ACME_DOMAIN", "DEMSD_ACME_DIRECTORY",
		} {
			if found.Get(name) != wanted.Get(name) {
				return fmt.Errorf("the front end is running with %s=%q: to change that to %q, first run systemctl "+
					"stop %s",
					name, found.Get(name), wanted.Get(name), frontEndUnit)
			}
		}
		return nil
	}

	if err := checkPorts(s.wanted); err != nil {
		return err
	}
	for _, domain := range s.Domains {
		if s.isOneOfSeveral() && slices.Contains(s.found.domains(), domain) {
			continue // one of several servers may have been taken out of DNS temporarily
		}
		if err := checkDomain(ctx, domain, wanted.Get("DEMSD_LISTEN")); err != nil {
			return err
		}
	}
	return nil
}

// checkPorts checks that the ports of a stopped front end are free.
func checkPorts(c *config) error {
	for _, address := range []string{c.frontEnd.Get("DEMSD_REDIRECT_LISTEN"), c.frontEnd.Get("DEMSD_LISTEN")} {
		if address == "" {
			continue
		}
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return explainPort(err)
		}
		defer listener.Close()
	}
	return nil
}

func explainPort(err error) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("another program is using the port (%w): find it with ss -tulpn, and stop it", err)
	}
	return err
}

// checkDomain checks that domain leads to this machine. It listens on address, connects to that port through domain,
// and expects to receive its own random greeting. Comparing IP addresses would not work, because a server behind NAT
// does not know its public address.
func checkDomain(ctx context.Context, domain, address string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return explainPort(err)
	}
	var greeter sync.WaitGroup
	defer greeter.Wait()
	defer listener.Close()
	greeting := rand.Text()
	greeter.Go(func() { greet(listener, greeting) })

	addresses, err := net.DefaultResolver.LookupHost(ctx, domain)
	if err != nil {
		return fmt.Errorf("%s has no address (%w): check its spelling, and create a DNS record that points to "+
			"this server", domain, err)
	}
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	call := func(ctx context.Context, ip string) error {
		return expectGreeting(ctx, net.JoinHostPort(ip, port), greeting)
	}
	for _, err = range ask.All(ctx, addresses, call) {
		if err == nil {
			return nil
		}
	}
	return fmt.Errorf("%s points to %s, but port %s there does not reach this server (%w).\n"+
		"Correct the DNS record, or open the port in the firewall. If your router forwards the port only from "+
		"outside,\n"+
		"add the line \"127.0.0.1 %[1]s\" to /etc/hosts", domain, strings.Join(addresses, " and "), port, err)
}

// greet writes greeting to every connection that listener accepts, until listener is closed.
func greet(listener net.Listener, greeting string) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		_, _ = io.WriteString(conn, greeting) // expectGreeting reports a failure
		_ = conn.Close()
	}
}

func expectGreeting(ctx context.Context, address, greeting string) error {
	dialer := net.Dialer{Deadline: time.Now().Add(askTimeout)}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := conn.SetDeadline(dialer.Deadline); err != nil {
		return err
	}

	got := make([]byte, len(greeting))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != greeting {
		return errors.New("another server answers")
	}
	return nil
}
