package signin

import (
	"fmt"
	"net/netip"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
	"dems/internal/program/ratelimit"
)

const (
	// DefaultBudget is the default for Config.Budget.
	DefaultBudget = 500

	day = 24 * time.Hour
	// classSize is how many people behind one network address can sign in at the same time, with a few attempts each.
	classSize = 100
	// crowdedNotice is how long the status reports that a network has used up its share of the messages.
	crowdedNotice = time.Hour
	// refundedMessages is how many lost messages in a row count towards no limit.
	refundedMessages = 20 * classSize

	// addressAccounts and mailboxAccounts are how many accounts may be created in a day. An address needs more than one
	// only after an erasure. A class may use +tags of its teacher's mailbox.
	addressAccounts = 3
	mailboxAccounts = classSize
	// tagMessages is how many messages a day may go to all +tags of a mailbox.
	tagMessages = mailboxAccounts * 3 / 2
)

// limits has all limits on signing in. None counts the guesses for an address across networks, because anybody could
// use that up to lock its owner out.
type limits struct {
	requests       *ratelimit.Limiter // for a message, by network
	recipients     *ratelimit.Limiter // messages, by request.recipient
	shares         *ratelimit.Limiter // messages, by network and by whether the address has an account
	guesses        *ratelimit.Limiter // wrong codes, by network and address
	networkGuesses *ratelimit.Limiter // wrong codes, by network
	refunds        *ratelimit.Limiter // lost messages, all under one name
	budget         int
	mailboxLimits

	mu        sync.Mutex
	requested int       // messages that were asked for since the budget's day began
	spent     int       // of the budget
	renewal   time.Time // when both return to 0
	crowdedAt time.Time // when shares last prevented a message
}

// mailboxLimits keep the owner of one mailbox from using up the limits of a network or a front end. The zero value
// allows everything.
type mailboxLimits struct {
	mailboxRequests *ratelimit.Limiter // for a message, by network and tagsOrOwner
	mailboxGuesses  *ratelimit.Limiter // wrong codes, by network and tagsOrOwner
	tagShares       *ratelimit.Limiter // messages to addresses with a +tag, by mailbox and by whether the address has an account
	newAccounts     *ratelimit.Limiter // by address
	newTagAccounts  *ratelimit.Limiter // those with a +tag, by mailbox
}

func newLimits(config Config) *limits {
	share := max(config.Budget/2, 2*classSize)
	l := &limits{
		// A crowd that fits into its network's share may arrive all at once.
		requests: ratelimit.New(max(share, 3*classSize), time.Second),
		// The interval is shorter than proofLifetime, so a recipient at the limit always has a message that still works.
		recipients:     ratelimit.New(5, 20*time.Minute),
		shares:         ratelimit.PerDay(share),
		guesses:        ratelimit.New(10, time.Minute),
		networkGuesses: ratelimit.New(5*classSize, time.Second),
		refunds:        ratelimit.New(refundedMessages, 30*time.Second),
		budget:         config.Budget,
	}
	if !config.NoAccountLimits {
		l.mailboxLimits = mailboxLimits{
			mailboxRequests: ratelimit.New(2*classSize, 10*time.Second),
			mailboxGuesses:  ratelimit.New(2*classSize, 10*time.Second),
			tagShares:       ratelimit.PerDay(tagMessages),
			newAccounts:     ratelimit.PerDay(addressAccounts),
			newTagAccounts:  ratelimit.PerDay(mailboxAccounts),
		}
	}
	return l
}

func nameOf(owner, detail any) string { return fmt.Sprint(owner, " ", detail) }

// tagsOrOwner returns one name for all +tags of a mailbox, and another for its plain address. Anybody can make up tags,
// and could otherwise lock the owner out.
func tagsOrOwner(address contact.Address) string {
	return nameOf(address.Mailbox(), address.HasTag())
}

// ofRequests returns the limits on asking for a message.
func (l *limits) ofRequests(network netip.Prefix, address contact.Address) ratelimit.Allowances {
	return ratelimit.Allowances{l.mailboxRequests.For(nameOf(network, tagsOrOwner(address))), l.requests.For(network.String())}
}

// ofGuesses returns the limits on wrong codes.
func (l *limits) ofGuesses(network netip.Prefix, address contact.Address) ratelimit.Allowances {
	return ratelimit.Allowances{
		l.guesses.For(nameOf(network, address.Canonical)), l.mailboxGuesses.For(nameOf(network, tagsOrOwner(address))),
		l.networkGuesses.For(network.String()),
	}
}

// audience says whose messages a share counts.
type audience uint8

