package fsm

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"dems"
	"dems/internal/naive"
)

// model implements the rules a second time, written to be obviously right and not to be fast: one
// list of bookings, searched from end to end, and identifiers compared as text. It shares no code
// with the machine. Its lists of seats and orders are replaced or appended to, but never changed in place,
// so a copy of the struct can take a change back.
type model struct {
	events   map[string]modelEvent // by "type/ID"
	bookings []dems.Ticket         // one a seat, in booking order; without codes
	keys     []modelKey            // in log order
	now      time.Time             // log time
	maxKeys  int

	raised          bool
	revision        uint64
	holds           []dems.Hold
	waits           []dems.Wait // without positions
	atLeast, atMost time.Time
	effects         []dems.SeatEffect // of the last step

	hasCatalogue bool // the level has it
	catalogue    modelCatalogue
	before       *dems.Details // of the last step, as are holders
	holders      []dems.UserID

	hasOrders  bool // the level has them
	lastTicket uint64
	orders     []modelOrder
	codes      map[uint64]dems.TicketCode // by ticket. They cannot be foreseen, so they are learnt from answers
	changed    []dems.Order               // of the last step, as is dropped
	dropped    []dems.Item

	hasTickets    bool // the level is 4 or higher
	orderRevision uint64
	plans         []dems.Plan // by ID

	overtakings int // how often a party was served before one that did not fit
}

type modelEvent struct {
	key      dems.EventKey
	capacity uint32
	revision uint64
	details  dems.Details
	plan     naive.Plan
}

type modelKey struct {
	owner   string // "" at level 1
	user    dems.UserID
	key     string
	request dems.Command // without key and time
	result  dems.Result
	stored  time.Time

	goesFirst bool // it is of a refusal at level 4
}

func newModel(maxKeys int) *model {
	return &model{
		events: map[string]modelEvent{}, maxKeys: maxKeys, catalogue: newModelCatalogue(),
		codes: map[uint64]dems.TicketCode{},
	}
}

// apply executes one command of the entry at an index.
func (m *model) apply(index uint64, command dems.Command) dems.Result {
	if command.Time.After(m.now) {
		m.now = command.Time
	}
	changes := slices.Contains([]string{
		"addEvent", "removeEvent", "bookEvent", "cancelEvent", "swapEvent", "holdSeat", "releaseHold", "joinWaitlist",
		"leaveWaitlist", "addType", "putOrder", "cancelOrder", "cancelTicket", "checkIn", "undoCheckIn",
		"replaceTicket", "checkOut", "putPlan", "removePlan",
	}, command.Op.String())
	if m.catalogue.lacksType(command) { // this is not stored under the key
		return dems.Result{Code: dems.InvalidEventType, Sequence: index}
	}

	request := command
	request.Key, request.Time = "", time.Time{}
	if changes && command.Key != "" {
		for _, known := range m.keys {
			if known.user == command.By && known.key == command.Key {
				if !reflect.DeepEqual(known.request, request) {
					return dems.Result{Code: dems.IdempotencyKeyReused, Sequence: index}
				}
				replayed := known.result
				replayed.Replayed = true
				return replayed
			}
		}
	}

	before := *m
	result := m.execute(command)
	result.Sequence = index
	if result.Code != dems.OK {
		*m = before
	}

	if changes && command.Key != "" {
		owner := ""
		if m.raised {
			owner = command.By.String()
		}
		goesFirst := m.hasTickets && result.Code != dems.OK
		m.keys = append(m.keys, modelKey{owner, command.By, command.Key, request, result, m.now, goesFirst})
		if len(m.keys) > m.maxKeys {
			m.forgetKey()
		}
	}
	return result
}

// endStep forgets the consequences of the last command or timed change.
func (m *model) endStep() {
	m.effects, m.before, m.holders, m.changed, m.dropped = nil, nil, nil, nil, nil
}

