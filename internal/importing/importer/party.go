package importer

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/importing/sheet"
)

// Part is one of the rows of a step, with the seats that it asks for.
type Part struct {
	sheet.Location
	Index int // of the row
	dems.Item

	ticket      uint64
	isDuplicate bool // an earlier row has the same guest and ticket type, so a form may have been sent twice
}

// party is the rows that make one command: those of an order, or those of a guest list for one booking.
type party struct {
	customer  dems.UserID
	orderID   string
	parts     []Part
	seconds   uint32 // that a held order has left
	reserved  *queuedStep
	scheduled int // how many of parts Plan.schedule has seen

	isExported bool // DEMS has written the rows, so their ticket types were valid once

	isShrunk        bool // cancelled rows stand for some of the seats that the party has; see surplusOf
	skipsDuplicates bool // see Options.Duplicates

	isImplied bool        // the rows have no order ID, but were given one because ticket types need an order
	refusal   *dems.Error // see markDoubledGuests

	present  []dems.Item // the order as the cluster has it
	isHeld   bool        // the order in the cluster is held
	revision uint64      // of the order in the cluster; 0 if there is none
}

// partyKey identifies a party. event and category are set only if orderID is empty.
type partyKey struct {
	customer dems.UserID
	orderID  string
	event    string
	category string
}

// keyOfParty returns the party that a row belongs to, if it belongs to one.
func (p *Plan) keyOfParty(row *sheet.Row) (key partyKey, belongs bool) {
	command := &row.Command
	switch {
	case command.Op != dems.BookEvent && command.Op != dems.HoldSeat:
		return key, false
	case row.LacksOrder && !command.Customer.Valid(): // implied orders share one ID, so only the customer identifies one
		return key, false
	case command.OrderID != "":
		return partyKey{customer: command.Customer, orderID: command.OrderID}, true
	case command.Ticket == 0 && command.Places == "", row.Line != 0: // a line of NDJSON is a command of its own
		return key, false
	}

	event := command.Event.String()
	if !command.Event.ID.Valid() {
		w := p.newWish(row)
		event = fmt.Sprint(w.day(), w.identity)
	}
	return partyKey{customer: command.Customer, event: event, category: command.Category}, true
}

func (p *Plan) partyOf(row *sheet.Row) *party {
	if key, belongs := p.keyOfParty(row); belongs {
		return p.parties[key]
	}
	return nil
}

// join adds a row to its party, if it has one.
func (p *Plan) join(row *sheet.Row) {
	key, belongs := p.keyOfParty(row)
	if !belongs {
		return
	}

	joined, command := p.parties[key], &row.Command
	if joined == nil {
		joined = &party{customer: key.customer, orderID: key.orderID}
		p.parties[key] = joined
	}

	item := dems.Item{Event: command.Event, Seats: command.Count(), Category: command.Category, Apart: command.Apart}
	if command.Places != "" { // they may be ranges, so partyStep counts them
		item.Places = command.Places
		item.Seats = command.Seats
		p.halls.hasPlaces = true
	}
	if command.TicketTypes != "" { // they may stand for the number of seats, so partyStep counts them
		item.TicketTypes = command.TicketTypes
		item.Seats = command.Seats
		p.types.areAsked = true
	}
	part := Part{Location: row.Location, Index: row.Index, Item: item, ticket: command.Ticket}
	part.isDuplicate = row.LacksOrder && isAnswer(row) && joined.has(item)

	joined.skipsDuplicates = p.options.Duplicates == skipDuplicates
	joined.isExported = joined.isExported || row.Exported
	joined.isImplied = joined.isImplied || row.LacksOrder
	joined.parts = append(joined.parts, part)
	joined.seconds = max(joined.seconds, command.Seconds)
	p.orders = p.orders || key.orderID != ""
}

func (p *Plan) eventOfPart(part Part) dems.EventKey {
	if w := p.wishes[part.Index]; w != nil {
		return w.key
	}
	return part.Event
}

