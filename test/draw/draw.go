// Package draw draws valid values of the domain for property tests. They come from a few cities
// and many dates, so that equal and neighbouring values come up often.
package draw

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"pgregory.net/rapid"

	"dems"
	"dems/internal/field"
)

// Cities are the cities that values are drawn from.
var Cities = dems.DefaultCities()

// Operations are all operations.
var Operations = dems.Ops()

func City(t *rapid.T) dems.City {
	return rapid.SampledFrom(Cities).Draw(t, "city").City
}

func Date(t *rapid.T) dems.Date {
	day := rapid.IntRange(0, 36524).Draw(t, "day") // days since 2000-01-01; 2099-12-31 is the last
	date := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).AddDate(0, 0, day)
	return dems.Date{Year: uint8(date.Year() - 2000), Month: uint8(date.Month()), Day: uint8(date.Day())}
}

// ShortUser draws a user with a short ID.
func ShortUser(t *rapid.T, roles ...dems.Role) dems.UserID {
	return dems.UserID{
		City:   City(t),
		Role:   rapid.SampledFrom(roles).Draw(t, "role"),
		Number: rapid.Uint16Range(0, 9999).Draw(t, "number"),
	}
}

// ShortEventID draws a short ID.
func ShortEventID(t *rapid.T) dems.EventID {
	slot := rapid.SampledFrom([]dems.Slot{dems.Morning, dems.Afternoon, dems.Evening}).Draw(t, "slot")
	return dems.EventID{City: City(t), Slot: slot, Date: Date(t)}
}

// ShortEvent draws a key with one of the three types and a short ID.
func ShortEvent(t *rapid.T) dems.EventKey {
	return dems.EventKey{Type: rapid.SampledFrom(dems.EventTypes[:]).Draw(t, "type"), ID: ShortEventID(t)}
}

func Time(t *rapid.T) time.Time {
	return time.UnixMilli(rapid.Int64Range(0, 1<<47-1).Draw(t, "time")).UTC()
}

func Key(t *rapid.T) string {
	return rapid.StringMatching(fmt.Sprintf("[!-~]{0,%d}", dems.MaxKeyBytes)).Draw(t, "key")
}

