package client

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"dems"
	"dems/internal/field"
)

// changeBody decodes a change. Most JSON fields go directly into change, where Change.Member and Command.Field locate
// them. Those whose meaning depends on other fields are kept here until the complete method converts them.
type changeBody struct {
	change dems.Change

	op, ifMatch, ifNoneMatch string
	eventType, oldType       typeName
	affected                 []affectedBody // converting these requires eventType

	other   otherMembers // JSON fields that depend on the operation, or are unknown
	unknown Unknown      // the unknown fields of nested objects
}

// writtenParameters maps JSON names to the parameters of all writes, except for event details and the fields of a
// seating plan, which takePatch and takePlan decode.
var writtenParameters = func() map[string]dems.Parameter {
	named := map[string]dems.Parameter{}
	for _, op := range dems.Ops() {
		for p := range (op.LoggedParameters() &^ field.Parameters &^ dems.PutPlan.Parameters()).All() {
			if op.Mutates() {
				named[p.String()] = p
			}
		}
	}
	return named
}()

// field returns a pointer to decode the JSON field name into. It returns nil if name is unknown, or if its meaning
// depends on the operation, which may not have been read yet.
func (b *changeBody) field(name string) any {
	switch name {
	case "id":
		return &b.change.ID
	case "time":
		return &b.change.Time
	case "op":
		return &b.op
	case "by":
		return &b.change.By
	case "key":
		return &b.change.Key
	case "eventType", "newEventType":
		return &b.eventType
	case "oldEventType":
		return &b.oldType
	case "ifMatch":
		return &b.ifMatch
	case "ifNoneMatch":
		return &b.ifNoneMatch
	case "state":
		return (*heldState)(&b.change.OnlyHeld)
	case "checkedIn": // the result, not the parameter of the same name
		return &b.change.CheckedIn
	case "ticketType": // the result, which every operation on a ticket has
		return &b.change.TicketType
	case "title", "date", "place", "ticketTypes":
		return nil
	}

	if p, found := writtenParameters[name]; found {
		return b.change.Field(p)
	}
	return b.change.Member(name)
}

// UnmarshalJSONFrom decodes the JSON fields in any order.
func (b *changeBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	token, err := decoder.ReadToken()
	if err == nil && token.Kind() != '{' {
		return errors.New("a change must be a JSON object")
	}

	for err == nil {
		token, err = decoder.ReadToken()
		if err != nil || token.Kind() == '}' {
			break
		}
		err = b.readMember(decoder, token.String())
	}
	return err
}

func (b *changeBody) readMember(decoder *jsontext.Decoder, name string) (err error) {
	switch field := b.field(name).(type) {
	case nil:
		var value jsontext.Value
		value, err = decoder.ReadValue()
		if b.other == nil {
			b.other = otherMembers{}
		}
		b.other[name] = value.Clone()
	case **dems.Details:
		*field, err = readObject(decoder, &b.unknown, name, func(former *formerBody) dems.Details { return former.Details })
	case **dems.Ticket:
		*field, err = readObject(decoder, &b.unknown, name, (*ticketBody).ticket)
	case **dems.Archived:
		*field, err = readObject(decoder, &b.unknown, name, (*archivedBody).archived)
	case *[]dems.Order:
		return b.readOrders(decoder, name)
	case **[]dems.Item:
		*field = new([]dems.Item)
		**field, err = readList(decoder, &b.unknown, name, (*itemBody).item)
		if **field == nil {
			*field = nil
		}
	case *[]dems.Item:
		*field, err = readList(decoder, &b.unknown, name, (*itemBody).item)
	case *[]dems.SeatEffect:
		*field, err = readList(decoder, &b.unknown, name, (*effectBody).effect)
	case *[]dems.Regrouped:
		*field, err = readList(decoder, &b.unknown, name, func(r *regroupedBody) dems.Regrouped { return r.Regrouped })
	case *[]dems.Affected:
		err = json.UnmarshalDecode(decoder, &b.affected)
		addOtherMembersOfAll(&b.unknown, "/affected", b.affected)
	default:
		err = json.UnmarshalDecode(decoder, field)
	}
	return err
}

// readOrders decodes the JSON field orders or order. If a change has both, order repeats the first element of orders.
func (b *changeBody) readOrders(decoder *jsontext.Decoder, name string) (err error) {
	if name == "orders" {
		b.change.Orders, err = readList(decoder, &b.unknown, name, (*orderBody).order)
		return err
	}

	first, err := readObject(decoder, &b.unknown, name, (*orderBody).order)
	if first != nil && b.change.Orders == nil {
		b.change.Orders = []dems.Order{*first}
	}
	return err
}

// readObject decodes the value of the JSON field name into a B, and converts it by calling of. It adds the fields that
// B doesn't have to unknown. It returns nil for null.
func readObject[B extensible, T any](decoder *jsontext.Decoder, unknown *Unknown, name string, of func(*B) T) (*T, error) {
	var body *B
	if err := json.UnmarshalDecode(decoder, &body); err != nil || body == nil {
		return nil, err
	}

	(*body).addOtherMembers(unknown, jsontext.Pointer("/"+name))
	return new(of(body)), nil
}

