package fsm

import (
	"dems"
	"dems/cluster"
)

// An internal operation is a write to the contacts, the outbox or a guest record. Only front ends can build one. Its
// parameters are encoded in command.Payload, and may include personal data, so it is not recorded in the history. A
// command that a front end sends on its own behalf has no user.

// checkInternal checks the user and the idempotency key of an internal command, in place of Machine.check. The function
// that executes the operation decodes and checks the payload.
func (m *Machine) checkInternal(command *dems.Command) dems.Code {
	hasUser := command.By != dems.UserID{}
	switch {
	case hasUser && !isUser(command.By, m.cities):
		return dems.InvalidUserID
	case command.Key != "" && (!hasUser || !dems.ValidKey(command.Key)): // every key needs an owner
		return dems.InvalidIdempotencyKey
	}
	return dems.OK
}

// operateInternal executes an internal command, in place of Machine.operate. Each function that it calls must check
// permissions itself. Of m.pending, it must leave only consequences, or the rest would end up in the next command's fact.
// And it must put no personal data into result, because results are stored for retries, where they cannot be erased.
func (m *Machine) operateInternal(command *dems.Command, result *dems.Result) dems.Code {
	switch command.Op {
	case dems.PutContact, dems.EraseContact, dems.AddAccount, dems.MarkUndeliverable:
		return m.operateOnContact(command, result)
	case dems.SpendProofs:
		return m.spendProofs(command)
	case dems.WriteOutbox:
		return m.writeOutbox(command, result)
	case dems.QueueMail:
		return m.queueMail(command, result)
	case dems.LinkGuests:
		return m.linkGuests(command)
	case dems.RenewOffer:
		return m.renewOffer(command, result)
	}
	return dems.MalformedRequest
}

// recordConsequences adds facts, which say what a command has done to offers and waiting lists. The first gets the offset
// that a command at position would get.
func (m *Machine) recordConsequences(facts []cluster.Fact, position int, applied *Applied) {
	for i := range facts {
		f := &facts[i]
		f.ID.Offset = m.timedFacts + uint32(position)
		m.timedFacts++ // the following commands are numbered after it
		m.pending.effects = f.Effects
		m.addFact(f, applied)
	}
}
