package dems

import (
	"cmp"
	"encoding/json/v2"
	"strconv"
	"strings"
	"time"
)

// Most parameters are parsed, checked and written generically, according to their row in the parameters table and the
// Go type of their field. Only those with a special syntax or rule have a case in this file's switches.

// parseValue sets the parameter p from text, and reports whether text could be parsed. field is c.Field(p). It is
// Cities.accepts that validates the value afterwards, and rejects missing parameters.
func (c *Command) parseValue(p Parameter, field any, text string) (ok bool) {
	if p.isDetail() {
		return c.parseDetail(p, text)
	}
	if planParameters.Has(p) && c.Plan == nil {
		c.Plan = new(Plan)
	}

	switch p {
	case ParamCapacity:
		c.CapacityFollows = text == "null"
		ok = c.CapacityFollows || parameters[p].parse(field, text)
	case ParamBookings:
		c.Bookings, ok = ParseBookingPolicy(text)
	case ParamLimit:
		c.Limit = parseLimit(text)
		ok = c.Limit != 0
	case ParamAfter:
		after, err := strconv.ParseUint(text, 10, 64)
		c.After, ok = after, err == nil || text == ""
	case ParamVersion:
		version, err := strconv.ParseUint(text, 10, 64)
		c.Version, ok = version, err == nil && version != 0
	case ParamIfMatch:
		ok = c.If.parseMatch(text)
	case ParamIfNoneMatch:
		ok = c.If.parseNoneMatch(text)
	case ParamTo:
		ok = c.To.UnmarshalText([]byte(text)) == nil && c.To.Valid()
	case ParamItems, ParamRows, ParamDrawing: // Catalogue.Parse parses these last, and reports which element is invalid
		ok = true
	case ParamState:
		c.OnlyHeld = text == Held.String()
		isDefault := c.Op == ListBookings && text == Booked.String()
		ok = c.OnlyHeld || isDefault
	case ParamCode:
		c.Code, ok = ScannedCode(text), text != ""
	case ParamPlaces:
		c.Places, ok = ParsePlaceList(text)
		c.Seats = cmp.Or(c.Seats, uint32(c.Places.Len()))
		isEmptyChoice := c.Seats == 0 && text != ""
		ok = ok && !isEmptyChoice
	case ParamFromOrder:
		var from *OrderKey
		ok = json.Unmarshal([]byte(cmp.Or(text, "null")), &from, json.RejectUnknownMembers(true)) == nil
		c.FromOrder = from
	case ParamScannedAt, ParamCheckedIn:
		c.ScannedAt, ok = parseScanTime(text)
	case ParamPassedAt:
		c.PassedAt, ok = parseScanTime(text)
	case ParamSeatTypes:
		isNull := text == "" || text == "null"
		ok = isNull || c.TicketTypes.UnmarshalJSON([]byte(text)) == nil && c.TicketTypes != "" // [] lacks an entry for each seat
		c.Seats = cmp.Or(c.Seats, uint32(c.TicketTypes.Len()))
	case ParamTicketType:
		c.Retyping = new(Retyping)
		ok = parameters[p].parse(&c.Retyping.TicketType, text)
	case ParamPlanID:
		c.Plan.ID, ok = ParsePlanID(text)
	case ParamName:
		ok = parameters[p].parse(&c.Plan.Name, text)
	default:
		ok = parameters[p].parse(field, text)
	}
	return ok
}

// parse parses text into the value that field points to. It rejects the number 0, which in a Command means omitted.
func (row *parameterDescription) parse(field any, text string) (ok bool) {
	switch value := field.(type) {
	case *UserID:
		*value, ok = ParseUserID(text)
	case *EventID:
		*value, ok = ParseEventID(text)
	case *EventKey:
		key, valid := parseAnyType(text)
		*value, ok = key.WithID(value.ID), valid || text == ""
	case *uint32:
		*value, ok = parseCount(text)
		ok = ok && *value != 0
	case *uint64:
		number, err := strconv.ParseUint(strings.TrimFunc(text, isBlank), 10, 64)
		*value, ok = number, err == nil && number != 0
	case *string:
		*value = strings.TrimFunc(text, isBlank)
		if row.stored != nil {
			*value = row.stored(*value)
		}
		ok = *value != "" || !row.nonEmpty
	case *bool:
		*value, ok = parseFlag(cmp.Or(text, "false"))
	}
	return ok
}

