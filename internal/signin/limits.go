package signin

import (
	"fmt"
	"net/netip"
	"slices"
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

	// An address gets recipientBurst messages, and then one every recipientInterval. That is shorter than proofLifetime, so a
	// recipient at the limit always has a message that still works.
	recipientBurst    = 5
	recipientInterval = 20 * time.Minute

	// addressAccounts and mailboxAccounts are how many accounts may be created in a day. An address needs more than one
	// only after an erasure. A class may use +tags of its teacher's mailbox.
	addressAccounts = 3
	mailboxAccounts = classSize
	// aliasMessages is how many messages a day may go to all aliases of a mailbox, apart from first requests.
	aliasMessages = mailboxAccounts * 3 / 2
)

// limits has all limits on signing in. None counts the guesses for an address across networks, because anybody could
// use that up to lock its owner out. For the same reason, a network's first requests pass the limits that it shares with
// others; see reserve.
type limits struct {
	requests        *ratelimit.Limiter // for a message, by network
	recipients      *ratelimit.Limiter // messages, by request.recipient
	addressRequests *ratelimit.Limiter // like recipients, but it counts all requests, by address; see noteRequestLocked
	shares          *ratelimit.Limiter // messages, by site and by whether the address has an account
	guesses         nestedLimiter      // wrong codes, by address
	networkGuesses  nestedLimiter      // wrong codes
	refunds         *ratelimit.Limiter // lost messages, all under one name
	budget          int
	reserve         reserve
	mailboxLimits

	mu        sync.Mutex
	spent     int       // of the budget, since its day began
	requested int       // the most that spent could be, whichever addresses have an account
	renewal   time.Time // when both return to 0
	crowdedAt time.Time // when shares last prevented a message
}

// mailboxLimits keep the owner of one mailbox from using up the limits of a network or a front end. The zero value
// allows everything.
type mailboxLimits struct {
	mailboxRequests  *ratelimit.Limiter // for a message, by network and aliasesOrOwner
	mailboxGuesses   nestedLimiter      // wrong codes, by aliasesOrOwner
	aliasShares      *ratelimit.Limiter // messages to aliases, by mailbox and by whether the address has an account
	newAccounts      *ratelimit.Limiter // by address
	newAliasAccounts *ratelimit.Limiter // those of aliases, by mailbox
}

func newLimits(config Config) *limits {
	share := max(config.Budget/2, 2*classSize)
	l := &limits{
		// A crowd that fits into its network's share may arrive all at once.
		requests:        ratelimit.New(max(share, 3*classSize), time.Second),
		recipients:      ratelimit.New(recipientBurst, recipientInterval),
		addressRequests: ratelimit.New(recipientBurst, recipientInterval),
		shares:          ratelimit.PerDay(share),
		guesses:         newNestedLimiter(10, time.Minute),
		networkGuesses:  newNestedLimiter(5*classSize, time.Second),
		refunds:         ratelimit.New(refundedMessages, 30*time.Second),
		budget:          config.Budget,
		reserve:         newReserve(config.Budget),
	}
	if !config.NoAccountLimits {
		l.mailboxLimits = mailboxLimits{
			mailboxRequests:  ratelimit.New(2*classSize, 10*time.Second),
			mailboxGuesses:   newNestedLimiter(2*classSize, 10*time.Second),
			aliasShares:      ratelimit.PerDay(aliasMessages),
			newAccounts:      ratelimit.PerDay(addressAccounts),
			newAliasAccounts: ratelimit.PerDay(mailboxAccounts),
		}
	}
	return l
}

func nameOf(owner, detail any) string { return fmt.Sprint(owner, " ", detail) }

// aliasesOrOwner returns one name for all aliases of a mailbox, and another for its plain address. Anybody can make up
// aliases, and could otherwise lock the owner out.
func aliasesOrOwner(address contact.Address) string {
	return nameOf(address.Mailbox(), address.IsAlias())
}

// ofRequests returns the limits on asking for a message.
func (l *limits) ofRequests(network netip.Prefix, address contact.Address) ratelimit.Allowances {
	return ratelimit.Allowances{l.mailboxRequests.For(nameOf(network, aliasesOrOwner(address))), l.requests.For(network.String())}
}

// ofGuesses returns the limits on wrong codes.
func (l *limits) ofGuesses(network netip.Prefix, address contact.Address) ratelimit.Allowances {
	return slices.Concat(
		l.guesses.of(network, address.Canonical), l.mailboxGuesses.of(network, aliasesOrOwner(address)),
		l.networkGuesses.of(network, ""),
	)
}

// audience says whose messages a share counts.
type audience uint8

const (
	newGuests   audience = iota // addresses without an account
	knownGuests                 // addresses with one
	anyGuests                   // all requests, whether or not a message is sent; see limits.noteRequestLocked
)

// aliasShare returns the share of address's mailbox. Its plain address has none; see aliasesOrOwner.
func (l *limits) aliasShare(address contact.Address, of audience) ratelimit.Allowance {
	if address.IsAlias() {
		return l.aliasShares.For(nameOf(address.Mailbox(), of))
	}
	return ratelimit.Allowance{}
}

// sharesOf returns the shares of r's site and of its mailbox.
func (l *limits) sharesOf(r *request, of audience) (site, mailbox ratelimit.Allowance) {
	return l.shares.For(nameOf(siteOf(r.network), of)), l.aliasShare(r.Address, of)
}

// hasBudgetLocked reports whether the budget allows another message after spent. Only a first request may use the reserve.
func (l *limits) hasBudgetLocked(spent int, isFirst bool) bool {
	if !time.Now().Before(l.renewal) {
		return true
	}
	return spent < l.budget-l.reserve.size || isFirst && spent < l.budget
}

