package client

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems"
	"dems/internal/field"
)

// changeBody is a change in JSON, without the details of addEvent and removeEvent. A parameter needs a member here
// only if it is frequent, or if its JSON is not that of its field: takeParameters reads the others.
type changeBody struct {
	ID          dems.Position  `json:"id"`
	Time        time.Time      `json:"time"`
	Op          string         `json:"op"`
	By          dems.UserID    `json:"by"`
	Key         string         `json:"key"`
	Customer    dems.UserID    `json:"customerID"`
	EventID     dems.EventID   `json:"eventID"`
	EventType   typeName       `json:"eventType"`
	NewID       dems.EventID   `json:"newEventID"`
	NewType     typeName       `json:"newEventType"`
	OldID       dems.EventID   `json:"oldEventID"`
	OldType     typeName       `json:"oldEventType"`
	Seconds     uint32         `json:"seconds"`
	IfMatch     string         `json:"ifMatch"`
	IfNoneMatch string         `json:"ifNoneMatch"`
	Outcome     dems.Outcome   `json:"outcome"`
	Revision    uint64         `json:"revision"`
	Position    uint32         `json:"position"`
	Expires     time.Time      `json:"expires"`
	To          dems.EventKey  `json:"to"`
	Before      *formerBody    `json:"before"`
	Holders     []dems.UserID  `json:"holders"`
	Affected    []affectedBody `json:"affected"`
	Effects     []effectBody   `json:"effects"`

	dems.Party
	Items       []itemBody  `json:"items"`
	HoldSeconds uint32      `json:"holdSeconds"`
	State       heldState   `json:"state"`
	CheckedIn   time.Time   `json:"checkedIn"`
	Order       *orderBody  `json:"order"`
	Orders      []orderBody `json:"orders"`
	Dropped     []itemBody  `json:"dropped"`

	Place    string      `json:"place"`
	Again    bool        `json:"again"`
	Inside   uint32      `json:"count"`
	Replaced *ticketBody `json:"replaced"`

	FormerPlaces dems.PlaceList `json:"formerPlaces"`
	Exchanged    *ticketBody    `json:"exchanged"`

	Other otherMembers `json:",embed"`
}

// formerBody has the dates, the times and the venue that an event had before a change.
type formerBody struct {
	dems.Details
	Other otherMembers `json:",embed"`
}

type affectedBody struct {
	Customer dems.UserID  `json:"customerID"`
	Outcome  dems.Outcome `json:"outcome"`
	ID       dems.EventID `json:"eventID"`
	Type     typeName     `json:"eventType"` // if the removed event had another
	dems.Party
	Tickets  *[]uint64      `json:"tickets"`
	Cause    dems.Cause     `json:"cause"`
	Revision uint64         `json:"revision"`
	Former   dems.PlaceList `json:"formerPlaces"`
	Other    otherMembers   `json:",embed"`
}

type effectBody struct {
	Customer dems.UserID  `json:"customerID"`
	ID       dems.EventID `json:"eventID"`
	Type     typeName     `json:"eventType"`
	Outcome  dems.Outcome `json:"outcome"`
	Reason   dems.Reason  `json:"reason"`
	Expires  time.Time    `json:"expires"`
	dems.Party
	Other otherMembers `json:",embed"`
}

// ParseChange reads a change in JSON, as the feed and webhooks have it. It leaves out what this version does not
// know; ReadChange returns that, too. For an unknown operation Op is 0, and Timed carries the name, so that Name
// returns it.
func ParseChange(data []byte) (dems.Change, error) {
	change, _, err := ReadChange(data)
	return change, err
}

