package dems

import (
	"cmp"
	"iter"
	"math/bits"
	"strconv"

	"dems/internal/feature"
	"dems/internal/field"
	"dems/internal/seating"
)

// Parameter identifies a parameter of an operation.
type Parameter uint8

// The parameters. Log entries and city logs store them in this order, so append new ones and never reorder them. Event
// details after the first eight are not in this list, and are numbered from 63.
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
	ParamPlace
	ParamExchange
	ParamFromOrder
	ParamDrawing
	ParamVersion
	ParamOverLimit
	ParamScannedAt
	ParamCheckedIn
	ParamSeatTypes // ticketTypes, with one type for each seat; ParamTicketTypes is the event's list of the same name
	ParamTicketType
	ParamPassedAt
	ParamUnlistedTypes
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

	ParamTicketTypes Parameter = field.LaterParameter + field.TicketTypes - field.First
)

const (
	// PreconditionParameters contains the parameters of a Precondition.
	PreconditionParameters ParameterSet = 1<<ParamIfMatch | 1<<ParamIfNoneMatch

	// typeParameters are the parameters that contain an event type.
	typeParameters ParameterSet = 1<<ParamEventType | 1<<ParamNewEventType | 1<<ParamOldEventType | 1<<ParamTo
	// partyParameters are the fields of a Party.
	partyParameters ParameterSet = 1<<ParamSeats | 1<<ParamCategory | 1<<ParamOrderID | 1<<ParamTicket | placeParameters |
		1<<ParamSeatTypes
	// placeParameters say where a party sits.
	placeParameters ParameterSet = 1<<ParamPlaces | 1<<ParamApart
	// planParameters are the fields of a Plan.
	planParameters ParameterSet = 1<<ParamPlanID | 1<<ParamName | 1<<ParamRows | 1<<ParamDrawing
)

// parameterDescription is a row of the parameters table. Together with the type of the parameter's field in Command, it
// determines how a value is parsed, checked and written.
//
// For the usual types, a row needs only the following besides its name and advice:
//
//	Type    Set in the row       Accepted values
//	uint32  json: asNumber, max  a number from 1 to max
//	uint64  json: asNumber       any number from 1 up
//	bool    json: asValue        true or false
//	string  valid                a word that valid accepts; it must need no escaping in JSON or a URL
//	string  json: asText, max    one line of up to max characters (at most 200); only in a request body
//	string  also stored          either kind of string, converted to its canonical spelling
//	UserID  code: InvalidUserID  a customer's ID
type parameterDescription struct {
	name     string // in paths, queries, bodies and logs
	json     notation
	fallback string // the default, which is parsed if the request's text is empty

	max      int                 // the largest uint32, or the most characters of a string that is written asText
	valid    func(string) bool   // validates a string; if nil, any one line of up to max characters is valid
	stored   func(string) string // converts a string to its canonical spelling
	nonEmpty bool                // a request can omit the string, but must not send an empty one

	extends feature.Feature // the feature that a command requires if Command.Extensions reports the parameter
	code    Code            // the error code for an invalid value; if zero, MalformedRequest
	advice  string          // the message for MalformedRequest, whose default advice mentions no parameter
}

// notation specifies how a parameter's value is written in JSON.
type notation uint8

const (
	asWord   notation = iota // a string that needs no escaping, so it can also appear in a URL
	asText                   // any string
	asNumber                 // a whole number
	asValue                  // a list, an object, or true or false
)

type parameterTable [field.LaterParameter + field.Later]parameterDescription

