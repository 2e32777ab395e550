package signin

import (
	"fmt"
	"net/netip"
	"sync"
	"time"

	"dems/cluster"
)

const (
	// DefaultBudget is the default for Config.Budget.
	DefaultBudget = 500

	day = 24 * time.Hour
	// classSize is how many people behind one network address can sign in at the same time, with a few attempts each.
	classSize = 100
	// crowdedNotice is how long the status reports that a network has used up its share of the messages.
	crowdedNotice = time.Hour
)

// limits has all limits on signing in. None counts the guesses for an address across networks, because anybody could
// use that up to lock its owner out.
type limits struct {
	requests       *limiter // for a message, by network
	recipients     *limiter // messages, by address
	shares         *limiter // messages, by network and by whether the address has an account
	guesses        *limiter // wrong codes, by network and address
	networkGuesses *limiter // wrong codes, by network
	refunds        *limiter // lost messages, all under one name
	budget         int

	mu        sync.Mutex
	spent     int       // of the budget
	renewal   time.Time // when spent returns to 0
	crowdedAt time.Time // when shares last prevented a message
}

func newLimits(budget int) *limits {
	share := max(budget/2, 2*classSize)
	return &limits{
		requests: newLimiter(3*classSize, time.Second),
		// The interval is shorter than proofLifetime, so a recipient at the limit always has a message that still works.
		recipients:     newLimiter(5, 20*time.Minute),
		shares:         newLimiter(share, day/time.Duration(share)),
		guesses:        newLimiter(10, time.Minute),
		networkGuesses: newLimiter(5*classSize, time.Second),
		refunds:        newLimiter(20*classSize, 30*time.Second),
		budget:         budget,
	}
}

// takeGuess counts a guess, and reports whether it is allowed. It comes before the check of the code, so that
// simultaneous guesses can't exceed the limits.
func (l *limits) takeGuess(network netip.Prefix, address string) bool {
	if !l.networkGuesses.take(network.String()) {
		return false
	}
	if !l.guesses.take(nameOf(network, address)) {
		l.networkGuesses.refund(network.String())
		return false
	}
	return true
}

func (l *limits) refundGuess(network netip.Prefix, address string) {
	l.networkGuesses.refund(network.String())
	l.guesses.refund(nameOf(network, address))
}

func nameOf(network netip.Prefix, detail any) string { return fmt.Sprint(network, " ", detail) }

// takeMessage counts a message, and reports whether it may be sent. One that isn't sent counts towards no limit.
func (l *limits) takeMessage(network netip.Prefix, address string, hasAccount bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	if !hasAccount && l.isSpentLocked() {
		return false
	}
	if !l.recipients.take(address) {
		return false
	}
	if !l.shares.take(nameOf(network, hasAccount)) {
		l.recipients.refund(address)
		l.crowdedAt = time.Now()
		return false
	}
	if !hasAccount {
		l.spendLocked()
	}
	return true
}

// refundMessage undoes takeMessage for a message that was lost. Otherwise, the retries during an outage would spend the
// budget, and keep new guests out for a day after it.
func (l *limits) refundMessage(network netip.Prefix, address string, hasAccount bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.recipients.refund(address)
	if !l.refunds.take("") { // endless attempts with a refused address would take all of --mail-rate
		return
	}
	l.shares.refund(nameOf(network, hasAccount))
	if !hasAccount {
		l.spent = max(l.spent-1, 0)
	}
}

// isImpartial reports whether network may have messages sent to addresses both with and without an account.
func (l *limits) isImpartial(network netip.Prefix) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.isSpentLocked() && l.shares.allows(nameOf(network, true)) && l.shares.allows(nameOf(network, false))
}

// spendLocked counts a message towards the budget. The budget's day begins with its first message.
func (l *limits) spendLocked() {
	if now := time.Now(); !now.Before(l.renewal) {
		l.spent = 0
		l.renewal = now.Add(day)
	}
	l.spent++
}

func (l *limits) isSpentLocked() bool { return l.spent >= l.budget && time.Now().Before(l.renewal) }

func (l *limits) problems() []cluster.Problem {
	l.mu.Lock()
	defer l.mu.Unlock()

	const advice = "If the visitors are real, raise --sign-in-budget as far as your mail provider's quota allows."
	switch {
	case l.isSpentLocked():
		return []cluster.Problem{cluster.Problemf(cluster.SignInBudgetSpent, "Its daily budget of %d sign-in messages to new "+
			"addresses is spent until %s. Guests with an account can still sign in. %s",
			l.budget, l.renewal.UTC().Format(time.RFC3339), advice)}
	case time.Since(l.crowdedAt) < crowdedNotice:
		return []cluster.Problem{cluster.Problemf(cluster.SignInBudgetSpent, "One network address has spent its share of the "+
			"budget for sign-in messages. If it is a proxy, have it set X-Forwarded-For. %s", advice)}
	}
	return nil
}
