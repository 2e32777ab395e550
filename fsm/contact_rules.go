package fsm

import (
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// operateOnContact executes any of the operations on contacts.
func (m *Machine) operateOnContact(command *dems.Command, result *dems.Result) dems.Code {
	change, err := cluster.Decode(*command.Payload, "contact", cluster.ContactChangeFields)
	if err != nil {
		return dems.MalformedRequest
	}

	code := m.changeContact(command, &change, result)
	if code != dems.OK {
		m.noteRejectedContact(command.Customer, &change)
	}
	return code
}

// changeContact is operateOnContact for change, the decoded payload of command.
func (m *Machine) changeContact(command *dems.Command, change *cluster.ContactChange, result *dems.Result) dems.Code {
	if !command.Customer.IsCustomer() || !isUser(command.Customer, m.cities) {
		return dems.InvalidUserID
	}
	if code := permitContactChange(command, change); code != dems.OK {
		return code
	}

	former, _ := m.contacts.find(command.Customer)
	if !change.If.Holds(former.view().Revision) {
		return dems.PreconditionFailed
	}

	var code dems.Code
	switch {
	case command.Op == dems.AddAccount && (former != nil || m.contacts.countAccounts(change.Address, 1) > 0):
		code = dems.PreconditionFailed
	case command.Op == dems.AddAccount, command.Op == dems.PutContact:
		result.Outcome, code = m.putContact(command, former, change)
	case former == nil:
		code = dems.ContactNotFound
	case command.Op == dems.EraseContact:
		result.Outcome, code = m.eraseContact(command, former, change.Before)
	default:
		result.Outcome, code = m.markUndeliverable(former, change.Address)
	}

	if code == dems.OK {
		result.Customer = command.Customer
		m.cutOffLostAddress(former, command.Time)
	}
	return code
}

// permitContactChange checks who may make change. Only front ends, whose own commands have no user, may add an account
// or mark an address as undeliverable. Managers may store or erase any contact. Customers may only set their own name,
// or erase their own contact.
func permitContactChange(command *dems.Command, change *cluster.ContactChange) dems.Code {
	isForFrontEnds := command.Op == dems.AddAccount || command.Op == dems.MarkUndeliverable
	switch by := command.By; {
	case isForFrontEnds && by == dems.UserID{}, !isForFrontEnds && by.IsManager():
		return dems.OK
	case isForFrontEnds, !by.IsCustomer():
		return dems.ForbiddenRole
	case by != command.Customer:
		return dems.ForbiddenCustomer
	case change.Email != "" || change.SignIn: // nothing proves that the address is the customer's
		return dems.ForbiddenRole
	}
	return dems.OK
}

// putContact stores change. former is the current contact, or nil.
func (m *Machine) putContact(command *dems.Command, former *contact, change *cluster.ContactChange) (dems.Outcome, dems.Code) {
	before := former.view()
	next := before
	next.Customer = command.Customer
	next.Name = change.Name
	next.UpdatedAt = command.Time
	next.Revision = m.contactRevision()
	if !command.By.IsCustomer() {
		next.Email = change.Email
		next.Address = change.Address
		next.Undeliverable = false // even for the same address, because its mailbox may have been repaired
		next.SignIn = change.SignIn
		if change.KeepsSignIn {
			next.SignIn = before.SignIn && next.Address != ""
		}
	}

	// An account's token is valid only for the AddressIndex with which it was issued. A new one therefore signs the
	// guest out, and the old tokens stay invalid even if signIn is turned off and on again.
	if next.Address != before.Address || next.SignIn != before.SignIn {
		next.AddressIndex = next.Revision
	}
	// Record where in the history the contact got an address, so that the outbox can tell which changes came before
	// that.
	if before.Address == "" && next.Address != "" {
		next.AddressSince = m.history.LastChange()
	}
	if !isPossibleContact(&next) {
		return dems.NoOutcome, dems.MalformedRequest
	}

	m.setContact(command.Customer, newContact(&next))
	if next.Address != before.Address || next.Undeliverable != before.Undeliverable {
		m.readdressMail(command.Customer, next.Address)
	}
	if former == nil {
		return dems.Created, dems.OK
	}
	return dems.Updated, dems.OK
}

// isPossibleContact reports whether c can be stored. Front ends validate names and addresses more strictly. The state
// machine cannot, because that takes Unicode tables, which differ between Go versions and could make nodes disagree.
func isPossibleContact(c *cluster.Contact) bool {
	if !c.Customer.IsCustomer() || !isPlainLine(c.Name) || c.AddressIndex > c.Revision {
		return false
	}
	if c.Email == "" {
		return c.Name != "" && c.Address == "" && !c.SignIn && !c.Undeliverable
	}
	return c.Address != "" && isPlainLine(c.Email) && isPlainLine(c.Address)
}

// isPlainLine reports whether text has no ASCII control characters.
func isPlainLine(text string) bool {
	for i := range len(text) {
		if text[i] < ' ' || text[i] == 0x7f {
			return false
		}
	}
	return true
}

// markUndeliverable records that mail to address has failed, unless c has been given another address in the meantime.
func (m *Machine) markUndeliverable(c *contact, address string) (dems.Outcome, dems.Code) {
	if address == "" || c.address() != address {
		return dems.NoOutcome, dems.PreconditionFailed
	}

	// The field updated stays as it is. Pruning goes by that time, and a failed message is no reason to keep a contact
	// for longer.
	marked := *c
	marked.undeliverable = true
	marked.revision = m.contactRevision()
	m.setContact(c.id(), &marked)
	return dems.Updated, dems.OK
}

// eraseContact erases c. If before is set, it does so only if c is prunable.
func (m *Machine) eraseContact(command *dems.Command, c *contact, before dems.Date) (dems.Outcome, dems.Code) {
	if before != (dems.Date{}) {
		m.reportWork(m.customer(c.id()).entries())
		if !before.Valid() || !m.isPrunable(c, before) {
			return dems.NoOutcome, dems.PreconditionFailed
		}
	}

	m.setContact(c.id(), nil)
	m.readdressMail(c.id(), "")
	m.noteErased(c.id())
	if feature.Has(m.Level(), feature.ErasedWaits) {
		m.endWaitsAndOffers(command)
	}
	return dems.Erased, dems.OK
}

// endWaitsAndOffers takes the customer of erasure off all waiting lists, and declines her offers, because nobody could
// tell her of a seat. The history shows ordinary requests by the same user, so its readers need no other rule, and it
// has no record of who was erased.
func (m *Machine) endWaitsAndOffers(erasure *dems.Command) {
	guest := m.customer(erasure.Customer)
	if guest == nil {
		return
	}

	var events []*event
	for seatKey := range guest.waits().All() {
		events = append(events, m.eventOf(seatKey))
	}
	for seatKey, h := range guest.holds().All() {
		if h.offer {
			events = append(events, m.eventOf(seatKey))
		}
	}
	m.reportWork(len(events))
	slices.SortFunc(events, compareEvents) // the keys contain event numbers, which differ between nodes

	for _, e := range events {
		f := cluster.Fact{Command: dems.Command{Time: erasure.Time, By: erasure.By, Customer: erasure.Customer, Event: e.key}}
		if _, isWaiting := m.customer(erasure.Customer).wait(e); isWaiting {
			f.Command.Op = dems.LeaveWaitlist
			f.Result.Code = m.operateLeaveWaitlist(&f.Command, &f.Result)
		} else {
			f.Command.Op = dems.ReleaseHold
			f.Result.Code = m.operateReleaseHold(&f.Command, &f.Result)
		}
		f.Effects = m.pending.effects
		m.pending.effects = nil
		m.pending.consequences = append(m.pending.consequences, f)
	}
}

// isPrunable reports whether c can be erased as unused. before is the cutoff date: c must have been updated earlier,
// all of its customer's events must have ended earlier, and no mail may be pending.
//
// The preview of a pruning, which is a read, calls this too. So any data that it uses must also be copied by
// freezeContacts, and be covered by the version that findContacts returns.
func (m *Machine) isPrunable(c *contact, before dems.Date) bool {
	midnight := time.Date(2000+int(before.Year), time.Month(before.Month), int(before.Day), 0, 0, 0, 0, time.UTC)
	if c.updated >= milliseconds(midnight) || m.mayHaveUnsentMail(c) {
		return false
	}

	guest, day := m.customer(c.id()), dayOf(before)
	return guest == nil || allEndBefore(m, &guest.bookings, day) && allEndBefore(m, guest.holds(), day) &&
		allEndBefore(m, guest.waits(), day)
}

// allEndBefore reports whether every event in seats, a list of a customer, ends before day.
func allEndBefore[V any](m *Machine, seats *packed.Map[V], day dayNumber) bool {
	for seatKey := range seats.All() {
		m.pace.count()
		if m.eventOf(seatKey).lastDay(m.endRule()) >= day {
			return false
		}
	}
	return true
}
