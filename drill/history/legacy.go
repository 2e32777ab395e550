package history

import (
	"encoding/json/v2"
	"fmt"
	"time"

	"dems"
)

// legacyHead is the first line of a history written by the prototype (commit 0efb4f2).
type legacyHead struct {
	Format     string `json:"format"`
	Version    int    `json:"version"`
	Operations int    `json:"operations"`
}

// decode reports whether a line is such a head.
func (h *legacyHead) decode(line []byte) bool {
	return json.Unmarshal(line, h) == nil && h.Format == "dems-history" && h.Version == 1
}

// legacyOperation is any line after the legacyHead.
type legacyOperation struct {
	Number  uint64        `json:"number"`
	Group   int           `json:"group"`
	Client  int           `json:"client"`
	Call    legacySeconds `json:"call"`
	Return  legacySeconds `json:"return"`
	As      dems.UserID   `json:"as"`
	Do      legacyCommand `json:"do"`
	Outcome Outcome       `json:"outcome"`
	Result  legacyResult  `json:"result"`
	Error   string        `json:"error"`
}

func decodeLegacyOperation(line []byte) (Operation, error) {
	var o legacyOperation
	if err := json.Unmarshal(line, &o, json.RejectUnknownMembers(true)); err != nil {
		return Operation{}, err
	}
	return Operation{
		Number: o.Number, Group: o.Group, Client: o.Client,
		Call: time.Duration(o.Call), Return: time.Duration(o.Return),
		Command: o.Do.command(o.As), Outcome: o.Outcome, Result: o.Result.result(), Error: o.Error,
	}, nil
}

// legacySeconds is a duration that is written in seconds, with nine decimals.
type legacySeconds time.Duration

func (s *legacySeconds) UnmarshalJSON(text []byte) error {
	duration, err := time.ParseDuration(string(text) + "s")
	if err != nil {
		return fmt.Errorf("%.40q is not a time in seconds", text)
	}
	*s = legacySeconds(duration)
	return nil
}

type legacyEvent struct {
	ID   dems.EventID   `json:"eventID"`
	Type dems.EventType `json:"eventType"`
}

func (e legacyEvent) key() dems.EventKey { return dems.EventKey{Type: e.Type, ID: e.ID} }

type legacyView struct {
	legacyEvent
	Capacity uint32 `json:"capacity"`
	Booked   uint32 `json:"booked"`
}

func (v legacyView) view() dems.EventView {
	return dems.EventView{Key: v.key(), Capacity: v.Capacity, Booked: v.Booked}
}

type legacyCommand struct {
	legacyEvent
	Op       dems.Op            `json:"op"`
	Customer dems.UserID        `json:"customerID"`
	NewID    dems.EventID       `json:"newEventID"`
	NewType  dems.EventType     `json:"newEventType"`
	OldID    dems.EventID       `json:"oldEventID"`
	OldType  dems.EventType     `json:"oldEventType"`
	Capacity uint32             `json:"capacity"`
	Bookings dems.BookingPolicy `json:"bookings"`
	Key      string             `json:"key"`
}

func (c *legacyCommand) command(by dems.UserID) dems.Command {
	command := dems.Command{
		Op: c.Op, By: by, Key: c.Key, Customer: c.Customer, Event: c.key(), Capacity: c.Capacity, Bookings: c.Bookings,
	}
	if c.Op == dems.SwapEvent {
		command.Event = dems.EventKey{Type: c.NewType, ID: c.NewID}
		command.OldEvent = dems.EventKey{Type: c.OldType, ID: c.OldID}
	}
	return command
}

type legacyResult struct {
	Code     dems.Code      `json:"code"`
	Outcome  dems.Outcome   `json:"outcome"`
	Sequence uint64         `json:"sequence"`
	Replayed bool           `json:"replayed"`
	Customer dems.UserID    `json:"customerID"`
	Type     dems.EventType `json:"eventType"`
	Event    legacyView     `json:"event"`
	Booking  legacyEvent    `json:"booking"`
	Old      legacyEvent    `json:"old"`
	Events   []legacyView   `json:"events"`
	Bookings []legacyEvent  `json:"bookings"`
	Affected []struct {
		Customer dems.UserID  `json:"customerID"`
		Outcome  dems.Outcome `json:"outcome"`
		To       legacyEvent  `json:"rebookedTo"`
	} `json:"affected"`
}

func (r *legacyResult) result() dems.Result {
	result := dems.Result{
		Code: r.Code, Outcome: r.Outcome, Sequence: r.Sequence, Replayed: r.Replayed, Customer: r.Customer,
		Type: r.Type, Event: r.Event.view(), Booking: r.Booking.key(), Old: r.Old.key(),
	}

	for _, event := range r.Events {
		result.Events = append(result.Events, event.view())
	}
	for _, booking := range r.Bookings {
		result.Bookings = append(result.Bookings, booking.key())
	}
	for _, a := range r.Affected {
		affected := dems.Affected{Customer: a.Customer, Outcome: a.Outcome, Event: a.To.key()}
		result.Affected = append(result.Affected, affected)
	}
	return result
}