// Command draws a command that Cities.Check accepts.
func Command(t *rapid.T) dems.Command {
	op := rapid.SampledFrom(Operations).Draw(t, "op")
	c := dems.Command{Op: op, Time: Time(t), By: User(t, dems.Manager, dems.Customer), Key: Key(t)}
	for p := range op.Parameters().All() {
		switch p {
		case dems.ParamCustomerID:
			c.Customer = User(t, dems.Customer)
		case dems.ParamEventID, dems.ParamNewEventID:
			c.Event.ID = EventID(t)
		case dems.ParamEventType, dems.ParamNewEventType:
			if !op.Describe().Optional.Has(p) || rapid.Bool().Draw(t, "typed") {
				c.Event = Type(t).WithID(c.Event.ID)
			}
		case dems.ParamOldEventID, dems.ParamOldEventType:
			c.OldEvent = Event(t)
		case dems.ParamCapacity:
			c.Capacity = rapid.Uint32Range(1, dems.MaxCapacity).Draw(t, "capacity")
		case dems.ParamBookings:
			policies := []dems.BookingPolicy{dems.Rebook, dems.CancelBookings, dems.Refuse}
			c.Bookings = rapid.SampledFrom(policies).Draw(t, "bookings")
		case dems.ParamLimit:
			c.Limit = rapid.IntRange(1, dems.MaxPage).Draw(t, "limit")
		case dems.ParamAfter:
			c.After = rapid.Uint64().Draw(t, "after")
		case dems.ParamSeconds:
			c.Seconds = rapid.Uint32Range(1, dems.MaxHoldSeconds).Draw(t, "seconds")
		case dems.ParamIfMatch:
			c.If.Revision = rapid.Uint64Range(0, 2).Draw(t, "revision")
			c.If.Exists = c.If.Revision == 0 && rapid.Bool().Draw(t, "exists")
		case dems.ParamIfNoneMatch:
			c.If.Absent = rapid.Bool().Draw(t, "absent")
		case dems.ParamTitle:
			c.Patch = Maybe(t, "patch", func(t *rapid.T) *dems.Patch { return patchFor(t, c.Event.ID) })
		case dems.ParamLabel:
			c.Label = strings.TrimSpace(Maybe(t, "label", Text))
		case dems.ParamTo:
			if c.Bookings == dems.Rebook && own(t) {
				c.To = target(t, c.Event.ID.City)
			}
		case dems.ParamCode: // it follows the ticket, and takes its place
			if rapid.Bool().Draw(t, "by code") {
				c.Code, c.Ticket = TicketCode(t), 0
			}
		case dems.ParamAll:
			if own(t) {
				c.All = true
				c.Code = dems.TicketCode{}
				c.Ticket = 0
			}
		case dems.ParamOrderID:
			c.OrderID = OrderID(t)
		case dems.ParamItems:
			c.Items = new(Items(t))
		case dems.ParamHoldSeconds:
			c.Seconds = rapid.Uint32Range(0, dems.MaxHoldSeconds).Draw(t, "seconds")
		case dems.ParamSeats:
			c.Seats = Maybe(t, "seats", Party).Seats
		case dems.ParamCategory:
			c.Category = Maybe(t, "category", Category)
		case dems.ParamState:
			c.OnlyHeld = rapid.Bool().Draw(t, "only held")
		case dems.ParamTicket:
			c.Ticket = rapid.Uint64Min(1).Draw(t, "ticket")
		case dems.ParamPlaces:
			c.Places = maybePlaces(t, c.Seats)
		case dems.ParamApart:
			c.Apart = own(t)
		case dems.ParamSeatTypes:
			c.TicketTypes = maybeTypes(t, c.Count())
		case dems.ParamTicketType:
			c.Retyping = &dems.Retyping{TicketType: TicketType(t)}
		case dems.ParamOverLimit:
			c.OverLimit = own(t)
		case dems.ParamUnlistedTypes:
			c.UnlistedTypes = own(t)
		case dems.ParamScannedAt, dems.ParamCheckedIn:
			if own(t) && !c.All {
				c.ScannedAt = time.UnixMilli(rapid.Int64Range(0, 1<<42).Draw(t, "scanned at")).UTC()
			}
		case dems.ParamPassedAt:
			if own(t) && !c.All {
				c.PassedAt = time.UnixMilli(rapid.Int64Range(0, 1<<42).Draw(t, "passed at")).UTC()
			}
		case dems.ParamFromOrder:
			if own(t) {
				c.FromOrder = &dems.OrderKey{Customer: User(t, dems.Customer), ID: "guest-cart"}
			}
		case dems.ParamPlanID:
			c.Plan = &dems.Plan{ID: PlanID(t)}
		case dems.ParamName:
			c.Plan.Name = Plan(t).Name
		case dems.ParamRows:
			c.Plan.Rows = Plan(t).Rows
		case dems.ParamDrawing:
			if own(t) {
				example, _ := Cities.Parse(ExtendedRequest(op))
				c.Plan.Rows, c.Plan.Drawing = example.Plan.Rows, rapid.SampledFrom([]*dems.Drawing{example.Plan.Drawing, {}}).Draw(t, "drawing")
			}
		default: // it has the value of the example
			if field.Of(p) == nil {
				example, _ := Cities.Parse(ExtendedRequest(op))
				reflect.ValueOf(c.Field(p)).Elem().Set(reflect.ValueOf(example.Field(p)).Elem())
			}
		}
	}
	return c
}

func EventView(t *rapid.T) dems.EventView {
	capacity := rapid.Uint32Range(1, dems.MaxCapacity).Draw(t, "capacity")
	view := dems.EventView{Key: Event(t), Capacity: capacity, Booked: rapid.Uint32Range(0, capacity).Draw(t, "booked")}
	if rapid.Bool().Draw(t, "level 2") {
		extend(t, &view)
	}
	return view
}

