package dems

import (
	"slices"
	"time"
)

// Change is one successful operation, or something that time did, with all its consequences. To follow
// the state, apply the operation, then Affected, then Effects. Its lists are shared, so they must not
// be changed. Its JSON is not that of its fields: read it with ParseChange of package client.
type Change struct {
	ID Position
	// Command is the operation. A cancellation has its event's type, and addEvent the capacity that it
	// leaves. A timed change has no operation and no user. From level 3 on, Party has the seats that were
	// booked, held, waited for or given up, and an operation on a ticket has its event and customer.
	Command
	Timed    Timed
	Outcome  Outcome
	Position uint32     // joinWaitlist: the place on the list
	Revision uint64     // addEvent: the one that it gives the event
	Expires  time.Time  // holdSeat
	Affected []Affected // removeEvent, in booking order
	Effects  []SeatEffect

	// Before is set if addEvent has changed an event's dates, times or venue, from level 3 on. It has the
	// former values of all of these. Holders then has the customers with a seat: booked ones, then held ones.
	Before  *Details
	Holders []UserID

	Title string // removeEvent: that of the event
	Date  Date   // removeEvent: that of the event

	// Orders are those that the operation or the expiry has changed, as they are afterwards and without codes.
	// Dropped are the seats that they have lost. A removal has neither: Affected, Archived and Effects name
	// the orders.
	// An order that putOrder takes over follows its own, and its seats are in Effects.
	Orders    []Order
	Dropped   []Item
	CheckedIn time.Time // checkIn and checkOut: the first time

	Again  bool   // checkIn: the ticket had been checked out
	Inside uint32 // checkOut of all: how many it has checked out
	// Replaced has the number, the customer and the order of the ticket that replaceTicket has ended. The Command
	// has those of the new one.
	Replaced *Ticket

	FormerPlaces PlaceList // reseatTicket: the one that the ticket has left, if any
	// Exchanged has the number, the customer, the order, the check-in and the new place of the ticket that has made way.
	Exchanged *Ticket

	Archived *Archived // removeEvent with the policy Archive, which has no Affected

	TicketType string // an operation on a ticket: its type
	// Regrouped has the parties that the new plan of addEvent has split or joined, from level 7 on. Orders has their orders.
	Regrouped []Regrouped
}

// Regrouped is a booking or a hold whose places have ceased to be all neighbours, or have become so.
type Regrouped struct {
	Customer UserID `json:"customerID"`
	Party
}

// members lists what a change shows beside its command, in the order of its JSON. Front ends write a change by this
// list, and the client reads it so. The type of a field decides how.
//
// It appends the members to dst. With isWanted, it returns the field of that member instead. A function that got the
// fields would move every change to the heap.
func (c *Change) members(dst []byte, spill func([]byte) []byte, isWanted func(name string) bool) (_ []byte, wanted any) {
	member := func(name string, field any, isShown bool) {
		switch {
		case isWanted == nil && isShown:
			dst = c.appendMember(dst, name, field, spill)
		case isWanted != nil && isWanted(name):
			wanted = field
		}
	}
	isRemoval, isTakeover := c.Op == RemoveEvent, c.Op == PutOrder && len(c.Orders) > 1

	member("split", &c.Split, c.Split)
	member("capacityFollows", &c.CapacityFollows, c.CapacityFollows)
	member("outcome", &c.Outcome, c.Outcome != NoOutcome)
	member("revision", &c.Revision, c.Revision != 0)
	member("position", &c.Position, c.Position != 0)
	member("expires", &c.Expires, !c.Expires.IsZero())
	member("checkedIn", &c.CheckedIn, !c.CheckedIn.IsZero())
	member("place", (*ticketPlace)(&c.Command), c.isOnTicket())
	member("ticketType", &c.TicketType, c.TicketType != "")
	member("formerPlaces", &c.FormerPlaces, c.FormerPlaces != "")
	member("again", &c.Again, c.Again)
	member("count", &c.Inside, c.All)
	member("replaced", &c.Replaced, c.Replaced != nil)
	member("exchanged", &c.Exchanged, c.Exchanged != nil)
	member("order", &c.Orders, len(c.Orders) == 1 || isTakeover) // the first one
	member("orders", &c.Orders, len(c.Orders) > 1)
	member("dropped", &c.Dropped, len(c.Dropped) > 0)
	member("before", &c.Before, c.Before != nil)
	member("holders", &c.Holders, c.Before != nil)
	member("regrouped", &c.Regrouped, len(c.Regrouped) > 0)
	member("title", &c.Title, isRemoval)
	member("date", &c.Date, isRemoval)
	member("affected", &c.Affected, isRemoval)
	member("archived", &c.Archived, c.Archived != nil)
	member("effects", &c.Effects, len(c.Effects) > 0)
	return dst, wanted
}

// Member returns a pointer to the field that holds a member of the change's JSON, or nil if there is no such member.
// Command.Field has the parameters.
func (c *Change) Member(name string) any {
	_, field := c.members(nil, nil, func(member string) bool { return member == name })
	return field
}

// ticketPlace is the place of a command's ticket, which the command may also have as a parameter.
type ticketPlace Command

// UnmarshalText needs the command's operation.
func (p *ticketPlace) UnmarshalText(text []byte) error {
	p.Places = NewPlaceList(string(text))
	if p.Op.Parameters().Has(ParamPlace) {
		p.Place = string(text)
	}
	return nil
}

// Timed names a change that no request has caused.
type Timed string

// The timed changes.
const (
	ExpireHold Timed = "expireHold"
	CloseSales Timed = "closeSales"
	OpenSales  Timed = "openSales" // a waiting list is served as sales open
)

