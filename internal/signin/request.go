package signin

import (
	"context"
	"net/netip"
	"time"

	"dems"
	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/program/ratelimit"
)

// deliveryTestTimeout is how long a delivery test waits for the mail server.
const deliveryTestTimeout = 4 * time.Second

var errTooManyRequests = dems.Errorf(dems.RateLimited, "Too many sign-ins were requested from your network. Try again in a minute.")

// request is a request for a message.
type request struct {
	Visit
	network    netip.Prefix
	firsts     ratelimit.Allowances // what it has taken as a first request, or nil; see reserve
	hasAccount bool
	epoch      epoch
	retries    int       // so far, without those after throttling
	retryUntil time.Time // zero if the message must not be retried
	isExpected chan bool // set only for a delivery test; receives whether the guest can expect the message
}

func (r *request) isFirst() bool { return r.firsts != nil }

func (r *request) audience() audience {
	if r.hasAccount {
		return knownGuests
	}
	return newGuests
}

// recipient returns the name under which the messages to r's address are counted. A new epoch changes it, because the
// earlier messages then no longer work.
func (r *request) recipient() string { return nameOf(r.Address.Canonical, r.epoch.start().UnixMilli()) }

// Receipt is the result of a request for a message.
type Receipt struct {
	// MayNotArrive is set if so many messages were requested that a limit may have prevented this one.
	MayNotArrive bool
}

// Request has a message with a code and a link sent for visit, unless a limit prevents that. network is the requester's.
// The result doesn't depend on whether the address has an account. Request calls yield, unless it is nil, before it
// waits for the mail server.
//
// It waits only after a failure that may concern either all messages or one address. The request is then a delivery
// test, and fails if its own message does. So nobody can lock others out with an address that the server refuses.
func (s *Service) Request(ctx context.Context, visit Visit, network netip.Prefix, yield func()) (Receipt, error) {
	if !s.SendsMail() {
		return Receipt{}, ErrOff
	}

	r := &request{Visit: visit, network: network}
	health := s.config.Mailer.Health()
	isOutage := !health.Since.IsZero()
	isInDoubt := isOutage || s.config.Mailer.Refusals() != mail.Refusals{} || s.sender.isInDoubt.Load()
	// A failure that may concern one address pauses only the requests that can't be delivery tests.
	mayBeOneAddress := health.Cause.Stage == mail.StageRecipient && s.limits.forecast(r).isCertain
	switch {
	case s.config.Keys.current() == nil, health.Failing && !mayBeOneAddress:
		return Receipt{}, errPaused
	case s.limits.ofRequests(network, visit.Address).Take(1) > 0:
		return Receipt{}, errTooManyRequests
	}

	state, err := s.readAddress(ctx, visit.Address)
	if err != nil {
		return Receipt{}, err
	}
	r.hasAccount = len(state.Contacts) > 0
	r.epoch = state.epoch()
	expected, maySend := s.limits.admit(r)
	receipt := Receipt{MayNotArrive: expected.mayBeSpent}
	if !maySend {
		return receipt, nil
	}
	// A delivery test shows whether a message is sent, so that must not depend on the account.
	isDeliveryTest := isInDoubt && expected.isCertain
	// During an outage, the guest is told of a failure instead, and asks again herself.
	if !isOutage || !isDeliveryTest {
		r.retryUntil = time.Now().Add(retryPeriod)
	}
	if !isDeliveryTest {
		s.sender.enqueue(r)
		return receipt, nil
	}

	if yield != nil {
		yield()
	}
	ctx, cancel := context.WithTimeout(ctx, deliveryTestTimeout)
	defer cancel()
	if !s.sender.try(ctx, r, isOutage) {
		return Receipt{}, errPaused
	}
	return receipt, nil
}

// render makes the code and the link only when the message leaves, so that a backlog doesn't shorten their lifetime.
func (s *Service) render(r *request) *message.Message {
	active, id, err := s.keyAndCluster()
	if err != nil {
		return nil
	}

	// The message goes to the canonical address, because that is the one which the code proves.
	site := s.config.Mailer.Site()
	subject := codeSubject{cluster: id, address: r.Address.Canonical, since: r.epoch.start()}
	now := time.Now()
	// A link has its time in whole seconds, which must not be before a revocation in the same second.
	content := linkContent{Visit: r.Visit, made: later(now, r.epoch.revoked.Add(time.Second)), cutoff: r.epoch.cutoff}
	link := site.URL + "/#" + LinkPrefix + active.seal(id, content)
	header := message.Header{To: subject.address, Date: now, Language: r.Language}
	return site.SignIn(header, active.code(subject, now), link)
}