func Affected(t *rapid.T) dems.Affected {
	affected := dems.Affected{Customer: User(t, dems.Customer), Outcome: dems.Cancelled, Party: Maybe(t, "party", Party)}
	if own(t) {
		affected.Tickets = new(rapid.SliceOfN(rapid.Uint64(), 1, 3).Draw(t, "tickets"))
		affected.Revision = rapid.Uint64().Draw(t, "revision")
		affected.Cause = rapid.SampledFrom([]dems.Cause{dems.NoTarget, "event_full"}).Draw(t, "cause")
	}
	if rapid.Bool().Draw(t, "rebooked") {
		affected.Outcome = dems.Rebooked
		affected.Event = Event(t)
		affected.Cause = ""
		affected.FormerPlaces = maybePlaces(t, affected.Seats)
	}
	return affected
}

// Maybe returns a value from draw, or the zero value.
func Maybe[T any](t *rapid.T, what string, draw func(*rapid.T) T) T {
	var zero T
	if rapid.Bool().Draw(t, what) {
		return draw(t)
	}
	return zero
}

// List returns up to five values, nil for none, as the decoders do.
func List[T any](t *rapid.T, what string, draw func(*rapid.T) T) []T {
	var values []T
	for range rapid.IntRange(0, 5).Draw(t, what) {
		values = append(values, draw(t))
	}
	return values
}

func Seat(t *rapid.T) dems.Seat {
	seat := dems.Seat{Number: rapid.Uint64().Draw(t, "number"), Customer: User(t, dems.Customer)}
	if own(t) {
		seat.Category, seat.OrderID = Maybe(t, "category", Category), Maybe(t, "order", OrderID)
		seat.CheckedIn, seat.Expires = Maybe(t, "checked in", Time), Maybe(t, "expires", Time)
		seat.Place, seat.Outside = Maybe(t, "place", Place), rapid.Bool().Draw(t, "outside")
		seat.Split, seat.TicketType = own(t), TicketType(t)
	}
	return seat
}

func Result(t *rapid.T) dems.Result {
	seats, ofType := List(t, "seats", Seat), Maybe(t, "type", Type)
	return dems.Result{
		Code:     rapid.SampledFrom(append(dems.Codes(), dems.OK)).Draw(t, "code"),
		Outcome:  dems.Outcome(rapid.ByteRange(0, byte(dems.CheckedOut)).Draw(t, "outcome")),
		Replayed: rapid.Bool().Draw(t, "replayed"),
		Sequence: rapid.Uint64().Draw(t, "sequence"),
		Event:    Maybe(t, "event", EventView),
		Booking:  Maybe(t, "booking", Event),
		Old:      Maybe(t, "old", Event),
		Customer: Maybe(t, "customer", func(t *rapid.T) dems.UserID { return User(t, dems.Customer) }),
		Type:     ofType.Type,
		TypeName: ofType.TypeName,
		Label:    Maybe(t, "label", Text),
		Archived: Maybe(t, "archived", Archived),
		Version:  Maybe(t, "version", func(t *rapid.T) uint64 { return rapid.Uint64().Draw(t, "version") }),
		Affected: List(t, "affected", Affected),
		Events:   List(t, "events", EventView),
		Bookings: List(t, "bookings", Event),
		Seats:    seats,
		Next:     rapid.Uint64Range(0, uint64(len(seats))).Draw(t, "next"),
		Holds:    List(t, "holds", Hold),
		Waits:    List(t, "waits", Wait),
		Released: List(t, "released", SeatEffect),
		Captions: List(t, "captions", Caption),
		Party:    Maybe(t, "party", Party),
		Order:    Maybe(t, "order", func(t *rapid.T) *dems.Order { return new(Order(t)) }),
		New:      rapid.Bool().Draw(t, "new"),
		Item:     rapid.Ptr(rapid.IntRange(0, dems.MaxOrderItems-1), true).Draw(t, "item"),
		Tickets:  List(t, "tickets", Ticket),
		Again:    rapid.Bool().Draw(t, "again"),
		Count:    rapid.Uint32Range(0, dems.MaxCapacity).Draw(t, "count"),
		Plans:    List(t, "plans", Plan),
		Map:      Maybe(t, "map", placeMap),
	}
}
