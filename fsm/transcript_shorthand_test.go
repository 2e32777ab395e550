package fsm

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"dems"
)

// After the step "level", a transcript is written in the shorthand of a scenario:
//
//	manager addEvent hamlet capacity=9              USER OPERATION, seats, and parameters as REST names them
//	ann bookEvent hamlet*2/box                      two seats of a category
//	shop putOrder for=ann orderID=o hamlet*1@/A/5   an item that picks a place
//	shop putOrder for=ann orderID=o from=bob/cart   takes over a held order
//	door checkIn hamlet code=7                      scans the code that ticket 7 has, or had last
//	wait 1m                                         lets time pass, so that holds can expire
//	export
//
// The users are manager, shop, door, stranger (a manager of another city), and customers by name. A new event has a
// date and allows ten seats a customer. Each step prints its result, and below that what it has added to the history.
// #7 is a ticket, and #7! one that is checked in.
func (s *transcript) shorthandStep(words []string) {
	switch words[0] {
	case "wait":
		s.tick(s.duration(words[1]))
	case "export":
		s.print("%s", s.exportText())
		return
	default:
		command := s.shorthandCommand(words)
		s.print("%s", s.answerText(s.try(command)))
	}

	if text := s.factText(); text != "" {
		s.print("  %s", text)
	}
	// Remember every ticket's code, so that a later step can scan it even after a cancellation.
	for line := range s.machine.Picture().Export(allCities) {
		for _, t := range *cmp.Or(line.Tickets, new([]dems.Ticket)) {
			s.codes[fmt.Sprint(t.Number)] = s.ticketCode(line.Customer.String(), t.Number).String()
		}
	}
}

func (s *transcript) shorthandCommand(words []string) dems.Command {
	staff := map[string]string{"manager": testManager, "shop": testShop, "door": testDoor, "stranger": "MTLM0001"}
	r := dems.Request{By: s.user(cmp.Or(staff[words[0]], words[0])).String(), Op: words[1]}
	if staff[words[0]] == "" {
		r.CustomerID = r.By
	}

	var items []string
	for _, word := range words[2:] {
		seats, places, _ := strings.Cut(word, "@")
		switch name, value, isNamed := strings.Cut(word, "="); {
		case name == "for":
			r.CustomerID = s.user(value).String()
		case name == "from":
			customer, id, _ := strings.Cut(value, "/")
			r.FromOrder = fmt.Sprintf(`{"customerID":%q,"orderID":%q}`, s.user(customer), id)
		case name == "code":
			r.Code = s.codes[value]
		case isNamed:
			r.Give(s.parameter(name), value)
		case r.Op == "putOrder":
			items = append(items, itemJSON(s.item(seats), places))
			r.Items = "[" + strings.Join(items, ",") + "]"
		default:
			s.giveSeats(&r, s.item(seats))
		}
	}

	catalogue := dems.Catalogue{Cities: s.machine.Cities(), AnyType: true}
	command, err := catalogue.Parse(r)
	if err != nil {
		s.t.Fatalf("%s: %v", words, err)
	}
	return admitted(s.machine, command)
}

func (s *transcript) parameter(name string) dems.Parameter {
	for p := range dems.Parameter(math.MaxUint8) {
		if p.String() == name {
			return p
		}
	}
	s.t.Fatalf("no parameter is called %s", name)
	return 0
}

func itemJSON(item dems.Item, places string) string {
	if places != "" {
		places = `,"places":["` + strings.ReplaceAll(places, ",", `","`) + `"]`
	}
	return fmt.Sprintf(`{"eventType":"seminar","eventID":%q,"seats":%d,"category":%q%s}`,
		item.Event.ID, item.Seats, item.Category, places)
}

// giveSeats sets the event and the seats of r. A new event gets the same defaults as in scenario.event.
func (s *transcript) giveSeats(r *dems.Request, item dems.Item) {
	r.EventType = "seminar"
	r.EventID = item.Event.ID.String()
	r.Category = item.Category
	if item.Seats > 0 {
		r.Seats = fmt.Sprint(item.Seats)
	}
	if _, e := s.machine.find(item.Event); e == nil && r.Op == "addEvent" {
		r.Give(dems.ParamDate, "2031-05-10")
		r.Give(dems.ParamSeatsPerCustomer, "10")
	}
}

// answerText describes a result for a transcript: its outcome or error code, followed by the fields that are set.
func (s *transcript) answerText(r dems.Result) string {
	words := []string{cmp.Or(r.Outcome.String(), r.Code.String())}
	say := func(isSo bool, parts ...any) {
		if isSo {
			words = append(words, fmt.Sprint(parts...))
		}
	}

	say(r.New, "new")
	say(r.Again, "again")
	say(r.Event.CheckedIn > 0, r.Event.CheckedIn, " checked in")
	if event := r.Event.Body(); event.Plan != "" && r.Outcome == dems.Updated {
		say(true, strings.TrimSpace(fmt.Sprint(event.Available, " of ", event.Capacity, " available ", event.Categories)))
	}
	say(r.Event.CapacityFollows, "follows")
	say(r.Outcome == dems.Updated && r.Count > 0, r.Count, " off sale")
	say(r.FormerPlaces != "", "from ", r.FormerPlaces)
	say(r.Party.Seats > 0, s.partyText(r.Booking, r.Party))
	say(r.Party.Seats == 0 && r.Party.Places != "", r.Party.Places)
	if r.Item != nil {
		say(true, "item ", *r.Item)
	}
	if o := r.Order; o != nil {
		say(!strings.HasPrefix(s.factText()+",", s.orderText(o)+","), s.orderText(o)) // unless the next line shows it
		say(!o.Expires.IsZero(), "for ", o.Expires.Sub(s.now))
	}
	for _, t := range r.Tickets {
		say(true, s.ticketsText([]dems.Ticket{t}), " of ", t.Customer.Name, strings.TrimSuffix(" in order "+t.OrderID, " in order "),
			placesText(dems.PlaceList(t.Place)))
		say(t.Split, "split")
	}
	return strings.Join(words, ", ")
}
