package signin

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/wait"
)

var (
	delivered = mail.Result{Outcome: mail.Delivered}
	overQuota = mail.Result{Outcome: mail.Refused, Stage: mail.StageData, Code: 550, Enhanced: "5.4.5"}
)

// provider is a mail.Transport that passes every probe.
type provider func(to string) mail.Result

func (p provider) Deliver(_ context.Context, msg *message.Message) mail.Result { return p(msg.To) }
func (provider) Probe(context.Context) mail.Result                             { return delivered }
func (provider) CloseIdle()                                                    {}

func (s *site) startSendingTo(p provider) frontEnd {
	mailer := mail.New(mail.Config{Transport: p, Site: s.Site(), Logger: slog.New(slog.DiscardHandler)})
	go mailer.Run(s.t.Context())
	synctest.Wait()
	return s.startFrontEndWith(mailer)
}

func (s *site) expectResponse(f frontEnd, address string, want dems.Code) {
	s.t.Helper()
	s.expect(address, s.ask(f, address, home), want)
	synctest.Wait()
}

func TestSpentQuotaPausesSignInsAndCostsNoBudget(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		var reply atomic.Pointer[mail.Result]
		reply.Store(&overQuota)
		f := s.startSendingTo(func(string) mail.Result { return *reply.Load() })
		s.register(f, "known@example.org")

		s.expectResponse(f, "first@example.org", dems.OK) // nothing has failed yet
		s.expectResponse(f, "known@example.org", dems.Unavailable)
		for range DefaultBudget {
			s.expectResponse(f, "new@example.org", dems.Unavailable)
			time.Sleep(10 * time.Second) // the rate of one mailbox
		}

		reply.Store(&delivered)
		s.expectResponse(f, "new@example.org", dems.OK)
		s.expectProblems(f)
	})
}

func TestFailingAddressLocksNobodyElseOut(t *testing.T) {
	for name, c := range map[string]struct {
		reply     mail.Result
		wantRetry dems.Code
	}{
		"refused like a quota":  {overQuota, dems.Unavailable},
		"closes the connection": {mail.Result{Outcome: mail.ServerFailing, Stage: mail.StageRecipient, Code: 421}, dems.OK},
		"hangs":                 {mail.Result{Outcome: mail.ServerFailing, Stage: mail.StageRecipient}, dems.Unavailable},
		"unrouteable":           {mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 550}, dems.OK},
		"mistyped":              {mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 450, Enhanced: "4.1.2"}, dems.OK},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *site, _ frontEnd) {
				var hasArrived atomic.Bool
				f := s.startSendingTo(func(to string) mail.Result {
					if to == "bad@example.org" {
						return c.reply
					}
					hasArrived.Store(true)
					return delivered
				})
				s.expectResponse(f, "bad@example.org", dems.OK)
				s.expectResponse(f, "bad@example.org", c.wantRetry)
				s.expectResponse(f, "ann@example.org", dems.OK)
				if !hasArrived.Load() {
					t.Error("Ann got no message")
				}
			})
		})
	}
}

func TestServerThatPassesProbesButHangsPausesSignIns(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		f := s.startSendingTo(func(string) mail.Result {
			wait.For(s.t.Context(), time.Minute)
			return mail.Result{Outcome: mail.ServerFailing, Stage: mail.StageData}
		})
		s.expectResponse(f, "first@example.org", dems.OK)
		time.Sleep(2 * time.Minute)
		for range 10 { // more than there are senders, and more than one recipient's limit
			s.expectResponse(f, "ann@example.org", dems.Unavailable)
		}
	})
}

func TestSpentBudgetAndQuotaRevealNoAccount(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		f := s.startSendingTo(func(string) mail.Result { return overQuota })
		s.register(f, "known@example.org")
		for n := range DefaultBudget {
			r := &request{Visit: Visit{Address: s.address(fmt.Sprint(n, "@example.org"))}, network: networkNumber(n)}
			f.limits.admit(r)
		}
		for range 2 {
			s.expectResponse(f, "known@example.org", dems.OK)
			s.expectResponse(f, "new@example.org", dems.OK)
		}
	})
}

// Once the budget is spent, only an address with an account gets messages, and so only such an address reaches its limit.
func TestRecipientsLimitRevealsNoAccount(t *testing.T) {
	for name, c := range map[string]struct{ earlier, simultaneous int }{
		"at the limit":                   {earlier: recipientBurst, simultaneous: 1},
		"two requests for the last turn": {earlier: recipientBurst - 1, simultaneous: 2},
	} {
		t.Run(name, func(t *testing.T) {
			responses := func(hasAccount bool) (codes []dems.Code) {
				run(t, func(s *site, _ frontEnd) {
					var reply atomic.Pointer[mail.Result]
					reply.Store(&delivered)
					f := s.startSendingTo(func(to string) mail.Result {
						result := *reply.Load()
						if result == overQuota && to == "ann@example.org" { // a lost message would return its turn
							wait.For(s.t.Context(), time.Second)
						}
						return result
					})
					if hasAccount {
						s.register(f, "ann@example.org")
					}
					for n := range DefaultBudget {
						s.must(s.ask(f, fmt.Sprint(n, "@example.org"), networkNumber(n%2)))
					}
					for range c.earlier {
						s.must(s.ask(f, "ann@example.org", networkNumber(0)))
					}
					synctest.Wait()
					reply.Store(&overQuota)
					s.expectResponse(f, "first@example.org", dems.OK) // from now on, mail is in doubt

					s.locked(func() { s.readTakes = time.Millisecond })
					codes = make([]dems.Code, c.simultaneous)
					var requests sync.WaitGroup
					for i := range codes {
						requests.Go(func() { codes[i] = dems.CodeOf(s.ask(f, "ann@example.org", school)) })
					}
					requests.Wait()
				})
				slices.Sort(codes)
				return codes
			}
			if with, without := responses(true), responses(false); !slices.Equal(with, without) {
				t.Errorf("the responses are %v with an account, and %v without", with, without)
			}
		})
	}
}

func TestEndlessRefusalsSpendTheNetworksShare(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		for range refundedMessages + DefaultBudget {
			r := &request{Visit: Visit{Address: s.address("bad@example.org")}, network: home}
			if _, maySend := f.limits.admit(r); maySend {
				f.limits.refundMessage(r)
			}
		}
		s.expectProblems(f, cluster.SignInBudgetSpent)
	})
}
