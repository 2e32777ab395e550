package acme

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"dems/internal/stored/durable"
	"dems/internal/wait"
)

const (
	renewBefore = 30 * 24 * time.Hour // earlier than the alert, which fires 21 days before the end
	probeBytes  = 32 << 10            // enough for a certificate

	// The pauses after a failure of the network or the disk.
	firstPause   = 5 * time.Second
	longestPause = time.Hour
	// The pauses after a refusal; the first is that for each front end. Let's Encrypt allows an account five failed
	// challenges an hour, and suspends it after about 1,150 in a row. Three front ends need six months for that many.
	firstRefusalPause   = 20 * time.Minute
	longestRefusalPause = 12 * time.Hour

	// renewFile is the file in Config.Dir by which an operator asks for a new certificate at once.
	renewFile         = "renew"
	renewFileInterval = time.Second // for that file
)

// Run gets the certificate and renews it, until ctx ends. After a failure the former certificate stays.
func (m *Manager) Run(ctx context.Context) {
	defer m.client.HTTPClient.CloseIdleConnections()

	var pause time.Duration
	for ctx.Err() == nil {
		err := m.maintain(ctx)
		switch {
		case err == nil:
			pause = 0
			m.problem.Store(nil)
			m.sleep(ctx, min(m.untilDue(), time.Until(m.advice.askAt), longestPause)) // the clock may be set meanwhile
		case ctx.Err() == nil:
			pause = m.backOff(ctx, pause, err)
		}
	}
}

// backOff reports the failure err, and waits until the next attempt. It takes the previous pause, and returns this one.
func (m *Manager) backOff(ctx context.Context, last time.Duration, err error) time.Duration {
	pause := m.nextPause(ctx, last, err)
	var shown error = shortError{err}
	m.problem.Store(&shown)
	m.config.Logger.Error("cannot get a certificate for HTTPS; the current one, if any, stays in use until it expires",
		"domain", m.config.Domains[0], "error", shown, "retry", pause)
	if isRequested := m.sleep(ctx, pause); isRequested {
		return pause
	}

	// Front ends that have started meanwhile use up the same limit, so the pause grows with their number.
	longer := max(pause, m.nextPause(ctx, last, err))
	m.sleep(ctx, longer-pause)
	return longer
}

// sleep waits until pause has passed, or an operator asks for a certificate. It reports whether one has asked.
func (m *Manager) sleep(ctx context.Context, pause time.Duration) bool {
	for end := time.Now().Add(pause); time.Now().Before(end) && wait.For(ctx, min(time.Until(end), renewFileInterval)); {
		if os.Remove(filepath.Join(m.config.Dir, renewFile)) == nil {
			m.isForced, m.failures = true, 0
			return true
		}
	}
	return false
}

// nextPause returns how long to wait after one more failure.
func (m *Manager) nextPause(ctx context.Context, last time.Duration, err error) time.Duration {
	pause := min(max(2*last, firstPause), longestPause)

	// Let's Encrypt gives front ends that order together the same order, and only the first can finish it.
	problem, refused := errors.AsType[protocol.Problem](err)
	if refused && problem.Type != protocol.ProblemTypeOrderNotReady {
		pause = min(max(2*last, time.Duration(m.frontEnds(ctx))*firstRefusalPause), longestRefusalPause)
	}
	return max(m.withinLifetime(pause), time.Duration(m.transport.retryAfter.Swap(0)))
}

// withinLifetime shortens pause, so that a short-lived certificate gets several attempts before it ends.
func (m *Manager) withinLifetime(pause time.Duration) time.Duration {
	if current := m.current.Load(); current != nil {
		return min(pause, max(lifetime(current.Leaf)/12, firstPause))
	}
	return pause
}

// untilDue returns the time until the next order.
func (m *Manager) untilDue() time.Duration {
	current := m.current.Load()
	if current == nil || m.isForced {
		return 0
	}

	before := min(renewBefore, lifetime(current.Leaf)/2)
	due := current.Leaf.NotAfter.Add(-before - time.Duration(m.jitter*float64(before/2000))) // by up to 22 minutes
	if slices.ContainsFunc(m.config.Domains, func(domain string) bool { return current.Leaf.VerifyHostname(domain) != nil }) {
		due = time.Now()
	}
	due = later(due, m.noOrderBefore)

	if advised, ok := m.advice.due(); ok && advised.Before(due) {
		due = advised
	}
	return time.Until(due)
}

func lifetime(leaf *x509.Certificate) time.Duration { return leaf.NotAfter.Sub(leaf.NotBefore) }

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// maintain orders a certificate if one is due, and stores it.
func (m *Manager) maintain(ctx context.Context) error {
	if err := m.loadAccount(); err != nil {
		return err
	}

	m.askAdvice(ctx)
	if m.untilDue() <= 0 {
		if err := m.renew(ctx); err != nil {
			return err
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

// renew orders a certificate, and shows it from then on.
func (m *Manager) renew(ctx context.Context) error {
	// Authorities issue few certificates a week, and one that is not stored is lost at a restart.
	probe := m.file + ".room"
	if err := m.write(probe, make([]byte, probeBytes)); err != nil {
		return err
	}
	_ = os.Remove(probe) // harmless if it stays

	next, encoded, err := m.order(ctx)
	if err != nil {
		return m.explain(err)
	}
	m.current.Store(next)
	m.failures = 0
	m.config.Logger.Info("got a certificate", "domain", m.config.Domains[0], "expires", next.Leaf.NotAfter)

	now := time.Now()
	m.unsaved, m.isForced, m.noOrderBefore = encoded, false, now.Add(lifetime(next.Leaf)/4)
	advised, hasAdvice := m.advice.due()
	m.advice = advice{askAt: now.Add(firstAdviceAfter)}
	if hasAdvice && advised.Before(now) {
		m.advice.noOrderBefore = now.Add(m.withinLifetime(longestRefusalPause))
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