const (
	newGuests   audience = iota // addresses without an account
	knownGuests                 // addresses with one
	anyGuests                   // all requests, whether or not a message is sent; see limits.noteRequest
)

// tagShare returns the share of address's mailbox. An address without a tag has none; see tagsOrOwner.
func (l *limits) tagShare(address contact.Address, of audience) ratelimit.Allowance {
	if address.HasTag() {
		return l.tagShares.For(nameOf(address.Mailbox(), of))
	}
	return ratelimit.Allowance{}
}

// noteRequest counts a request for a message, and reports whether the budget or a share could prevent that message. It
// counts every request as if it spent them, so its result is the same whichever addresses have an account.
func (l *limits) noteRequest(network netip.Prefix, address contact.Address) (mayBeSpent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if now := time.Now(); !now.Before(l.renewal) { // the budget's day begins with its first request
		l.requested = 0
		l.spent = 0
		l.renewal = now.Add(day)
	}
	l.requested++

	tags := l.tagShare(address, anyGuests)
	fitsMailbox := tags.Limiter.Drain(tags.Name)
	fitsNetwork := l.shares.Drain(nameOf(network, anyGuests))
	return l.requested > l.budget || !fitsMailbox || !fitsNetwork
}

// takeMessage counts a message, and reports whether it may be sent. One that isn't sent counts towards no limit.
func (l *limits) takeMessage(r *request) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	if r.audience() == newGuests && l.isSpentLocked() {
		return false
	}
	personal := ratelimit.Allowances{l.recipients.For(r.recipient()), l.tagShare(r.Address, r.audience())}
	if personal.Take(1) > 0 {
		return false
	}
	if !l.shares.Take(nameOf(r.network, r.audience())) {
		personal.Refund(1)
		l.crowdedAt = time.Now()
		return false
	}
	if r.audience() == newGuests {
		l.spent++
	}
	return true
}

// refundMessage undoes takeMessage for a message that was lost. Otherwise, the retries during an outage would spend the
// budget, and keep new guests out for a day after it.
func (l *limits) refundMessage(r *request) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.recipients.Refund(r.recipient())
	if !l.refunds.Take("") { // endless attempts with a refused address would take all of --mail-rate
		return
	}
	refundShares := func(of audience) {
		ratelimit.Allowances{l.shares.For(nameOf(r.network, of)), l.tagShare(r.Address, of)}.Refund(1)
	}
	refundShares(r.audience())
	if r.audience() == newGuests {
		l.spent = max(l.spent-1, 0)
	}
	if r.isExpected != nil { // a delivery test is sent with or without an account, so undoing noteRequest reveals none
		refundShares(anyGuests)
		l.requested = max(l.requested-1, 0)
	}
}

// isImpartial reports whether network may have a message sent to address, whether or not that has an account. Like
// noteRequest, it goes by all requests, because a response depends on it.
func (l *limits) isImpartial(network netip.Prefix, address contact.Address) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	fitsBudget := l.requested < l.budget || !time.Now().Before(l.renewal)
	tags := l.tagShare(address, anyGuests)
	return fitsBudget && l.shares.Allows(nameOf(network, anyGuests)) && tags.Limiter.Allows(tags.Name)
}

func (l *limits) isSpentLocked() bool { return l.spent >= l.budget && time.Now().Before(l.renewal) }

// createAccount calls create, unless address or its mailbox has had too many new accounts.
func (l *limits) createAccount(address contact.Address, create func() error) error {
	// Simultaneous attempts for one address create only one account, so they must not count against each other.
	if wait := l.newAccounts.Wait(address.Canonical); wait > 0 {
		return errTooManyAccounts(wait, "An email address gets %d new accounts a day.", addressAccounts)
	}
	var ofMailbox ratelimit.Allowances
	if address.HasTag() { // a class must not lock its teacher out
		ofMailbox = append(ofMailbox, l.newTagAccounts.For(address.Mailbox()))
	}
	if wait := ofMailbox.Take(1); wait > 0 {
		return errTooManyAccounts(wait, "All +tags of an email address together get %d new accounts a day.", mailboxAccounts)
	}

	if err := create(); err != nil {
		ofMailbox.Refund(1)
		return err
	}
	l.newAccounts.Charge(address.Canonical)
	return nil
}

func errTooManyAccounts(wait time.Duration, rule string, most int) error {
	const advice = " Try again later, or ask the organiser to book for you."
	return &ratelimit.Refusal{Wait: wait, Err: &dems.Error{Code: dems.AccountLimit, Detail: fmt.Sprintf(rule, most) + advice}}
}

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
			"budget for sign-in messages. If it is a proxy, have it set X-Forwarded-For, and list it in --trusted-proxies. %s", advice)}
	}
	return nil
}
