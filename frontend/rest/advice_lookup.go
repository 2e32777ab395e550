package rest

import (
	"context"
	"slices"

	"dems"
	"dems/frontend/rest/internal/lookups"
	"dems/internal/advice"
)

// peeker is a cluster that offers cheap reads for the front end's own use, which aren't logged. See frontend.Core.Peek.
type peeker interface {
	Peek(ctx context.Context, command dems.Command) (dems.Result, error)
}

// settingsKey is the key under which package lookups caches the cluster's settings.
type settingsKey struct{}

// AdviceFor returns the advice for command, which the nodes have rejected with result. A result contains neither the
// limit that was exceeded nor the valid choices, so AdviceFor looks them up. If that fails, it returns plainAdvice.
//
// A replayed result also gets plainAdvice. It repeats a decision about an earlier state, which the current limits and
// choices may contradict.
func (a *adviser) AdviceFor(ctx context.Context, command *dems.Command, result *dems.Result) string {
	plain := plainAdvice(command, result.Code)
	switch {
	case result.Replayed:
		return plain
	case result.Code == dems.MonthlyLimit:
		return a.withMonthlyLimit(ctx, result.Sequence, plain)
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

// peek returns the result of read, or nil if it fails or is rejected. sequence is the log index of the rejection that
// is being explained; see lookups.Get.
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

// event returns the event with key, or nil. It reads as a fixed manager instead of as the caller, so that all callers
// share one cached read. This reveals nothing, because package advice quotes only data that the caller could browse
// anyway.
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

// eventOfTicket returns the event of command's ticket, or the zero key. It reads with the caller's permissions.
func (a *adviser) eventOfTicket(ctx context.Context, command *dems.Command, sequence uint64) dems.EventKey {
	read := dems.Command{Op: dems.GetTicket, By: command.By, Party: dems.Party{Ticket: command.Ticket}}
	if result := a.peek(ctx, read, sequence); result != nil && len(result.Tickets) > 0 {
		return result.Tickets[0].Event
	}
	return dems.EventKey{}
}

// withBookedTypes explains AmbiguousEventType. Events of different types can share an ID, so it appends to plain the
// types for which the customer has booked command's event ID. It reads with the caller's permissions.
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
	types = slices.Compact(types)
	if len(types) < 2 {
		return plain
	}
	return plain + " Choose from " + advice.Choices(types) + "."
}

// withMonthlyLimit explains MonthlyLimit by quoting the limit. It returns plain if the limit isn't known.
func (a *adviser) withMonthlyLimit(ctx context.Context, sequence uint64, plain string) string {
	state, found := lookups.Get(ctx, &a.lookups, settingsKey{}, sequence, a.catalogue.fresh)
	if last := a.catalogue.last.Load(); !found && last != nil {
		state, found = *last, true // fall back to the last known settings
	}

	if !found || state.Settings.MonthlyLimit == nil {
		return plain
	}
	return advice.OnMonthlyLimit(*state.Settings.MonthlyLimit)
}

// withPlans explains UnknownPlan by appending the IDs of city's seating plans to plain.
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
