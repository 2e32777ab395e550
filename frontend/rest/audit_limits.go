package rest

import (
	"time"

	"dems/internal/program/ratelimit"
)

const (
	// summaryDelay is how long omissions are collected for one line of the audit trail.
	summaryDelay = 10 * time.Second
	// failureLines is how many failed sign-ins of one network are logged at once. It allows a typo for each pupil in a class.
	failureLines = 100
	// mailboxLines is how many requests of one mailbox are logged at once.
	mailboxLines = 500
)

// auditLimits bounds the lines that guests cause, because anybody can be one. The zero value allows everything.
type auditLimits struct {
	networks  *ratelimit.Limiter
	failures  *ratelimit.Limiter // of all networks, under one name
	mailboxes *ratelimit.Limiter
}

func newAuditLimits() auditLimits {
	return auditLimits{
		networks:  ratelimit.New(failureLines, summaryDelay),
		failures:  ratelimit.New(10*failureLines, time.Second),
		mailboxes: ratelimit.New(mailboxLines, summaryDelay),
	}
}

// take reports whether x may have its own line. network is its client's.
func (l *auditLimits) take(x *exchange, network string) bool {
	switch {
	case x.who.Mailbox != "":
		return l.mailboxes.Take(x.who.Mailbox)
	case x.provedMailbox != "":
		return l.mailboxes.Take(x.provedMailbox)
	case x.who.Account != "", x.anonymousFrom.IsValid(): // a token that is no longer valid, or a wrong code or link
		return ratelimit.Allowances{l.networks.For(network), l.failures.For("")}.Take(1) == 0
	}
	return true
}

// omissions counts the requests that have left no line of their own since the last summary.
type omissions struct {
	count  int
	latest string      // the account or the network of the last one
	timer  *time.Timer // for the summary; nil if count is 0
}

// omit counts a request from who, an account or a network, for the next summary.
func (t *auditTrail) omit(who string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.omitted.count++
	t.omitted.latest = who
	if t.omitted.timer == nil {
		t.omitted.timer = time.AfterFunc(summaryDelay, t.summarize)
	}
}

func (t *auditTrail) summarize() {
	t.mu.Lock()
	omitted := t.omitted
	t.omitted = omissions{}
	t.mu.Unlock()

	if omitted.count > 0 {
		omitted.timer.Stop()
		t.enqueue([]any{"omitted", omitted.count, "latest", omitted.latest, "reason", "guests' requests beyond a rate limit"})
	}
}
