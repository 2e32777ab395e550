// Package removal predicts whether a command would remove something. The front end lets such commands pass limits that
// stop others, but not those that the nodes would reject, which would only make the logs longer.
package removal

import (
	"slices"

	"dems"
)

// IsFound reports whether result has what command is to remove. result is that of the read command.Lookup().
func IsFound(command *dems.Command, result *dems.Result) bool {
	switch command.Op {
	case dems.ReleaseHold:
		isReleased := func(h dems.Hold) bool { return h.Event == command.Event && h.OrderID == "" }
		return slices.ContainsFunc(result.Holds, isReleased)
	case dems.CancelOrder:
		return result.Order != nil && (!command.OnlyHeld || result.Order.State == dems.Held)
	case dems.LeaveWaitlist:
		return slices.ContainsFunc(result.Waits, func(w dems.Wait) bool { return w.Event == command.Event })
	}

	// The command cancels a booking or removes an event. With dems.Refuse, an event is removed only if it has neither
	// bookings nor holds.
	found := result.Code == dems.OK || result.Code == dems.AmbiguousEventType
	return found && (command.Bookings != dems.Refuse || result.Event.Booked+result.Event.Held == 0)
}
