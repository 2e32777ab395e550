package dems

// The internal operations are writes that only front ends can build. They share the log, the votes and the idempotency
// keys with the other operations, but appear neither in the history nor in a city log. Only what they do to offers and
// waiting lists is recorded. They are not Valid and not among Ops, so neither a route nor a batch stream accepts them.
//
// Their parameters are Command.Customer and Command.Payload. Command.By is zero if the front end acts for itself. Their
// numbers are stored in log entries, so append new ones and never renumber them.
const (
	PutContact Op = firstInternalOp + iota
	EraseContact
	AddAccount        // stores a contact that can sign in, unless its address already has one
	MarkUndeliverable // marks a contact's address, unless it has changed
	WriteOutbox       // changes the outbox by compare-and-swap
	QueueMail         // adds a manager's messages to the outbox
	SpendProofs       // ends the sign-in codes and links of an account's address
	RenewOffer        // gives a guest time to answer an offer whose email is about to be sent late
	LinkGuests        // stores links in the GuestRecord of an event
	internalOpsEnd
)

const firstInternalOp = 64

var internalDescriptions = [internalOpsEnd - firstInternalOp]Description{
	PutContact - firstInternalOp:        {Name: "putContact", Effect: Adds, Level: 10},
	EraseContact - firstInternalOp:      {Name: "eraseContact", Effect: Removes, Level: 10},
	AddAccount - firstInternalOp:        {Name: "addAccount", Effect: Adds, Level: 10},
	MarkUndeliverable - firstInternalOp: {Name: "markUndeliverable", Effect: Changes, Level: 10},
	LinkGuests - firstInternalOp:        {Name: "linkGuests", Effect: Adds, Level: 11},

	// The outbox is bounded, and only a write empties it. These effects let guests get their mail while a disk is nearly full.
	WriteOutbox - firstInternalOp: {Name: "writeOutbox", Effect: Removes, Level: 10},
	QueueMail - firstInternalOp:   {Name: "queueMail", Effect: Changes, Level: 10},
	RenewOffer - firstInternalOp:  {Name: "renewOffer", Effect: Removes, Level: 11},
	// A guest has to sign in before she can cancel anything, so this must work while a disk is nearly full, too.
	SpendProofs - firstInternalOp: {Name: "spendProofs", Effect: Removes, Level: 11},
}

// IsInternal reports whether o is a write that only front ends can build, such as PutContact.
func (o Op) IsInternal() bool { return o >= firstInternalOp && o < internalOpsEnd }
