package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"dems/internal/stored/durable"
	"dems/internal/wait"
)

const (
	renewBefore  = 30 * 24 * time.Hour // earlier than the alert, which fires 21 days before the end
	orderTimeout = 5 * time.Minute
	firstPause   = 5 * time.Second  // after a failure of the network or the disk
	refusalPause = 15 * time.Minute // Let's Encrypt allows five failed challenges an hour
	longestPause = time.Hour
	roomBytes    = 32 << 10 // enough for an account and a certificate
)

// Run gets the certificate and renews it, until ctx ends. After a failure the former certificate stays.
func (m *Manager) Run(ctx context.Context) {
	var pause time.Duration
	for ctx.Err() == nil {
		err := m.maintain(ctx)
		switch {
		case err == nil:
			pause = 0
			m.problem.Store(nil)
			wait.For(ctx, min(m.untilDue(), longestPause)) // the clock may be set meanwhile
		case ctx.Err() == nil:
			pause = nextPause(pause, err)
			m.problem.Store(&err)
			m.config.Logger.Error("cannot get a certificate", "domain", m.config.Domain, "error", err, "retry", pause)
			wait.For(ctx, pause)
		}
	}
}

// nextPause returns how long to wait after one more failure.
func nextPause(last time.Duration, err error) time.Duration {
	least := firstPause
	if _, refused := errors.AsType[protocol.Problem](err); refused {
		least = refusalPause
	}
	return min(max(2*last, least), longestPause)
}

// untilDue returns the time until the next order.
func (m *Manager) untilDue() time.Duration {
	current := m.current.Load()
	if current == nil {
		return 0
	}
	due := current.Leaf.NotAfter.Add(-min(renewBefore, lifetime(current.Leaf)/2))
	return max(time.Until(due), time.Until(m.restUntil))
}

func lifetime(leaf *x509.Certificate) time.Duration { return leaf.NotAfter.Sub(leaf.NotBefore) }

// maintain orders a certificate if one is due, and stores it.
func (m *Manager) maintain(ctx context.Context) error {
	if m.untilDue() <= 0 {
		// Authorities issue few certificates a week, and one that is not stored is lost at a restart.
		probe := m.file + ".room"
		if err := m.write(probe, make([]byte, roomBytes)); err != nil {
			return err
		}
		_ = os.Remove(probe) // harmless if it stays

		if err := m.order(ctx); err != nil {
			return m.explain(err)
		}
	}

	if m.unsaved != nil {
		if err := m.write(m.file, m.unsaved); err != nil {
			return err
		}
		m.unsaved = nil
	}
	return nil
}

func (m *Manager) write(file string, data []byte) error {
	err := os.MkdirAll(m.config.Dir, 0o700)
	if err == nil {
		err = durable.Write(file, 0o600, data)
	}
	if err != nil {
		return fmt.Errorf("cannot store it in %s: %w", m.config.Dir, err)
	}
	return nil
}

// order gets a certificate for a new key, and shows it from then on.
func (m *Manager) order(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()

	request, key, err := newRequest(m.config.Domain)
	if err != nil {
		return err
	}
	if err := m.issuer.PreCheck(ctx, request.DNSNames, false); err != nil {
		return err
	}
	issued, err := m.issuer.Issue(ctx, request)
	if err != nil {
		return err
	}
	next, err := tls.X509KeyPair(issued.Certificate, key)
	if err != nil {
		return err
	}

	m.current.Store(&next)
	m.unsaved = append(key, issued.Certificate...)
	m.restUntil = time.Now().Add(lifetime(next.Leaf) / 4)
	m.config.Logger.Info("got a certificate", "domain", m.config.Domain, "expires", next.Leaf.NotAfter)
	return nil
}

// explain puts the likely cause before the error of an order.
func (m *Manager) explain(err error) error {
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return fmt.Errorf("%s is not trusted; a private authority needs --acme-ca: %w", m.config.Directory, err)
	}

	problem, _ := errors.AsType[protocol.Problem](err)
	switch problem.Type {
	case protocol.ProblemTypeDNS, protocol.ProblemTypeConnection, protocol.ProblemTypeTLS,
		protocol.ProblemTypeUnauthorized, protocol.ProblemTypeIncorrectResponse:
		return fmt.Errorf("the authority does not find this server at %s; check that the domain's A and AAAA records "+
			"point here, and that ports 80 and 443 are open: %w", m.config.Domain, problem)
	}
	return err
}
