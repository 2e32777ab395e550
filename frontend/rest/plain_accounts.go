package rest

import (
	"context"
	"net/netip"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
	"dems/internal/signin"
)

// accountService is the type of Config.Accounts, so its methods must not change.
type accountService interface {
	SendsMail() bool
	PrivacyURL() string
	Request(ctx context.Context, visit signin.Visit, network netip.Prefix, yield func()) error
	CheckCode(address contact.Address, code string, network netip.Prefix) error
	OpenLink(link string) (signin.Visit, error)
	Accounts(ctx context.Context, address contact.Address, choice signin.Choice) ([]cluster.Contact, error)
	Issue(account cluster.Contact) (token string, expires time.Time, err error)
	Forget(customer dems.UserID)
}

// plainAccounts makes a guestService of Config.Accounts. It has no limits on accounts, gives no warnings, and doesn't know
// when a message was sent.
type plainAccounts struct{ accountService }

func (plainAccounts) LimitsAccounts() bool { return false }

func (p plainAccounts) Request(ctx context.Context, visit signin.Visit, network netip.Prefix, yield func()) (signin.Receipt, error) {
	return signin.Receipt{}, p.accountService.Request(ctx, visit, network, yield)
}

func (p plainAccounts) CheckCode(_ context.Context, address contact.Address, code string, network netip.Prefix) (signin.Proof, error) {
	return signin.Proof{Visit: signin.Visit{Address: address}}, p.accountService.CheckCode(address, code, network)
}

func (p plainAccounts) OpenLink(_ context.Context, link string) (signin.Proof, error) {
	visit, err := p.accountService.OpenLink(link)
	return signin.Proof{Visit: visit}, err
}

func (p plainAccounts) Issue(account cluster.Contact, _ signin.Proof) (token string, expires time.Time, err error) {
	return p.accountService.Issue(account)
}
