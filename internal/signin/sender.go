package signin

import (
	"context"
	"log/slog"
	"sync"

	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/program/condition"
)

const (
	// minQueued and maxQueued bound how many messages may wait in each queue. More are dropped. Between them, the whole
	// budget may be requested at once.
	minQueued = 2048
	maxQueued = 1 << 15
	// sendersPerQueue lets a queue move on while one recipient is slow.
	sendersPerQueue = 2
)

// sender sends the messages in the background. Guests with an account have their own queue, so that a flood of other
// addresses doesn't delay them. Delivery tests bypass both queues, so that their duration doesn't reveal who has
// an account.
type sender struct {
	config         Config
	limits         *limits
	render         func(*request) *message.Message
	known, unknown chan *request
	deliveryTests  chan *request // unbuffered
	losses         condition.Condition
}

func newSender(config Config, limits *limits, render func(*request) *message.Message) *sender {
	size := min(max(config.Budget, minQueued), maxQueued)
	return &sender{
		config: config, limits: limits, render: render,
		known: make(chan *request, size), unknown: make(chan *request, size),
		deliveryTests: make(chan *request),
	}
}

func (s *sender) enqueue(r *request) {
	queue := s.unknown
	if r.audience() == knownGuests {
		queue = s.known
	}
	select {
	case queue <- r:
	default:
		s.lose(r, "too many are waiting")
	}
}

// try sends the message of r, and reports whether the guest can expect it. If ctx is done first, isOutage decides:
// without an outage, the message is only waiting for --mail-rate.
func (s *sender) try(ctx context.Context, r *request, isOutage bool) bool {
	r.result = make(chan mail.Result, 1)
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
	case result := <-r.result:
		// A mistyped address gets the same response as at any other time.
		return result.Outcome == mail.Delivered || result.BlamesRecipient()
	case <-ctx.Done():
		return !isOutage
	}
}

func (s *sender) run(ctx context.Context) {
	var senders sync.WaitGroup
	for range sendersPerQueue {
		senders.Go(func() { s.drain(ctx, s.known) })
		senders.Go(func() { s.drain(ctx, s.unknown) })
		senders.Go(func() { s.drain(ctx, s.deliveryTests) })
	}
	senders.Wait()
}

func (s *sender) drain(ctx context.Context, queue <-chan *request) {
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-queue:
			result := s.config.Mailer.SendFunc(ctx, mail.Urgent, func() *message.Message { return s.render(r) })
			if result.Outcome != mail.Delivered && result.Outcome != mail.BadAddress && ctx.Err() == nil {
				s.lose(r, result.String())
			}
			if r.result != nil {
				r.result <- result
			}
		}
	}
}

// lose gives up a message. The recipient has no code, and so must be able to ask again.
func (s *sender) lose(r *request, cause string) {
	s.limits.refundMessage(r)
	s.losses.Occur(s.config.Logger, slog.LevelWarn, "a sign-in message was not sent; the guest has to ask for another", "cause", cause)
}