// ReadChange is ParseChange that also returns the unknown operation, values and members of the change.
func ReadChange(data []byte) (dems.Change, Unknown, error) {
	var body changeBody
	unknown, err := decode(data, &body, newValues)
	if err != nil {
		return dems.Change{}, nil, err
	}

	// A reader's place is made of the ID and the time, so no version changes them.
	for _, pointer := range []string{"/id", "/time"} {
		if text, found := unknown[pointer]; found {
			return dems.Change{}, nil, fmt.Errorf("a change has the %s %.80q", pointer[1:], text)
		}
	}
	if body.Op == "" {
		return dems.Change{}, nil, errors.New("a change names no operation")
	}

	change := body.change()
	change.If = dems.Precondition{Exists: body.IfMatch == "*", Absent: body.IfNoneMatch == "*"}
	change.If.Revision, _ = strconv.ParseUint(body.IfMatch, 10, 64) // 0 for a star, and if there is none

	change.Op, _ = dems.ParseOp(body.Op)
	if change.Op == 0 {
		change.Timed = dems.Timed(body.Op)
	}
	if !slices.Contains([]dems.Timed{"", dems.ExpireHold, dems.CloseSales, dems.OpenSales}, change.Timed) {
		name, _ := jsontext.AppendQuote(nil, body.Op) // the decoder has refused invalid UTF-8
		unknown.add("/op", name)
	}

	if len(body.Other) > 0 {
		change.Command = takeParameters(body.Other, change.Command)
	}
	switch change.Op {
	case dems.AddEvent:
		change.Patch = takePatch(body.Other)
	case dems.PutPlan, dems.RemovePlan:
		change.Plan = takePlan(body.Other, &unknown)
	case dems.ReseatTicket:
		change.Place = body.Place
	case dems.RemoveEvent:
		takeMember(body.Other, "title", &change.Title)
		takeMember(body.Other, "date", &change.Date)
	}
	body.addOtherMembers(&unknown)
	return change, unknown, nil
}

func (b *changeBody) addOtherMembers(unknown *Unknown) {
	unknown.addMembers("", b.Other)
	if b.Before != nil {
		unknown.addMembers("/before", b.Before.Other)
	}
	for i, a := range b.Affected {
		if len(a.Other) > 0 {
			unknown.addMembers(jsontext.Pointer("/affected/"+strconv.Itoa(i)), a.Other)
		}
	}
	for i, e := range b.Effects {
		if len(e.Other) > 0 {
			unknown.addMembers(jsontext.Pointer("/effects/"+strconv.Itoa(i)), e.Other)
		}
	}

	if b.Order != nil {
		b.Order.addOtherMembers(unknown, "/order")
	}
	if b.Replaced != nil {
		b.Replaced.addOtherMembers(unknown, "/replaced")
	}
	if b.Exchanged != nil {
		b.Exchanged.addOtherMembers(unknown, "/exchanged")
	}
	addOtherMembersOfAll(unknown, "/orders", b.Orders)
	addOtherMembersOfAll(unknown, "/items", b.Items)
	addOtherMembersOfAll(unknown, "/dropped", b.Dropped)
}

// change returns the members that need no parsing.
func (b *changeBody) change() dems.Change {
	c := dems.Change{
		ID: b.ID, Outcome: b.Outcome, Revision: b.Revision, Position: b.Position, Expires: b.Expires,
		Command: dems.Command{
			Time: b.Time, By: b.By, Key: b.Key, Customer: b.Customer,
			Seconds: cmp.Or(b.Seconds, b.HoldSeconds),
			Event:   b.EventType.key(b.EventID), OldEvent: b.OldType.key(b.OldID),
			To: b.To, Party: b.Party, OnlyHeld: bool(b.State),
		},
		CheckedIn: b.CheckedIn, Again: b.Again, Inside: b.Inside, FormerPlaces: b.FormerPlaces,
		Orders: convert(b.Orders, (*orderBody).order), Dropped: convert(b.Dropped, (*itemBody).item),
	}
	if b.NewType != "" || b.NewID != (dems.EventID{}) {
		c.Event = b.NewType.key(b.NewID)
	}

	if b.Place != "" {
		c.Places = dems.NewPlaceList(b.Place)
	}
	if b.Replaced != nil {
		c.Replaced = new(b.Replaced.ticket())
	}
	if b.Exchanged != nil {
		c.Exchanged = new(b.Exchanged.ticket())
	}
	if len(b.Items) > 0 {
		c.Items = new(convert(b.Items, (*itemBody).item))
	}
	if b.Order != nil && len(c.Orders) == 0 {
		c.Orders = append(c.Orders, b.Order.order())
	}

	if b.Before != nil {
		c.Before = &b.Before.Details
	}
	if len(b.Holders) > 0 {
		c.Holders = b.Holders
	}

	for _, a := range b.Affected {
		affected := dems.Affected{
			Customer: a.Customer, Outcome: a.Outcome, Party: a.Party,
			Tickets: a.Tickets, Cause: a.Cause, Revision: a.Revision, FormerPlaces: a.Former,
		}
		if a.Outcome == dems.Rebooked {
			affected.Event = cmp.Or(a.Type, b.EventType).key(a.ID)
		}
		c.Affected = append(c.Affected, affected)
	}
	for _, e := range b.Effects {
		c.Effects = append(c.Effects, dems.SeatEffect{
			Customer: e.Customer, Event: e.Type.key(e.ID), Outcome: e.Outcome,
			Reason: e.Reason, Expires: e.Expires, Party: e.Party,
		})
	}
	return c
}

