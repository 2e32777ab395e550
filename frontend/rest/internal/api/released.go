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

// The files released*.go adapt responses for old versions of the Go client and demsctl, which are still supported.
//
// Versions 0.1.0 and 0.2.0 predate feature level 3. They fail to parse a whole response if it contains a custom ("own")
// ID or type, or an operation or a reason that was added at level 3. They also ignore the fields seats and orderID, so
// they would mistake a booking of several seats for a single seat. A value that contains none of these is called
// "short", after the short IDs that those versions use.

// IsClientBeforeLevel3 reports whether request comes from version 0.1.0 or 0.2.0 of the Go client. Later versions
// include their version number in User-Agent.
func IsClientBeforeLevel3(request *http.Request) bool {
	agent := request.Header["User-Agent"]
	return len(agent) == 1 && agent[0] == "dems-client"
}

// ClientTooOld returns the error for a response that a client before level 3 can't parse, and from which nothing may be
// omitted.
func ClientTooOld() error {
	return dems.Errorf(dems.UpgradeRequired, "This client is too old to read the response, which contains custom IDs, custom "+
		"event types, orders, several seats for one customer, seating plans or the opening of sales. "+
		"Use version 0.3.0 or later of the Go client or demsctl.")
}

// Shorten removes the list items from result that a client before level 3 can't parse. It doesn't adjust an event's
// seat counts. A guest list or waiting list must be complete, so Shorten returns ClientTooOld if one contains such an
// item. It replaces the slices in result instead of modifying their elements.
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
	case dems.CancelEvent, dems.GetBooking:
		// If the request specifies no type, these operations can find a booking for a custom type. Omit that type.
		if command.Event.Type == 0 && result.Booking.Type == dems.OwnType {
			result.Booking = dems.EventKey{ID: result.Booking.ID}
		}
	}
	return nil
}

// without returns list without the elements for which isLeftOut is true. It doesn't modify list.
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

// isOneSeat reports whether party is a single seat outside any order, like every booking before level 3.
func isOneSeat(party dems.Party) bool { return party.Count() == 1 && party.OrderID == "" }

// hasOnlySingleSeats reports whether c involves no orders, and isOneSeat is true for all of its parties.
func hasOnlySingleSeats(c *dems.Change) bool {
	affectsMore := slices.ContainsFunc(c.Affected, func(a dems.Affected) bool { return !isOneSeat(a.Party) })
	servesMore := slices.ContainsFunc(c.Effects, func(e dems.SeatEffect) bool { return !isOneSeat(e.Party) })
	return isOneSeat(c.Party) && len(c.Orders) == 0 && !affectsMore && !servesMore
}

// IsShortChange reports whether a client before level 3 can parse c and interpret it correctly.
func IsShortChange(c *dems.Change) bool {
	ownUser := c.By.IsOwn() || c.Customer.IsOwn() || slices.ContainsFunc(c.Holders, dems.UserID.IsOwn)
	ownEvent := !c.Event.IsShort() || !c.OldEvent.IsShort() || !c.To.IsShort()
	ownOthers := slices.ContainsFunc(c.Affected, isOwnAffected) || slices.ContainsFunc(c.Effects, isOwnEffect)

	// When an event is removed, the client assumes that its bookings are moved to events of the same type.
	changesType := slices.ContainsFunc(c.Affected, func(a dems.Affected) bool {
		return a.Outcome == dems.Rebooked && !a.Event.SameType(c.Event)
	})
	laterOp := feature.Has(c.Op.Describe().Level, feature.Catalogue) || c.Timed == dems.OpenSales ||
		c.Archived != nil
	return !laterOp && !ownUser && !ownEvent && !ownOthers && !changesType && hasOnlySingleSeats(c)
}

// IsShortExport reports whether a client before level 3 can parse lines, which are complete lines of an export.
func IsShortExport(lines []byte) bool {
	for text := range bytes.Lines(lines) {
		var line struct {
			Kind     dems.ExportKind `json:"kind"`
			Customer string          `json:"customerID"`
			Event    string          `json:"eventID"`
			Type     dems.EventType  `json:"eventType"` // fails to decode for a custom type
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

// IsLevel3Client reports whether request comes from version 0.3.0 of the Go client. That version passes unknown fields
// through, so it needs only a few adaptations, such as WithoutInside and CheckLevel3LineLengths.
func IsLevel3Client(request *http.Request) bool {
	return request.UserAgent() == "dems-client/0.3.0"
}

// WithoutInside removes the field "inside" from answer, the JSON response to getEvent. demsctl 0.3.0 would copy the
// field into an event's export, and then reject it on import. The last occurrence is the right one, because a seat
// category called "inside" would come earlier in the JSON.
func WithoutInside(answer []byte) []byte {
	member := []byte(`,"inside":`)
	at := bytes.LastIndex(answer, member)
	if at < 0 {
		return answer
	}
	return slices.Concat(answer[:at], bytes.TrimLeft(answer[at+len(member):], "0123456789"))
}

// maxLevel3LineBytes is the longest line that version 0.3.0 accepts in an export. It treats longer lines as corrupt.
// Only seating plans and lists of numbered seats can exceed it.
const maxLevel3LineBytes = 64 << 10

// CheckLevel3LineLengths returns an error if any of lines, which are complete lines of an export, is too long for
// version 0.3.0.
func CheckLevel3LineLengths(lines []byte) error {
	for line := range bytes.Lines(lines) {
		if len(line) > maxLevel3LineBytes {
			return dems.Errorf(dems.UpgradeRequired, "This client is too old to read the export, which contains a seating plan "+
				"or a list of seats larger than 64 KiB. Use version 0.4.0 or later of the Go client or demsctl.")
		}
	}
	return nil
}
