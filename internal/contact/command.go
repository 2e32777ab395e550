package contact

import (
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/program/input"
)

// Permit returns an error unless by may read and write the contact of customer.
func Permit(by, customer dems.UserID) error {
	switch {
	case !by.IsManager() && !by.IsCustomer():
		return dems.Errorf(dems.ForbiddenRole, "Only managers and the customers themselves have access to contacts.")
	case by.IsCustomer() && by != customer:
		return dems.Errorf(dems.ForbiddenCustomer, "Customers have access only to their own contact.")
	}
	return nil
}

// Command checks that write is valid and that by may make it, and returns its command. The nodes check that again, but
// by then the name would be in the Raft log.
func Command(by dems.UserID, write dems.ContactWrite, now time.Time) (dems.Command, error) {
	return CommandIf(by, write, dems.Precondition{Absent: write.IfAbsent, Revision: write.IfRevision}, now)
}

// CommandIf is like Command, but condition replaces write.IfAbsent and write.IfRevision.
func CommandIf(by dems.UserID, write dems.ContactWrite, condition dems.Precondition, now time.Time) (dems.Command, error) {
	if err := Permit(by, write.Customer); err != nil {
		return dems.Command{}, err
	}

	setsAddress := write.Email != "" || write.SignIn != nil
	switch {
	case write.Erase && (write.Name != "" || setsAddress):
		return dems.Command{}, malformed("erase cannot be combined with name, email or signIn.")
	case write.Erase:
		return commandOf(dems.EraseContact, by, write.Customer, now, cluster.ContactChange{If: condition, Before: write.Before}), nil
	case write.Before != dems.Date{}:
		return dems.Command{}, malformed("before is allowed only together with erase.")
	case by.IsCustomer() && setsAddress:
		return dems.Command{}, dems.Errorf(dems.ForbiddenRole, "Customers can set only their name. Ask a manager to change the address.")
	}

	change, err := parseValues(write)
	if err != nil {
		return dems.Command{}, err
	}
	change.If = condition
	return commandOf(dems.PutContact, by, write.Customer, now, change), nil
}

func parseValues(write dems.ContactWrite) (change cluster.ContactChange, err error) {
	change.KeepsSignIn = write.SignIn == nil
	change.SignIn = write.SignIn != nil && *write.SignIn
	if change.Name, err = ParseName(write.Name); err != nil {
		return change, err
	}

	switch {
	case input.Trim(write.Email) != "":
		var address Address
		address, err = ParseAddress(write.Email)
		change.Email = address.Typed
		change.Address = address.Canonical
	case change.Name == "":
		err = malformed("A contact needs a name or an email address. To remove both, erase the contact.")
	case change.SignIn:
		err = malformed("signIn needs an email address.")
	}
	return change, err
}

// AddAccount returns the command with which a front end creates an account. name must come from ParseName. The command
// fails with PreconditionFailed if address has an account or customer has a contact, so it is safe to retry.
func AddAccount(customer dems.UserID, name string, address Address, now time.Time) dems.Command {
	change := cluster.ContactChange{Name: name, Email: address.Typed, Address: address.Canonical, SignIn: true}
	return commandOf(dems.AddAccount, dems.UserID{}, customer, now, change)
}

// MarkUndeliverable returns the command with which a front end marks the address of customer. It fails with
// PreconditionFailed if that is no longer the address canonical.
func MarkUndeliverable(customer dems.UserID, canonical string, now time.Time) dems.Command {
	return commandOf(dems.MarkUndeliverable, dems.UserID{}, customer, now, cluster.ContactChange{Address: canonical})
}

// SpendProofs returns the command with which a front end ends the sign-in codes and links of customer's address.
func SpendProofs(customer dems.UserID, use cluster.ProofUse, now time.Time) dems.Command {
	payload := cluster.Append(nil, &use, cluster.ProofUseFields)
	return dems.Command{Op: dems.SpendProofs, Time: now.UTC().Truncate(time.Millisecond), Customer: customer, Payload: &payload}
}

func commandOf(op dems.Op, by, customer dems.UserID, now time.Time, change cluster.ContactChange) dems.Command {
	payload := cluster.Append(nil, &change, cluster.ContactChangeFields)
	return dems.Command{Op: op, Time: now.UTC().Truncate(time.Millisecond), By: by, Customer: customer, Payload: &payload}
}