// parameters is the table of parameters. docs/internals/adding-an-operation.md shows how to extend it.
var parameters = withDetails(parameterTable{
	0:                 {name: "unknown"},
	ParamCustomerID:   {name: "customerID", code: InvalidUserID, extends: feature.CheckedHolders},
	ParamEventID:      {name: "eventID", code: InvalidEventID},
	ParamEventType:    {name: "eventType", code: InvalidEventType},
	ParamNewEventID:   {name: "newEventID", code: InvalidEventID},
	ParamNewEventType: {name: "newEventType", code: InvalidEventType},
	ParamOldEventID:   {name: "oldEventID", code: InvalidEventID},
	ParamOldEventType: {name: "oldEventType", code: InvalidEventType},
	ParamCapacity:     {name: "capacity", json: asNumber, max: MaxCapacity, code: InvalidCapacity, extends: feature.StatedCapacity},
	ParamBookings:     {name: "bookings", advice: "bookings must be rebook, cancel, refuse or archive."},
	ParamLimit:        {name: "limit", json: asNumber, fallback: strconv.Itoa(DefaultPage), advice: wrongLimit},
	ParamAfter:        {name: "after", advice: wrongAfter},
	ParamIfMatch:      {name: "ifMatch", extends: feature.BoxOffice, advice: wrongIfMatch},
	ParamIfNoneMatch:  {name: "ifNoneMatch", extends: feature.BoxOffice, advice: wrongIfNoneMatch},
	ParamSeconds:      {name: "seconds", json: asNumber, fallback: strconv.Itoa(DefaultHoldSeconds), advice: wrongSeconds},
	ParamLabel:        {name: "label", json: asText, max: MaxTitleCharacters, advice: wrongLabel},
	ParamTo:           {name: "to", extends: feature.Catalogue, advice: wrongTo},
	ParamOrderID:      {name: "orderID", valid: ValidOrderID, nonEmpty: true, advice: wrongOrderID},
	ParamItems:        {name: "items", json: asValue, advice: wrongItems},
	ParamHoldSeconds:  {name: "holdSeconds", json: asNumber, advice: wrongHoldSeconds},
	ParamSeats:        {name: "seats", json: asNumber, max: MaxSeats, extends: feature.Orders, advice: wrongSeats},
	ParamCategory:     {name: "category", valid: ValidCategory, stored: lowered, extends: feature.Orders, advice: wrongCategory},
	ParamState:        {name: "state", extends: feature.Orders, advice: wrongState},
	ParamTicket:       {name: "ticket", json: asNumber, extends: feature.Tickets, advice: wrongTicket},
	ParamCode:         {name: "code", advice: wrongCode},
	ParamAll:          {name: "all", json: asValue, advice: "all must be true or false."},
	ParamPlaces:       {name: "places", json: asValue, extends: feature.Seating, advice: wrongPlaces},
	ParamApart:        {name: "apart", json: asValue, extends: feature.Seating, advice: wrongApart},
	ParamPlanID:       {name: "planID", advice: wrongPlanID},
	ParamName:         {name: "name", json: asText, max: MaxTitleCharacters, advice: wrongName},
	ParamRows:         {name: "rows", json: asValue, advice: wrongRows},
	ParamPlace:        {name: "place", json: asText, valid: seating.ValidName, stored: canonicalPlace, advice: wrongPlace},
	ParamExchange:     {name: "exchange", json: asValue, advice: "exchange must be true or false."},
	ParamFromOrder:    {name: "fromOrder", json: asValue, extends: feature.Ushering, advice: wrongFromOrder},
	ParamDrawing:      {name: "drawing", json: asValue, extends: feature.Drawings, advice: wrongDrawing},
	ParamVersion:      {name: "version", json: asNumber, extends: feature.Seasons, advice: wrongVersion},
	ParamOverLimit:    {name: "overLimit", json: asValue, extends: feature.OverLimit, advice: "overLimit must be true or false."},
	ParamScannedAt:    {name: "scannedAt", extends: feature.LateScans, advice: wrongScannedAt},
	ParamCheckedIn:    {name: "checkedIn", extends: feature.LateScans, advice: wrongCheckedIn},
	ParamSeatTypes:    {name: "ticketTypes", json: asValue, extends: feature.WaitingTypes, advice: wrongTicketTypes},
	ParamTicketType:   {name: "ticketType", json: asText, max: MaxTicketTypeCharacters, advice: wrongTicketType},
	ParamPassedAt:     {name: "passedAt", extends: feature.OrderedScans, advice: wrongPassedAt},

	ParamUnlistedTypes: {name: "unlistedTypes", json: asValue, extends: feature.UnlistedTypes, advice: "unlistedTypes must be true or false."},
})

// withDetails returns table with a row added for each event detail in field.Table.
func withDetails(table parameterTable) parameterTable {
	for _, row := range field.Table {
		detail := parameterDescription{name: row.Name, json: asText, advice: row.Advice()}
		switch row.Kind {
		case field.Number:
			detail.json = asNumber
		case field.Quotas, field.Switch, field.Places, field.Names:
			detail.json = asValue
		}
		table[row.Parameter] = detail
	}
	return table
}

