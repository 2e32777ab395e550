package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems"
)

// The rules of level 3 in the model. Days are text, as in 2019-05-10, and times too, as in 19:30.

// firstTypes are those that every cluster has, in their order.
var firstTypes = []string{"conference", "seminar", "tradeshow"}

// modelCatalogue is what managers and operators have set up.
type modelCatalogue struct {
	labels map[string]string // of all types, by name
	zones  map[string]string // by city
	limit  *int              // nil: there is none
}

func newModelCatalogue() modelCatalogue {
	return modelCatalogue{
		labels: map[string]string{"conference": "", "seminar": "", "tradeshow": ""},
		zones:  map[string]string{"MTL": "America/Toronto", "OTW": "America/Toronto", "TOR": "America/Toronto"},
		limit:  new(3),
	}
}

// typeOrder returns text that sorts as types do: the three, and then the own ones by name.
func typeOrder(name string) string {
	if slices.Contains(firstTypes, name) {
		return "1" + name
	}
	return "2" + name
}

func inTypeOrder(a, b string) int { return strings.Compare(typeOrder(a), typeOrder(b)) }

// answer returns what the query for the catalogue gives.
func (c *modelCatalogue) answer() dems.Catalogue {
	answer := dems.Catalogue{Settings: dems.Settings{MonthlyLimit: c.limit}}
	for _, name := range slices.SortedFunc(maps.Keys(c.labels), inTypeOrder) {
		answer.Types = append(answer.Types, dems.NamedType{Name: name, Label: c.labels[name]})
	}
	for _, city := range slices.Sorted(maps.Keys(c.zones)) {
		answer.Zones = append(answer.Zones, dems.CityZone{City: dems.City([]byte(city)), Zone: c.zones[city]})
	}
	return answer
}

func (c *modelCatalogue) hasType(name string) bool {
	_, found := c.labels[name]
	return found
}

// lacksType reports whether a command names a type that does not exist. Only addType may.
func (c *modelCatalogue) lacksType(command dems.Command) bool {
	isUnknown := func(key dems.EventKey) bool { return key.TypeName != "" && !c.hasType(key.TypeName) }
	keys := []dems.EventKey{command.Event, command.OldEvent, command.To}
	for _, item := range command.OrderItems() {
		keys = append(keys, item.Event)
	}
	return command.Op != dems.AddType && slices.ContainsFunc(keys, isUnknown)
}

func (c *modelCatalogue) addType(command dems.Command) dems.Result {
	name := command.Event.TypeString()
	if singular := strings.TrimSuffix(name, "s"); !c.hasType(name) && c.hasType(singular) {
		name = singular
	}

	outcome := dems.Updated
	if !c.hasType(name) {
		outcome = dems.Created
	}
	if outcome == dems.Created && len(c.labels) == 255 {
		return refused(dems.TooManyTypes)
	}

	c.labels[name] = cmp.Or(command.Label, c.labels[name])
	key := dems.KeyOf(name, dems.EventID{})
	return dems.Result{Outcome: outcome, Type: key.Type, TypeName: key.TypeName, Label: c.labels[name]}
}

func (e modelEvent) isOwn() bool { return strings.Contains(e.key.ID.String(), ":") }

func (e modelEvent) city() string { return e.key.ID.String()[:3] }

func (e modelEvent) day() string {
	if e.isOwn() {
		return e.details.Date.String()
	}

	id := e.key.ID.String() // CCCSddmmyy
	return "20" + id[8:10] + "-" + id[6:8] + "-" + id[4:6]
}

func (e modelEvent) month() string { return e.day()[:len("2019-05")] }

// lastDay returns the last day that the event touches. One that ends at midnight does not touch the next.
func (e modelEvent) lastDay() string {
	start, end := e.details.StartTime.String(), e.details.EndTime.String()
	switch {
	case e.details.EndDate != dems.Date{}:
		return e.details.EndDate.String()
	case e.isOwn() && end > "00:00" && end < start:
		day, _ := time.Parse(time.DateOnly, e.day())
		return day.AddDate(0, 0, 1).Format(time.DateOnly)
	}
	return e.day()
}

// order returns text that sorts as events do: date, slot, start time, city, type, ID.
func (e modelEvent) order() string {
	id := e.key.ID.String()
	slot, start, name := strings.IndexByte("MAE", id[3]), "", ""
	if e.isOwn() {
		slot, start, name = 0, e.details.StartTime.String(), id[4:]
	}

	switch {
	case start >= "17:00":
		slot = 2
	case start >= "12:00":
		slot = 1
	}
	return strings.Join([]string{e.day(), strconv.Itoa(slot), start, e.city(), typeOrder(e.key.TypeString()), name}, " ")
}

// isMisdated reports whether the event has no date, or ends before it.
func (e modelEvent) isMisdated() bool { return e.day() == "" || e.lastDay() < e.day() }

// appointment returns when and where the event is.
func (e modelEvent) appointment() dems.Details {
	d := e.details
	return dems.Details{Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime, Date: d.Date, EndDate: d.EndDate}
}

// withCaption appends the caption of the event, if it has one.
func (e modelEvent) withCaption(captions []dems.EventCaption) []dems.EventCaption {
	d := e.details
	caption := dems.EventCaption{Event: e.key, Caption: dems.Caption{
		Title: d.Title, Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime, Date: d.Date, EndDate: d.EndDate,
	}}

	if caption.Caption == (dems.Caption{}) {
		return captions
	}
	return append(captions, caption)
}

// announce notes the former appointment of an event and who has a seat, if an update changes it.
func (m *model) announce(before, after modelEvent) {
	if !m.hasCatalogue || before.appointment() == after.appointment() {
		return
	}

	m.before = new(before.appointment())
	m.holders = distinct(m.takenAt(before.key), func(seat dems.Ticket) dems.UserID { return seat.Customer })
}

// targets returns the events to which a removal may move bookings, the best first.
func (m *model) targets(c dems.Command, removed modelEvent) []modelEvent {
	switch {
	case c.Bookings.String() != "rebook":
		return nil
	case c.To != dems.EventKey{}:
		return []modelEvent{m.events[c.To.String()]}
	case m.hasTickets && removed.isOwn() && removed.details.Title == "":
		return nil
	}

	return slices.DeleteFunc(m.sorted(), func(e modelEvent) bool {
		isAlike := !e.isOwn()
		if removed.isOwn() {
			isAlike = e.details.Title == removed.details.Title
		}

		isBeside := e.city() == removed.city() && e.key.TypeString() == removed.key.TypeString()
		isDearer := m.hasTickets && e.details.Paid && !removed.details.Paid
		return !isAlike || !isBeside || isDearer || e.order() <= removed.order() || !m.onSale(e)
	})
}