// readList is readObject for a list.
func readList[B extensible, T any](decoder *jsontext.Decoder, unknown *Unknown, name string, of func(*B) T) ([]T, error) {
	var bodies []B
	err := json.UnmarshalDecode(decoder, &bodies)
	addOtherMembersOfAll(unknown, jsontext.Pointer("/"+name), bodies)
	return convert(bodies, of), err
}

// formerBody has the dates, the times and the venue that an event had before a change.
type formerBody struct {
	dems.Details
	leaf
}

type regroupedBody struct {
	dems.Regrouped
	leaf
}

type affectedBody struct {
	affectedMembers
	Type typeName `json:"eventType"` // set only if it differs from the removed event's type
	leaf
}

// affected converts b to a dems.Affected. removed is the removed event's type, which is the default for the new event.
func (b *affectedBody) affected(removed typeName) dems.Affected {
	affected := dems.Affected{
		Customer: b.Customer, Outcome: b.Outcome, Party: b.Party,
		Tickets: b.Tickets, Cause: b.Cause, Revision: b.Revision, FormerPlaces: b.FormerPlaces, Used: b.Used,
	}
	if b.Outcome == dems.Rebooked {
		affected.Event = cmp.Or(b.Type, removed).key(b.ID)
	}
	return affected
}

type archivedBody struct {
	dems.Archived
	Orders []shortenedBody `json:"orders"`
	Other  otherMembers    `json:",embed"`
}

type shortenedBody struct {
	dems.ShortenedOrder
	leaf
}

func (b *archivedBody) archived() dems.Archived {
	archived := b.Archived
	archived.Orders = convert(b.Orders, func(o *shortenedBody) dems.ShortenedOrder { return o.ShortenedOrder })
	return archived
}

func (b archivedBody) addOtherMembers(unknown *Unknown, at jsontext.Pointer) {
	unknown.addMembers(at, b.Other)
	addOtherMembersOfAll(unknown, at+"/orders", b.Orders)
}

type effectBody struct {
	effectMembers
	Type typeName `json:"eventType"`
	leaf
}

func (b *effectBody) effect() dems.SeatEffect {
	return dems.SeatEffect{
		Customer: b.Customer, Event: b.Type.key(b.ID), Outcome: b.Outcome, Reason: b.Reason, Expires: b.Expires, Party: b.Party,
	}
}

// ParseChange decodes a change from the JSON that the change feed and webhooks deliver. It drops anything that this
// version doesn't know. To get those parts too, use ReadChange. For an unknown operation, Op is 0 and Timed holds the
// operation's name, so that the Name method still returns it.
func ParseChange(data []byte) (dems.Change, error) {
	change, _, err := ReadChange(data)
	return change, err
}

// ReadChange is like ParseChange, but also returns any operation, values and fields that this version doesn't know.
func ReadChange(data []byte) (dems.Change, Unknown, error) {
	var body changeBody
	unknown, err := decode(data, &body, newValues)
	if err != nil {
		return dems.Change{}, nil, err
	}

	// Readers track their position by the ID and the time, so no version changes the format of these. An unreadable
	// value is therefore an error, and not something newer.
	for _, pointer := range []string{"/id", "/time"} {
		if text, found := unknown[pointer]; found {
			return dems.Change{}, nil, fmt.Errorf("a change has the %s %.80q", pointer[1:], text)
		}
	}
	if body.op == "" {
		return dems.Change{}, nil, errors.New("a change has no operation")
	}

	body.complete()
	if unknown == nil {
		return body.change, body.unknown, nil
	}
	maps.Copy(unknown, body.unknown)
	return body.change, unknown, nil
}

// complete fills in the parts of b.change that depend on several JSON fields.
func (b *changeBody) complete() {
	c := &b.change
	c.Op, _ = dems.ParseOp(b.op)
	if c.Op == 0 {
		c.Timed = dems.Timed(b.op)
	}
	if !slices.Contains([]dems.Timed{"", dems.ExpireHold, dems.CloseSales, dems.OpenSales, dems.ExtendOffer}, c.Timed) {
		name, _ := jsontext.AppendQuote(nil, b.op) // cannot fail: the decoder rejects invalid UTF-8
		b.unknown.add("/op", name)
	}

	c.Event, c.OldEvent = b.eventType.key(c.Event.ID), b.oldType.key(c.OldEvent.ID)
	c.Affected = convert(b.affected, func(a *affectedBody) dems.Affected { return a.affected(b.eventType) })
	c.If = dems.Precondition{Exists: b.ifMatch == "*", Absent: b.ifNoneMatch == "*"}
	if b.ifMatch != "" {
		c.If.Revision, _ = strconv.ParseUint(b.ifMatch, 10, 64) // 0 for a star
	}
	if len(c.Holders) == 0 {
		c.Holders = nil
	}

	switch takes := c.Op.Parameters().Has; {
	case takes(dems.ParamTitle):
		c.Patch = takePatch(b.other)
	case takes(dems.ParamPlanID):
		c.Plan = takePlan(b.other, &b.unknown)
	case c.Op == dems.RemoveEvent:
		takeMember(b.other, "title", &c.Title)
		takeMember(b.other, "date", &c.Date)
	case c.Op == dems.SetTicketType && c.Ticket != 0:
		c.Retyping = &dems.Retyping{TicketType: c.TicketType}
	}
	if b.other != nil {
		takeMember(b.other, "ticketTypes", &c.TicketTypes) // of the seats; takePatch has taken those of an event
		takeMember(b.other, "place", c.Member("place"))
	}
	b.unknown.addMembers("", b.other)
}

