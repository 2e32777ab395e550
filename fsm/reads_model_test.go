package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/feature"
	"dems/internal/oracle/model"
)

// This file has the reads of the model, including its pages and exports. It compares dates and times as text, such as
// "2019-05-10" and "19:30".

// readAsManager executes a read on the model, as a manager of the event's city.
func readAsManager(s model.State, read dems.Command) dems.Result {
	read.By = dems.UserID{City: read.Event.ID.City, Role: dems.Manager}
	_, result := s.Do(&read)
	return result
}

// event returns an event, or the zero view.
func (m *modelMachine) event(key dems.EventKey) dems.EventView {
	return readAsManager(m.state, dems.Command{Op: dems.GetEvent, Event: key}).Event
}

func (m *modelMachine) exists(key dems.EventKey) bool { return m.event(key).Capacity > 0 }

func (m *modelMachine) schedule(customer dems.UserID) dems.Result {
	return readAsManager(m.state, dems.Command{Op: dems.GetBookingSchedule, Customer: customer})
}

func (m *modelMachine) waitlist(event dems.EventKey) []dems.Wait {
	return filter(m.all().Waits, func(w *dems.Wait) bool { return w.Event == event })
}

// orderIn returns an order. If it does not exist, only Customer and ID are set.
func orderIn(s model.State, customer dems.UserID, id string) dems.Order {
	return *cmp.Or(readAsManager(s, orderQuery(customer, id)).Order, &dems.Order{Customer: customer, ID: id})
}

func seatsAt(s model.State, event dems.EventKey, areHeld bool) []dems.Seat {
	return readAsManager(s, dems.Command{Op: dems.ListBookings, Event: event, OnlyHeld: areHeld}).Seats
}

// takenAt returns the booked seats of event, followed by the held ones.
func takenAt(s model.State, event dems.EventKey) []dems.Seat {
	return slices.Concat(seatsAt(s, event, false), seatsAt(s, event, true))
}

// grouped groups an event's tickets by customer, order and category. The groups are in the order of their oldest
// tickets.
func grouped(tickets []dems.Seat) (groups [][]dems.Seat) {
	kind := func(t dems.Seat) dems.Seat {
		return dems.Seat{Customer: t.Customer, OrderID: t.OrderID, Category: t.Category}
	}

	for _, k := range distinct(tickets, kind) {
		groups = append(groups, filter(tickets, func(t *dems.Seat) bool { return kind(*t) == k }))
	}
	return groups
}

func itemsOf(order dems.Order) (items []dems.Item) {
	for _, item := range order.Items {
		items = append(items, item.Item)
	}
	return items
}

func indexOfItem(items []dems.Item, event dems.EventKey, category string) int {
	return slices.IndexFunc(items, func(i dems.Item) bool { return i.Event == event && i.Category == category })
}

func isCheckedIn(t *dems.Ticket) bool { return !t.CheckedIn.IsZero() }

// filter returns a new list of the elements that are wanted.
func filter[T any](list []T, wanted func(*T) bool) (some []T) {
	for i := range list {
		if wanted(&list[i]) {
			some = append(some, list[i])
		}
	}
	return some
}

