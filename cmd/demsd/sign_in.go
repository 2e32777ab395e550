package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/pflag"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/mail"
	"dems/internal/program/input"
	"dems/internal/signin"
)

// accountFlags set what guests who have signed in by email may do. Unlike mailFlags, they need no --smtp, because a
// front end also accepts the tokens that the others have issued.
type accountFlags struct {
	noPaidHolds, noLimits bool
}

// flagSet resets f, and returns the flags that set its fields.
func (f *accountFlags) flagSet() *pflag.FlagSet {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.BoolVar(&f.noPaidHolds, "no-paid-holds", true,
		"do not let guests who signed in by email hold seats of paid events, or join their waiting lists; "+
			"--no-paid-holds=false allows it")
	set.BoolVar(&f.noLimits, "no-account-limits", false,
		"lift the limits on guests who sign in by email: new accounts per address and mailbox, a mailbox's share of "+
			"sign-in emails, bookings per day, and the rate of writes")
	return set
}

// parseSignInBudget returns the value of --sign-in-budget.
func (f *mailFlags) parseSignInBudget() (int, error) {
	budget, err := strconv.ParseUint(cmp.Or(input.Trim(f.signInBudget), strconv.Itoa(signin.DefaultBudget)), 10, 31)
	if err != nil || budget == 0 {
		return 0, fmt.Errorf("--sign-in-budget %q: use a positive number of emails per day, such as 2000", f.signInBudget)
	}
	return int(budget), nil
}

// addAccounts lets guests sign in by email, and makes every check of an account's token also check its contact. mailer
// is nil if this front end sends no mail. The caller must run the service.
func (f *frontEndFlags) addAccounts(
	core *frontend.Core, keys *signin.Keys, revocations *signin.Revocations, mailer *mail.Mailer,
) (*signin.Service, error) {
	budget, err := f.mail.parseSignInBudget()
	if err != nil {
		return nil, err
	}
	config := signin.Config{
		Keys: keys, Cluster: accountStore{core}, Revocations: revocations,
		Budget: budget, NoAccountLimits: f.accounts.noLimits, Logger: f.serving.Logger,
	}
	if mailer != nil { // an interface that holds a nil pointer is not nil
		config.Mailer = mailer
	}

	accounts := signin.New(config)
	f.serving.Guests = accounts
	f.serving.NoPaidHolds = f.accounts.noPaidHolds
	f.serving.Verify = accounts.Guard(f.serving.Verify)
	f.serving.VerifyUnattended = accounts.Guard(f.serving.VerifyUnattended)
	return accounts, nil
}

// accountStore implements signin.Cluster.
type accountStore struct{ *frontend.Core }

func (s accountStore) FindContacts(ctx context.Context, search cluster.ContactSearch) (cluster.FoundContacts, error) {
	found, _, err := s.Contacts(ctx, search)
	return found, err
}

func (s accountStore) Apply(ctx context.Context, command dems.Command) error {
	reply, err := s.Do(ctx, command)
	if err == nil && reply.Result.Code != dems.OK {
		return &dems.Error{Code: reply.Result.Code}
	}
	return err
}