// needsReserveLocked reports whether the budget or a share could prevent the message of r, unless r is a first request.
func (l *limits) needsReserveLocked(r *request) bool {
	site, mailbox := l.sharesOf(r, anyGuests)
	return !l.hasBudgetLocked(l.requested, false) || !site.Allows() || !mailbox.Allows()
}

// forecast says what could prevent a message. It goes by all requests, as if each had caused one. So it is the same
// whichever addresses have an account, and a response may depend on it.
type forecast struct {
	mayBeSpent bool // the budget or a share could prevent the message
	isCertain  bool // no limit can prevent it
}

func (l *limits) forecastLocked(r *request) forecast {
	mayBeSpent := l.needsReserveLocked(r) && !(l.reserve.of(r.network, true).Allow() && l.hasBudgetLocked(l.requested, true))
	return forecast{mayBeSpent: mayBeSpent, isCertain: !mayBeSpent && l.addressRequests.Allows(r.Address.Canonical)}
}

// forecast returns the forecast for r, and counts nothing.
func (l *limits) forecast(r *request) forecast {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.forecastLocked(r)
}

// admit counts r, and reports whether its message may be sent. That is one step with the forecast, or a simultaneous
// request could take a message that was certain.
func (l *limits) admit(r *request) (_ forecast, maySend bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	expected := l.forecastLocked(r)
	l.noteRequestLocked(r)
	return expected, l.takeMessageLocked(r)
}

// noteRequestLocked counts r for the forecasts, whether or not it causes a message, and sets r.firsts.
func (l *limits) noteRequestLocked(r *request) {
	if now := time.Now(); !now.Before(l.renewal) { // the budget's day begins with its first request
		l.requested = 0
		l.spent = 0
		l.renewal = now.Add(day)
	}
	if firsts := l.reserve.of(r.network, l.needsReserveLocked(r)); firsts.Take(1) == 0 {
		r.firsts = firsts
	}
	if l.hasBudgetLocked(l.requested, r.isFirst()) { // otherwise, a stranger's futile requests would cause warnings for the reserve, too
		l.requested++
	}

	site, mailbox := l.sharesOf(r, anyGuests)
	site.Drain()
	mailbox.Drain()
	l.addressRequests.Drain(r.Address.Canonical)
}

// takeMessageLocked counts a message, and reports whether it may be sent. One that isn't sent counts towards no limit.
func (l *limits) takeMessageLocked(r *request) bool {
	if r.audience() == newGuests && !l.hasBudgetLocked(l.spent, r.isFirst()) {
		return false
	}
	// Even a first request obeys the recipient's limit, because a recipient at that limit has a message that works.
	recipient := l.recipients.For(r.recipient())
	site, mailbox := l.sharesOf(r, r.audience())
	switch {
	case !recipient.Allows(), !r.isFirst() && !mailbox.Allows():
		return false
	case !r.isFirst() && !site.Allows():
		l.crowdedAt = time.Now()
		return false
	}

	recipient.Drain()
	site.Drain()
	mailbox.Drain()
	if r.audience() == newGuests {
		l.spent++
	}
	return true
}

// refundMessage undoes takeMessageLocked for a message that was lost. Otherwise, the retries during an outage would spend the
// budget, and keep new guests out for a day after it.
func (l *limits) refundMessage(r *request) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.recipients.Refund(r.recipient())
	// A delivery test is sent with or without an account, so undoing noteRequestLocked reveals none.
	isDeliveryTest := r.isExpected != nil
	if isDeliveryTest {
		l.addressRequests.Refund(r.Address.Canonical)
	}
	if !l.refunds.Take("") { // endless attempts with a refused address would take all of --mail-rate
		return
	}
	refundShares := func(of audience) {
		site, mailbox := l.sharesOf(r, of)
		ratelimit.Allowances{site, mailbox}.Refund(1)
	}
	refundShares(r.audience())
	if r.audience() == newGuests {
		l.spent = max(l.spent-1, 0)
	}
	if isDeliveryTest {
		refundShares(anyGuests)
		l.requested = max(l.requested-1, 0)
		r.firsts.Refund(1)
	}
}

// createAccount calls create, unless address or its mailbox has had too many new accounts.
func (l *limits) createAccount(address contact.Address, create func() error) error {
	// Simultaneous attempts for one address create only one account, so they must not count against each other.
	if wait := l.newAccounts.Wait(address.Canonical); wait > 0 {
		return errTooManyAccounts(wait, "An email address gets %d new accounts a day.", addressAccounts)
	}
	var ofMailbox ratelimit.Allowances
	if address.IsAlias() { // a class must not lock its teacher out
		ofMailbox = append(ofMailbox, l.newAliasAccounts.For(address.Mailbox()))
	}
	if wait := ofMailbox.Take(1); wait > 0 {
		return errTooManyAccounts(wait, "All spellings of an email address, such as its +tags, together get %d new accounts a day.", mailboxAccounts)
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
	case !l.hasBudgetLocked(l.spent, false):
		return []cluster.Problem{cluster.Problemf(cluster.SignInBudgetSpent, "Its daily budget of %d sign-in messages to new "+
			"addresses is spent until %s, except for %d that are reserved for each network's first requests. Guests with an "+
			"account can still sign in. %s", l.budget, l.renewal.UTC().Format(time.RFC3339), l.budget-l.spent, advice)}
	case time.Since(l.crowdedAt) < crowdedNotice:
		return []cluster.Problem{cluster.Problemf(cluster.SignInBudgetSpent, "One network address has spent its share of the "+
			"budget for sign-in messages. If it is a proxy, have it set X-Forwarded-For, and list it in --trusted-proxies. %s", advice)}
	}
	return nil
}
