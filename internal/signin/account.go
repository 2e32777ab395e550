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

var errTooManyGuesses = dems.Errorf(dems.RateLimited, "Too many wrong codes were entered. Open the link in the message, or wait a minute.")

// CheckCode returns an error unless code was sent to address, and is still valid. network is the requester's.
func (s *Service) CheckCode(address contact.Address, code string, network netip.Prefix) error {
	active, id, err := s.keyAndCluster()
	switch {
	case err != nil:
		return err
	case !s.limits.takeGuess(network, address.Canonical):
		return errTooManyGuesses
	case !active.acceptsCode(id, address.Canonical, code, time.Now()):
		return &dems.Error{Code: dems.InvalidSignInCode}
	}
	s.limits.refundGuess(network, address.Canonical)
	return nil
}

// OpenLink returns the visit for which link was sent. A link can't be guessed, so it has no limit, and works even if
// somebody on the same network has used up the guesses.
func (s *Service) OpenLink(link string) (Visit, error) {
	active, id, err := s.keyAndCluster()
	if err != nil {
		return Visit{}, err
	}
	visit, isValid := active.open(id, link, time.Now())
	if !isValid {
		return Visit{}, dems.Errorf(dems.InvalidSignInCode, "The sign-in link is incomplete or has expired. Ask for a new one.")
	}
	return visit, nil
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
	err = s.config.Cluster.Apply(ctx, contact.AddAccount(newCustomerID(choice.City), choice.Name, address, time.Now()))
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
