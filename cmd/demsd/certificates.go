package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems/cmd/demsd/internal/acme"
	"dems/frontend"
	"dems/internal/program/input"
	"dems/transport"
)

const (
	// reloadInterval is how often the certificate files are checked for changes. SIGHUP triggers a check immediately.
	reloadInterval = time.Second
	// reminderInterval is how often the log repeats that a certificate expires soon, has expired, or cannot be
	// reloaded.
	reminderInterval = 24 * time.Hour
)

// certificate is a certificate that can be reloaded from its files. *transport.Credentials and *webCertificate
// implement it.
type certificate interface {
	Reload() (changed bool, err error) // after an error, the previous certificate stays in use
	NotAfter() time.Time
}

// watchedCertificate is a certificate that is reloaded periodically, with a record of what has been logged about it.
type watchedCertificate struct {
	certificate
	towards      string // "servers" or "clients": to whom the certificate is presented
	logger       *slog.Logger
	problem      string    // the error of the last reload, or ""
	reminded     time.Time // when the problem or the expiry was last logged
	failingSince time.Time // when problem began
}

// certificates holds all certificates of a node or front end. It reloads them, and reports when they expire. Once
// newCertificates has been called, SIGHUP triggers a reload instead of terminating the process.
type certificates struct {
	logger   *slog.Logger
	registry prometheus.Registerer
	all      []*watchedCertificate
	managed  *acme.Manager // obtains the certificate for clients through ACME; nil without --acme-domain
	hangups  chan os.Signal
}

func newCertificates(logger *slog.Logger, registry prometheus.Registerer) *certificates {
	c := &certificates{logger: logger, registry: registry, hangups: make(chan os.Signal, 1)}
	signal.Notify(c.hangups, syscall.SIGHUP)
	return c
}

// add starts watching a certificate. towards is "servers" or "clients", and says to whom the certificate is presented.
func (c *certificates) add(towards string, one certificate) {
	c.measure(towards, one.NotAfter)
	c.all = append(c.all, &watchedCertificate{certificate: one, towards: towards, logger: c.logger.With("towards", towards)})
}

// addManaged adds the certificate for clients that manager obtains. It appears in the metrics and checks, but manager
// renews it and logs its problems.
func (c *certificates) addManaged(manager *acme.Manager) {
	c.measure("clients", manager.NotAfter)
	c.managed = manager
}

// measure registers the metric with a certificate's expiry time.
func (c *certificates) measure(towards string, notAfter func() time.Time) {
	c.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dems_certificate_expiry_timestamp_seconds", Help: "When a certificate expires, in Unix time.",
		ConstLabels: prometheus.Labels{"towards": towards},
	}, func() float64 { return float64(notAfter().Unix()) }))
}

// checks returns the checks for /readyz that show when the certificates expire. An expired certificate from a file is
// only a warning, because open connections stay usable, and writes continue over them. With ACME, however, a front end
// is not ready while it has no valid certificate for clients.
func (c *certificates) checks(now time.Time) (checks []frontend.Check) {
	for _, each := range c.all {
		name, ends := "certificate", each.NotAfter().UTC()
		if each.towards != "servers" {
			name += " for " + each.towards
		}

		check := frontend.Check{Name: name + " until " + ends.Format(time.DateOnly)}
		if now.After(ends) {
			check.Name = name
			check.Warning = "it has expired (" + ends.Format(time.RFC3339) + "), so no new connection succeeds"
		}
		checks = append(checks, check)
	}

	if c.managed != nil {
		check := frontend.Check{Name: "certificate for clients"}
		switch err := c.managed.Problem(); {
		case err == nil:
			check.Name += " until " + c.managed.NotAfter().UTC().Format(time.DateOnly)
		case now.After(c.managed.NotAfter()):
			check.Err = err
		default:
			check.Warning = err.Error()
		}
		checks = append(checks, check)
	}
	return checks
}

// run reloads the certificates every reloadInterval and after SIGHUP, until ctx is done.
func (c *certificates) run(ctx context.Context) {
	defer signal.Stop(c.hangups)
	ticker := time.NewTicker(reloadInterval)
	defer ticker.Stop()
	for {
		for _, each := range c.all {
			each.check(time.Now())
		}
		select {
		case <-ctx.Done():
			return
		case <-c.hangups:
		case <-ticker.C:
		}
	}
}

// check reads the certificate again, and logs changes and problems.
func (f *watchedCertificate) check(now time.Time) {
	problem := ""
	expires := f.NotAfter()
	changed, err := f.Reload()
	if err != nil {
		problem = err.Error()
	}
	if changed {
		f.reminded = time.Time{}
		f.logger.Info("certificates have changed", "expires", f.NotAfter())
	}
	f.logRecovery(now, expires, problem)

	due := now.Sub(f.reminded) >= reminderInterval
	switch {
	case problem != "" && (problem != f.problem || due):
		f.reminded = now
		f.logger.Error("the certificate cannot be reloaded, so the previous one stays in use", "error", problem)
	case now.After(f.NotAfter()) && (due || !f.reminded.After(f.NotAfter())):
		f.reminded = now
		f.logger.Error("the certificate has expired, so new connections fail until you renew it", "expired", f.NotAfter())
	case problem == "" && due && f.NotAfter().Sub(now) < transport.RenewalPeriod:
		f.reminded = now
		f.logger.Warn("the certificate expires soon; after that, no new connection will succeed", "expires", f.NotAfter())
	}
	f.problem = problem
}

// logRecovery logs that the certificate can be loaded again, or that an expired one was replaced. It also records when
// a failure begins. expires is the expiry time from before the latest reload, and problem is that reload's error, or
// "".
func (f *watchedCertificate) logRecovery(now, expires time.Time, problem string) {
	switch {
	case problem != "" && f.problem == "":
		f.failingSince = now
	case problem == "" && f.problem != "":
		f.logger.Info("the certificate can be loaded again", "duration", now.Sub(f.failingSince).Round(time.Second))
	}

	if now.After(expires) && now.Before(f.NotAfter()) {
		f.logger.Info("the expired certificate was replaced, so new connections succeed again",
			"duration", now.Sub(expires).Round(time.Second))
	}
}

// webCertificate is the certificate that a front end shows to clients.
type webCertificate struct {
	certFile, keyFile string
	files             []byte // the contents of both files at the last successful Reload, which alone uses it
	current           atomic.Pointer[tls.Certificate]
}

// Reload implements certificate.
func (w *webCertificate) Reload() (changed bool, err error) {
	certificate, err := input.ReadFile(w.certFile)
	if err != nil {
		return false, err
	}
	key, err := input.ReadFile(w.keyFile)
	if err != nil {
		return false, err
	}
	files := append(certificate, key...)
	if bytes.Equal(files, w.files) {
		return false, nil
	}
	next, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return false, fmt.Errorf("%s with %s: %w", w.certFile, w.keyFile, err)
	}
	w.files = files
	w.current.Store(&next)
	return true, nil
}

// NotAfter implements certificate.
func (w *webCertificate) NotAfter() time.Time { return w.current.Load().Leaf.NotAfter }

// tlsConfig returns a configuration that always presents the current certificate.
func (w *webCertificate) tlsConfig() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return w.current.Load(), nil },
	}
}