const (
	wrongIfMatch     = `If-Match (ifMatch) must be either * or one revision in quotes, such as "7".`
	wrongIfNoneMatch = "If-None-Match (ifNoneMatch) can only be *."
	wrongSeconds     = "seconds must be a whole number from 1 to 3600, or up to 1209600 for shops and managers."
	wrongLabel       = "label must be text of at most 200 characters, without line breaks or other control characters."
	wrongTo          = "The to parameter must be the type and ID of an event in the same city, such as seminar/TORM110519. " +
		"It can only be used with bookings=rebook."
	wrongOrderID     = "orderID must be 1 to 64 characters from A-Z a-z 0-9 . _ - : | and must not consist only of dots."
	wrongHoldSeconds = "holdSeconds must be a whole number from 1 to 3600, or up to 1209600 for shops and managers. " +
		"To book the order, omit it."
	wrongSeats    = "seats must be a whole number from 1 to 100."
	wrongCategory = "category must be 1 to 64 characters from a-z 0-9 . _ -"
	wrongState    = "state must be either held or omitted."
	wrongTicket   = "ticket must be a ticket number, such as 812."
	wrongCode     = "Send exactly one of these fields: code (the 26-character ticket code), ticket (the ticket number) or all " +
		"(to check everybody out). Only managers can use ticket and all."

	wrongPlaces = `places must be a list with a different seat number for each seat, such as ["Stalls/A/7","Stalls/A/5"].`
	wrongPlace  = "place must be a single seat number, such as Stalls/A/7."
	wrongApart  = "apart must be true or false."
	wrongPlanID = "planID must be one of the cluster's cities, a colon and a name, such as TOR:main. " +
		"The name must be 1 to 64 characters from a-z 0-9 . _ -"
	wrongName = "name must be text of at most 200 characters, without line breaks or other control characters."
	wrongRank = "rank must be a whole number from 1 to 100000."
	wrongRows = "rows must be a list of at most 1 MiB in total, such as " +
		`[{"section":"Stalls","row":"A","category":"stalls","places":"1-16","rank":1}].`

	wrongFromOrder = `fromOrder must identify another order, such as {"customerID":"TORC:guest-7","orderID":"cart"}.`
	wrongVersion   = "version must be the value of version from the event's guest list."
	wrongScannedAt = "scannedAt must be a time in RFC 3339 format, such as 2027-03-05T19:02:07.250Z."
	wrongCheckedIn = "checkedIn must be the time of the ticket's check-in in RFC 3339 format, such as " +
		"2027-03-05T19:02:07.250Z. It cannot be used with all."
	wrongPassedAt = "passedAt must be a time in RFC 3339 format, such as 2027-03-05T19:02:07.250Z. It cannot be used with all."
)

func (p Parameter) description() *parameterDescription {
	if int(p) >= len(parameters) || parameters[p].name == "" {
		return &parameters[0]
	}
	return &parameters[p]
}

// String returns the name that requests and logs use, for example eventID.
func (p Parameter) String() string { return p.description().name }

// IsNumber reports whether the parameter is a number in JSON.
func (p Parameter) IsNumber() bool { return p.description().json == asNumber }

// IsValue reports whether the parameter is a list, an object or a Boolean in JSON. A Request stores such a parameter as
// JSON text. All other parameters are either numbers or strings.
func (p Parameter) IsValue() bool { return p.description().json == asValue }

// refusal returns the error code for an invalid value of p.
func (p Parameter) refusal() Code { return cmp.Or(p.description().code, MalformedRequest) }

// isDetail reports whether the parameter is a field of Details.
func (p Parameter) isDetail() bool { return allDetails.Has(p) && int(p) < len(parameters) }

// ParameterSet is a set of parameters. Its last bit represents all event details after the first eight, so a set
// contains either all of those or none.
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

// With returns the set with p added.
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