// takeMember removes a member from the others, if it can read it.
func takeMember(members otherMembers, name string, target any) {
	if value, found := members[name]; found && json.Unmarshal(value, target) == nil {
		delete(members, name)
	}
}

// takeParameters moves the parameters of writes from the members of a change to its command, but for details and plans.
func takeParameters(members otherMembers, command dems.Command) dems.Command {
	var shown dems.ParameterSet
	for _, op := range dems.Ops() {
		if op.Mutates() {
			shown |= op.LoggedParameters()
		}
	}

	for p := range (shown &^ field.Parameters &^ dems.PutPlan.Parameters()).All() {
		takeMember(members, p.String(), command.Field(p))
	}
	return command
}

// takePatch removes the details that it can read from the members of addEvent, null ones included. It returns nil
// if there are none.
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

// ParseExportLine reads a line of an export. It leaves out what this version does not know; ReadExportLine
// returns that, too.
func ParseExportLine(data []byte) (dems.ExportLine, error) {
	line, err := ReadExportLine(data)
	return line.ExportLine, err
}

// ExportedLine is a line of an export with all that a newer cluster has put into it.
type ExportedLine struct {
	dems.ExportLine
	JSON    []byte  // as it came, without the line break
	Unknown Unknown // an unknown kind, and unknown values and members
}

// ReadExportLine reads a line of an export. The result's JSON is a part of data.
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
		Op       string          `json:"op"` // follows from the kind

		dems.Party
		Tickets   []ticketBody `json:"tickets"`
		CheckedIn uint32       `json:"checkedIn"`
		Outside   uint32       `json:"outside"`

		Other otherMembers `json:",embed"`
	}
	unknown, err := decode(data, &body, newValues)
	if err != nil {
		return ExportedLine{}, err
	}

	var plan *dems.Plan
	if body.Kind == dems.ExportPlan {
		plan = takePlan(body.Other, &unknown)
	}
	unknown.addMembers("", body.Other)
	addOtherMembersOfAll(&unknown, "/tickets", body.Tickets)
	if body.Kind != "" && body.Kind.Op() == 0 {
		kind, _ := jsontext.AppendQuote(nil, body.Kind) // the decoder has refused invalid UTF-8
		unknown.add("/kind", kind)
	}

	line := dems.ExportLine{
		Kind: body.Kind, Customer: body.Customer, Expires: body.Expires, Offer: body.Offer, Position: body.Position,
		Label: body.Label, Party: body.Party, Plan: plan,
		Event: dems.EventView{
			Key: body.Type.key(body.ID), Capacity: body.Capacity, Booked: body.Booked, Held: body.Held,
			Waiting: body.Waiting, Revision: body.Revision, CheckedIn: body.CheckedIn, Outside: body.Outside,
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
