package signin

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
)

// creationTimeout limits the write of a new account. It allows for an election.
const creationTimeout = 10 * time.Second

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
	found, err := s.config.Cluster.FindContacts(ctx, search)
	switch {
	case err != nil:
		return nil, err
	case choice.Customer != dems.UserID{}:
		return chosen(found.Contacts, choice.Customer)
	case len(found.Contacts) > 0:
		return found.Contacts, nil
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
	found, err = s.config.Cluster.FindContacts(ctx, search)
	if err != nil || len(found.Contacts) == 0 {
		return nil, dems.Errorf(dems.Indeterminate, "The new account could not be confirmed. Send the request again.")
	}
	return found.Contacts, nil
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
