package signin

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"net/netip"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
)

// creationTimeout limits the write of a new account. It allows for an election.
const creationTimeout = 10 * time.Second

var errTooManyGuesses = dems.Errorf(dems.RateLimited, "Too many wrong codes were entered. Open the link in the message, or wait a minute.")

// Proof shows that a guest has received a message.
type Proof struct {
	Visit
	Sent time.Time // the message was not sent before this time
}

// CheckCode returns an error unless code was sent to address, and is still valid. network is the requester's.
func (s *Service) CheckCode(ctx context.Context, address contact.Address, code string, network netip.Prefix) (Proof, error) {
	active, id, err := s.keyAndCluster()
	if err != nil {
		return Proof{}, err
	}
	// The guess is counted before the code is checked, so that simultaneous guesses can't exceed the limits.
	guesses := s.limits.ofGuesses(network, address)
	if guesses.Take(1) > 0 {
		return Proof{}, errTooManyGuesses
	}

	revoked, err := s.revocationOf(ctx, address)
	if err != nil {
		guesses.Refund(1)
		return Proof{}, err
	}
	sent, isValid := active.acceptsCode(codeSubject{cluster: id, address: address.Canonical, revoked: revoked}, code, time.Now())
	if !isValid {
		return Proof{}, &dems.Error{Code: dems.InvalidSignInCode}
	}
	guesses.Refund(1)
	return Proof{Visit: Visit{Address: address}, Sent: sent}, nil
}

var errInvalidLink = dems.Errorf(dems.InvalidSignInCode, "The sign-in link is incomplete or has expired. Ask for a new one.")

// OpenLink returns an error unless link is valid. A link can't be guessed, so it has no limit, and works even if somebody
// on the same network has used up the guesses.
func (s *Service) OpenLink(ctx context.Context, link string) (Proof, error) {
	active, id, err := s.keyAndCluster()
	if err != nil {
		return Proof{}, err
	}
	visit, made, isValid := active.open(id, link, time.Now())
	if !isValid {
		return Proof{}, errInvalidLink
	}

	switch revoked, err := s.revocationOf(ctx, visit.Address); {
	case err != nil:
		return Proof{}, err
	case made.Before(revoked):
		return Proof{}, errInvalidLink
	}
	return Proof{Visit: visit, Sent: made}, nil
}

// Choice says which account a guest wants.
type Choice struct {
	Customer dems.UserID // an existing account; zero for any
	Name     string      // for a new account
	City     dems.City   // for a new account
}

// Accounts returns the accounts of address that match choice, of which there is at least one. It creates one if the address
// has none. The guest must have proved address with CheckCode or OpenLink.
func (s *Service) Accounts(ctx context.Context, address contact.Address, choice Choice) ([]cluster.Contact, error) {
	search := cluster.ContactSearch{Address: address.Canonical}
	accounts, err := s.config.Cluster.FindContacts(ctx, search)
	switch {
	case err != nil:
		return nil, err
	case choice.Customer != dems.UserID{}:
		return chosen(accounts, choice.Customer)
	case len(accounts) > 0:
		return accounts, nil
	case choice.Name == "":
		return nil, &dems.Error{Code: dems.NameRequired}
	}

	// PreconditionFailed means that a simultaneous attempt has created the account. The second read finds either one.
	err = s.limits.createAccount(address, func() error {
		// An unknown outcome isn't counted, or an outage could lock a new guest out for hours. So a caller must not be able
		// to cause one, by disconnecting or by arriving just before its deadline.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), creationTimeout)
		defer cancel()
		return s.config.Cluster.Apply(ctx, contact.AddAccount(newCustomerID(choice.City), choice.Name, address, time.Now()))
	})
	if err != nil && !errors.Is(err, dems.PreconditionFailed) {
		return nil, err
	}
	accounts, err = s.config.Cluster.FindContacts(ctx, search)
	if err != nil || len(accounts) == 0 {
		return nil, dems.Errorf(dems.Indeterminate, "The new account could not be confirmed. Send the request again.")
	}
	return accounts, nil
}

func chosen(accounts []cluster.Contact, customer dems.UserID) ([]cluster.Contact, error) {
	at := slices.IndexFunc(accounts, func(account cluster.Contact) bool { return account.Customer == customer })
	if at < 0 {
		return nil, dems.Errorf(dems.ForbiddenCustomer, "That account does not belong to this address. Choose another one.")
	}
	return accounts[at : at+1], nil
}

func newCustomerID(city dems.City) dems.UserID {
	var random [10]byte
	rand.Read(random[:])
	return dems.UserID{City: city, Role: dems.Customer, Name: "account-" + hex.EncodeToString(random[:])}
}