// endOfBatch forgets the keys that are older than a day.
func (m *model) endOfBatch() {
	for len(m.keys) > 0 && m.now.Sub(m.keys[0].stored) > 24*time.Hour {
		m.keys = m.keys[1:]
	}
}

func refused(code dems.Code) dems.Result { return dems.Result{Code: code} }

func roleOf(user dems.UserID) string {
	return map[byte]string{'C': "customer", 'M': "manager", 'S': "shop", 'D': "door"}[user.String()[3]]
}

// permission judges the role, the city and the customer of a command.
func permission(c dems.Command) dems.Code {
	roles, inCity := []string{"customer", "shop", "manager"}, false
	subject := c.Event.ID.String()
	switch c.Op.String() {
	case "putPlan", "removePlan":
		roles, inCity, subject = []string{"manager"}, true, string(c.Plan.ID)
	case "addEvent", "removeEvent", "listBookings", "previewRemoval", "listWaitlist":
		roles, inCity = []string{"manager"}, true
	case "checkIn", "checkOut", "undoCheckIn":
		roles, inCity = []string{"manager", "door"}, true
		if c.Op != dems.UndoCheckIn && c.Code == (dems.TicketCode{}) {
			roles = []string{"manager"}
		}
	case "listEventAvailability", "addType":
		roles = []string{"manager"}
	case "getEvent":
		roles = []string{"manager", "shop"}
	}

	switch role := roleOf(c.By); {
	case !slices.Contains(roles, role):
		return dems.ForbiddenRole
	case inCity && c.By.String()[:3] != subject[:3]:
		return dems.ForbiddenCity
	case role == "customer" && c.Ticket == 0 && c.By != c.Customer:
		return dems.ForbiddenCustomer
	}
	return dems.OK
}

// execute answers a command. A refusal may leave the lists half changed: apply takes that back.
func (m *model) execute(c dems.Command) dems.Result {
	if m.catalogue.lacksType(c) {
		return refused(dems.InvalidEventType)
	}
	if code := permission(c); code != dems.OK {
		return refused(code)
	}
	if !m.meets(c) {
		return refused(dems.PreconditionFailed)
	}

	switch c.Op {
	case dems.AddEvent:
		return m.add(c)
	case dems.RemoveEvent:
		return m.remove(c)
	case dems.PreviewRemoval:
		return m.preview(c)
	case dems.ListBookings:
		return m.guestList(c)
	case dems.ListWaitlist:
		result := m.getEvent(c.Event)
		result.Waits = m.line(c.Event)
		return result
	case dems.BookEvent:
		return m.book(c)
	case dems.GetBooking:
		return m.getBooking(c)
	case dems.CancelEvent:
		return m.cancel(c)
	case dems.SwapEvent:
		return m.swap(c)
	case dems.GetBookingSchedule:
		return m.agenda(c.Customer)
	case dems.HoldSeat:
		return m.holdSeat(c)
	case dems.ReleaseHold:
		return m.releaseHold(c)
	case dems.JoinWaitlist:
		return m.joinWaitlist(c)
	case dems.LeaveWaitlist:
		return m.leaveWaitlist(c)
	case dems.AddType:
		return m.catalogue.addType(c)
	case dems.GetEvent:
		return m.getEvent(c.Event)
	case dems.ListEventAvailability:
		return dems.Result{Type: c.Event.Type, TypeName: c.Event.TypeName, Events: m.list(c.Event.TypeString())}
	}
	return m.executeLater(c)
}

// executeLater is execute for the operations on orders, tickets and plans.
func (m *model) executeLater(c dems.Command) dems.Result {
	switch c.Op {
	case dems.PutOrder:
		return m.putOrder(c)
	case dems.GetOrder:
		return m.getOrder(c)
	case dems.CancelOrder:
		return m.cancelOrder(c)
	case dems.CancelTicket:
		return m.cancelTicket(c)
	case dems.CheckIn:
		return m.checkIn(c)
	case dems.UndoCheckIn:
		return m.undoCheckIn(c)
	case dems.CheckOut:
		return m.checkOut(c)
	case dems.GetTicket:
		return m.getTicket(c)
	case dems.ReplaceTicket:
		return m.replaceTicket(c)
	case dems.PutPlan:
		return m.putPlan(*c.Plan)
	case dems.RemovePlan:
		return m.removePlan(c.Plan.ID)
	}
	return refused(dems.MalformedRequest)
}