// seatsOfParty returns how many seats the rows of o have at event.
func (p *Plan) seatsOfParty(o *party, event dems.EventKey) (seats int) {
	for _, part := range o.parts {
		if p.eventOfPart(part) == event {
			seats += countSeats(part.Seats, part.Places, part.TicketTypes)
		}
	}
	return seats
}

// countSeats returns how many seats a row with these values asks for.
func countSeats(seats uint32, places dems.PlaceList, types dems.TicketTypes) int {
	return max(int(seats), places.Len(), types.Len(), 1)
}

// leaveParty removes row from its party, if it has one.
func (p *Plan) leaveParty(row *sheet.Row) {
	key, belongs := p.keyOfParty(row)
	if !belongs {
		return
	}

	o := p.parties[key]
	o.parts = slices.DeleteFunc(o.parts, func(part Part) bool { return part.Index == row.Index })
	if len(o.parts) == 0 {
		delete(p.parties, key)
	}
}

// has reports whether a row of the party has the event ID of item, and asks for the same seats. It does not search a
// party that already has dems.MaxSeats rows, because another row gets that party rejected anyway.
func (o *party) has(item dems.Item) bool {
	isSame := func(part Part) bool { return part.Item == item }
	return item.Event.ID.Valid() && len(o.parts) < dems.MaxSeats && slices.ContainsFunc(o.parts, isSame)
}

// FlagDuplicates says what to do with a row that has the guest and the ticket type of an earlier row.
const FlagDuplicates = "duplicates"

// The values of --duplicates.
const addDuplicates, skipDuplicates = "add", "skip"

// askAboutDuplicates rejects the duplicate rows of new orders, unless the options say whether they add seats.
func (p *Plan) askAboutDuplicates() {
	var duplicates []Part
	for _, o := range p.parties {
		for _, part := range o.parts {
			if part.isDuplicate && o.present == nil && p.options.Duplicates == "" && !p.invalid[part.Index] {
				duplicates = append(duplicates, part)
			}
		}
	}
	if duplicates == nil {
		return
	}

	answers := []sheet.Flag{
		{Name: FlagDuplicates, Value: skipDuplicates, Why: "counts these rows once, as for a form that was sent twice"},
		{Name: FlagDuplicates, Value: addDuplicates, Why: "books additional seats for these rows"},
	}
	slices.SortFunc(duplicates, func(a, b Part) int { return a.Index - b.Index })
	for _, part := range duplicates {
		p.reject(part.Index, &sheet.Problem{Location: part.Location, Answers: answers,
			Cause: "an earlier row has the same guest and ticket type; pass --duplicates skip or --duplicates add"})
	}
	p.rejectBrokenParties()
}

// kindParty is the kind of problem that a row has because of another row of its party.
const kindParty = "party"

// rejectBrokenParties leaves out all rows of a party if one of them has a problem. Without --skip-invalid nothing is
// sent anyway.
func (p *Plan) rejectBrokenParties() {
	if !p.options.SkipInvalid {
		return
	}

	isInvalid := func(part Part) bool { return p.invalid[part.Index] }
	var broken []*party
	causes := make(map[*party]sheet.Location)

	for key, candidate := range p.parties {
		suspects := candidate.parts
		if nameless := p.parties[partyKey{orderID: key.orderID}]; nameless != nil { // rows without a valid customer
			suspects = append(slices.Clip(suspects), nameless.parts[0])
		}

		if at := slices.IndexFunc(suspects, isInvalid); at >= 0 {
			broken, causes[candidate] = append(broken, candidate), suspects[at].Location
		}
	}
	slices.SortFunc(broken, func(a, b *party) int { return a.parts[0].Index - b.parts[0].Index })

	for _, b := range broken {
		cause := fmt.Sprintf("these seats are booked together with those of %s, which has a problem", causes[b])
		for _, part := range b.parts {
			if !isInvalid(part) {
				value := cmp.Or(b.orderID, b.customer.String())
				p.reject(part.Index, &sheet.Problem{Location: part.Location, Value: value, Kind: kindParty, Cause: cause})
			}
		}
	}
}

