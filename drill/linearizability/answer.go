package linearizability

import (
	"cmp"
	"maps"
	"slices"

	"dems"
	"dems/drill/history"
	"dems/internal/oracle/model"
)

// take applies o to s, and reports whether the model predicts the recorded response. An operation without a response
// fits only if it changes the state; see search.step.
func (o *input) take(s model.State) (model.State, bool) {
	if o.Settings != nil {
		next := s.WithSettings(o.Settings)
		return next, o.Outcome == history.Answered || !next.Equal(s)
	}

	s, fits := s.LearnRemoved(o.Command.Event, o.Result.Affected)
	if !fits {
		return s, false
	}

	next, result := s.Do(&o.timed)
	if result.Outcome == dems.Replaced {
		result.Tickets = result.Tickets[:1] // clients do not get the replaced ticket
	}

	// Only a history from level 3 or higher has settings. Its responses must include tickets and captions.
	isComplete := s.HasSettings()
	namesTargets := isComplete || len(o.Result.Captions) > 0
	switch {
	case o.Outcome != history.Answered:
		return next, !next.Equal(s)
	case !sameAnswer(&result, &o.Result), isComplete && len(result.Tickets) != len(o.Result.Tickets):
		return s, false
	case o.Command.Op == dems.RemoveEvent && namesTargets && !maps.Equal(targets(&result), targets(&o.Result)):
		return s, false
	}
	return next.Learn(s, &o.Command, &o.Result)
}

// targets returns what clients see of the events to which a removal has moved bookings: their titles and dates.
func targets(removal *dems.Result) map[dems.EventCaption]bool {
	seen := make(map[dems.EventCaption]bool)
	for _, target := range removal.Captions {
		target.Caption = dems.Caption{Title: target.Title, Date: target.Date}
		if target.Caption != (dems.Caption{}) {
			seen[target] = true
		}
	}
	return seen
}

// sameAnswer compares the model's prediction, rules, with the recorded answer. It ignores what the model cannot
// predict: sequences, replays, revisions, expiry times, ticket numbers and check-in times. take compares the captions
// of a removal. Below level 3, responses have no parties or tickets. answer.New may be missing, because the Go client
// does not see that an order is new.
func sameAnswer(rules, answer *dems.Result) bool {
	a, b := rules, answer
	sameListed := func(a, b dems.EventView) bool { return sameView(a, b, false) }
	sameCaptions := a.Outcome == dems.Removed || sameElements(a.Captions, b.Captions)
	sameItem := (a.Item == nil) == (b.Item == nil) && (a.Item == nil || *a.Item == *b.Item)

	return a.Code == b.Code && a.Outcome == b.Outcome && sameView(a.Event, b.Event, true) && a.Booking == b.Booking &&
		a.Old == b.Old && a.Customer == b.Customer && a.Type == b.Type && a.TypeName == b.TypeName &&
		slices.EqualFunc(a.Events, b.Events, sameListed) && slices.Equal(a.Bookings, b.Bookings) && sameCaptions &&
		(a.New || !b.New) && sameItem && sameOrder(a.Order, b.Order) && sameTickets(a, b) && sameSeats(a, b) &&
		a.Again == b.Again && a.Count == b.Count && a.FormerPlaces == b.FormerPlaces &&
		slices.EqualFunc(a.Plans, b.Plans, sameSummary)
}

func sameSummary(a, b dems.Plan) bool {
	return a.ID == b.ID && a.Name == b.Name && a.Places == b.Places && slices.Equal(a.Rows, b.Rows)
}

// sameSeats compares all parts of two results that have a party.
func sameSeats(a, b *dems.Result) bool {
	if a.Code == dems.PlaceInUse { // their order is not promised
		return slices.Equal(slices.Sorted(a.Party.Places.All()), slices.Sorted(b.Party.Places.All()))
	}

	sameAffected := func(a, b dems.Affected) bool {
		a.Tickets = b.Tickets
		a.Revision = b.Revision
		a.Used = b.Used
		a.Party, b.Party = predicted(a.Party), predicted(b.Party)
		return a == b
	}
	sameWait := func(a, b dems.Wait) bool {
		a.Party, b.Party = predicted(a.Party), predicted(b.Party)
		return a == b
	}

	return predicted(a.Party) == predicted(b.Party) && slices.EqualFunc(a.Affected, b.Affected, sameAffected) &&
		slices.EqualFunc(a.Waits, b.Waits, sameWait) && sameHolds(a.Holds, b.Holds) &&
		sameElements(predictedEffects(a.Released), predictedEffects(b.Released))
}