// takeMember decodes the JSON field name into target, and deletes it from members. A field that cannot be decoded stays
// in members, so that it is reported as unknown.
func takeMember(members otherMembers, name string, target any) {
	if value, found := members[name]; found && json.Unmarshal(value, target) == nil {
		delete(members, name)
	}
}

// takePatch moves the event details that it can decode from members into a patch, in which null clears a detail. It
// returns nil if there are none.
func takePatch(members otherMembers) *dems.Patch {
	var (
		details dems.Details
		named   []dems.Parameter
	)
	for p := range dems.ParameterSet(field.Parameters).All() {
		value, found := members[p.String()]
		if found && json.Unmarshal(fmt.Appendf(nil, `{"%s":%s}`, p, []byte(value)), &details) == nil {
			named = append(named, p)
			delete(members, p.String())
		}
	}
	return dems.NewPatch(details, named...)
}

// ParseExportLine decodes a line of an export. It drops anything that this version doesn't know. To get those parts
// too, use ReadExportLine.
func ParseExportLine(data []byte) (dems.ExportLine, error) {
	line, err := ReadExportLine(data)
	return line.ExportLine, err
}

// ExportedLine is a line of an export, including anything from a newer cluster that this version doesn't know.
type ExportedLine struct {
	dems.ExportLine
	JSON    []byte  // the line as received, without the line break
	Unknown Unknown // the kind, values and fields that this version doesn't know
}

// lineParty embeds Party one level deeper than Details in ReadExportLine's struct. Both have the JSON field
// ticketTypes, so they would conflict at the same depth. This way Details receives it, and ReadExportLine moves it to
// Party unless the line is an event.
type lineParty struct{ dems.Party }

// ReadExportLine decodes a line of an export. The result's JSON field shares memory with data.
func ReadExportLine(data []byte) (ExportedLine, error) {
	var body struct {
		dems.Details
		ID       dems.EventID    `json:"eventID"`
		Type     typeName        `json:"eventType"`
		Capacity uint32          `json:"capacity"`
		Booked   uint32          `json:"booked"`
		Held     uint32          `json:"held"`
		Waiting  uint32          `json:"waiting"`
		Revision uint64          `json:"revision"`
		Label    string          `json:"label"`
		Kind     dems.ExportKind `json:"kind"`
		Customer dems.UserID     `json:"customerID"`
		Expires  time.Time       `json:"expires"`
		Offer    bool            `json:"offer"`
		Position uint32          `json:"position"`
		Op       string          `json:"op"` // implied by Kind; declared so that it isn't reported as unknown

		lineParty
		Tickets   []ticketBody `json:"tickets"`
		CheckedIn uint32       `json:"checkedIn"`
		Outside   uint32       `json:"outside"`
		Follows   bool         `json:"capacityFollows"`

		Other otherMembers `json:",embed"`
	}
	unknown, err := decode(data, &body, newValues)
	if err != nil {
		return ExportedLine{}, err
	}

	if body.Kind != dems.ExportEvent {
		body.Party.TicketTypes, body.Details.TicketTypes = body.Details.TicketTypes, ""
	}

	var plan *dems.Plan
	if body.Kind == dems.ExportPlan {
		plan = takePlan(body.Other, &unknown)
	}
	unknown.addMembers("", body.Other)
	addOtherMembersOfAll(&unknown, "/tickets", body.Tickets)
	if body.Kind != "" && body.Kind.Op() == 0 {
		kind, _ := jsontext.AppendQuote(nil, body.Kind) // cannot fail: the decoder rejects invalid UTF-8
		unknown.add("/kind", kind)
	}

	line := dems.ExportLine{
		Kind: body.Kind, Customer: body.Customer, Expires: body.Expires, Offer: body.Offer, Position: body.Position,
		Label: body.Label, Party: body.Party, Plan: plan,
		Event: dems.EventView{
			Key: body.Type.key(body.ID), Capacity: body.Capacity, Booked: body.Booked, Held: body.Held,
			Waiting: body.Waiting, Revision: body.Revision, CheckedIn: body.CheckedIn, Outside: body.Outside,
			CapacityFollows: body.Follows,
		},
	}
	if body.OrderID != "" { // the revision is the order's
		line.Revision, line.Event.Revision = body.Revision, 0
	}
	if len(body.Tickets) > 0 {
		line.Tickets = new(convert(body.Tickets, (*ticketBody).ticket))
	}
	if body.Details != (dems.Details{}) {
		line.Event.Details = new(body.Details)
	}
	return ExportedLine{ExportLine: line, JSON: bytes.TrimSpace(data), Unknown: unknown}, nil
}
