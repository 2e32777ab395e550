package fsm

import "dems"

// checkInternal is check for an internal operation. The rule decodes and checks the payload.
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

// operateInternal is operate for an internal operation. Its rule must check who may use it, and must not add to the
// pending fact, because the command leaves none. Sessions store the result, so that must contain no personal data.
func (m *Machine) operateInternal(command *dems.Command, result *dems.Result) dems.Code {
	switch command.Op {
	case dems.PutContact, dems.EraseContact, dems.AddAccount, dems.MarkUndeliverable:
		return m.operateOnContact(command, result)
	case dems.WriteOutbox:
		return m.writeOutbox(command, result)
	case dems.QueueMail:
		return m.queueMail(command, result)
	}
	return dems.MalformedRequest
}
