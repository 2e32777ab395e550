package rest

import (
	"context"
	"fmt"
	"slices"

	"dems"
	"dems/frontend/rest/internal/lookups"
	"dems/internal/advice"
)

// peeker is a cluster that reads for the front end itself; see frontend.Core.Peek.
type peeker interface {
	Peek(ctx context.Context, command dems.Command) (dems.Result, error)
}

// settingsKey is the key of the lookup of the settings.
type settingsKey struct{}

// AdviceFor returns the advice for a command that the nodes have refused. A result does not have the limit or the
// choices that would have worked, so it looks them up. If that fails, the advice is the plain one.
//
// A replay gets the plain advice, too. It repeats a decision about an earlier state, which the current limits and
// choices may contradict.
func (a *adviser) AdviceFor(ctx context.Context, command *dems.Command, result *dems.Result) string {
	plain := a.plainAdvice(command, result.Code)
	switch {
	case result.Code == dems.MonthlyLimit:
		return a.withMonthlyLimit(ctx, result, plain)
	case result.Replayed:
		return plain
	case result.Code == dems.UnknownPlan:
		return a.withPlans(ctx, command.Event.ID.City, result.Sequence, plain)
	case result.Code == dems.AmbiguousEventType:
		return a.withBookedTypes(ctx, command, result.Sequence, plain)
	}

	refusal := advice.Of(command, result.Code, result.Item, plain)
	if !refusal.NeedsEvent() {
		return plain
	}

	key := refusal.Wanted.Event
	if command.Op == dems.ReplaceTicket {
		key = a.eventOfTicket(ctx, command, result.Sequence)
	}
	if event := a.event(ctx, key, result.Sequence); event != nil {
		return refusal.With(event, command.Time)
	}
	return plain
}

// peek returns the result of a read, or nil if the read fails or is refused.
func (a *adviser) peek(ctx context.Context, read dems.Command, sequence uint64) *dems.Result {
	result, found := lookups.Get(ctx, &a.lookups, read, sequence, func(ctx context.Context) (*dems.Result, error) {
		result, err := a.cluster.Peek(ctx, read)
		return &result, err
	})
	if !found || result.Code != dems.OK {
		return nil
	}
	return result
}

// event returns an event, or nil. It asks as a manager, so that all callers share the read. Package advice shows
// nothing that the caller could not browse.
func (a *adviser) event(ctx context.Context, key dems.EventKey, sequence uint64) *dems.EventView {
	if !key.Valid() {
		return nil
	}

	manager, _ := dems.ParseUserID(key.ID.City.String() + "M0000")
	if result := a.peek(ctx, dems.Command{Op: dems.GetEvent, By: manager, Event: key}, sequence); result != nil {
		return &result.Event
	}
	return nil
}

// eventOfTicket returns the event of the ticket that a command names, or the zero key. It asks as the caller.
func (a *adviser) eventOfTicket(ctx context.Context, command *dems.Command, sequence uint64) dems.EventKey {
	read := dems.Command{Op: dems.GetTicket, By: command.By, Party: dems.Party{Ticket: command.Ticket}}
	if result := a.peek(ctx, read, sequence); result != nil && len(result.Tickets) > 0 {
		return result.Tickets[0].Event
	}
	return dems.EventKey{}
}

// withBookedTypes names the types under which the customer has booked an event ID. It asks as the caller.
func (a *adviser) withBookedTypes(ctx context.Context, command *dems.Command, sequence uint64, plain string) string {
	read := dems.Command{Op: dems.GetBookingSchedule, By: command.By, Customer: command.Customer}
	schedule := a.peek(ctx, read, sequence)
	if schedule == nil {
		return plain
	}

	var types []string
	for _, booked := range schedule.Bookings {
		if booked.ID == command.Event.ID || booked.ID == command.OldEvent.ID {
			types = append(types, booked.TypeString())
		}
	}
	slices.Sort(types)
	if types = slices.Compact(types); len(types) < 2 {
		return plain
	}
	return plain + " Choose from " + advice.Choices(types) + "."
}

func (a *adviser) withMonthlyLimit(ctx context.Context, result *dems.Result, plain string) string {
	state, found := lookups.Get(ctx, &a.lookups, settingsKey{}, result.Sequence, a.catalogue.fresh)
	if last := a.catalogue.last.Load(); !found && last != nil { // so that a failed read does not change a replayed answer
		state, found = *last, true
	}

	switch limit := state.Settings.MonthlyLimit; {
	case !found || limit == nil:
		return plain
	case state.isFixed: // the plain advice knows whether the level has holds
		return fmt.Sprintf("%s The limit is %d.", plain, *limit)
	case result.Replayed: // an operator may have changed the limit since
		return plain
	default:
		return advice.OnMonthlyLimit(*limit)
	}
}

func (a *adviser) withPlans(ctx context.Context, city dems.City, sequence uint64, plain string) string {
	browse := dems.Browse{Subject: dems.BrowsePlans, City: city, Limit: dems.DefaultPage}
	read := func(ctx context.Context) (ids []string, err error) {
		reply, err := a.cluster.Browse(ctx, browse)
		for _, plan := range reply.Result.Plans {
			ids = append(ids, string(plan.ID))
		}
		return ids, err
	}

	ids, _ := lookups.Get(ctx, &a.lookups, browse, sequence, read)
	if len(ids) == 0 {
		return plain
	}
	return plain + " The city's seating plans are " + advice.Choices(ids) + "."
}
