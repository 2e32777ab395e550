package dems

import "strings"

// The inverse of the MarshalText methods, with which clients read answers. Each accepts exactly
// what its parser accepts, and leaves the value alone when it refuses. The error is always an
// *Error.

func (c *City) UnmarshalText(text []byte) error {
	return unmarshal(c, text, ParseCity, newError(MalformedRequest, "A city is three letters, as in TOR."))
}

func (u *UserID) UnmarshalText(text []byte) error {
	return unmarshal(u, text, ParseUserID, newError(InvalidUserID, ""))
}

func (e *EventID) UnmarshalText(text []byte) error {
	return unmarshal(e, text, ParseEventID, newError(InvalidEventID, ""))
}

func (s *Slot) UnmarshalText(text []byte) error {
	return unmarshal(s, text, parseSlot, newError(MalformedRequest, "A slot is morning, afternoon or evening."))
}

func parseSlot(name string) (Slot, bool) { return Named[Slot](slotNames[:], name) }

func (d *Date) UnmarshalText(text []byte) error {
	return unmarshal(d, text, ParseDate, newError(MalformedRequest, "A date is written as in 2019-05-10."))
}

func (t *EventType) UnmarshalText(text []byte) error {
	if string(text) == ownTypeText {
		*t = OwnType
		return nil
	}
	return unmarshal(t, text, ParseEventType, newError(InvalidEventType, ""))
}

// UnmarshalText accepts a key without a type or without an ID, as in seminar/ and /TORM100519, one with
// an own type, and a cursor.
func (k *EventKey) UnmarshalText(text []byte) error {
	eventType, id, found := strings.Cut(string(text), "/")
	key := EventKey{}
	if !found {
		return newError(InvalidEventID, "")
	}
	if eventType != "" {
		if err := key.unmarshalType(eventType); err != nil {
			return err
		}
	}

	id, placeText, isCursor := strings.Cut(id, "@")
	if id != "" {
		if err := key.ID.UnmarshalText([]byte(id)); err != nil {
			return err
		}
	}

	if isCursor {
		place, valid := parsePlace(placeText)
		if !valid || !key.ID.IsOwn() {
			return newError(MalformedRequest, wrongAfter)
		}
		key.place = place
	}
	*k = key
	return nil
}

// unmarshalType makes the key that of a type without an ID.
func (k *EventKey) unmarshalType(name string) error {
	return unmarshal(k, []byte(name), parseAnyType, newError(InvalidEventType, ""))
}

func (o *Op) UnmarshalText(text []byte) error {
	return unmarshal(o, text, ParseOp, newError(MalformedRequest, "There is no operation of that name."))
}

func (p *BookingPolicy) UnmarshalText(text []byte) error {
	return unmarshal(p, text, ParseBookingPolicy, newError(MalformedRequest, "bookings is rebook, cancel, refuse or archive."))
}

func (o *Outcome) UnmarshalText(text []byte) error {
	return unmarshal(o, text, parseOutcome, newError(MalformedRequest, "There is no outcome of that name."))
}

func (c *Code) UnmarshalText(text []byte) error {
	return unmarshal(c, text, ParseCode, newError(MalformedRequest, "There is no code of that name."))
}

func unmarshal[T any](target *T, text []byte, parse func(string) (T, bool), refusal *Error) error {
	value, ok := parse(string(text))
	if !ok {
		if refusal.Detail == "" {
			why, _ := Cities(nil).judge(refusal.Code, string(text))
			return invalid(refusal.Code, string(text), why)
		}
		return refusal
	}
	*target = value
	return nil
}
