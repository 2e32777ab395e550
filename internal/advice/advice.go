// Package advice writes the error messages that depend on an event or a setting, so that they show the limit or the
// choices that would have worked. Front ends and the dry run of an import share it. It reads nothing, and starts no
// goroutine.
//
// The messages reveal only what every user can see in the list of events, the types, the plans and the settings. They
// contain no count of free or taken seats, because the next sale would make that wrong.
package advice

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
)

// maxChoices is how many choices a sentence names. All categories of an event fit.
const maxChoices = dems.MaxCategories

// TooFewSeats is the advice for dems.EventFull if a request names several seats or a category.
const TooFewSeats = "The event or the category does not have enough free seats. Request fewer or different seats, or try again " +
	"after someone cancels."

// Refusal is a rejection that concerns one event.
type Refusal struct {
	Code   dems.Code
	Op     dems.Op
	Wanted dems.Item // the event, and the seats that were asked for
	Plain  string    // the advice that knows nothing of the event
	// OverLimit says that the request was exempt from the event's seatsPerCustomer.
	OverLimit bool
}

// Of returns the rejection of a command. item is the rejected item of an order, or nil.
func Of(command *dems.Command, code dems.Code, item *int, plain string) Refusal {
	wanted := dems.Item{Event: command.Event, Seats: command.Seats, Category: command.Category}
	if items := command.OrderItems(); item != nil && *item >= 0 && *item < len(items) {
		wanted = items[*item]
	}
	isExempt := command.OverLimit && command.By.City == wanted.Event.ID.City
	return Refusal{Code: code, Op: command.Op, Wanted: wanted, Plain: plain, OverLimit: isExempt}
}

// NeedsEvent reports whether With can say more than the plain advice.
func (r *Refusal) NeedsEvent() bool {
	switch r.Code {
	case dems.SalesClosed, dems.TooManySeats:
		return true
	case dems.UnknownCategory:
		return r.Op != dems.AddEvent // for addEvent, the code means that there are too many categories
	}
	return false
}

// With returns the advice for the event as it is at the time now. The event may have changed since the rejection. If it
// no longer explains it, the advice is the plain one.
func (r *Refusal) With(event *dems.EventView, now time.Time) string {
	if !r.NeedsEvent() {
		return r.Plain
	}

	details := event.Body().Details
	switch r.Code {
	case dems.SalesClosed:
		return r.onSales(event, &details, now)
	case dems.TooManySeats:
		return r.onLimit(event, max(details.SeatsPerCustomer, 1))
	}
	return r.onCategories(details.Categories)
}

func (r *Refusal) onSales(event *dems.EventView, details *dems.Details, now time.Time) string {
	switch {
	case !details.Closes.IsZero() && !now.Before(details.Closes):
		return "The event is no longer on sale: sales closed at " + details.Text(dems.ParamCloses) + "."
	case now.Before(details.Opens):
		return "The event is not on sale yet: sales open at " + details.Text(dems.ParamOpens) + "."
	case event.IsOver(now):
		return "The event is no longer on sale because it is over. Its last day was " + event.LastDay().String() + "."
	}
	// The setting closeAtEnd may have closed the sales when the event ended in local time. Checking that would need the
	// city's time zone, which is not known here, so give only the general advice.
	return r.Plain
}

func (r *Refusal) onLimit(event *dems.EventView, limit uint32) string {
	switch {
	case r.OverLimit:
		return fmt.Sprintf("Even with overLimit, a customer can have at most %d seats at one event. "+
			"Sell the other seats to another customer ID.", dems.MaxSeats)
	case r.Op == dems.ReplaceTicket:
		return fmt.Sprintf("%s The event's seatsPerCustomer is %d, and an order can have at most %d items and %d seats.",
			r.Plain, limit, dems.MaxOrderItems, dems.MaxSeats)
	case r.Op == dems.JoinWaitlist && r.Wanted.Seats <= limit:
		seats := event.Capacity
		for name, quota := range event.Body().Categories.All() {
			if name == r.Wanted.Category {
				seats = min(seats, quota)
			}
		}
		if r.Wanted.Seats > seats {
			return fmt.Sprintf("The event could never seat a party of this size. "+
				"Join the waiting list for at most %s.", counted(seats, "seat"))
		}
		return "The event has too few numbered seats for this party, or no row is long enough. " +
			"Request fewer seats, or accept seats that are not next to each other."
	}
	return fmt.Sprintf("Each customer can have at most %s at this event, counting both booked and held seats. "+
		"Request fewer seats. The limit is set by the event's seatsPerCustomer.", counted(limit, "seat"))
}

func (r *Refusal) onCategories(categories dems.Categories) string {
	var names []string
	for name := range categories.All() {
		names = append(names, name)
	}

	switch wanted := r.Wanted.Category; {
	case slices.Contains(names, wanted), wanted == "" && len(names) == 0:
		return r.Plain
	case len(names) == 0:
		return "The event has no categories. Omit the category."
	case wanted == "":
		return "The request needs a category. Choose from " + Choices(names) + "."
	}
	return "The event has no category " + r.Wanted.Category + ". Choose from " + Choices(names) + "."
}

// OnMonthlyLimit returns the advice for dems.MonthlyLimit.
func OnMonthlyLimit(limit int) string {
	if limit == 0 {
		return "The monthly limit is 0, so customers cannot book or hold seats outside their home city."
	}
	return fmt.Sprintf("A customer can have seats at no more than %s a month outside their home city. "+
		"Cancel a booking, release a hold, or choose an event in another month.", counted(uint32(limit), "event"))
}

// Choices returns names as a list in a sentence. It cuts a long list, and says so.
func Choices(names []string) string {
	if len(names) <= maxChoices {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxChoices], ", "), len(names)-maxChoices)
}

func counted(count uint32, noun string) string {
	if count == 1 {
		return "1 " + noun
	}
	return fmt.Sprint(count, " ", noun, "s")
}