// orderQuestions returns a getOrder for each order.
func (p *Plan) orderQuestions() (questions []dems.Command) {
	for key, asked := range p.parties {
		if key.orderID != "" && !p.invalid[asked.parts[0].Index] {
			questions = append(questions,
				dems.Command{Op: dems.GetOrder, Customer: key.customer, Party: dems.Party{OrderID: key.orderID}})
		}
	}
	return questions
}

func (o *party) noteOrder(answer *Answer) {
	o.isHeld, o.revision = answer.Order.State == dems.Held.String(), answer.Order.Revision
	for _, item := range answer.Order.Items {
		o.present = append(o.present, dems.Item{
			Event: dems.KeyOf(item.Type, item.ID), Seats: item.Seats, Category: item.Category, Places: item.Places,
			TicketTypes: item.TicketTypes,
		})
	}
}

// isAsSaid reports whether has, an item of an existing order, matches said, the item that the rows ask for.
func isAsSaid(has, said dems.Item) bool {
	hasSeats := has.Event == said.Event && has.Category == said.Category && has.Seats == said.Seats
	return hasSeats && placesAgree(said.Places, has.Places) && typesAgree(said, has)
}

// isPresent reports whether the order in the cluster already has the item said.
func (o *party) isPresent(said dems.Item) bool {
	return slices.ContainsFunc(o.present, func(has dems.Item) bool { return isAsSaid(has, said) })
}

func indexOfItem(items []dems.Item, item dems.Item) int {
	return slices.IndexFunc(items, func(other dems.Item) bool { return other.Event == item.Event && other.Category == item.Category })
}

// items adds up the rows by event and category. A ticket or a place that is listed again adds nothing. It stops after
// one item more than an order can have, which checkSize rejects.
func (o *party) items() (items []dems.Item) {
	listed := make(map[Part]bool)
	for _, part := range o.parts {
		ticket := Part{Item: part.Item, ticket: part.ticket}
		at := indexOfItem(items, part.Item)

		switch {
		case len(items) > dems.MaxOrderItems:
			return items
		case part.isDuplicate && o.skipsDuplicates:
		case at < 0:
			items = append(items, part.Item)
		case part.ticket == 0 && part.Places == "", !listed[ticket]:
			if items[at].Seats+part.Seats <= dems.MaxSeats {
				items[at].Places, items[at].TicketTypes = joinPlaces(items[at].Places, part.Places), joinTypes(items[at], part.Item)
			}
			items[at].Seats += part.Seats
		}
		listed[ticket] = true
	}
	return items
}

