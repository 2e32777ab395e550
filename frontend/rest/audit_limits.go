package rest

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"dems"
	"dems/access"
	"dems/internal/program/ratelimit"
)

const (
	// summaryDelay is how long omissions are collected before the audit trail summarises them.
	summaryDelay = 10 * time.Second
	// failureLines is how many failed sign-ins of one network are logged at once. It allows a typo for each pupil in a class.
	failureLines = 100
	// customerLines is how many requests of one mailbox, or of one customer without an account, are logged at once.
	customerLines = 500
	// countedNetworks is for how many networks omissions are counted separately. It bounds the memory.
	countedNetworks = 4096
	// summaryLines is how many of those networks get their own summary. The others share one.
	summaryLines = 100
)

// auditLimits bounds the lines that strangers cause, so that they can't push those of staff and operators out of the log.
// Customers count as strangers, because anybody can become one.
type auditLimits struct {
	authenticates bool

	networks  *ratelimit.Limiter
	failures  *ratelimit.Limiter // of all networks, under one name
	holders   *ratelimit.Limiter // of tokens that are genuine, but not valid
	customers *ratelimit.Limiter
	mailboxes *ratelimit.Limiter // nil if accounts have no limits
}

func newAuditLimits(config Config) auditLimits {
	limits := auditLimits{
		authenticates: config.Verify != nil,
		networks:      ratelimit.New(failureLines, summaryDelay),
		failures:      ratelimit.New(10*failureLines, time.Second),
		holders:       ratelimit.New(failureLines, summaryDelay),
		customers:     ratelimit.New(customerLines, summaryDelay),
	}
	if config.limitsAccounts() {
		limits.mailboxes = ratelimit.New(customerLines, summaryDelay)
	}
	return limits
}

// take reports whether x may have its own line. network is its client's.
func (l *auditLimits) take(x *exchange, network netip.Prefix) bool {
	switch {
	case x.who.Mailbox != "":
		return l.mailboxes.Take(x.who.Mailbox)
	case x.provedMailbox != "":
		return l.mailboxes.Take(x.provedMailbox)
	case x.who.Account != "", l.isAnonymous(x): // an account without a mailbox has a token that is no longer valid
		return ratelimit.Allowances{l.networks.For(network.String()), l.failures.For("")}.Take(1) == 0
	case x.who.Role != access.Nobody && x.code == dems.Unauthenticated:
		// An expired or revoked token has its own allowance, so that a flood of forged ones doesn't hide a thief.
		return l.holders.Take(x.who.Subject())
	case x.who.Role == access.Customer:
		return l.customers.Take(x.who.Subject())
	}
	return true
}

// isAnonymous reports whether the sender of x has not proved who it is. While authentication is off, every caller is an
// operator, except a foreign web page.
func (l *auditLimits) isAnonymous(x *exchange) bool {
	return l.authenticates && x.who.Role == access.Nobody || x.code == dems.ForbiddenOrigin
}

// omission counts requests that have left no line of their own since the last summary.
type omission struct {
	network netip.Prefix // zero for those of unknown or various networks
	count   int
	latest  string // the user or the network of the last one
}

// omitCommand counts a command of account that a limit has kept out of the nodes' logs.
func (t *auditTrail) omitCommand(account string) { t.omit(netip.Prefix{}, account) }

// omit counts a request from network for the next summary. who is its user, or else its network.
func (t *auditTrail) omit(network netip.Prefix, who string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.omitted == nil {
		t.omitted = map[netip.Prefix]omission{}
		t.summary = time.AfterFunc(summaryDelay, t.summarize)
	}
	if _, isCounted := t.omitted[network]; !isCounted && len(t.omitted) >= countedNetworks {
		network = netip.Prefix{}
	}
	t.omitted[network] = omission{network: network, count: t.omitted[network].count + 1, latest: who}
}

// summarize logs the omissions: a line for each of the networks that have the most, and one for all the rest.
func (t *auditTrail) summarize() {
	t.mu.Lock()
	omitted := t.omitted
	if omitted != nil {
		t.summary.Stop()
		t.omitted = nil
	}
	t.mu.Unlock()

	const reason = "requests beyond a rate limit"
	rest := omitted[netip.Prefix{}]
	delete(omitted, netip.Prefix{})
	mostFirst := func(a, b omission) int { return cmp.Compare(b.count, a.count) }
	for rank, o := range slices.SortedFunc(maps.Values(omitted), mostFirst) {
		if rank < summaryLines {
			t.enqueue([]any{"omitted", o.count, "network", o.network.String(), "latest", o.latest, "reason", reason})
		} else {
			rest.count += o.count
			rest.latest = cmp.Or(rest.latest, o.latest)
		}
	}
	if rest.count > 0 {
		t.enqueue([]any{"omitted", rest.count, "latest", rest.latest, "reason", reason})
	}
}
