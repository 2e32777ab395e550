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
	renewBefore = 30 * 24 * time.Hour // earlier than the alert, which fires 21 days before the expiry
	probeBytes  = 32 << 10            // enough for a key and its chain; see renew

	// The first and the longest pause after a network or disk failure. The pause doubles each time.
	firstPause   = 5 * time.Second
	longestPause = time.Hour
	// The same for a request that the CA has rejected. firstRefusalPause is multiplied by the number of front ends.
	// Let's Encrypt allows an account five failed challenges an hour, and suspends it after about 1,150 in a row. With
	// these pauses, three front ends take six months to fail that often.
	firstRefusalPause   = 20 * time.Minute
	longestRefusalPause = 12 * time.Hour

	// renewFile is the name of a file that an operator creates in Config.Dir to request a new certificate immediately.
	renewFile         = "renew"
	renewFileInterval = time.Second // how often sleep checks for renewFile
)

// Run obtains the certificate and keeps renewing it, until ctx is done. After a failure, the previous certificate stays
// in use.
func (m *Manager) Run(ctx context.Context) {
	defer m.client.HTTPClient.CloseIdleConnections()

	var pause time.Duration
	for ctx.Err() == nil {
		err := m.maintain(ctx)
		switch {
		case err == nil:
			pause = 0
			m.problem.Store(nil)
			// Wake up after longestPause at the latest, in case the system clock is changed in the meantime.
			m.sleep(ctx, min(m.untilDue(), time.Until(m.advice.askAt), longestPause))
		case ctx.Err() == nil:
			pause = m.backOff(ctx, pause, err)
		}
	}
}

// backOff logs and records the failure err, and waits until the next attempt is due. last is the pause after the
// previous failure, or 0. It returns the length of this pause.
func (m *Manager) backOff(ctx context.Context, last time.Duration, err error) time.Duration {
	pause := m.nextPause(ctx, last, err)
	var shown error = shortError{err}
	m.problem.Store(&shown)
	m.config.Logger.Error("cannot get a certificate for HTTPS; the current one, if any, stays in use until it expires",
		"domain", m.config.Domains[0], "error", shown, "retry", pause)
	if isRequested := m.sleep(ctx, pause); isRequested {
		return pause
	}

	// Front ends that have started during the pause share the same rate limit. Compute the pause again with their
	// current number, and wait for the difference.
	longer := max(pause, m.nextPause(ctx, last, err))
	m.sleep(ctx, longer-pause)
	return longer
}

// sleep waits until pause has passed, ctx is done, or an operator creates renewFile. In the last case, it deletes the
// file, makes a renewal due, and returns true.
func (m *Manager) sleep(ctx context.Context, pause time.Duration) bool {
	for end := time.Now().Add(pause); time.Now().Before(end) && wait.For(ctx, min(time.Until(end), renewFileInterval)); {
		if os.Remove(filepath.Join(m.config.Dir, renewFile)) == nil {
			m.isForced, m.failures = true, 0
			return true
		}
	}
	return false
}

// nextPause returns how long to wait after the failure err. last is the previous pause. The result is never shorter
// than the CA's Retry-After.
func (m *Manager) nextPause(ctx context.Context, last time.Duration, err error) time.Duration {
	pause := min(max(2*last, firstPause), longestPause)

	// "Order not ready" does not count as a rejection. Let's Encrypt returns the same order to front ends that order
	// simultaneously. Only the first can finalize it, and the others get this error, so they should retry soon.
	problem, refused := errors.AsType[protocol.Problem](err)
	if refused && problem.Type != protocol.ProblemTypeOrderNotReady {
		pause = min(max(2*last, time.Duration(m.frontEnds(ctx))*firstRefusalPause), longestRefusalPause)
	}
	return max(m.withinLifetime(pause), time.Duration(m.transport.retryAfter.Swap(0)))
}

// withinLifetime limits pause to a twelfth of the current certificate's lifetime, so that there are several attempts to
// renew a short-lived certificate before it expires.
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
	due := current.Leaf.NotAfter.Add(-before - time.Duration(m.jitter*float64(before/2000))) // the jitter is at most 22 minutes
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

// renew orders a certificate, and makes it the current one. maintain then writes it to disk.
func (m *Manager) renew(ctx context.Context) error {
	// Check first that the disk has room. A certificate that cannot be stored is lost at the next restart, and a CA
	// issues only a few per week for the same domain.
	probe := m.file + ".room"
	if err := m.write(probe, make([]byte, probeBytes)); err != nil {
		return err
	}
	_ = os.Remove(probe) // a leftover file is harmless

	next, encoded, err := m.order(ctx)
	if err != nil {
		return m.explain(err)
	}
	m.current.Store(next)
	m.failures = 0
	m.config.Logger.Info("got a certificate", "domain", m.config.Domains[0], "expires", next.Leaf.NotAfter)

	now := time.Now()
	m.unsaved = encoded
	m.isForced = false
	m.noOrderBefore = now.Add(lifetime(next.Leaf) / 4)
	advised, hasAdvice := m.advice.due()
	m.advice = advice{askAt: now.Add(firstAdviceAfter)}
	if hasAdvice && advised.Before(now) {
		// This renewal followed the CA's advice. Ignore further advice for a while, so that a CA that always asks for a
		// renewal cannot cause an endless series of orders.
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
