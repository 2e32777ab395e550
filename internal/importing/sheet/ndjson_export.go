package sheet

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"time"

	"dems"
)

// countedMembers are the JSON fields of exported lines that the cluster calculates. No operation accepts them.
var countedMembers = []string{"booked", "held", "waiting", "checkedIn", "outside", "revision", "tickets", "position", "offer", "split"}

// KeepParameters reduces members, the JSON fields of an exported line, to the parameters of its operation. It reports
// whether a second request must make the capacity automatic: a new event with neither a seating plan nor categories
// needs a fixed capacity first.
func KeepParameters(members map[string]jsontext.Value) (needsAutoCapacity bool) {
	delete(members, "kind")
	for _, name := range countedMembers {
		delete(members, name)
	}

	follows, hasSeats := members["capacityFollows"].Kind() == 't', members["plan"] != nil || members["categories"] != nil
	if follows && hasSeats {
		members["capacity"] = jsontext.Value("null")
	}
	delete(members, "capacityFollows")
	return follows && !hasSeats
}

// exportedMembers are the fields of an exported line that import reads in addition to its operation's parameters.
type exportedMembers struct {
	orderID string
	expires time.Time        // of a hold
	types   dems.TicketTypes // of an item
	follows bool             // see KeepParameters
}

// takeExported removes the fields that only an export has from members, and returns those that import needs.
func takeExported(op dems.Op, members map[string]jsontext.Value, hasKey bool) (taken exportedMembers, err error) {
	var kind dems.ExportKind
	if json.Unmarshal(members["kind"], &kind) == nil && kind.Op() == op {
		taken.follows = KeepParameters(members)
		if op == dems.HoldSeat && json.Unmarshal(members["expires"], &taken.expires) == nil {
			delete(members, "expires")
		}
	}

	id, given := members["orderID"]
	if isItem := op == dems.BookEvent || !taken.expires.IsZero(); !isItem {
		return taken, nil
	}
	delete(members, "orderID")

	if types, given := members["ticketTypes"]; given {
		if err := taken.types.UnmarshalJSON(types); err != nil {
			return taken, errors.New(cause(err))
		}
		delete(members, "ticketTypes")
	}

	switch {
	case !given && taken.types == "":
	case given && (json.Unmarshal(id, &taken.orderID) != nil || !dems.ValidOrderID(taken.orderID)):
		return taken, errors.New("orderID must be a JSON string of up to 64 characters from A-Z a-z 0-9 . _ - : |")
	case hasKey:
		return taken, errors.New("an order item cannot have an idempotency key; write the order as one putOrder")
	}
	return taken, nil
}

// complete gives a command its order and its types, and a hold the time that it has left.
func (m exportedMembers) complete(command *dems.Command, options *Options) {
	if m.orderID != "" || m.types != "" {
		command.OrderID, command.TicketTypes = m.orderID, m.types.OrNone()
	}
	command.CapacityFollows = command.CapacityFollows || m.follows

	longest := float64(dems.MaxHoldSeconds)
	if !options.User.IsCustomer() {
		longest = dems.MaxShopHoldSeconds
	}
	if !m.expires.IsZero() {
		command.Seconds = uint32(min(max(m.expires.Sub(options.Today).Seconds(), 1), longest))
	}
}

// hasExpired reports whether the line is a hold whose time is over.
func (m exportedMembers) hasExpired(now time.Time) bool {
	return !m.expires.IsZero() && !m.expires.After(now)
}
