package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/mail"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"dems/cmd/demsd/internal/acme"
	"dems/cmd/demsd/internal/balancer"
	"dems/internal/network/connlimit"
	"dems/internal/program/input"
)

const (
	redirectTimeout     = 5 * time.Second // for reading a request to --redirect-listen, and for the response
	redirectConnections = 4096
)

// redirectLimit returns the connection limit for --redirect-listen. descriptors is the process's limit on open files.
// The HTTPS port accepts up to httpsConnections. Redirects get a quarter of the remaining descriptors, so that most of
// those stay free for the front end's own files and connections.
func redirectLimit(descriptors int) int {
	const fewest, httpsConnections = 16, 16384
	return min(max((descriptors-httpsConnections)/4, fewest), redirectConnections)
}

// acmeFlags are the flags for obtaining the HTTPS certificate from an ACME certificate authority.
type acmeFlags struct {
	acme.Config
	Domain      string // --acme-domain; check moves the list to Domains, and leaves only the first name here
	caFile      string
	acceptTerms bool
}

func (f *acmeFlags) add(set *pflag.FlagSet) {
	set.StringVar(&f.Domain, "acme-domain", "",
		"obtain and renew a TLS certificate for this domain, or for several separated by commas (default: none)")
	set.BoolVar(&f.acceptTerms, "acme-accept-terms", false, "accept the ACME certificate authority's terms of service")
	set.StringVar(&f.Email, "acme-email", "",
		"email address for notices from the ACME certificate authority (default: none)")
	set.StringVar(&f.Directory, "acme-directory", acme.LetsEncrypt, "directory URL of the ACME certificate authority")
	set.StringVar(&f.caFile, "acme-ca", "",
		"PEM file with the root certificates to trust for a private --acme-directory (default: the system's)")
	set.StringVar(&f.Dir, "acme-dir", "dems-acme", "directory for the ACME account and certificate")
}

func (f *acmeFlags) check() (err error) {
	if f.Domain == "" {
		if f.acceptTerms || f.Email != "" || f.caFile != "" {
			return errors.New("--acme-accept-terms, --acme-email and --acme-ca need --acme-domain")
		}
		return nil
	}

	if f.Domains, err = acme.ParseDomains(f.Domain); err != nil {
		return fmt.Errorf("--acme-domain: %w", err)
	}
	f.Domain = f.Domains[0]
	if f.Email != "" {
		address, err := mail.ParseAddress(f.Email)
		if err != nil {
			return fmt.Errorf("--acme-email %q: specify one address, such as office@example.org", f.Email)
		}
		f.Email = address.Address
	}

	directory, err := url.Parse(f.Directory)
	switch {
	case err != nil || directory.Scheme != "https" || directory.Host == "":
		return fmt.Errorf("--acme-directory %q: specify an https:// URL", f.Directory)
	case f.Dir == "":
		return errors.New("--acme-dir: specify a directory")
	case !f.acceptTerms:
		return errors.New("--acme-domain needs --acme-accept-terms: read the certificate authority's terms first " +
			"(for Let's Encrypt, see https://letsencrypt.org/repository/)")
	}
	return nil
}

func (f *acmeFlags) newManager() (_ *acme.Manager, err error) {
	if f.caFile != "" {
		if f.Roots, err = f.loadRoots(); err != nil {
			return nil, err
		}
	}
	return acme.New(f.Config)
}

func (f *acmeFlags) loadRoots() (*x509.CertPool, error) {
	certificates, err := input.ReadFile(f.caFile)
	if err != nil {
		return nil, fmt.Errorf("--acme-ca: %w", err)
	}

	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(certificates) {
		return nil, fmt.Errorf("--acme-ca: %s contains no PEM certificate", f.caFile)
	}
	return roots, nil
}

func (f *frontEndFlags) loadWebCertificate() (*webCertificate, error) {
	files := &webCertificate{certFile: f.tlsCert, keyFile: f.tlsKey}
	if _, err := files.Reload(); err != nil {
		return nil, fmt.Errorf("the certificate for clients: %w", err)
	}
	return files, nil
}

func (f *frontEndFlags) hasTLS() bool { return f.tlsCert != "" || f.acme.Domain != "" }

func (f *frontEndFlags) checkHTTPS() (err error) {
	if f.balancers, err = balancer.ParseNetworks(f.proxyProtocol); err != nil {
		return fmt.Errorf("--proxy-protocol: %w", err)
	}
	if f.serving.TrustedProxies, err = balancer.ParseNetworks(f.trustedProxies); err != nil {
		return fmt.Errorf("--trusted-proxies: %w", err)
	}

	switch {
	case (f.tlsCert == "") != (f.tlsKey == ""):
		return errors.New("--tls-cert and --tls-key must be used together")
	case f.tlsCert != "" && f.acme.Domain != "":
		return errors.New("--tls-cert and --acme-domain cannot be combined")
	case f.redirectListen != "" && !f.hasTLS():
		return errors.New("--redirect-listen needs --acme-domain or --tls-cert")
	}
	if _, _, err := net.SplitHostPort(f.redirectListen); f.redirectListen != "" && err != nil {
		return fmt.Errorf("--redirect-listen %q: use HOST:PORT, such as :80", f.redirectListen)
	}
	return f.acme.check()
}

