// Package signin lets guests sign in with a code or a link that they get by email.
//
// It owns accounts.key, the codes, links and tokens that are made with it, and the limits on messages and guesses. It
// stores nothing until a token is issued, and then only in the cluster, so any front end can finish what another has
// begun. It never logs a code, a name or an address. Only Service.Run starts goroutines, and it waits for them.
package signin

import (
	"context"
	"log/slog"
	"sync"

	"dems"
	"dems/cluster"
	"dems/internal/harmless"
	"dems/internal/mail"
	"dems/internal/mail/message"
)

// Cluster stores the accounts.
type Cluster interface {
	// ClusterID returns the cluster's ID, and whether it is known.
	ClusterID() (cluster.ID, bool)
	FindContacts(ctx context.Context, search cluster.ContactSearch) (cluster.FoundContacts, error)
	// Apply executes command, and returns its rejection as an error.
	Apply(ctx context.Context, command dems.Command) error
}

// Mailer is the part of mail.Mailer that a Service uses.
type Mailer interface {
	Site() message.Site
	Health() mail.Health
	Refusals() mail.Refusals
	SendFunc(ctx context.Context, priority mail.Priority, render func() *message.Message) mail.Result
}

// Config configures a Service.
type Config struct {
	Keys    *Keys
	Cluster Cluster
	// Revocations end the codes and links that were sent before them. Nil: there are none.
	Revocations *Revocations
	// Mailer is nil on a front end that sends no mail. It still accepts the codes, links and tokens of the others.
	Mailer Mailer
	// Budget is how many messages a day may go to addresses without an account. It must be positive.
	Budget int
	// NoAccountLimits lifts the limits on what one mailbox or account may do. Those on guesses and messages remain.
	NoAccountLimits bool
	Logger          *slog.Logger
}

// Service signs guests in, and checks their tokens. It is safe for concurrent use.
type Service struct {
	config   Config
	limits   *limits
	bindings *bindings
	sender   *sender
}

// ErrOff is the error of a front end that is not set up for signing in by email.
var ErrOff = dems.Errorf(dems.NotFound, "Signing in by email is not set up on this front end. An operator can set it up with --smtp.")

// errPaused is harmless for the alarm, because the cluster status reports its cause.
var errPaused = harmless.Mark(dems.Errorf(dems.Unavailable, "Signing in by email is not working at the moment. Try again later."))

// New returns a Service, which works while Run runs.
func New(config Config) *Service {
	s := &Service{config: config, limits: newLimits(config)}
	s.bindings = newBindings(s.readBindings)
	s.sender = newSender(config, s.limits, s.render)
	return s
}

// Run sends messages and checks tokens against the contacts until ctx is done.
func (s *Service) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { s.bindings.run(ctx) })
	tasks.Go(func() { s.sender.run(ctx) })
	tasks.Wait()
}

// SendsMail reports whether guests can ask this front end for a code.
func (s *Service) SendsMail() bool { return s.config.Mailer != nil }

// LimitsAccounts reports whether the limits on accounts apply; see Config.NoAccountLimits.
func (s *Service) LimitsAccounts() bool { return !s.config.NoAccountLimits }

// PrivacyURL returns the address of the organiser's privacy notice, or "".
func (s *Service) PrivacyURL() string {
	if !s.SendsMail() {
		return ""
	}
	return s.config.Mailer.Site().PrivacyURL
}

// Problems returns what the cluster status has to say about signing in.
func (s *Service) Problems() []cluster.Problem {
	if !s.SendsMail() {
		return nil
	}
	return append(s.config.Keys.problems(), s.limits.problems()...)
}

// activeKey returns the key in use, or the error for a guest if there is none.
func (s *Service) activeKey() (*key, error) {
	active := s.config.Keys.current()
	switch {
	case active != nil:
		return active, nil
	case s.SendsMail():
		return nil, errPaused
	}
	return nil, ErrOff
}