// parseScanTime parses the time of a scan. A scanner's clock can be wrong by any amount, but the guest has already been
// admitted, so the scan must not be rejected. A time that a log entry cannot hold is therefore moved into the valid
// range, and the state machine clamps it further.
func parseScanTime(text string) (time.Time, bool) {
	parsed, ok := parseInstant(text)
	if !ok {
		return time.Time{}, false
	}
	if parsed.Year() < 1970 {
		return time.Unix(0, 0).UTC(), true
	}
	if !validInstant(parsed) {
		return time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC), true
	}
	return parsed, true
}

func lowered(text string) string { return strings.Map(lowerASCII, text) }

// canonicalPlace returns the seat number in text in its full form, section/row/label, or "" if it is invalid.
func canonicalPlace(text string) string {
	place, _ := canonicalPlaces([]string{text})
	return string(place)
}

// parseDetail adds a field to the patch of a command that is being parsed.
func (c *Command) parseDetail(p Parameter, text string) bool {
	if c.Patch == nil {
		c.Patch = new(Patch)
	}

	c.Patch.add(p)
	return c.Patch.Details.parse(p, text)
}

func parseCount(text string) (uint32, bool) {
	count, err := strconv.ParseUint(strings.TrimFunc(text, isBlank), 10, 32)
	return uint32(count), err == nil
}

// accepts reports whether the parameter p of command has a valid value. The state machine's results depend on it, so
// its result for a given value must never change. If c is nil, every city is accepted.
func (c Cities) accepts(command *Command, p Parameter) bool {
	if p.isDetail() {
		return command.Patch == nil || command.Patch.Details.acceptsFor(command.Event.ID, p)
	}

	switch p {
	case ParamCapacity:
		if command.CapacityFollows {
			return command.Capacity == 0
		}
		if command.Capacity == 0 {
			return command.keepsCapacity()
		}
	case ParamBookings:
		return command.Bookings.Valid()
	case ParamLimit:
		return command.Limit >= 1 && command.Limit <= MaxPage
	case ParamSeconds:
		return command.Seconds >= 1 && command.Seconds <= command.longestHold()
	case ParamHoldSeconds:
		return command.Seconds <= command.longestHold()
	case ParamTo:
		return !command.hasTarget() || command.canMoveTo()
	case ParamItems:
		return c.acceptsItems(command.OrderItems())
	case ParamCode:
		return command.namesGuestsOnce()
	case ParamPlaces:
		return command.Places.CanPick(command.Seats)
	case ParamFromOrder:
		return command.FromOrder == nil || c.acceptsSource(command)
	case ParamScannedAt, ParamCheckedIn:
		return command.ScannedAt.IsZero() || validInstant(command.ScannedAt) && !command.All
	case ParamPassedAt:
		return command.PassedAt.IsZero() || validInstant(command.PassedAt) && !command.All
	case ParamSeatTypes:
		return command.TicketTypes.Fit(command.Count())
	case ParamTicketType:
		return command.Retyping != nil && parameters[p].allows(command.Retyping.TicketType)
	case ParamPlanID:
		id := command.plan().ID
		return id.Valid() && c.allow(id.City())
	case ParamName:
		return parameters[p].allows(command.plan().Name)
	case ParamRows:
		return checkRows(command.plan().Rows) == nil
	case ParamDrawing:
		return command.plan().checkDrawing() == nil
	}

	var isValid, isAbsent bool
	switch value := command.Field(p).(type) {
	case *UserID:
		isValid, isAbsent = value.Valid() && value.IsCustomer() && c.allow(value.City), *value == UserID{}
	case *EventID:
		isValid, isAbsent = value.Valid() && c.allow(value.City), *value == EventID{}
	case *EventKey:
		isValid, isAbsent = value.ValidType(), value.Type == 0 && value.TypeName == ""
	case *uint32:
		isValid, isAbsent = *value <= uint32(parameters[p].max), *value == 0
	case *uint64:
		isValid, isAbsent = true, *value == 0
	case *string:
		isValid, isAbsent = parameters[p].allows(*value), *value == ""
	case *bool, *Precondition:
		isValid = true
	}

	if isAbsent {
		return command.mayOmit(p)
	}
	return isValid
}

// allows reports whether a string is valid.
func (row *parameterDescription) allows(text string) bool {
	if row.valid == nil {
		return validText(text, row.max, "")
	}
	return row.valid(text)
}

// unused returns the parameters for seats, category, seat selection and ticket types if the command doesn't use them,
// as most bookings don't. It is only an optimisation: skipping them is faster than validating or encoding their
// empty values.
func (c *Command) unused() (set ParameterSet) {
	if c.Places == "" && !c.Apart {
		set = placeParameters
	}
	if c.Seats == 0 && c.Category == "" {
		set |= 1<<ParamSeats | 1<<ParamCategory
	}
	if c.TicketTypes == "" {
		set |= 1 << ParamSeatTypes
	}
	return set
}

