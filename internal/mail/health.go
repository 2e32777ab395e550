package mail

import (
	"cmp"
	"time"
)

const (
	// healthyProbePause is the time between probes of a working server. They find an expired password before a guest does.
	healthyProbePause = time.Hour
	// minProbePause and maxProbePause bound the time between probes of a failing server, which grows with the outage.
	minProbePause = time.Second
	maxProbePause = 30 * time.Second
	// maxLoginProbePause replaces maxProbePause for a rejected password, because many failed logins can lock an account.
	maxLoginProbePause = 5 * time.Minute
	// failureMemory is how long a failure that no probe can repeat keeps Health.Since set.
	failureMemory = 10 * time.Minute
	// refusalMemory is how long Refusals last without another refusal.
	refusalMemory = time.Hour
	// refusalLogPause is the least time between two log lines about refused messages.
	refusalLogPause = time.Minute
)

// Health describes whether the mail server works. A refused message never counts as a failure. If it did, anybody could
// stop all sign-ins by entering an address that the server refuses.
type Health struct {
	// Failing reports that the latest delivery or probe has failed.
	Failing bool
	// Since is when the current outage began, or zero if there is none. It can be set while Failing is false: a server
	// that hangs on every message still passes probes, and its outage must not seem to begin again after each one.
	Since time.Time
	// Cause is the latest failure of the current outage.
	Cause Result
}

// Health returns the state of the mail server.
func (m *Mailer) Health() Health {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetOldFailureLocked()
	return m.health
}

// Refusals describes the refusals since the last delivery, except those that blame their recipient. They may mean that a
// quota is spent, or only that the server dislikes some addresses. The zero value means that there are none.
type Refusals struct {
	First, Last time.Time
	Cause       Result // of the last one
}

// Refusals returns the recent refusals.
func (m *Mailer) Refusals() Refusals {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.recentRefusalsLocked()
}

func (m *Mailer) recentRefusalsLocked() Refusals {
	if time.Since(m.refusals.Last) >= refusalMemory {
		return Refusals{}
	}
	return m.refusals
}

func (m *Mailer) recordDelivery(result Result) {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch result.Outcome {
	case ServerFailing:
		m.failLocked(result)
	case Delivered:
		m.recoverLocked()
		m.refusals = Refusals{}
	case Refused:
		if now := time.Now(); !result.BlamesRecipient() {
			m.refusals = Refusals{First: cmp.Or(m.recentRefusalsLocked().First, now), Last: now, Cause: result}
		}
		if time.Since(m.refusalLogged) >= refusalLogPause {
			m.refusalLogged = time.Now()
			m.config.Logger.Warn("a message was refused", "cause", result.String())
		}
	}
}

func (m *Mailer) recordProbe(result Result) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastProbe = time.Now()

	switch stage := m.health.Cause.Stage; {
	case result.Outcome == NotSent: // Run is stopping
	case result.Outcome != Delivered:
		m.failLocked(result)
	case stage == StageRecipient || stage == StageData:
		// A probe doesn't get that far. Only the next message can show whether the outage is over.
		m.health.Failing = false
	default:
		m.recoverLocked()
	}
}

func (m *Mailer) failLocked(cause Result) {
	m.forgetOldFailureLocked()
	if cause != m.health.Cause {
		m.config.Logger.Warn("email cannot be sent", "cause", cause.String())
	}
	if !m.health.Failing {
		m.failed.Set()
	}

	m.lastFailure = time.Now()
	if m.health.Since.IsZero() {
		m.health.Since = m.lastFailure
	}
	m.health.Failing = true
	m.health.Cause = cause
}

func (m *Mailer) recoverLocked() {
	if !m.health.Since.IsZero() {
		m.config.Logger.Info("the mail server works again")
	}
	m.health = Health{}
}

func (m *Mailer) forgetOldFailureLocked() {
	if !m.health.Failing && time.Since(m.lastFailure) >= failureMemory {
		m.health = Health{}
	}
}

// untilProbe returns the time until the next probe is due. The first one is due immediately.
func (m *Mailer) untilProbe() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.health.Failing {
		return time.Until(m.lastProbe.Add(healthyProbePause))
	}

	longest := maxProbePause
	if m.health.Cause.Stage == StageLogin {
		longest = maxLoginProbePause
	}
	outage := m.lastFailure.Sub(m.health.Since)
	return time.Until(m.lastFailure.Add(min(max(outage/2, minProbePause), longest)))
}