// Name returns the name of the operation, or that of the timed change.
func (c *Change) Name() string {
	if c.Timed != "" {
		return string(c.Timed)
	}
	return c.Op.String()
}

// SeenBy returns the change as a customer may see it. It names no other customer, and has neither the
// key of another user nor the parameters of another customer's operation.
func (c *Change) SeenBy(customer UserID) Change {
	seen := *c
	if c.By != customer {
		seen.Key, seen.If = "", Precondition{}
	}
	if c.Customer != customer && c.Customer != (UserID{}) {
		seen = Change{ID: c.ID, Command: Command{Op: c.Op, Time: c.Time}, Timed: c.Timed, Outcome: c.Outcome}
	}

	if c.Replaced != nil && c.Replaced.Customer != c.Customer {
		c.showTransfer(&seen, customer)
	}
	if c.Exchanged != nil && c.Exchanged.Customer != c.Customer {
		c.showExchange(&seen, customer)
	}
	if c.FromOrder != nil && c.FromOrder.Customer != c.Customer {
		seen.FromOrder = nil
	}
	seen.Orders = kept(c.Orders, func(o Order) bool { return o.Customer == customer })
	seen.Affected = kept(c.Affected, func(a Affected) bool { return a.Customer == customer })
	seen.Effects = kept(c.Effects, func(e SeatEffect) bool { return e.Customer == customer })
	seen.Holders = kept(c.Holders, func(holder UserID) bool { return holder == customer })
	seen.Regrouped = kept(c.Regrouped, func(r Regrouped) bool { return r.Customer == customer })
	if c.Archived != nil {
		seen.Archived = new(*c.Archived)
		seen.Archived.Orders = kept(c.Archived.Orders, func(o ShortenedOrder) bool { return o.Customer == customer })
	}
	return seen
}

// showTransfer gives a customer its own side of a transfer, and nothing of the other.
func (c *Change) showTransfer(seen *Change, customer UserID) {
	seen.Replaced, seen.Dropped = nil, nil
	if c.Replaced.Customer == customer {
		seen.Event, seen.Replaced, seen.Dropped = c.Event, c.Replaced, c.Dropped
	}
}

// showExchange gives each customer of an exchange of places the reseating of its own ticket.
func (c *Change) showExchange(seen *Change, customer UserID) {
	seen.Exchanged = nil
	if t := c.Exchanged; t.Customer == customer {
		seen.By, seen.Customer, seen.Event, seen.CheckedIn = c.By, customer, c.Event, t.CheckedIn
		seen.Party = Party{Seats: 1, Category: c.Category, OrderID: t.OrderID, Ticket: t.Number, Places: c.FormerPlaces}
		seen.Place, seen.Exchange, seen.FormerPlaces, seen.Split = t.Place, true, c.Places, t.Split
		seen.TicketType = t.TicketType
	}
}

// kept returns a new list of the elements that meet a condition.
func kept[T any](list []T, keep func(T) bool) (some []T) {
	for _, element := range list {
		if keep(element) {
			some = append(some, element)
		}
	}
	return some
}

// ChangeFilter selects changes. Its zero fields select everything.
type ChangeFilter struct {
	City     City // of the event
	Type     EventType
	ID       EventID
	Customer UserID
	TypeName string // if Type is OwnType
}

// IsZero reports whether the filter selects all changes.
func (f ChangeFilter) IsZero() bool { return f == ChangeFilter{} }

// Matches reports whether a change touches a selected event for the selected customer. Both are
// judged together, so a customer learns nothing from filters about events that others have touched.
func (f *ChangeFilter) Matches(c *Change) bool {
	if c.Op == AddType { // a type belongs to every city
		return f.selects(UserID{}, c.Event.WithID(EventID{City: f.City})) && f.ID == EventID{}
	}

	if c.Plan != nil {
		return f.selects(UserID{}, EventKey{ID: EventID{City: c.Plan.ID.City()}})
	}
	if c.Replaced != nil && f.selects(c.Replaced.Customer, c.Event) {
		return true
	}
	if c.Exchanged != nil && f.selects(c.Exchanged.Customer, c.Event) {
		return true
	}
	if f.selects(c.Customer, c.Event) || c.Op == SwapEvent && f.selects(c.Customer, c.OldEvent) {
		return true
	}

	isItem := func(item Item) bool { return f.selects(c.Customer, item.Event) }
	if slices.ContainsFunc(c.OrderItems(), isItem) || slices.ContainsFunc(c.Dropped, isItem) {
		return true
	}

	isShortened := func(o ShortenedOrder) bool { return f.selects(o.Customer, c.Event) }
	if c.Archived != nil && slices.ContainsFunc(c.Archived.Orders, isShortened) {
		return true
	}

	isAffected := func(a Affected) bool {
		return f.selects(a.Customer, c.Event) || a.Outcome == Rebooked && f.selects(a.Customer, a.Event)
	}
	isEffect := func(e SeatEffect) bool { return f.selects(e.Customer, e.Event) }
	isHolder := func(holder UserID) bool { return f.selects(holder, c.Event) }
	isRegrouped := func(r Regrouped) bool { return isHolder(r.Customer) }
	return slices.ContainsFunc(c.Affected, isAffected) || slices.ContainsFunc(c.Effects, isEffect) ||
		slices.ContainsFunc(c.Holders, isHolder) || slices.ContainsFunc(c.Regrouped, isRegrouped)
}

func (f *ChangeFilter) selects(customer UserID, event EventKey) bool {
	return (f.Customer == customer || f.Customer == UserID{}) &&
		(f.City == event.ID.City || f.City == City{}) &&
		(f.Type == event.Type && f.TypeName == event.TypeName || f.Type == 0) &&
		(f.ID == event.ID || f.ID == EventID{})
}