// partyStep returns the step of a party.
func (p *Plan) partyStep(o *party) Step {
	step := Step{Location: o.parts[0].Location, Index: o.parts[0].Index, Parts: o.parts, Expected: dems.Booked}
	step.categoryFlag = p.reading.CategoryFlag
	step.lacksCategory = p.reading.LacksCategory
	step.mayExceedLimit = !p.options.OverLimit && p.options.User.IsManager()
	step.Command = dems.Command{Op: dems.BookEvent, Customer: o.customer, Party: dems.Party{OrderID: o.orderID}}

	lost := o.refusal
	for i := range o.parts {
		part := &o.parts[i]
		if w := p.wishes[part.Index]; w != nil {
			part.Event = w.key
		}
		if part.Places != "" {
			if unknown := p.layoutAfter(part.Event).complete(&part.Item); unknown != "" && lost == nil {
				lost = &dems.Error{Code: dems.UnknownPlace, Detail: fmt.Sprintf(
					"The seating plan has no seat %q, which %s specifies, "+
						"or has it in several sections.", unknown, part.Location)}
			}
			p.keptBytes += len(part.Places)
		}
		if part.TicketTypes != "" {
			lost = cmp.Or(lost, p.completeTypes(o, part))
			p.keptBytes += len(part.TicketTypes)
		}
		if p.checkKept() != nil || p.file.Proceed() != nil { // makeSteps reports it
			return step
		}
		if !part.Event.ID.Valid() && lost == nil {
			lost = p.wishes[part.Index].noEvent()
			lost.Detail = part.Location.String() + ": " + lost.Detail
		}
	}

	items := o.items()
	step.Refusal = cmp.Or(lost, o.checkRepeatedTypes(), checkSize(items), o.checkPlaces(items))
	switch {
	case p.isBookedAlone(o, items), o.isShrunk && len(items) == 1:
		step.Refusal, step.Unchanged = nil, true
	case step.Refusal != nil:
	case o.orderID == "":
		step.Command.Event = items[0].Event
		step.Command.Seats = items[0].Seats
		step.Command.Category = items[0].Category
		step.Command.Places = items[0].Places
		p.compareBooking(&step)
	default:
		p.compareOrder(o, &step, items)
		// putOrder replaces all items, so without a condition it could undo a refund or a sale.
		step.Command.If = dems.Precondition{Revision: o.revision, Absent: o.present == nil}
	}

	if !step.Unchanged && step.Refusal == nil {
		added := slices.DeleteFunc(o.items(), o.isPresent)
		var checked []dems.Item
		for _, item := range added {
			if p.keepsTypes(o, item) && feature.Has(p.options.Catalogue.Level, feature.UnlistedTypes) {
				step.Command.UnlistedTypes = true
			} else {
				checked = append(checked, item)
			}
		}

		step.Refusal = p.checkListed(checked...)
		if step.Refusal == nil {
			step.Refusal = p.foresee(&step, added)
		}
	}
	return step
}

// checkPlaces rejects places that one command cannot express: several categories without an order, or seat numbers for
// only some of an item's seats.
func (o *party) checkPlaces(items []dems.Item) *dems.Error {
	if o.orderID == "" && len(items) > 1 {
		return &dems.Error{Code: dems.MalformedRequest, Detail: "These seats belong to several categories; give " +
			"their rows an orderID."}
	}

	for _, item := range items {
		if !item.Places.CanPick(item.Seats) {
			return &dems.Error{Code: dems.MalformedRequest, Detail: fmt.Sprintf(
				"The rows specify %s. List a seat number for "+
					"every seat, or for none.", describeSeats(dems.Party{Seats: item.Seats, Places: item.Places}))}
		}
	}
	return nil
}

// checkSize rejects items if they are more, or have more seats, than one command can book.
func checkSize(items []dems.Item) *dems.Error {
	seats := uint32(0)
	for _, item := range items {
		seats += item.Seats
	}

	switch {
	case len(items) > dems.MaxOrderItems:
		return &dems.Error{Code: dems.MalformedRequest, Detail: fmt.Sprintf(
			"An order has at most %d items, one for each event and category; give some rows another orderID.", dems.MaxOrderItems)}
	case seats > dems.MaxSeats:
		return &dems.Error{Code: dems.TooManySeats, Detail: fmt.Sprintf(
			"These rows add up to %d seats, but a booking or an order can have at most %d.", seats, dems.MaxSeats)}
	}
	return nil
}

