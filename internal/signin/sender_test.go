package signin

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/wait"
)

var (
	greylisted = mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 451, Enhanced: "4.7.1"}
	noDomain   = mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 450, Enhanced: "4.1.2"}
)

func TestGreylistedClassGetsItsCodes(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		var arrived atomic.Int64
		passesAt := time.Now().Add(5 * time.Minute)
		f := s.startSendingTo(func(string) mail.Result {
			if time.Now().Before(passesAt) {
				return greylisted
			}
			arrived.Add(1)
			return delivered
		})

		for n := range classSize {
			s.expectResponse(f, fmt.Sprint(n, "@example.org"), dems.OK)
		}
		time.Sleep(10 * time.Minute)
		if got := arrived.Load(); got != classSize {
			t.Errorf("got %d messages, want %d", got, classSize)
		}
	})
}

// startPacedFrontEnd starts a front end that sends perMinute messages at most to deliver.
func (s *site) startPacedFrontEnd(perMinute float64, deliver provider) frontEnd {
	return s.startFrontEndWith(mail.New(mail.Config{Transport: deliver, PerMinute: perMinute, Logger: slog.New(slog.DiscardHandler)}))
}

// startMailing keeps window messages without an address waiting in mailer's line until the test ends.
func (s *site) startMailing(mailer Mailer, priority mail.Priority, window int) {
	var mailing sync.WaitGroup
	s.t.Cleanup(mailing.Wait)
	for range window {
		mailing.Go(func() {
			for s.t.Context().Err() == nil {
				mailer.SendFunc(s.t.Context(), priority, func() *message.Message { return new(message.Message) })
			}
		})
	}
}

func TestGreylistedClassGetsItsCodesDuringAPacedMailing(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		var codes atomic.Int64
		var firstSeen sync.Map
		f := s.startPacedFrontEnd(30, func(to string) mail.Result {
			if to == "" {
				return delivered
			}
			if first, _ := firstSeen.LoadOrStore(to, time.Now()); time.Since(first.(time.Time)) < 5*time.Minute {
				return greylisted
			}
			codes.Add(1)
			return delivered
		})
		s.startMailing(f.config.Mailer, mail.Normal, 12) // the outbox's window

		for n := range classSize {
			s.expectResponse(f, fmt.Sprint(n, "@example.org"), dems.OK)
		}
		time.Sleep(retryPeriod)
		if got := codes.Load(); got != classSize {
			t.Errorf("got %d codes, want %d", got, classSize)
		}
	})
}

func TestSlowAddressesDuringARetryLeaveAConnection(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		const refusalTakes = 10 * time.Second
		var attempts atomic.Int64
		f := s.startSendingTo(func(to string) mail.Result {
			if to == "" {
				return delivered
			}
			attempts.Add(1)
			wait.For(s.t.Context(), refusalTakes)
			return noDomain
		})

		s.expectResponse(f, "first@nowhere.example", dems.OK)
		time.Sleep(refusalTakes + 2*firstRetry)
		if got := attempts.Load(); got != 2 {
			t.Fatalf("got %d attempts, want the first one and a running retry", got)
		}
		s.expectResponse(f, "second@nowhere.example", dems.OK)
		s.expectResponse(f, "third@nowhere.example", dems.OK)

		began := time.Now()
		f.config.Mailer.SendFunc(s.t.Context(), mail.Normal, func() *message.Message { return new(message.Message) })
		if waited := time.Since(began); waited > 0 {
			t.Errorf("a ticket has waited %v for a connection", waited)
		}
	})
}

func TestStrangersRetriesLeaveRoomForOtherMail(t *testing.T) {
	for name, test := range map[string]struct {
		priority     mail.Priority
		perMinute    float64
		refusalTakes time.Duration
		wantAtLeast  int64 // in the five minutes after the first four
	}{
		"offers get every turn":         {priority: mail.Urgent, perMinute: 30, wantAtLeast: 145},
		"tickets get every second turn": {priority: mail.Normal, perMinute: 30, wantAtLeast: 70},
		"tickets keep a connection":     {priority: mail.Normal, refusalTakes: 10 * time.Second, wantAtLeast: 270},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *site, _ frontEnd) {
				var others atomic.Int64
				f := s.startPacedFrontEnd(test.perMinute, func(to string) mail.Result {
					if to != "" {
						wait.For(s.t.Context(), test.refusalTakes)
						return noDomain
					}
					wait.For(s.t.Context(), time.Second)
					others.Add(1)
					return delivered
				})
				for n := range classSize {
					s.expectResponse(f, fmt.Sprint(n, "@nowhere.example"), dems.OK)
				}

				s.startMailing(f.config.Mailer, test.priority, 1)
				time.Sleep(4 * time.Minute)
				others.Store(0)
				time.Sleep(5 * time.Minute)
				if got := others.Load(); got < test.wantAtLeast {
					t.Errorf("got %d other messages, want at least %d", got, test.wantAtLeast)
				}
			})
		})
	}
}

