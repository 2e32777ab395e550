package dems

import (
	"iter"
	"math/bits"
	"strconv"
	"strings"

	"dems/internal/field"
)

// Parameter is a parameter of operations.
type Parameter uint8

// The parameters. Log entries and city logs have them in this order: append, never reorder.
// Details after the first eight are not in this list: their numbers begin at 63.
const (
	ParamCustomerID Parameter = iota + 1
	ParamEventID
	ParamEventType
	ParamNewEventID
	ParamNewEventType
	ParamOldEventID
	ParamOldEventType
	ParamCapacity
	ParamBookings
	ParamLimit
	ParamAfter
	ParamTitle
	ParamVenue
	ParamDescription
	ParamStartTime
	ParamEndTime
	ParamOpens
	ParamCloses
	ParamOfferSeconds
	ParamIfMatch
	ParamIfNoneMatch
	ParamSeconds
	ParamLabel
	ParamTo
	ParamOrderID
	ParamItems
	ParamHoldSeconds
	ParamSeats
	ParamCategory
	ParamState
	ParamTicket
	ParamCode
	ParamAll
	ParamPlaces
	ParamApart
	ParamPlanID
	ParamName
	ParamRows
)

// The details after the first eight.
const (
	ParamDate    Parameter = field.LaterParameter + field.Date - field.First
	ParamEndDate Parameter = field.LaterParameter + field.EndDate - field.First

	ParamSeatsPerCustomer Parameter = field.LaterParameter + field.SeatsPerCustomer - field.First
	ParamCategories       Parameter = field.LaterParameter + field.Categories - field.First
	ParamPaid             Parameter = field.LaterParameter + field.Paid - field.First

	ParamPlan    Parameter = field.LaterParameter + field.Plan - field.First
	ParamBlocked Parameter = field.LaterParameter + field.Blocked - field.First
)

const (
	// PreconditionParameters are those of a Precondition.
	PreconditionParameters ParameterSet = 1<<ParamIfMatch | 1<<ParamIfNoneMatch
	// ExtensionParameters are the optional parameters that level 2 adds to operations of level 1.
	ExtensionParameters = DetailParameters | PreconditionParameters

	// typeParameters are those that name a type.
	typeParameters ParameterSet = 1<<ParamEventType | 1<<ParamNewEventType | 1<<ParamOldEventType | 1<<ParamTo
	// partyParameters are the fields of a Party.
	partyParameters ParameterSet = 1<<ParamSeats | 1<<ParamCategory | 1<<ParamOrderID | 1<<ParamTicket | placeParameters
	// placeParameters say where a party sits.
	placeParameters ParameterSet = 1<<ParamPlaces | 1<<ParamApart
	// planParameters are the fields of a Plan.
	planParameters ParameterSet = 1<<ParamPlanID | 1<<ParamName | 1<<ParamRows
	// orderExtensions are the optional parameters that orders add to older operations.
	orderExtensions ParameterSet = 1<<ParamSeats | 1<<ParamCategory | 1<<ParamState
)

type parameterDescription struct {
	name    string // in paths, queries, bodies and logs
	number  bool   // JSON has it as a number, not as a string
	value   bool   // JSON has it as a list, an object, or true or false
	refusal Code   // of a wrong value
	advice  string // where the refusal is MalformedRequest, whose own advice names no parameter
}

type parameterTable [field.LaterParameter + field.Later]parameterDescription