func (c *Command) mayOmit(p Parameter) bool { return c.Op.description().Optional.Has(p) }

// canMoveTo reports whether To is a valid target for the bookings of the event that is being removed.
func (c *Command) canMoveTo() bool {
	isCursor := c.To.start != EventStart{}
	return c.To.Valid() && !isCursor && c.To.ID.City == c.Event.ID.City && c.Bookings.Rebooks()
}

// acceptsSource reports whether command.FromOrder is well formed, and differs from the order that command writes.
func (c Cities) acceptsSource(command *Command) bool {
	from := command.FromOrder
	return from.valid() && c.allow(from.Customer.City) && *from != OrderKey{command.Customer, command.OrderID}
}

// keepsCapacity reports whether an addEvent changes details only.
func (c *Command) keepsCapacity() bool {
	return c.Capacity == 0 && c.Patch != nil && c.Patch.parameters() != 0
}

// namesGuestsOnce reports whether a check-in or check-out has exactly one of the parameters code, ticket and all.
func (c *Command) namesGuestsOnce() bool {
	if c.Code != (TicketCode{}) {
		return c.Ticket == 0 && !c.All
	}
	return (c.Ticket != 0) != c.All
}

// longestHold returns for how many seconds the user of the command may hold seats.
func (c *Command) longestHold() uint32 {
	if c.By.IsCustomer() {
		return MaxHoldSeconds
	}
	return MaxShopHoldSeconds
}

// plan returns the plan of the command, or the zero one.
func (c *Command) plan() Plan {
	if c.Plan == nil {
		return Plan{}
	}
	return *c.Plan
}

// appendValue appends the canonical text of p, which must not be an event detail. The text is the JSON value, except
// that a string in the notation asWord has no quotes. It appends nothing if the value is absent or malformed.
func (c *Command) appendValue(dst []byte, p Parameter) []byte {
	switch p {
	case ParamCapacity:
		if c.CapacityFollows && c.Capacity == 0 {
			return append(dst, "null"...)
		}
		if !c.keepsCapacity() {
			return strconv.AppendUint(dst, uint64(c.Capacity), 10)
		}
	case ParamBookings:
		return append(dst, c.Bookings.String()...)
	case ParamLimit:
		return strconv.AppendInt(dst, int64(c.Limit), 10)
	case ParamAfter:
		return strconv.AppendUint(dst, c.After, 10)
	case ParamIfMatch:
		return c.If.appendMatch(dst)
	case ParamIfNoneMatch:
		return appendIf(dst, c.If.Absent, "*")
	case ParamTo:
		if c.To.Valid() {
			return c.To.AppendText(dst)
		}
	case ParamItems:
		if Cities(nil).acceptsItems(c.OrderItems()) {
			return appendList(dst, c.OrderItems(), (*Item).appendJSON, nil)
		}
	case ParamState:
		return appendIf(dst, c.OnlyHeld, Held.String())
	case ParamCode:
		return append(dst, c.Code.String()...)
	case ParamPlaces:
		if c.Places != "" {
			return c.Places.appendJSON(dst)
		}
	case ParamFromOrder:
		if c.FromOrder.valid() {
			return c.FromOrder.appendJSON(dst)
		}
	case ParamScannedAt, ParamCheckedIn:
		if !c.ScannedAt.IsZero() {
			return instant(c.ScannedAt).AppendFormat(dst, time.RFC3339Nano)
		}
	case ParamPassedAt:
		if !c.PassedAt.IsZero() {
			return instant(c.PassedAt).AppendFormat(dst, time.RFC3339Nano)
		}
	case ParamSeatTypes:
		if c.TicketTypes != "" {
			return c.TicketTypes.appendJSON(dst)
		}
	case ParamTicketType:
		if c.Retyping != nil {
			return appendTicketType(dst, c.Retyping.TicketType)
		}
	case ParamPlanID:
		return appendIf(dst, c.plan().ID.Valid(), string(c.plan().ID))
	case ParamName:
		return parameters[p].append(dst, new(c.plan().Name))
	case ParamRows:
		if len(c.plan().Rows) > 0 {
			return appendList(dst, c.Plan.Rows, (*PlanRow).appendJSON, nil)
		}
	case ParamDrawing:
		return c.plan().Drawing.appendJSON(dst)
	default:
		return p.description().append(dst, c.Field(p))
	}
	return dst
}