func (m *model) exists(event dems.EventKey) bool {
	_, found := m.events[event.String()]
	return found
}

func (m *model) getEvent(event dems.EventKey) dems.Result {
	if !m.exists(event) {
		return refused(dems.EventNotFound)
	}
	return dems.Result{Event: m.view(m.events[event.String()])}
}

func (m *model) view(e modelEvent) dems.EventView {
	view := dems.EventView{Key: e.key, Capacity: e.capacity, Revision: e.revision, Waiting: uint32(len(m.line(e.key)))}
	booked, held := map[string]uint32{}, map[string]uint32{} // by category
	for _, t := range m.ticketsAt(e.key) {
		view.Booked++
		booked[t.Category]++
		if !t.CheckedIn.IsZero() {
			view.CheckedIn++
		}
		if t.Outside {
			view.Outside++
		}
	}
	for _, h := range m.holdsAt(e.key) {
		view.Held += h.Count()
		held[h.Category] += h.Count()
	}

	var categories dems.ByCategory
	for name := range e.details.Categories.All() {
		categories = append(categories, dems.CategoryView{
			Name: name, Booked: booked[name], Held: held[name],
			Available: m.room(e, name),
		})
	}
	if e.plan != nil {
		view.Withheld = e.capacity - view.Booked - view.Held - m.available(e)
	}

	if categories != nil {
		view.ByCategory = &categories
	}
	if e.details != (dems.Details{}) {
		view.Details = &e.details
	}
	return view
}

// those returns a new list of the elements that are wanted.
func those[T any](list []T, wanted func(*T) bool) (some []T) {
	for i := range list {
		if wanted(&list[i]) {
			some = append(some, list[i])
		}
	}
	return some
}

// without returns a new list of the other elements.
func without[T any](list []T, unwanted func(*T) bool) []T {
	others := make([]T, 0, len(list))
	for i := range list {
		if !unwanted(&list[i]) {
			others = append(others, list[i])
		}
	}
	return others
}