// distinct returns the results of value for the elements of list, in order and without duplicates.
func distinct[T any, V comparable](list []T, value func(T) V) (values []V) {
	for _, element := range list {
		if v := value(element); !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	return values
}

func shownDetails(e dems.EventView) dems.Details { return *cmp.Or(e.Details, &dems.Details{}) }

// listed returns an event as lists show it, without its blocked seats. Lists that aren't paged also omit the
// description.
func listed(e dems.EventView, isPaged bool) dems.EventView {
	details := shownDetails(e)
	details.Blocked, e.Details = "", nil
	if !isPaged {
		details.Description = ""
	}
	if details != (dems.Details{}) {
		e.Details = &details
	}
	return e
}

func firstDay(e dems.EventView) string { return cmp.Or(shownDetails(e).Date, e.Key.ID.Date).String() }

// lastDay returns the last day that the event touches below level 9. One that ends at midnight does not touch the next.
func lastDay(e dems.EventView) string {
	d := shownDetails(e)
	switch start, end := d.StartTime.String(), d.EndTime.String(); {
	case d.EndDate != dems.Date{}:
		return d.EndDate.String()
	case e.Key.ID.Name != "" && end > "00:00" && end < start:
		day, _ := time.Parse(time.DateOnly, firstDay(e))
		return day.AddDate(0, 0, 1).Format(time.DateOnly)
	}
	return firstDay(e)
}

// lastsInto reports whether the event touches a day or a later one.
func (m *modelMachine) lastsInto(e dems.EventView, day dems.Date) bool {
	if m.has(feature.OneEnd) {
		return m.state.LastsInto(e.Key, day)
	}
	return lastDay(e) >= day.String()
}

// mentions reports whether the title or the venue in d matches query. It handles only the accents and punctuation that
// these tests use.
func (m *modelMachine) mentions(d dems.Details, query string) bool {
	has := func(text string) bool { return strings.Contains(strings.ToUpper(text), strings.ToUpper(query)) }
	if query == "" || has(d.Title) || has(d.Venue) {
		return true
	}

	plain := func(text string) string {
		return strings.NewReplacer("É", "E", "’", "", "'", "").Replace(strings.ToUpper(text))
	}
	isMissing := func(word string) bool { return !strings.Contains(plain(d.Title+" "+d.Venue), word) }
	return m.has(feature.LooseSearch) && !slices.ContainsFunc(strings.Fields(plain(query)), isMissing)
}

// browse returns a page of events and the first one of the next page. after is the last event of the page before, as it
// was then, or the zero view.
func (m *modelMachine) browse(b dems.Browse, after dems.EventView) []dems.EventView {
	ofType := dems.EventKey{Type: b.Type, TypeName: b.TypeName}.TypeString()

	var page []dems.EventView
	for _, e := range m.all().Events {
		isShort := e.Key.ID.Name == "" && slices.Contains(firstTypes, e.Key.TypeString())
		switch {
		// Each empty case below is a filter that skips the event. The year "9999" stands for no upper bound.
		case len(page) > b.Limit:
			return page
		case b.City != (dems.City{}) && b.City != e.Key.ID.City, ofType != "" && ofType != e.Key.TypeString():
		case b.ID != (dems.EventID{}) && b.ID != e.Key.ID, b.ShortOnly && !isShort:
		case max(firstDay(e), b.From.String()) > cmp.Or(b.Until.String(), "9999"), !m.lastsInto(e, b.From): // no day in common
		case !m.mentions(shownDetails(e), b.Query), model.Compare(e, after) <= 0:
		case b.OnSale && !m.state.IsOffered(e.Key, m.AtLeast):
		case !b.Available || hasSeats(e):
			page = append(page, listed(e, true))
		}
	}
	return page
}

func hasSeats(e dems.EventView) bool {
	if e.ByCategory != nil && e.Details.Plan == "" {
		return slices.ContainsFunc(*e.ByCategory, func(c dems.CategoryView) bool { return c.Available > 0 })
	}
	return e.Booked+e.Held+e.Withheld < e.Capacity
}

// browseSeating answers a request for plans, or for the map of an event.
func (m *modelMachine) browseSeating(b dems.Browse) (result dems.Result) {
	if b.Subject == dems.BrowsePlaces {
		event := dems.EventKey{Type: b.Type, TypeName: b.TypeName, ID: b.ID}
		plan := shownDetails(m.event(event)).Plan
		switch {
		case !m.exists(event):
			return refused(dems.EventNotFound)
		case plan == "":
			return refused(dems.PlanNotFound)
		}
		return dems.Result{Map: &dems.PlaceMap{Plan: plan, State: m.state.Hall(event).State()}}
	}

	for _, plan := range m.all().Plans {
		if plan.ID == b.Plan {
			return dems.Result{Plans: []dems.Plan{*plan}}
		}
		if b.City == (dems.City{}) || string(plan.ID[:3]) == b.City.String() { // an ID begins with its city
			result.Plans = append(result.Plans, dems.Plan{ID: plan.ID, Name: plan.Name, Places: plan.Places})
		}
	}
	if b.Plan != "" {
		return refused(dems.PlanNotFound)
	}
	return result
}

// export returns the lines of an export of all cities.
func (m *modelMachine) export() (lines []dems.ExportLine) {
	for _, t := range m.catalogue.answer().Types {
		if t.Label != "" || !slices.Contains(firstTypes, t.Name) {
			of := dems.EventView{Key: dems.KeyOf(t.Name, dems.EventID{})}
			lines = append(lines, dems.ExportLine{Kind: dems.ExportType, Event: of, Label: t.Label})
		}
	}

	for _, plan := range m.all().Plans {
		lines = append(lines, dems.ExportLine{Kind: dems.ExportPlan, Plan: plan})
	}

	for _, e := range m.all().Events {
		lines = append(lines, dems.ExportLine{Kind: dems.ExportEvent, Event: e})
		put := func(customer dems.UserID, line dems.ExportLine) {
			line.Event.Key, line.Customer = e.Key, customer
			line.Split = m.has(feature.SplitParties) && line.Places != "" && m.state.Hall(e.Key).AreApart(slices.Collect(line.Places.All()))
			line.Revision = orderIn(m.state, customer, line.OrderID).Revision
			if !m.has(feature.Orders) {
				line.Party, line.Tickets = dems.Party{}, nil
			}
			lines = append(lines, line)
		}

		for _, group := range grouped(seatsAt(m.state, e.Key, false)) {
			put(group[0].Customer, exportedBooking(group))
		}
		for _, h := range filter(m.all().Holds, func(h *dems.Hold) bool { return h.Event == e.Key }) {
			put(h.Customer, dems.ExportLine{Kind: dems.ExportHold, Party: h.Party, Expires: h.Expires, Offer: h.Offer})
		}
		for _, w := range m.waitlist(e.Key) {
			put(w.Customer, dems.ExportLine{Kind: dems.ExportWait, Party: w.Party, Position: w.Position})
		}
	}
	return lines
}

func exportedBooking(group []dems.Seat) dems.ExportLine {
	var tickets []dems.Ticket
	var types []string
	for _, t := range group {
		tickets = append(tickets, dems.Ticket{
			Number: t.Number, CheckedIn: t.CheckedIn, Outside: t.Outside, Place: t.Place, TicketType: t.TicketType,
		})
		types = append(types, t.TicketType)
	}

	return dems.ExportLine{Kind: dems.ExportBooking, Tickets: &tickets, Party: dems.Party{
		Seats: uint32(len(group)), Category: group[0].Category, OrderID: group[0].OrderID,
		Places:      dems.NewPlaceList(distinct(group, func(t dems.Seat) string { return t.Place })...),
		TicketTypes: dems.NewTicketTypes(types...).OrNone(),
	}}
}
