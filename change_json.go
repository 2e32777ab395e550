package dems

import (
	"bytes"
	"cmp"
	"strconv"
	"time"
)

// seatParameters are those that a timed change or an operation on a ticket shows.
var seatParameters = setOf(ParamCustomerID, ParamEventID, ParamEventType) | partyParameters

// AppendJSON appends the change as the feed shows it. A removal can affect a million bookings, so
// spill, unless it is nil, is called between the elements of lists. It returns where to go on appending.
func (c *Change) AppendJSON(dst []byte, spill func([]byte) []byte) []byte {
	dst = append(c.ID.AppendText(append(dst, `{"id":"`...)), '"')
	dst = appendInstantMember(dst, "time", c.Time)
	dst = appendWordMember(dst, "op", c.Name())
	if c.By.Valid() {
		dst = append(c.By.AppendText(append(dst, `,"by":"`...)), '"')
	}
	dst = appendTextMember(dst, "key", c.Key)

	dst, _ = c.members(c.AppendMembers(dst, c.parameters()), spill, nil)
	return append(dst, '}')
}

func (c *Change) appendMember(dst []byte, name string, field any, spill func([]byte) []byte) []byte {
	switch field := field.(type) {
	case *bool:
		return strconv.AppendBool(appendMemberName(dst, name), *field)
	case *uint32:
		return appendNumberMember(dst, name, uint64(*field))
	case *uint64:
		return appendNumberMember(dst, name, *field)
	case *string:
		return appendTextMember(dst, name, *field)
	case *time.Time:
		return appendInstantMember(dst, name, *field)
	case *Date:
		return appendTextMember(dst, name, field.String())
	case *Outcome:
		return appendWordMember(dst, name, field.String())
	case *ticketPlace:
		return appendTextMember(dst, name, cmp.Or(string(field.Places), field.Place))
	case *PlaceList:
		return field.appendJSON(appendMemberName(dst, name))
	case **Details:
		return (*field).appendObject(appendMemberName(dst, name))
	case **Ticket:
		dst = (*field).appendMembers(appendMemberName(dst, name))
		if c.FormerPlaces != "" { // the command's ticket has moved, so this one has made way
			dst = appendFormerPlaces(dst, c.Places)
		}
		return append(dst, '}')
	case *[]Order:
		if name == "order" {
			return (*field)[0].appendJSON(appendMemberName(dst, name))
		}
		return appendList(appendMemberName(dst, name), *field, (*Order).appendJSON, spill)
	case *[]Item:
		return appendList(appendMemberName(dst, name), *field, (*Item).appendJSON, spill)
	case *[]UserID:
		return appendList(appendMemberName(dst, name), *field, appendHolder, spill)
	case *[]Regrouped:
		return appendList(appendMemberName(dst, name), *field, (*Regrouped).appendJSON, spill)
	case *[]Affected:
		return appendList(appendMemberName(dst, name), *field, c.appendAffected, spill)
	case **Archived:
		return (*field).appendJSON(appendMemberName(dst, name), spill)
	case *[]SeatEffect:
		return appendList(appendMemberName(dst, name), *field, (*SeatEffect).appendJSON, spill)
	}
	panic("dems: Change.appendMember lacks the type of " + name)
}

// parameters returns those that the change shows.
func (c *Change) parameters() ParameterSet {
	switch {
	case c.Plan != nil:
		return planParameters
	case c.Event == EventKey{} && c.OrderID == "": // they are another customer's
		return 0
	case c.isOnTicket():
		return (seatParameters | c.Op.LoggedParameters()&c.Op.description().Optional) &^ placeParameters
	case c.Timed != "":
		return seatParameters
	case c.Revision != 0: // the capacity that it leaves, whether or not that is a parameter
		return c.Op.Parameters().With(ParamCapacity)
	}

	// Most changes lack these, and writing a member only to take it back takes long.
	set := c.Op.LoggedParameters() | partyParameters
	if c.OrderID == "" {
		set &^= 1 << ParamOrderID
	}
	if c.Category == "" {
		set &^= 1 << ParamCategory
	}
	if c.If == (Precondition{}) && c.FromOrder == nil {
		set &^= PreconditionParameters | 1<<ParamFromOrder
	}
	return set
}

func (c *Change) isOnTicket() bool { return c.Op.Parameters().Has(ParamTicket) }

// appendObject appends the details that are set as a JSON object.
func (d *Details) appendObject(dst []byte) []byte {
	command := Command{Patch: NewPatch(*d)}
	return appendObject(dst, command.AppendMembers(nil, allDetails))
}