func TestRetriesAreBounded(t *testing.T) {
	for name, test := range map[string]struct{ addresses, mostAttempts int }{
		"one address": {addresses: 1, mostAttempts: 13},
		"a flood":     {addresses: 200, mostAttempts: 200 + retryBurst + int(retryPeriod/retryInterval)},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *site, _ frontEnd) {
				var attempts atomic.Int64
				f := s.startSendingTo(func(string) mail.Result {
					attempts.Add(1)
					return greylisted
				})
				for n := range test.addresses {
					s.expectResponse(f, fmt.Sprint(n, "@example.org"), dems.OK)
				}

				time.Sleep(4 * retryPeriod)
				if got := int(attempts.Load()); got <= test.addresses || got > test.mostAttempts {
					t.Errorf("got %d attempts, want retries, and at most %d attempts", got, test.mostAttempts)
				}
			})
		})
	}
}

// limitedProvider accepts limit messages in any period, and gives the others reply.
type limitedProvider struct {
	limit  int
	period time.Duration
	reply  mail.Result

	mu                 sync.Mutex
	accepted           []time.Time
	signIns, throttled int
}

func (p *limitedProvider) deliver(to string) mail.Result {
	time.Sleep(time.Millisecond)
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.accepted); n >= p.limit && time.Since(p.accepted[n-p.limit]) < p.period {
		p.throttled++
		return p.reply
	}

	p.accepted = append(p.accepted, time.Now())
	if strings.HasPrefix(to, "visitor") {
		p.signIns++
	}
	return delivered
}

func TestSignInsArriveDuringAThrottledMailing(t *testing.T) {
	amazon := mail.Result{Outcome: mail.Refused, Stage: mail.StageData, Code: 454, Enhanced: "4.7.0"}
	atRecipient := mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 454, Enhanced: "4.7.0"}
	microsoft := mail.Result{Outcome: mail.ServerFailing, Stage: mail.StageSender, Code: 432, Enhanced: "4.3.2"}
	closing := mail.Result{Outcome: mail.ServerFailing, Stage: mail.StageRecipient, Code: 421}

	for name, test := range map[string]struct {
		provider        *limitedProvider
		isOtherFrontEnd bool
		within          time.Duration
	}{
		"454 at DATA":       {provider: &limitedProvider{limit: 14, period: time.Second, reply: amazon}, within: 5 * time.Second},
		"432 at MAIL FROM":  {provider: &limitedProvider{limit: 14, period: time.Second, reply: microsoft}, within: 5 * time.Second},
		"421 at RCPT":       {provider: &limitedProvider{limit: 14, period: time.Second, reply: closing}, within: 5 * time.Second},
		"30 a minute":       {provider: &limitedProvider{limit: 30, period: time.Minute, reply: atRecipient}, within: 70 * time.Second},
		"another front end": {provider: &limitedProvider{limit: 14, period: time.Second, reply: amazon}, within: retryPeriod / 3, isOtherFrontEnd: true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *site, _ frontEnd) {
				const visitors = 12
				p := test.provider
				f := s.startSendingTo(p.deliver)
				mailer := f.config.Mailer
				if test.isOtherFrontEnd {
					mailer = mail.New(mail.Config{Transport: provider(p.deliver), Logger: slog.New(slog.DiscardHandler)})
				}

				s.startMailing(mailer, mail.Normal, 4)
				for n := range visitors {
					s.expectResponse(f, fmt.Sprint("visitor", n, "@example.org"), dems.OK)
					time.Sleep(300 * time.Millisecond)
				}

				time.Sleep(test.within)
				p.mu.Lock()
				defer p.mu.Unlock()
				if p.signIns != visitors || p.throttled == 0 {
					t.Errorf("%d sign-ins arrived, and %d messages were throttled; want %d and some", p.signIns, p.throttled, visitors)
				}
			})
		})
	}
}
