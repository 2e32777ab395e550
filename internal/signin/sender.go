package signin

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/program/condition"
	"dems/internal/program/ratelimit"
)

const (
	// minQueued and maxQueued bound how many messages may wait in each queue. More are dropped. Between them, the whole
	// budget may be requested at once.
	minQueued = 2048
	maxQueued = 1 << 15
	// sendersPerQueue lets a queue move on while one recipient is slow.
	sendersPerQueue = 2

	// retryPeriod is how long a deferred message is retried. Greylisting usually lasts five minutes, and a guest won't
	// wait much longer.
	retryPeriod = 15 * time.Minute
	// The pause before a retry doubles from firstRetry to longestRetry, which allows about ten retries.
	firstRetry   = time.Second
	longestRetry = 3 * time.Minute
	// throttledSenders is more than the Mailer has connections. So one of them is always waiting in its line, and a
	// mailing can't use up a provider's renewed limit before the throttled sign-ins have left.
	throttledSenders = 4
	// All messages together get retryBurst retries, and then one every retryInterval. That is enough for a greylisted
	// class, and bounds the attempts that a stranger's deferred addresses can cause.
	retryBurst    = 10 * classSize
	retryInterval = 5 * time.Second
)

// sender sends the messages in the background. Guests with an account have their own queue, so that a flood of other
// addresses doesn't delay them. Delivery tests bypass both queues, so that their duration doesn't reveal who has
// an account. Retries have their own queues, so that no first attempt waits behind all of them.
type sender struct {
	config         Config
	limits         *limits
	render         func(*request) *message.Message
	known, unknown chan *request
	deliveryTests  chan *request      // unbuffered
	throttled      chan *request      // due for a retry, after the server has slowed down the whole sender
	deferred       chan *request      // due for a retry, after the server has deferred the recipient
	retries        *ratelimit.Limiter // all under one name
	losses         condition.Condition
	// isInDoubt is set if the latest message failed for a reason that may concern all. The Mailer ignores refused
	// recipients of sign-ins, so only a delivery test can show the next guest whether she will get a message.
	isInDoubt atomic.Bool
}

func newSender(config Config, limits *limits, render func(*request) *message.Message) *sender {
	size := min(max(config.Budget, minQueued), maxQueued)
	return &sender{
		config: config, limits: limits, render: render,
		known: make(chan *request, size), unknown: make(chan *request, size),
		deliveryTests: make(chan *request),
		throttled:     make(chan *request, retryBurst), deferred: make(chan *request, retryBurst),
		retries: ratelimit.New(retryBurst, retryInterval),
	}
}

func (s *sender) enqueue(r *request) {
	queue := s.unknown
	if r.audience() == knownGuests {
		queue = s.known
	}
	s.addTo(queue, r)
}

func (s *sender) addTo(queue chan<- *request, r *request) {
	select {
	case queue <- r:
	default:
		s.lose(r, "too many are waiting")
	}
}

// try sends the message of r, and reports whether the guest can expect it. If ctx is done first, isOutage decides:
// without an outage, the message is only waiting for --mail-rate.
func (s *sender) try(ctx context.Context, r *request, isOutage bool) bool {
	r.isExpected = make(chan bool, 1)
	select {
	case s.deliveryTests <- r:
	case <-ctx.Done():
		if isOutage {
			s.lose(r, "the mail server is failing")
			return false
		}
		s.enqueue(r)
		return true
	}

	select {
	case isExpected := <-r.isExpected:
		return isExpected
	case <-ctx.Done():
		return !isOutage
	}
}

func (s *sender) run(ctx context.Context) {
	var senders sync.WaitGroup
	for range sendersPerQueue {
		senders.Go(func() { s.drain(ctx, s.known, mail.SignIn) })
		senders.Go(func() { s.drain(ctx, s.deliveryTests, mail.SignIn) })
	}
	for range throttledSenders {
		senders.Go(func() { s.drain(ctx, s.throttled, mail.SignIn) })
	}
	// A stranger can fill both of these queues with slow addresses. They share their senders, so that together they leave
	// one of the Mailer's connections free.
	for range sendersPerQueue - 1 {
		senders.Go(func() { s.drain(ctx, s.unknown, mail.SignIn) })
	}
	senders.Go(func() { s.drainUnknownAndDeferred(ctx) })
	senders.Wait()
}

func (s *sender) drain(ctx context.Context, queue <-chan *request, priority mail.Priority) {
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-queue:
			isExpected := s.send(ctx, r, priority)
			select {
			case r.isExpected <- isExpected:
			default: // r is no delivery test, or this was a retry
			}
		}
	}
}

// drainUnknownAndDeferred sends the retries of deferred messages whenever no first attempt is waiting.
func (s *sender) drainUnknownAndDeferred(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case r := <-s.unknown:
			s.send(ctx, r, mail.SignIn)
			continue
		default:
		}

		select {
		case <-ctx.Done():
		case r := <-s.unknown:
			s.send(ctx, r, mail.SignIn)
		case r := <-s.deferred:
			s.send(ctx, r, mail.SignInRetry)
		}
	}
}

// send makes one attempt, and reports whether the guest should be told to check her email.
func (s *sender) send(ctx context.Context, r *request, priority mail.Priority) bool {
	result := s.config.Mailer.SendFunc(ctx, priority, func() *message.Message { return s.render(r) })
	mayConcernAll := result.Scope == mail.Everybody || result.BlamesSender() || result.Outcome == mail.ServerFailing
	s.isInDoubt.Store(mayConcernAll)

	switch {
	case result.Outcome == mail.Delivered, result.Outcome == mail.BadAddress:
		return true
	case ctx.Err() != nil:
		return false
	case result.IsTemporary() && s.retryLater(r, result):
		return true
	}
	s.lose(r, result.String())
	// A mistyped address gets the same response as at any other time.
	return result.Outcome == mail.Refused && !mayConcernAll
}

// retryLater reports whether r, which the server has deferred with result, will be tried again.
func (s *sender) retryLater(r *request, result mail.Result) bool {
	// While the Mailer backs off, the message waits at the front of its line instead.
	queue := s.throttled
	var pause time.Duration
	if isBackingOff := result.Scope == mail.Everybody && result.IsThrottling(); !isBackingOff {
		queue = s.deferred
		pause = min(firstRetry<<r.retries, longestRetry)
		// Another front end's mailing may use up a limit at regular intervals.
		pause += rand.N(pause / 2)
		r.retries++
	}

	if time.Now().Add(pause).After(r.retryUntil) || !s.retries.Take("") {
		return false
	}
	time.AfterFunc(pause, func() { s.addTo(queue, r) })
	return true
}

// lose gives up a message. The recipient has no code, and so must be able to ask again.
func (s *sender) lose(r *request, cause string) {
	s.limits.refundMessage(r)
	s.losses.Occur(s.config.Logger, slog.LevelWarn, "a sign-in message was not sent; the guest has to ask for another", "cause", cause)
}