// append is the generic case of Command.appendValue. It appends the value that field points to.
func (row *parameterDescription) append(dst []byte, field any) []byte {
	switch value := field.(type) {
	case *UserID:
		if value.Valid() {
			return value.AppendText(dst)
		}
	case *EventID:
		if value.Valid() {
			return value.AppendText(dst)
		}
	case *EventKey:
		return appendIf(dst, value.ValidType(), value.TypeString())
	case *uint32:
		if *value != 0 {
			return strconv.AppendUint(dst, uint64(*value), 10)
		}
	case *uint64:
		if *value != 0 {
			return strconv.AppendUint(dst, *value, 10)
		}
	case *string:
		if row.json == asText && *value != "" {
			return appendQuoted(dst, *value)
		}
		return appendIf(dst, row.allows(*value), *value)
	case *bool:
		return appendIf(dst, *value, "true")
	}
	return dst
}

func appendIf(dst []byte, condition bool, text string) []byte {
	if !condition {
		return dst
	}
	return append(dst, text...)
}

// AppendMembers appends the parameters in set to dst as JSON object fields, each preceded by a comma. It omits absent
// parameters and malformed identifiers, and writes a cleared detail as null. The city logs of feature level 1 contain
// these exact bytes, so the output must never change.
func (c *Command) AppendMembers(dst []byte, set ParameterSet) []byte {
	for p := range (set &^ c.unused()).All() {
		if p.isDetail() {
			dst = c.Patch.appendMember(dst, p)
			continue
		}

		row, member := p.description(), len(dst)
		dst = appendMemberName(dst, row.name)
		quoted := row.json == asWord
		if quoted {
			dst = append(dst, '"')
		}

		value := len(dst)
		dst = c.appendValue(dst, p)

		switch {
		case len(dst) == value:
			// There is no value, so remove the field's name again.
			dst = dst[:member]
		case quoted:
			dst = append(dst, '"')
		}
	}
	return dst
}

// Clients decode responses with the following methods, which are the inverses of the MarshalText methods. Each accepts
// exactly what its parser accepts, and leaves its receiver unchanged on failure. The error is always an *Error.

func (c *City) UnmarshalText(text []byte) error {
	return unmarshal(c, text, ParseCity, newError(MalformedRequest, "A city must be three letters, such as TOR."))
}

func (u *UserID) UnmarshalText(text []byte) error {
	return unmarshal(u, text, ParseUserID, newError(InvalidUserID, ""))
}

func (e *EventID) UnmarshalText(text []byte) error {
	return unmarshal(e, text, ParseEventID, newError(InvalidEventID, ""))
}

func (s *Slot) UnmarshalText(text []byte) error {
	return unmarshal(s, text, parseSlot, newError(MalformedRequest, "A slot must be morning, afternoon or evening."))
}

func parseSlot(name string) (Slot, bool) { return Named[Slot](slotNames[:], name) }

func (d *Date) UnmarshalText(text []byte) error {
	return unmarshal(d, text, ParseDate, newError(MalformedRequest, "A date must be in YYYY-MM-DD format, such as 2019-05-10."))
}

func (t *EventType) UnmarshalText(text []byte) error {
	if string(text) == ownTypeText {
		*t = OwnType
		return nil
	}
	return unmarshal(t, text, ParseEventType, newError(InvalidEventType, ""))
}

// UnmarshalText parses a key. It also accepts a key without a type or without an ID, such as /TORM100519 or seminar/, a
// key with a custom type, and a cursor.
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

	id, startText, isCursor := strings.Cut(id, "@")
	if id != "" {
		if err := key.ID.UnmarshalText([]byte(id)); err != nil {
			return err
		}
	}

	if isCursor {
		start, valid := parseStart(startText)
		if !valid || !key.ID.IsOwn() {
			return newError(MalformedRequest, wrongAfter)
		}
		key.start = start
	}
	*k = key
	return nil
}

// unmarshalType sets k to a key that has the event type called name, and no ID.
func (k *EventKey) unmarshalType(name string) error {
	return unmarshal(k, []byte(name), parseAnyType, newError(InvalidEventType, ""))
}

func (o *Op) UnmarshalText(text []byte) error {
	return unmarshal(o, text, ParseOp, newError(MalformedRequest, "There is no operation with that name."))
}

func (p *BookingPolicy) UnmarshalText(text []byte) error {
	return unmarshal(p, text, ParseBookingPolicy, newError(MalformedRequest, "bookings must be rebook, cancel, refuse or archive."))
}

func (o *Outcome) UnmarshalText(text []byte) error {
	return unmarshal(o, text, parseOutcome, newError(MalformedRequest, "There is no outcome with that name."))
}

func (c *Code) UnmarshalText(text []byte) error {
	return unmarshal(c, text, ParseCode, newError(MalformedRequest, "There is no error code with that name."))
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