// parameters is the table of parameters. Their values are handled by the switches below: a function
// in the table would move every command to the heap.
var parameters = withDetails(parameterTable{
	0:                 {name: "unknown"},
	ParamCustomerID:   {name: "customerID", refusal: InvalidUserID},
	ParamEventID:      {name: "eventID", refusal: InvalidEventID},
	ParamEventType:    {name: "eventType", refusal: InvalidEventType},
	ParamNewEventID:   {name: "newEventID", refusal: InvalidEventID},
	ParamNewEventType: {name: "newEventType", refusal: InvalidEventType},
	ParamOldEventID:   {name: "oldEventID", refusal: InvalidEventID},
	ParamOldEventType: {name: "oldEventType", refusal: InvalidEventType},
	ParamCapacity:     {name: "capacity", number: true, refusal: InvalidCapacity},
	ParamBookings:     {name: "bookings", refusal: MalformedRequest, advice: "bookings is rebook, cancel or refuse."},
	ParamLimit:        {name: "limit", number: true, refusal: MalformedRequest, advice: wrongLimit},
	ParamAfter:        {name: "after", refusal: MalformedRequest, advice: wrongAfter},
	ParamIfMatch:      {name: "ifMatch", refusal: MalformedRequest, advice: wrongIfMatch},
	ParamIfNoneMatch:  {name: "ifNoneMatch", refusal: MalformedRequest, advice: wrongIfNoneMatch},
	ParamSeconds:      {name: "seconds", number: true, refusal: MalformedRequest, advice: wrongSeconds},
	ParamLabel:        {name: "label", refusal: MalformedRequest, advice: wrongLabel},
	ParamTo:           {name: "to", refusal: MalformedRequest, advice: wrongTo},
	ParamOrderID:      {name: "orderID", refusal: MalformedRequest, advice: wrongOrderID},
	ParamItems:        {name: "items", value: true, refusal: MalformedRequest, advice: wrongItems},
	ParamHoldSeconds:  {name: "holdSeconds", number: true, refusal: MalformedRequest, advice: wrongHoldSeconds},
	ParamSeats:        {name: "seats", number: true, refusal: MalformedRequest, advice: wrongSeats},
	ParamCategory:     {name: "category", refusal: MalformedRequest, advice: wrongCategory},
	ParamState:        {name: "state", refusal: MalformedRequest, advice: wrongState},
	ParamTicket:       {name: "ticket", number: true, refusal: MalformedRequest, advice: wrongTicket},
	ParamCode:         {name: "code", refusal: MalformedRequest, advice: wrongCode},
	ParamAll:          {name: "all", value: true, refusal: MalformedRequest, advice: "all is true or false."},
	ParamPlaces:       {name: "places", value: true, refusal: MalformedRequest, advice: wrongPlaces},
	ParamApart:        {name: "apart", value: true, refusal: MalformedRequest, advice: wrongApart},
	ParamPlanID:       {name: "planID", refusal: MalformedRequest, advice: wrongPlanID},
	ParamName:         {name: "name", refusal: MalformedRequest, advice: wrongName},
	ParamRows:         {name: "rows", value: true, refusal: MalformedRequest, advice: wrongRows},
})

// withDetails adds a row for each field of events.
func withDetails(table parameterTable) parameterTable {
	for _, row := range field.Table {
		table[row.Parameter] = parameterDescription{
			name: row.Name, number: row.Kind == field.Number,
			value:   row.Kind == field.Quotas || row.Kind == field.Switch || row.Kind == field.Places,
			refusal: MalformedRequest, advice: row.Advice(),
		}
	}
	return table
}

const (
	wrongIfMatch     = `If-Match (ifMatch) is one revision in quotes, as in "7", or *.`
	wrongIfNoneMatch = "If-None-Match (ifNoneMatch) can only be *."
	wrongSeconds     = "seconds is a whole number from 1 to 3600, or to 1209600 for shops and managers."
	wrongLabel       = "label is text of at most 200 characters, without line breaks or other control characters."
	wrongTo          = "to names an event of the same city by a type of this cluster and an ID, as in " +
		"seminar/TORM110519. It goes with bookings=rebook only."
	wrongOrderID     = "orderID has 1 to 64 of A-Z a-z 0-9 . _ - : | and not only dots."
	wrongHoldSeconds = "holdSeconds is a whole number from 1 to 3600, or to 1209600 for shops and managers; " +
		"without it the order is booked."
	wrongSeats    = "seats is a whole number from 1 to 100."
	wrongCategory = "category has 1 to 64 of a-z 0-9 . _ -"
	wrongState    = "state is held, or is left out."
	wrongTicket   = "ticket is the number of a ticket, as in 812."
	wrongCode     = "code is the code of a ticket. A manager may give ticket instead, or all for a check-out. " +
		"Give exactly one of them."

	wrongPlaces = `places is a list with a different place for each seat, as in ["Stalls/A/7","Stalls/A/5"].`
	wrongApart  = "apart is true or false."
	wrongPlanID = "planID is a city of this cluster, a colon and 1 to 64 of a-z 0-9 . _ - as in TOR:main."
	wrongName   = "name is text of at most 200 characters, without line breaks or other control characters."
	wrongRank   = "rank is a whole number from 1 to 100000."
	wrongRows   = `rows is a list of lines of at most 1 MiB, as in ` +
		`[{"section":"Stalls","row":"A","category":"stalls","places":"1-16","rank":1}].`
)