// fields returns pointers to the fields of r and c that hold p. value is nil for an event detail, which is in c.Patch.
// This switch cannot be part of the parameters table: calling an accessor stored there would make every Command escape
// to the heap.
func (p Parameter) fields(r *Request, c *Command) (text *string, value any) {
	switch p {
	case ParamCustomerID:
		return &r.CustomerID, &c.Customer
	case ParamEventID:
		return &r.EventID, &c.Event.ID
	case ParamEventType:
		return &r.EventType, &c.Event
	case ParamNewEventID:
		return &r.NewEventID, &c.Event.ID
	case ParamNewEventType:
		return &r.NewEventType, &c.Event
	case ParamOldEventID:
		return &r.OldEventID, &c.OldEvent.ID
	case ParamOldEventType:
		return &r.OldEventType, &c.OldEvent
	case ParamCapacity:
		return &r.Capacity, &c.Capacity
	case ParamBookings:
		return &r.Bookings, &c.Bookings
	case ParamLimit:
		return &r.Limit, &c.Limit
	case ParamAfter:
		return &r.After, &c.After
	case ParamTitle:
		return &r.Title, nil
	case ParamVenue:
		return &r.Venue, nil
	case ParamDescription:
		return &r.Description, nil
	case ParamStartTime:
		return &r.StartTime, nil
	case ParamEndTime:
		return &r.EndTime, nil
	case ParamOpens:
		return &r.Opens, nil
	case ParamCloses:
		return &r.Closes, nil
	case ParamOfferSeconds:
		return &r.OfferSeconds, nil
	case ParamIfMatch:
		return &r.IfMatch, &c.If
	case ParamIfNoneMatch:
		return &r.IfNoneMatch, &c.If
	case ParamSeconds:
		return &r.Seconds, &c.Seconds
	case ParamLabel:
		return &r.Label, &c.Label
	case ParamTo:
		return &r.To, &c.To
	case ParamOrderID:
		return &r.OrderID, &c.OrderID
	case ParamItems:
		return &r.Items, &c.Items
	case ParamHoldSeconds:
		return &r.HoldSeconds, &c.Seconds
	case ParamSeats:
		return &r.Seats, &c.Seats
	case ParamCategory:
		return &r.Category, &c.Category
	case ParamState:
		return &r.State, &c.OnlyHeld
	case ParamTicket:
		return &r.Ticket, &c.Ticket
	case ParamCode:
		return &r.Code, &c.Code
	case ParamAll:
		return &r.All, &c.All
	case ParamPlaces:
		return &r.Places, &c.Places
	case ParamApart:
		return &r.Apart, &c.Apart
	case ParamPlanID:
		return &r.PlanID, &c.Plan
	case ParamName:
		return &r.Name, &c.Plan
	case ParamRows:
		return &r.Rows, &c.Plan
	case ParamDrawing:
		return &r.Drawing, &c.Plan
	case ParamPlace:
		return &r.Place, &c.Place
	case ParamExchange:
		return &r.Exchange, &c.Exchange
	case ParamFromOrder:
		return &r.FromOrder, &c.FromOrder
	case ParamVersion:
		return &r.Version, &c.Version
	case ParamOverLimit:
		return &r.OverLimit, &c.OverLimit
	case ParamUnlistedTypes:
		return &r.UnlistedTypes, &c.UnlistedTypes
	case ParamScannedAt:
		return &r.ScannedAt, &c.ScannedAt
	case ParamCheckedIn:
		return &r.CheckedIn, &c.ScannedAt
	case ParamPassedAt:
		return &r.PassedAt, &c.PassedAt
	case ParamSeatTypes:
		return &r.SeatTypes, &c.TicketTypes
	case ParamTicketType:
		return &r.TicketType, &c.Retyping
	}

	if !p.isDetail() {
		return nil, nil
	}
	return &r.later[p-field.LaterParameter].text, nil
}

// Placeholders for callers of Parameter.fields that have only a Command or only a Request. Nothing reads or writes
// them.
var (
	noRequest Request
	noCommand Command
)

// Field returns a pointer to the field that holds p. Some parameters, such as those of a seating plan, share a field.
// It returns nil if there is no such parameter, or if p is an event detail. For details, use Details.Field.
func (c *Command) Field(p Parameter) any {
	_, value := p.fields(&noRequest, c)
	return value
}

// Field returns the field that holds a parameter. It panics if there is no such parameter.
func (r *Request) Field(p Parameter) *string {
	text, _ := p.fields(r, &noCommand)
	if text == nil {
		panic("dems: Parameter.fields lacks the parameter " + p.String())
	}
	return text
}

// Give sets p to text and marks it as sent by the client, even if text is empty. It panics if there is no such
// parameter.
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

// LoggedParameters returns the parameters that appear in logs. It excludes ticket codes, and a seating plan's rows and
// drawing.
func (o Op) LoggedParameters() ParameterSet {
	return o.Parameters() &^ (1<<ParamCode | 1<<ParamRows | 1<<ParamDrawing)
}