// predicted returns what the rules predict of a party.
func predicted(p dems.Party) dems.Party {
	p.Seats, p.Ticket = p.Count(), 0
	return p
}

func predictedEffects(effects []dems.SeatEffect) []dems.SeatEffect {
	effects = slices.Clone(effects)
	for i := range effects {
		effects[i].Party = predicted(effects[i].Party)
	}
	return effects
}

// sameHolds compares holds that are listed by event, and in any order within one.
func sameHolds(a, b []dems.Hold) bool {
	sameEvent := func(a, b dems.Hold) bool { return a.Event == b.Event }
	isMissing := func(wanted dems.Hold) bool {
		return !slices.ContainsFunc(b, func(h dems.Hold) bool {
			return h.Customer == wanted.Customer && h.Event == wanted.Event && h.Offer == wanted.Offer &&
				predicted(h.Party) == predicted(wanted.Party)
		})
	}
	return slices.EqualFunc(a, b, sameEvent) && !slices.ContainsFunc(a, isMissing)
}

func sameOrder(a, b *dems.Order) bool {
	if a == nil || b == nil {
		return a == b
	}

	sameItem := func(a, b dems.OrderItem) bool {
		return a.Item == b.Item && a.Split == b.Split && a.FormerPlaces == b.FormerPlaces &&
			slices.EqualFunc(a.Tickets, b.Tickets, sameTicket)
	}
	return a.ID == b.ID && a.Customer == b.Customer && a.State == b.State &&
		slices.EqualFunc(a.Items, b.Items, sameItem) && (b.State == dems.Held) != b.Expires.IsZero()
}

// sameTickets compares the tickets of two results. If a scan is rejected, clients see only the ticket's number and its
// earlier check-in.
func sameTickets(rules, answer *dems.Result) bool {
	if rules.Code != dems.OK {
		return slices.EqualFunc(rules.Tickets, answer.Tickets, func(a, b dems.Ticket) bool {
			return a.Number == b.Number && a.By == b.By && !b.CheckedIn.IsZero()
		})
	}

	mayLackTickets := len(rules.Bookings) > 0 && len(answer.Tickets) == 0
	return mayLackTickets || slices.EqualFunc(rules.Tickets, answer.Tickets, sameTicket)
}

func sameTicket(rules, answer dems.Ticket) bool {
	a, b := rules, answer
	return (a.Number == 0 || a.Number == b.Number) && b.Number != 0 && a.Event == b.Event && a.Customer == b.Customer &&
		a.Category == b.Category && a.OrderID == b.OrderID && a.By == b.By && a.CheckedIn.IsZero() == b.CheckedIn.IsZero() &&
		a.Outside == b.Outside && a.Place == b.Place && a.Split == b.Split && a.TicketType == b.TicketType
}

func sameView(a, b dems.EventView, withDescription bool) bool {
	if a.Details == nil && a == b {
		return true
	}

	first, second := *cmp.Or(a.Details, &dems.Details{}), *cmp.Or(b.Details, &dems.Details{})
	second.Opens, second.Closes = second.Opens.UTC(), second.Closes.UTC()
	first.Opens, first.Closes = first.Opens.UTC(), first.Closes.UTC()
	if !withDescription {
		first.Description, first.Blocked = second.Description, ""
	}

	sameCategories := a.ByCategory == b.ByCategory ||
		a.ByCategory != nil && b.ByCategory != nil && slices.Equal(*a.ByCategory, *b.ByCategory)
	a.Revision = b.Revision
	a.Details = b.Details
	a.ByCategory = b.ByCategory
	return a == b && first == second && sameCategories
}

// sameElements compares lists whose order is not promised. The rules list nothing twice.
func sameElements[T comparable](rules, answer []T) bool {
	isMissing := func(wanted T) bool { return !slices.Contains(answer, wanted) }
	return len(rules) == len(answer) && !slices.ContainsFunc(rules, isMissing)
}