func (p Parameter) description() *parameterDescription {
	if int(p) >= len(parameters) || parameters[p].name == "" {
		return &parameters[0]
	}
	return &parameters[p]
}

// String returns the name that requests and logs use, for example eventID.
func (p Parameter) String() string { return p.description().name }

// IsNumber reports whether JSON has the parameter as a number.
func (p Parameter) IsNumber() bool { return p.description().number }

// IsValue reports whether JSON has the parameter as a list, an object, or true or false. A Request has its
// JSON text. Parameters that are neither that nor numbers are strings.
func (p Parameter) IsValue() bool { return p.description().value }

// isDetail reports whether the parameter is a field of Details.
func (p Parameter) isDetail() bool { return allDetails.Has(p) && int(p) < len(parameters) }

// ParameterSet is a set of parameters. Its last bit stands for all details after the first eight, so
// it has all of these or none.
type ParameterSet uint64

func setOf(members ...Parameter) ParameterSet {
	var set ParameterSet
	for _, p := range members {
		set = set.With(p)
	}
	return set
}

// Has reports whether a parameter is in the set.
func (s ParameterSet) Has(p Parameter) bool { return s&(1<<min(p, field.LaterParameter)) != 0 }

// With returns the set with one more parameter.
func (s ParameterSet) With(p Parameter) ParameterSet { return s | 1<<min(p, field.LaterParameter) }

// All returns the parameters of the set in their order.
func (s ParameterSet) All() iter.Seq[Parameter] {
	return func(yield func(Parameter) bool) {
		for rest := uint64(s); rest != 0; rest &= rest - 1 {
			p := bits.TrailingZeros64(rest)
			end := p + 1
			if p == field.LaterParameter {
				end = len(parameters)
			}

			for ; p < end; p++ {
				if !yield(Parameter(p)) {
					return
				}
			}
		}
	}
}

// Field returns the field that holds a parameter. It panics if there is no such parameter.
func (r *Request) Field(p Parameter) *string {
	switch p {
	case ParamCustomerID:
		return &r.CustomerID
	case ParamEventID:
		return &r.EventID
	case ParamEventType:
		return &r.EventType
	case ParamNewEventID:
		return &r.NewEventID
	case ParamNewEventType:
		return &r.NewEventType
	case ParamOldEventID:
		return &r.OldEventID
	case ParamOldEventType:
		return &r.OldEventType
	case ParamCapacity:
		return &r.Capacity
	case ParamBookings:
		return &r.Bookings
	case ParamLimit:
		return &r.Limit
	case ParamAfter:
		return &r.After
	case ParamTitle:
		return &r.Title
	case ParamVenue:
		return &r.Venue
	case ParamDescription:
		return &r.Description
	case ParamStartTime:
		return &r.StartTime
	case ParamEndTime:
		return &r.EndTime
	case ParamOpens:
		return &r.Opens
	case ParamCloses:
		return &r.Closes
	case ParamOfferSeconds:
		return &r.OfferSeconds
	case ParamIfMatch:
		return &r.IfMatch
	case ParamIfNoneMatch:
		return &r.IfNoneMatch
	case ParamSeconds:
		return &r.Seconds
	case ParamLabel:
		return &r.Label
	case ParamTo:
		return &r.To
	case ParamOrderID:
		return &r.OrderID
	case ParamItems:
		return &r.Items
	case ParamHoldSeconds:
		return &r.HoldSeconds
	case ParamSeats:
		return &r.Seats
	case ParamCategory:
		return &r.Category
	case ParamState:
		return &r.State
	case ParamTicket:
		return &r.Ticket
	case ParamCode:
		return &r.Code
	case ParamAll:
		return &r.All
	case ParamPlaces:
		return &r.Places
	case ParamApart:
		return &r.Apart
	case ParamPlanID:
		return &r.PlanID
	case ParamName:
		return &r.Name
	case ParamRows:
		return &r.Rows
	}

	if !p.isDetail() {
		panic("dems: Request.Field lacks the parameter " + p.String())
	}
	return &r.later[p-field.LaterParameter].text
}