// compareOrder completes the step of an order. Rows may add items to a booked order, since each city exports only
// its own. They confirm a held one if they have all its items. No item that the order has is changed.
func (p *Plan) compareOrder(o *party, step *Step, items []dems.Item) {
	step.Command.Op, step.Command.Seconds = dems.PutOrder, o.seconds
	step.Command.OverLimit = p.options.OverLimit
	if o.seconds != 0 {
		step.Expected = dems.Held
	}

	for _, has := range o.present {
		isNamed := slices.ContainsFunc(items, func(item dems.Item) bool { return item.Event == has.Event })
		wouldConfirm := o.isHeld && o.seconds == 0
		isSaid := slices.ContainsFunc(items, func(item dems.Item) bool { return isAsSaid(has, item) })
		if (isNamed || wouldConfirm) && !isSaid {
			step.Refusal = p.refuseChange(o, has, items)
			return
		}
	}

	added := slices.DeleteFunc(items, o.isPresent)
	step.Command.Items = new(slices.Concat(o.present, added))
	step.Unchanged = len(added) == 0 && (!o.isHeld || o.seconds != 0)
	step.Refusal = checkSize(step.Command.OrderItems())
}

func (p *Plan) refuseChange(o *party, has dems.Item, items []dems.Item) *dems.Error {
	code, verb := dems.AlreadyBooked, "has"
	if o.isHeld {
		code, verb = dems.AlreadyHeld, "holds"
	}
	said := "none"
	if at := indexOfItem(items, has); at >= 0 {
		said = cmp.Or(string(items[at].Places), fmt.Sprint(items[at].Seats)) + describeTypes(items[at].TicketTypes)
	}

	seats := p.DescribeSeats(has.Event, dems.Party{
		Seats: has.Seats, Category: has.Category, OrderID: o.orderID, Places: has.Places, TicketTypes: has.TicketTypes,
	})
	return &dems.Error{Code: code, Detail: fmt.Sprintf("%s %s %s for %s, but the rows specify %s. An import never "+
		"changes existing seats: correct the rows, or change the order with demsctl order put.", o.customer, verb, seats, has.Event, said)}
}

// Split returns a step for each row, to report it. Its command has the event and the seats of that row.
func (s *Step) Split() iter.Seq[Step] {
	return func(yield func(Step) bool) {
		if len(s.Parts) == 0 {
			yield(*s)
		}

		for _, part := range s.Parts {
			row := *s
			row.Location = part.Location
			row.Index = part.Index
			row.Parts = nil
			row.Command.Customer = cmp.Or(s.holder, s.Command.Customer)
			row.Command.Event = part.Event
			row.Command.Seats = part.Seats
			row.Command.Category = part.Category
			row.Command.Places = part.Places
			row.Command.TicketTypes = part.TicketTypes
			if !yield(row) {
				return
			}
		}
	}
}

// Explain returns detail, the cluster's reason for rejecting the step, with advice about the rows. item is the index of
// the order item at fault, or nil.
func (s *Step) Explain(code dems.Code, detail string, item *int) string {
	if code == dems.PreconditionFailed && len(s.Parts) > 0 {
		return "Order " + s.Command.OrderID + " was created, changed or removed after the import read it, so none " +
			"of its rows were imported. Check that they are still correct, and import them again."
	}
	if code == dems.TooManySeats && s.mayExceedLimit && s.Command.Op == dems.PutOrder {
		detail += " To import the order anyway, pass --" + FlagOverLimit + "."
	}
	if code == dems.NotTogether {
		detail += " To choose seats that are not side by side, list them in a place column."
	}
	if code == dems.UnknownCategory && s.categoryFlag != nil {
		detail += fmt.Sprintf(" If the file has them, pass %s.", s.categoryFlag)
	}
	if code == dems.UnknownCategory && s.lacksCategory {
		detail += " To use one category for all rows, pass --set category=NAME."
	}
	if len(s.Parts) < 2 || s.Command.Op != dems.PutOrder {
		return detail
	}

	detail += " Nothing of order " + s.Command.OrderID + " is imported"
	items := s.Command.OrderItems()
	for _, part := range s.Parts {
		if item != nil && indexOfItem(items, part.Item) == *item {
			return detail + ", because of " + part.Location.String() + "."
		}
	}
	return detail + "."
}