// clientPorts holds the listeners on which a front end serves clients, and the background tasks that they need:
// renewing the certificate and serving redirects.
type clientPorts struct {
	main     net.Listener
	redirect net.Listener // nil without --redirect-listen
	tls      *tls.Config  // of main; nil for plain HTTP
	tasks    []func(context.Context)
}

func (p *clientPorts) close() {
	for _, listener := range []net.Listener{p.main, p.redirect} {
		if listener != nil {
			_ = listener.Close() // its server may have closed it
		}
	}
}

// open opens the ports that f specifies, and adds the HTTPS certificate to certificates. The caller must call close,
// even if open fails.
func (p *clientPorts) open(f *frontEndFlags, certificates *certificates) (err error) {
	if p.main, err = listenForClients(f.listen); err != nil {
		return err
	}
	if f.redirectListen != "" {
		if p.redirect, err = listenForClients(f.redirectListen); err != nil {
			return fmt.Errorf("--redirect-listen: %w", err)
		}
	}

	redirect := f.redirectTo(p.main)
	switch {
	case f.tlsCert != "":
		files, err := f.loadWebCertificate()
		if err != nil {
			return err
		}
		certificates.add("clients", files)
		p.tls = files.tlsConfig()
	case f.acme.Domain != "":
		f.acme.Logger, f.acme.HasHTTP = f.serving.Logger, p.redirect != nil
		manager, err := f.acme.newManager()
		if err != nil {
			return err
		}
		certificates.addManaged(manager)
		p.tls, redirect = manager.TLSConfig(), manager.Challenges(redirect)
		p.tasks = append(p.tasks, manager.Run)
	}

	if p.redirect != nil {
		p.tasks = append(p.tasks, func(ctx context.Context) {
			f.serveRedirects(ctx, p.redirect, redirect, redirectLimit(connlimit.Descriptors()))
		})
	}
	return nil
}

func listenForClients(address string) (net.Listener, error) {
	listener, err := net.Listen("tcp", address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("listen on %s: %w; another program is using the "+
			"port; run ss -ltnp to see which", address, err)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("listen on %s: %w; ports below 1024 need CAP_NET_BIND_SERVICE", address, err)
	case err != nil:
		return nil, fmt.Errorf("listen on %s: %w", address, err)
	}
	return listener, nil
}

// redirectTo returns a handler that redirects each request to the same path over HTTPS. The target is --url if that is
// an HTTPS URL. Otherwise it has the port of secure, the HTTPS listener, and the host from --acme-domain or the
// request.
func (f *frontEndFlags) redirectTo(secure net.Listener) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		origin := strings.TrimSuffix(input.URL(f.url), "/")
		if !strings.HasPrefix(origin, "https://") {
			asked := url.URL{Host: r.Host}
			origin = httpsOrigin(cmp.Or(f.acme.Domain, asked.Hostname()), secure)
		}
		path := "/" + strings.TrimPrefix(r.URL.RequestURI(), "/")
		http.Redirect(w, r, origin+path, http.StatusPermanentRedirect)
	})
}

// httpsOrigin returns https://HOST:PORT with the port of listener. It omits port 443.
func httpsOrigin(host string, listener net.Listener) string {
	_, port, _ := net.SplitHostPort(listener.Addr().String()) // cannot fail for a TCP address
	return "https://" + strings.TrimSuffix(net.JoinHostPort(host, port), ":443")
}

func (f *frontEndFlags) serveRedirects(ctx context.Context, listener net.Listener, handler http.Handler, connections int) {
	logger := f.serving.Logger.With("port", "redirect")
	limits := connlimit.Limits{Total: connections, OfAddress: connections / 2}
	server := &http.Server{
		Handler: handler, ReadTimeout: redirectTimeout, WriteTimeout: redirectTimeout, MaxHeaderBytes: 16 << 10,
		ConnState: connlimit.Enforce(limits, logger), ErrorLog: connlimit.ErrorLog(logger),
	}
	server.SetKeepAlivesEnabled(false)
	if err := serveUntil(ctx, server, f.balancers.Listen(listener, true, logger), time.Second); err != nil {
		f.serving.Logger.Error("--redirect-listen is no longer served, so HTTP is not redirected to HTTPS until the next start",
			"error", err)
	}
}
