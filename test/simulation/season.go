package simulation

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"dems"
	"dems/cluster"
)

// The box office also sells a season. Its events are over before the run, in the middle of it, or never. They
// share orders, get new dates and are archived, while an operator turns closeWhenOver on and off. Some of them end at or
// after midnight, so the raise of old data changes when they are over.

const (
	seasonEvents = 3
	seasonLines  = 32
	// latestNoon is how long after the beginning of a run the events of seasonDays[1] are over, at most.
	latestNoon = 20 * time.Second
)

// seasonDays are the dates of the season. The time of a bubble begins on the first.
var seasonDays = []dems.Date{{Month: 1, Day: 1}, {Month: 1, Day: 2}, {Month: 1, Day: 2}, {Year: 27, Month: 9, Day: 1}}

// These are texts in the traces.
const (
	archivedTickets = "tickets are archived"
	shortenedOrder  = "an order goes on without an archived event"
	notOver         = "an event is not over"
	endedSales      = "the sales of an event have ended with it"
)

// awaitSeason lets the time of a bubble pass until shortly before the events of seasonDays[1] are over.
func awaitSeason(seed uint64) {
	noon := time.Date(2000, 1, 3, 12, 0, 0, 0, time.UTC)
	time.Sleep(time.Until(noon) - time.Duration(seed)*time.Second%latestNoon)
}

func seasonEvent(number int) dems.EventKey {
	return dems.KeyOf("seminar", dems.EventID{City: dems.City{'O', 'T', 'W'}, Name: fmt.Sprint("season-", number)})
}

// seasonRush returns commands that add or reschedule every event of the season, and then use them.
func seasonRush(random *rand.Rand) (commands []dems.Command) {
	for number := range seasonEvents {
		commands = append(commands, seasonPut(number, random))
	}
	for len(commands) < seasonLines {
		commands = append(commands, seasonCommand(random))
	}
	return commands
}

// seasonPut adds or reschedules an event of the season. Below level 9, its last day is the one that is drawn.
func seasonPut(number int, random *rand.Rand) dems.Command {
	details := dems.Details{Date: seasonDays[random.IntN(len(seasonDays))], SeatsPerCustomer: 2}
	switch number {
	case 1: // from level 9 on, it lasts into the next day
		details.StartTime, details.EndTime = dems.NewTimeOfDay(10, 0), dems.NewTimeOfDay(10, 0)
	case 2: // from level 9 on, it ends as the day that is drawn begins, unless that is its first
		details.Date, details.EndDate = seasonDays[0], details.Date
		details.StartTime, details.EndTime = dems.NewTimeOfDay(20, 0), dems.NewTimeOfDay(0, 0)
	}

	event := seasonEvent(number)
	return dems.Command{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 3, Patch: dems.NewPatch(details)}
}

// seasonCommand draws a command about the season. Its customers are at home, so no monthly limit refuses them.
func seasonCommand(random *rand.Rand) dems.Command {
	number := random.IntN(seasonEvents)
	event, next := seasonEvent(number), seasonEvent((number+1)%seasonEvents)
	customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Name: fmt.Sprint("subscriber-", random.IntN(5))}
	command := dems.Command{By: customer, Customer: customer, Event: event}

	switch choice := random.IntN(16); {
	case choice < 4: // managers also sell what is over
		command.Op = dems.PutOrder
		command.By = managerOf(event)
		command.Event = dems.EventKey{}
		command.OrderID = "subscription"
		command.Items, command.Seconds = &[]dems.Item{{Event: event, Seats: 1}, {Event: next, Seats: 1}}, random.Uint32N(2)
	case choice < 8:
		command.Op = dems.BookEvent
	case choice < 11:
		command.Op = dems.JoinWaitlist
	case choice < 13:
		command.Op = dems.CancelEvent
	case choice < 14:
		return dems.Command{Op: dems.PreviewRemoval, By: managerOf(event), Event: event, Bookings: dems.Archive}
	default:
		return dems.Command{Op: dems.RemoveEvent, By: managerOf(event), Event: event, Bookings: dems.Archive}
	}
	return command
}

// traceSeasonLocked writes a line for what a fact shows of the season.
func (h *history) traceSeasonLocked(fact *cluster.Fact) {
	switch result := &fact.Result; {
	case result.Code == dems.NotOver:
		h.logger.Info(notOver)
	case result.Code == dems.SalesClosed && strings.HasPrefix(fact.Command.Event.ID.Name, "season-"):
		h.logger.Info(endedSales) // the season has no sales windows
	case result.Archived != nil && len(result.Archived.Orders) > 0:
		h.logger.Info(shortenedOrder)
	case result.Archived != nil && result.Archived.Tickets > 0:
		h.logger.Info(archivedTickets)
	}
}
