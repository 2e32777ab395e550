package api

import (
	"bytes"
	"net/http"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/internal/feature"
)

// The Go clients of versions 0.1.0 and 0.2.0 fail on a whole answer if it has an own ID, an own type, or an
// operation or a reason of level 3. They skip the members seats and orderID, so they would take several seats for
// one. This file calls a value short if it has none of these.

// IsClientBeforeLevel3 reports whether a request is from such a client. Later ones add their version to their name.
func IsClientBeforeLevel3(request *http.Request) bool {
	agent := request.Header["User-Agent"]
	return len(agent) == 1 && agent[0] == "dems-client"
}

// ClientTooOld returns the refusal of an answer that has to be whole, and is not short.
func ClientTooOld() error {
	return dems.Errorf(dems.UpgradeRequired, "This client is too old to read the response, which contains custom IDs, custom "+
		"event types, orders, several seats for one customer, seating plans or the opening of sales. "+
		"Use version 0.3.0 or later of the Go client or demsctl.")
}

// Shorten leaves out of a result what a released client cannot parse. The counts of events stay as they are. It
// returns ClientTooOld for a list of an event's customers, which has to be whole. Lists are replaced, not changed.
func Shorten(command *dems.Command, result *dems.Result) error {
	ownSeat := func(seat dems.Seat) bool { return seat.Customer.IsOwn() }
	ownWaiter := func(wait dems.Wait) bool { return wait.Customer.IsOwn() }
	isGuestList := command.Op == dems.ListBookings || command.Op == dems.ListWaitlist
	if isGuestList && (slices.ContainsFunc(result.Seats, ownSeat) || slices.ContainsFunc(result.Waits, ownWaiter)) {
		return ClientTooOld()
	}

	switch command.Op {
	case dems.ListEventAvailability:
		result.Events = without(result.Events, func(event dems.EventView) bool { return !event.Key.IsShort() })
	case dems.GetBookingSchedule:
		result.Bookings = without(result.Bookings, func(event dems.EventKey) bool { return !event.IsShort() })
		result.Holds = without(result.Holds, func(hold dems.Hold) bool { return !hold.Event.IsShort() })
		result.Waits = without(result.Waits, func(wait dems.Wait) bool { return !wait.Event.IsShort() })
	case dems.RemoveEvent, dems.PreviewRemoval:
		result.Affected = without(result.Affected, isOwnAffected)
		result.Released = without(result.Released, isOwnEffect)
	case dems.CancelEvent, dems.GetBooking: // without a type, they can find a booking of an own one
		if command.Event.Type == 0 && result.Booking.Type == dems.OwnType {
			result.Booking = dems.EventKey{ID: result.Booking.ID}
		}
	}
	return nil
}

// without returns a list without some elements. It does not change the list.
func without[T any](list []T, isLeftOut func(T) bool) []T {
	if !slices.ContainsFunc(list, isLeftOut) {
		return list
	}
	return slices.DeleteFunc(slices.Clone(list), isLeftOut)
}

func isOwnAffected(a dems.Affected) bool { return a.Customer.IsOwn() || !a.Event.IsShort() }

func isOwnEffect(e dems.SeatEffect) bool {
	return e.Customer.IsOwn() || !e.Event.IsShort() || e.Reason > dems.ReasonEventRemoved
}

// isOneSeat reports whether a party is what every booking was before level 3.
func isOneSeat(party dems.Party) bool { return party.Count() == 1 && party.OrderID == "" }

// hasOnlySingleSeats reports whether isOneSeat holds for all that a change touches.
func hasOnlySingleSeats(c *dems.Change) bool {
	affectsMore := slices.ContainsFunc(c.Affected, func(a dems.Affected) bool { return !isOneSeat(a.Party) })
	servesMore := slices.ContainsFunc(c.Effects, func(e dems.SeatEffect) bool { return !isOneSeat(e.Party) })
	return isOneSeat(c.Party) && len(c.Orders) == 0 && !affectsMore && !servesMore
}

// IsShortChange reports whether a released client reads a change rightly.
func IsShortChange(c *dems.Change) bool {
	ownUser := c.By.IsOwn() || c.Customer.IsOwn() || slices.ContainsFunc(c.Holders, dems.UserID.IsOwn)
	ownEvent := !c.Event.IsShort() || !c.OldEvent.IsShort() || !c.To.IsShort()
	ownOthers := slices.ContainsFunc(c.Affected, isOwnAffected) || slices.ContainsFunc(c.Effects, isOwnEffect)

	// The client would take the new event of a booking for one of the removed event's type.
	changesType := slices.ContainsFunc(c.Affected, func(a dems.Affected) bool {
		return a.Outcome == dems.Rebooked && !a.Event.SameType(c.Event)
	})
	laterOp := feature.Has(c.Op.Describe().Level, feature.Catalogue) || c.Timed == dems.OpenSales ||
		c.Archived != nil
	return !laterOp && !ownUser && !ownEvent && !ownOthers && !changesType && hasOnlySingleSeats(c)
}

// IsShortExport reports whether a released client can parse some whole lines of an export.
func IsShortExport(lines []byte) bool {
	for text := range bytes.Lines(lines) {
		var line struct {
			Kind     dems.ExportKind `json:"kind"`
			Customer string          `json:"customerID"`
			Event    string          `json:"eventID"`
			Type     dems.EventType  `json:"eventType"` // it reads only the three
			dems.Party
		}

		err := json.Unmarshal(text, &line)
		hasOwnID := strings.Contains(line.Customer, ":") || strings.Contains(line.Event, ":")
		isLaterKind := line.Kind == dems.ExportType || line.Kind == dems.ExportPlan
		if err != nil || hasOwnID || isLaterKind || !isOneSeat(line.Party) {
			return false
		}
	}
	return true
}

// IsLevel3Client reports whether a request is from the Go client of version 0.3.0. It passes on what it does not
// know, so it needs only the two functions below.
func IsLevel3Client(request *http.Request) bool {
	return request.UserAgent() == "dems-client/0.3.0"
}

// WithoutInside returns the answer to getEvent without the member inside. The demsctl of that version would copy it
// into the export of an event, and then refuse to import that. A category of that name comes earlier in the answer.
func WithoutInside(answer []byte) []byte {
	member := []byte(`,"inside":`)
	at := bytes.LastIndex(answer, member)
	if at < 0 {
		return answer
	}
	return slices.Concat(answer[:at], bytes.TrimLeft(answer[at+len(member):], "0123456789"))
}

// maxLevel3LineBytes is the longest line of an export that it does not take for damage. Only places make longer ones.
const maxLevel3LineBytes = 64 << 10

// CheckLevel3LineLengths refuses some whole lines of an export if one is too long for that client.
func CheckLevel3LineLengths(lines []byte) error {
	for line := range bytes.Lines(lines) {
		if len(line) > maxLevel3LineBytes {
			return dems.Errorf(dems.UpgradeRequired, "This client is too old to read the export, which contains a seating plan "+
				"or a list of seats larger than 64 KiB. Use version 0.4.0 or later of the Go client or demsctl.")
		}
	}
	return nil
}