// distinct returns what the elements of a list give, each value where it first appears.
func distinct[T any, V comparable](list []T, value func(T) V) (values []V) {
	for _, element := range list {
		if v := value(element); !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	return values
}

func (m *model) add(c dems.Command) dems.Result {
	before, found := m.events[c.Event.String()]
	e := before
	e.key, e.details = c.Event, c.Patch.Apply(e.details)
	if !e.isOwn() {
		e.details.Date = dems.Date{} // its ID has it
	}
	if c.Capacity != 0 {
		e.capacity = c.Capacity
	}

	e, hasPlan := m.withPlan(before, e, c)
	misfit, atFault := e.plan.Admits(before.plan, m.takenAt(e.key), e.details.Blocked)
	switch d := e.details; {
	case !hasPlan:
		return refused(dems.UnknownPlan)
	case e.capacity == 0:
		return refused(dems.InvalidCapacity)
	case !d.Closes.IsZero() && !d.Opens.Before(d.Closes), e.isMisdated():
		return refused(dems.MalformedRequest)
	case misfit != dems.OK:
		return dems.Result{Code: misfit, Party: dems.Party{Places: atFault}}
	case m.isOversold(e):
		return refused(dems.CapacityBelowBooked)
	}

	if m.raised {
		m.revision++
		e.revision = m.revision
	}
	if found {
		m.announce(before, e)
	}
	m.events[c.Event.String()] = e
	m.dismissMisfits(e)
	m.settle(c.Event)
	if found {
		return dems.Result{Outcome: dems.Updated, Event: m.view(e)}
	}
	return dems.Result{Outcome: dems.Created, Event: m.view(e)}
}

// sorted returns every event in chronological order.
func (m *model) sorted() []modelEvent {
	byOrder := map[string]modelEvent{}
	for _, e := range m.events {
		byOrder[e.order()] = e
	}

	var events []modelEvent
	for _, order := range slices.Sorted(maps.Keys(byOrder)) {
		events = append(events, byOrder[order])
	}
	return events
}

// list returns the events of a type without their descriptions.
func (m *model) list(typeName string) []dems.EventView {
	var events []dems.EventView
	for _, e := range m.sorted() {
		if e.key.TypeString() == typeName {
			e.details.Description = ""
			events = append(events, m.listedView(e))
		}
	}
	return events
}

// browse returns a page of events and the first one of the next page. After is the order of the last event
// of the page before, or "".
func (m *model) browse(b dems.Browse, after string) []dems.EventView {
	ofType := dems.EventKey{Type: b.Type, TypeName: b.TypeName}.TypeString()

	var page []dems.EventView
	for _, e := range m.sorted() {
		isShort := !e.isOwn() && slices.Contains(firstTypes, e.key.TypeString())
		switch {
		case len(page) > b.Limit:
			return page
		case b.City != (dems.City{}) && b.City.String() != e.city(), ofType != "" && ofType != e.key.TypeString():
		case b.ID != (dems.EventID{}) && b.ID != e.key.ID, b.ShortOnly && !isShort:
		case max(e.day(), b.From.String()) > min(e.lastDay(), cmp.Or(b.Until.String(), "9999")): // no day in common
		case !mentions(&e.details, b.Query), e.order() <= after:
		case !b.Available || m.available(e) > 0:
			page = append(page, m.listedView(e))
		}
	}
	return page
}

func (m *model) schedule(customer dems.UserID) []dems.EventKey {
	tickets := those(m.bookings, func(t *dems.Ticket) bool { return t.Customer == customer })
	events := distinct(tickets, func(t dems.Ticket) dems.EventKey { return t.Event })
	slices.SortFunc(events, m.inOrder)
	return events
}

// export returns the lines of an export of all cities.
func (m *model) export() (lines []dems.ExportLine) {
	for _, t := range m.catalogue.answer().Types {
		if t.Label != "" || !slices.Contains(firstTypes, t.Name) {
			of := dems.EventView{Key: dems.KeyOf(t.Name, dems.EventID{})}
			lines = append(lines, dems.ExportLine{Kind: dems.ExportType, Event: of, Label: t.Label})
		}
	}

	for _, plan := range m.plans {
		lines = append(lines, dems.ExportLine{Kind: dems.ExportPlan, Plan: &plan})
	}

	for _, e := range m.sorted() {
		lines = append(lines, dems.ExportLine{Kind: dems.ExportEvent, Event: m.view(e)})
		put := func(customer dems.UserID, party dems.Party, line dems.ExportLine) {
			line.Event.Key, line.Customer, line.Party = e.key, customer, party
			if o, inOrder := m.orderOf(customer, party.OrderID); inOrder {
				line.Revision = o.revision
			}
			lines = append(lines, line)
		}

		for _, group := range grouped(m.ticketsAt(e.key)) {
			line := dems.ExportLine{Kind: dems.ExportBooking}
			if m.hasOrders {
				line.Tickets = new(stubs(group))
			}
			put(group[0].Customer, m.shown(partyOf(group)), line)
		}
		for _, h := range m.holdsAt(e.key) {
			line := dems.ExportLine{Kind: dems.ExportHold, Expires: h.Expires, Offer: h.Offer}
			put(h.Customer, m.shown(h.Party), line)
		}
		for _, w := range m.line(e.key) {
			put(w.Customer, w.Party, dems.ExportLine{Kind: dems.ExportWait, Position: w.Position})
		}
	}
	return lines
}