// Give sets a parameter as one that the client sent, even if its text is empty. It panics if there is
// no such parameter.
func (r *Request) Give(p Parameter, text string) {
	*r.Field(p) = text
	if p < field.LaterParameter {
		r.Given = r.Given.With(p)
	} else {
		r.later[p-field.LaterParameter].given = true
	}
}

// gives reports whether the client sent a parameter.
func (r *Request) gives(p Parameter) bool {
	if p < field.LaterParameter {
		return r.Given.Has(p)
	}
	return r.later[p-field.LaterParameter].given
}

// event returns the event of which a parameter is the ID or the type.
func (c *Command) event(p Parameter) *EventKey {
	switch p {
	case ParamOldEventID, ParamOldEventType:
		return &c.OldEvent
	case ParamTo:
		return &c.To
	}
	return &c.Event
}

// parseValue sets a parameter and reports whether the text could be read. Empty text gives the
// default, if there is one; given says whether the client sent it. Cities.accepts judges the value.
func (c *Command) parseValue(p Parameter, text string, given bool) (ok bool) {
	if p.isDetail() {
		return !given || c.parseDetail(p, text)
	}

	switch p {
	case ParamCustomerID:
		c.Customer, ok = ParseUserID(text)
		ok = ok || !given // accepts refuses one that is missing
	case ParamEventID, ParamNewEventID, ParamOldEventID:
		c.event(p).ID, ok = ParseEventID(text)
	case ParamEventType, ParamNewEventType, ParamOldEventType:
		key, valid := parseAnyType(text)
		*c.event(p), ok = key.WithID(c.event(p).ID), valid || text == ""
	case ParamCapacity:
		c.Capacity, ok = parseCount(text)
		ok = ok && c.Capacity != 0 || !given
	case ParamBookings:
		c.Bookings, ok = ParseBookingPolicy(text)
	case ParamLimit:
		c.Limit = parseLimit(text)
		ok = c.Limit != 0
	case ParamAfter:
		after, err := strconv.ParseUint(text, 10, 64)
		c.After, ok = after, err == nil || text == ""
	case ParamIfMatch:
		ok = c.If.parseMatch(text)
	case ParamIfNoneMatch:
		ok = c.If.parseNoneMatch(text)
	case ParamSeconds:
		c.Seconds, ok = DefaultHoldSeconds, true
		if text != "" {
			c.Seconds, ok = parseCount(text)
		}
	case ParamLabel:
		c.Label, ok = strings.TrimFunc(text, isBlank), true
	case ParamTo:
		ok = !given
		if given {
			ok = c.To.UnmarshalText([]byte(text)) == nil && c.To.Valid()
		}
	default:
		ok = c.parseOrderValue(p, text, given)
	}
	return ok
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

// accepts reports whether a parameter has a valid value. The state machine decides by it, so the
// answer for a value must never change. Without cities it accepts every city.
func (c Cities) accepts(command *Command, p Parameter) bool {
	if p.isDetail() {
		return command.Patch == nil || command.Patch.Details.acceptsFor(command.Event.ID, p)
	}

	switch p {
	case ParamCustomerID:
		customer := command.Customer
		if customer == (UserID{}) {
			return command.mayOmit(p)
		}
		return customer.Valid() && customer.IsCustomer() && (c == nil || c.Has(customer.City))
	case ParamEventID, ParamNewEventID, ParamOldEventID:
		id := command.event(p).ID
		return id.Valid() && (c == nil || c.Has(id.City))
	case ParamEventType, ParamNewEventType, ParamOldEventType:
		key := command.event(p)
		return key.ValidType() || key.SameType(EventKey{}) && command.mayOmit(p)
	case ParamCapacity:
		return command.Capacity >= 1 && command.Capacity <= MaxCapacity || command.keepsCapacity()
	case ParamBookings:
		return command.Bookings.Valid()
	case ParamLimit:
		return command.Limit >= 1 && command.Limit <= MaxPage
	case ParamAfter, ParamIfMatch, ParamIfNoneMatch:
		return true
	case ParamSeconds:
		return command.Seconds >= 1 && command.Seconds <= command.longestHold()
	case ParamLabel:
		return validText(command.Label, MaxTitleCharacters, "")
	case ParamTo:
		return !command.hasTarget() || command.canMoveTo()
	}
	return c.acceptsOrderValue(command, p)
}

func (c *Command) mayOmit(p Parameter) bool { return c.Op.description().Optional.Has(p) }

// canMoveTo reports whether a removal can name its target.
func (c *Command) canMoveTo() bool {
	isCursor := c.To.place != Place{}
	return c.To.Valid() && !isCursor && c.To.ID.City == c.Event.ID.City && c.Bookings == Rebook
}

// keepsCapacity reports whether an addEvent changes details only.
func (c *Command) keepsCapacity() bool {
	return c.Capacity == 0 && c.Patch != nil && c.Patch.parameters() != 0
}

// appendValue appends the canonical text of a parameter, or nothing for one that is absent or a
// malformed identifier. It handles neither details nor labels, so the text needs no escaping.
func (c *Command) appendValue(dst []byte, p Parameter) []byte {
	switch p {
	case ParamCustomerID:
		if c.Customer.Valid() {
			return c.Customer.AppendText(dst)
		}
	case ParamEventID, ParamNewEventID, ParamOldEventID:
		if c.event(p).ID.Valid() {
			return c.event(p).ID.AppendText(dst)
		}
	case ParamEventType, ParamNewEventType, ParamOldEventType:
		if c.event(p).ValidType() {
			return append(dst, c.event(p).TypeString()...)
		}
	case ParamTo:
		if c.To.Valid() {
			return c.To.AppendText(dst)
		}
	case ParamCapacity:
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
		if c.If.Absent {
			return append(dst, '*')
		}
	case ParamSeconds:
		if c.Seconds != 0 {
			return strconv.AppendUint(dst, uint64(c.Seconds), 10)
		}
	default:
		return c.appendOrderValue(dst, p)
	}
	return dst
}

// AppendMembers appends parameters as members of a JSON object, each after a comma. It leaves out
// what is absent, and malformed identifiers. A detail that is cleared is null. The city logs of level 1
// have these bytes, so they must never change.
func (c *Command) AppendMembers(dst []byte, set ParameterSet) []byte {
	if !c.asksForPlaces() { // writing a member only to take it back takes long
		set &^= placeParameters
	}

	for p := range set.All() {
		if p.isDetail() {
			dst = c.Patch.appendMember(dst, p)
			continue
		}
		if p == ParamLabel {
			dst = appendTextMember(dst, p.String(), c.Label)
			continue
		}
		if p == ParamName {
			dst = appendTextMember(dst, p.String(), c.plan().Name)
			continue
		}

		member := len(dst)
		dst = append(dst, `,"`...)
		dst = append(dst, p.String()...)
		dst = append(dst, `":`...)
		quoted := !p.IsNumber() && !p.IsValue()
		if quoted {
			dst = append(dst, '"')
		}

		value := len(dst)
		dst = c.appendValue(dst, p)

		switch {
		case len(dst) == value:
			dst = dst[:member]
		case quoted:
			dst = append(dst, '"')
		}
	}
	return dst
}