// appendObject appends members, each after a comma, as a JSON object.
func appendObject(dst, members []byte) []byte {
	return append(append(append(dst, '{'), bytes.TrimPrefix(members, []byte{','})...), '}')
}

func appendHolder(holder *UserID, dst []byte) []byte {
	return append(holder.AppendText(append(dst, '"')), '"')
}

func (r *Regrouped) appendJSON(dst []byte) []byte {
	dst = append(r.Customer.AppendText(append(dst, `{"customerID":"`...)), '"')
	return append(r.Party.appendMembers(dst), '}')
}

func (c *Change) appendAffected(a *Affected, dst []byte) []byte {
	dst = append(a.Customer.AppendText(append(dst, `{"customerID":"`...)), '"')
	dst = appendWordMember(dst, "outcome", a.Outcome.String())
	if a.Outcome == Rebooked {
		dst = append(a.Event.ID.AppendText(append(dst, `,"eventID":"`...)), '"')
	}
	if a.Outcome == Rebooked && !a.Event.SameType(c.Event) {
		dst = appendWordMember(dst, "eventType", a.Event.TypeString())
	}
	dst = appendFormerPlaces(a.Party.appendMembers(dst), a.FormerPlaces)
	if a.Tickets != nil {
		dst = appendList(appendMemberName(dst, "tickets"), *a.Tickets, appendNumber, nil)
	}
	if a.Cause != "" {
		dst = appendWordMember(dst, "cause", string(a.Cause))
	}
	if a.Used != nil {
		dst = appendNumberMember(dst, "used", uint64(*a.Used))
	}
	return append(appendRevision(dst, a.Revision), '}')
}

func (a *Archived) appendJSON(dst []byte, spill func([]byte) []byte) []byte {
	dst = strconv.AppendUint(append(dst, `{"tickets":`...), uint64(a.Tickets), 10)
	dst = appendNumberMember(dst, "used", uint64(a.Used))
	return append(appendList(appendMemberName(dst, "orders"), a.Orders, (*ShortenedOrder).appendJSON, spill), '}')
}

func (o *ShortenedOrder) appendJSON(dst []byte) []byte {
	return append(appendRevision(o.appendMembers(dst), o.Revision), '}')
}

func appendNumber(number *uint64, dst []byte) []byte { return strconv.AppendUint(dst, *number, 10) }

// appendRevision appends the member revision, unless it is 0.
func appendRevision(dst []byte, revision uint64) []byte {
	if revision == 0 {
		return dst
	}
	return appendNumberMember(dst, "revision", revision)
}

func (e *SeatEffect) appendJSON(dst []byte) []byte {
	dst = append(e.Customer.AppendText(append(dst, `{"customerID":"`...)), '"')
	dst = appendEventMembers(dst, e.Event)
	dst = appendWordMember(dst, "outcome", e.Outcome.String())
	dst = appendWordMember(dst, "reason", e.Reason.String())
	dst = e.Party.appendMembers(dst)
	return append(appendInstantMember(dst, "expires", e.Expires), '}')
}

func appendList[T any](dst []byte, list []T, element func(*T, []byte) []byte, spill func([]byte) []byte) []byte {
	dst = append(dst, '[')
	for i := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = element(&list[i], dst)
		if spill != nil {
			dst = spill(dst)
		}
	}
	return append(dst, ']')
}

func appendMemberName(dst []byte, name string) []byte {
	return append(append(append(dst, `,"`...), name...), `":`...)
}

// appendWordMember appends a member whose text needs no escaping.
func appendWordMember(dst []byte, name, word string) []byte {
	return append(append(append(appendMemberName(dst, name), '"'), word...), '"')
}

// appendTextMember appends a member with any text, unless that is empty.
func appendTextMember(dst []byte, name, text string) []byte {
	if text == "" {
		return dst
	}
	return appendQuoted(appendMemberName(dst, name), text)
}

func appendNumberMember(dst []byte, name string, number uint64) []byte {
	return strconv.AppendUint(appendMemberName(dst, name), number, 10)
}

// appendInstantMember appends a time, unless it is zero.
func appendInstantMember(dst []byte, name string, t time.Time) []byte {
	if t.IsZero() {
		return dst
	}
	return append(t.UTC().AppendFormat(append(appendMemberName(dst, name), '"'), time.RFC3339Nano), '"')
}

func appendEventMembers(dst []byte, event EventKey) []byte {
	dst = append(event.ID.AppendText(append(dst, `,"eventID":"`...)), '"')
	return appendWordMember(dst, "eventType", event.TypeString())
}

// MarshalJSON returns the change as the feed shows it. ParseChange of package client is the inverse.
func (c Change) MarshalJSON() ([]byte, error) { return c.AppendJSON(nil, nil), nil }
