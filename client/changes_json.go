package client

import (
	"strconv"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems"
	"dems/internal/field"
)

// changeBody is a change in JSON, without the details of addEvent.
type changeBody struct {
	ID          dems.Position       `json:"id"`
	Time        time.Time           `json:"time"`
	Op          string              `json:"op"`
	By          dems.UserID         `json:"by"`
	Key         string              `json:"key"`
	Customer    dems.UserID         `json:"customerID"`
	EventID     dems.EventID        `json:"eventID"`
	EventType   dems.EventType      `json:"eventType"`
	NewID       dems.EventID        `json:"newEventID"`
	NewType     dems.EventType      `json:"newEventType"`
	OldID       dems.EventID        `json:"oldEventID"`
	OldType     dems.EventType      `json:"oldEventType"`
	Capacity    uint32              `json:"capacity"`
	Bookings    dems.BookingPolicy  `json:"bookings"`
	Seconds     uint32              `json:"seconds"`
	IfMatch     string              `json:"ifMatch"`
	IfNoneMatch string              `json:"ifNoneMatch"`
	Outcome     dems.Outcome        `json:"outcome"`
	Revision    uint64              `json:"revision"`
	Position    uint32              `json:"position"`
	Expires     time.Time           `json:"expires"`
	Affected    []dems.AffectedBody `json:"affected"`
	Effects     []dems.EffectBody   `json:"effects"`
}

// ParseChange reads a change in JSON, as the feed and webhooks have it. It ignores members that it does not know.
func ParseChange(data []byte) (dems.Change, error) {
	var body changeBody
	err := json.Unmarshal(data, &body)
	if err != nil {
		return dems.Change{}, err
	}

	change := body.change()
	change.If = dems.Precondition{Exists: body.IfMatch == "*", Absent: body.IfNoneMatch == "*"}
	change.If.Revision, _ = strconv.ParseUint(body.IfMatch, 10, 64) // 0 for a star, and if there is none

	switch timed := dems.Timed(body.Op); timed {
	case dems.ExpireHold, dems.CloseSales:
		change.Timed = timed
	default:
		err = change.Op.UnmarshalText([]byte(body.Op))
	}

	if change.Op == dems.AddEvent {
		change.Patch, err = unmarshalPatch(data)
	}
	if err != nil {
		return dems.Change{}, err
	}
	return change, nil
}

// change returns the members that need no parsing.
func (b *changeBody) change() dems.Change {
	c := dems.Change{
		ID: b.ID, Outcome: b.Outcome, Revision: b.Revision, Position: b.Position, Expires: b.Expires,
		Command: dems.Command{
			Time: b.Time, By: b.By, Key: b.Key, Customer: b.Customer, Capacity: b.Capacity, Bookings: b.Bookings,
			Seconds: b.Seconds, Event: dems.EventKey{Type: b.EventType, ID: b.EventID},
			OldEvent: dems.EventKey{Type: b.OldType, ID: b.OldID},
		},
	}
	if b.NewType != 0 {
		c.Event = dems.EventKey{Type: b.NewType, ID: b.NewID}
	}

	for _, a := range b.Affected {
		affected := dems.Affected{Customer: a.Customer, Outcome: a.Outcome}
		if a.Outcome == dems.Rebooked {
			affected.Event = dems.EventKey{Type: c.Event.Type, ID: a.ID}
		}
		c.Affected = append(c.Affected, affected)
	}
	for _, e := range b.Effects {
		c.Effects = append(c.Effects, dems.SeatEffect{
			Customer: e.Customer, Event: dems.EventKey{Type: e.Type, ID: e.ID}, Outcome: e.Outcome,
			Reason: e.Reason, Expires: e.Expires,
		})
	}
	return c
}

// unmarshalPatch returns the details that an object names, null ones included, or nil if it names none.
func unmarshalPatch(data []byte) (*dems.Patch, error) {
	var details dems.Details
	if err := json.Unmarshal(data, &details); err != nil {
		return nil, err
	}

	var members map[string]jsontext.Value
	if err := json.Unmarshal(data, &members); err != nil {
		return nil, err
	}

	var named []dems.Parameter
	for p := range dems.ParameterSet(field.Parameters).All() {
		if _, found := members[p.String()]; found {
			named = append(named, p)
		}
	}
	return dems.NewPatch(details, named...), nil
}

// ParseExportLine reads a line of an export. It ignores members that it does not know.
func ParseExportLine(data []byte) (dems.ExportLine, error) {
	var body struct {
		dems.EventBody
		Kind     dems.ExportKind `json:"kind"`
		Customer dems.UserID     `json:"customerID"`
		Expires  time.Time       `json:"expires"`
		Offer    bool            `json:"offer"`
		Position uint32          `json:"position"`
	}
	if err := json.Unmarshal(data, &body); err != nil {
		return dems.ExportLine{}, err
	}

	line := dems.ExportLine{
		Kind: body.Kind, Customer: body.Customer, Expires: body.Expires, Offer: body.Offer, Position: body.Position,
		Event: dems.EventView{
			Key: body.Key(), Capacity: body.Capacity, Booked: body.Booked, Held: body.Held, Waiting: body.Waiting,
			Revision: body.Revision,
		},
	}
	if body.Details != (dems.Details{}) {
		line.Event.Details = new(body.Details)
	}
	return line, nil
}
