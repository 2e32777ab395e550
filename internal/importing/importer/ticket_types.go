package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dems"
	"dems/internal/feature"
	"dems/internal/importing/sheet"
)

// ticketTypes is what an import knows of the types that events list.
type ticketTypes struct {
	areAsked bool                               // a booking row has types
	named    map[int]dems.TicketTypes           // by the index of an event row
	ofLines  map[dems.EventKey]dems.TicketTypes // that the last line of NDJSON with types gives each event
	foreign  map[dems.EventKey]dems.TicketTypes // of the booked events that the user does not manage
}

// seeTypesOfLine notes the types that a line of NDJSON gives an event.
func (p *Plan) seeTypesOfLine(command *dems.Command) {
	if command.Op == dems.AddEvent && command.Patch.Changes(dems.ParamTicketTypes) {
		p.types.ofLines[command.Event] = command.Patch.Details.TicketTypes
		p.keptBytes += len(command.Patch.Details.TicketTypes)
	}
}

// readTicketTypes calls readForeignTypes if rows may need the types.
func (p *Plan) readTicketTypes(ctx context.Context, cluster Cluster) error {
	if !p.types.areAsked && p.reading.TypeColumns == nil {
		return nil
	}
	return p.readForeignTypes(ctx, cluster)
}

// readForeignTypes reads the lists of the booked events that readBookings has not.
func (p *Plan) readForeignTypes(ctx context.Context, cluster Cluster) error {
	if p.types.foreign != nil {
		return nil
	}

	var questions []dems.Command
	for key := range p.booked {
		if !p.manages(key.ID.City) {
			questions = append(questions, dems.Command{Op: dems.GetEvent, Event: key})
		}
	}
	if len(questions) == 0 {
		return nil
	}

	p.types.foreign = make(map[dems.EventKey]dems.TicketTypes)
	return cluster.Ask(ctx, questions, func(question *dems.Command, answer *Answer) {
		p.types.foreign[question.Event] = answer.Event.TicketTypes
	})
}

// typesAfter returns the types that an event lists once the event rows are imported, if they are known.
func (p *Plan) typesAfter(key dems.EventKey) (listed dems.TicketTypes, known bool) {
	if p.file.Format == sheet.NDJSON { // its lines of events are not followed
		return "", false
	}

	listed, known = p.types.foreign[key]
	if present := p.events.get(key); present != nil && !known {
		listed, known = present.view().Details.TicketTypes, true
	}
	if p.isImported(key) {
		listed, known = cmp.Or(p.types.named[p.claims.get(key).index], listed), true
	}
	return listed, known
}

// needsTypeColumns reports whether a column that may have ticket types is not read, though a booked event lists some.
func (p *Plan) needsTypeColumns() bool {
	if p.reading.TypeColumns == nil {
		return false
	}

	for key := range p.booked {
		if listed, _ := p.typesAfter(key); listed != "" {
			return true
		}
	}
	return false
}

// keepTypeColumn corrects advised, the flags that have led to p, if one leaves out a column with the ticket types of a
// booked event. It reports whether it has replaced that flag with one that reads them.
func (p *Plan) keepTypeColumn(ctx context.Context, advised []sheet.Flag, cluster Cluster) (bool, error) {
	for i, flag := range advised {
		if p.reading.TypesInstead(flag, func(string) bool { return true }) == nil {
			continue // no column can have types, so the cluster is not asked
		}
		if err := p.readForeignTypes(ctx, cluster); err != nil {
			return false, err
		}

		if instead := p.reading.TypesInstead(flag, p.isBookedType); instead != nil {
			advised[i] = *instead
			return true, nil
		}
	}
	return false, nil
}

// isBookedType reports whether a booked event lists the ticket type that people mean by name.
func (p *Plan) isBookedType(name string) bool {
	for key := range p.booked {
		listed, _ := p.typesAfter(key)
		if _, isListed := spellType(name, listed); isListed {
			return true
		}
	}
	return false
}

// completeTypes gives each seat of a row of o its type as the event spells it. A row that does not say how many seats it
// wants gets one for each type.
func (p *Plan) completeTypes(o *party, part *Part) *dems.Error {
	listed, _ := p.typesAfter(part.Event)
	if o.isExported { // its types are exact: "early" may be a former type beside a listed "Early"
		listed = part.TicketTypes
	}

	names := slices.Collect(part.TicketTypes.All())
	if _, isListed := spellType(names[0], listed); len(names) == 1 && !isListed {
		if several, valid := dems.ParseTicketTypes(names[0]); valid {
			names = slices.Collect(several.All())
		}
	}

	part.Seats = cmp.Or(part.Seats, uint32(len(names)))
	if len(names) == 1 {
		names = slices.Repeat(names, int(min(part.Seats, dems.MaxSeats+1))) // checkSize rejects more
	}
	for i := range names {
		names[i], _ = spellType(names[i], listed)
	}
	part.TicketTypes = dems.NewTicketTypes(names...)

	if refusal := p.checkListed(part.Item); refusal != nil && len(names) != int(part.Seats) {
		return refusal // the separator may be part of a type that the event lacks
	}
	if len(names) != int(part.Seats) && part.Seats <= dems.MaxSeats {
		return &dems.Error{Code: dems.MalformedRequest, Detail: fmt.Sprintf(
			"%s has %d ticket types for %s. Specify one type for all seats, or one for each.",
			part.Location, len(names), describeSeats(dems.Party{Seats: part.Seats}))}
	}
	return nil
}

// spellType returns the listed type that people mean by a name, or else the name.
func spellType(name string, listed dems.TicketTypes) (spelled string, isListed bool) {
	var alike []string
	for other := range listed.All() {
		if other == name {
			return name, true
		}
		if fold(other) == fold(name) {
			alike = append(alike, other)
		}
	}

	if len(alike) != 1 {
		return name, name == ""
	}
	return alike[0], true
}

// checkListed rejects items that have a ticket type which their event is known not to list.
func (p *Plan) checkListed(items ...dems.Item) *dems.Error {
	for _, item := range items {
		if item.TicketTypes == "" {
			continue
		}

		listed, known := p.typesAfter(item.Event)
		if name := firstUnlisted(item.TicketTypes, listed); known && name != "" {
			return &dems.Error{Code: dems.UnknownTicketType, Detail: fmt.Sprintf(
				"%s has no ticket type %q; it lists %s. Correct the row, or add the type to the event. If the "+
					"column means something else, pass --column HEADING=ignore.",
				item.Event, name, cmp.Or(listed.String(), "none"))}
		}
	}
	return nil
}

// keepsTypes reports whether item, which belongs to o, has ticket types that it keeps even if its event does not list them.
// That is so for exports only, because an unlisted type in another application's file is more likely a typing error.
func (p *Plan) keepsTypes(o *party, item dems.Item) bool {
	return o.isExported && item.TicketTypes != "" && item.Event.ID.Valid() && p.manages(item.Event.ID.City)
}

// checkExportedTypes notes the new seats of an export whose ticket types are no longer listed. It returns an error if the
// cluster's feature level cannot book them.
func (p *Plan) checkExportedTypes(ctx context.Context, cluster Cluster) error {
	wanted := make(map[dems.EventKey]map[dems.TicketTypes]bool)
	for _, o := range p.parties {
		for _, part := range o.parts {
			if !p.keepsTypes(o, part.Item) || p.invalid[part.Index] || indexOfItem(o.present, part.Item) >= 0 {
				continue
			}
			if wanted[part.Event] == nil {
				wanted[part.Event] = make(map[dems.TicketTypes]bool)
			}
			wanted[part.Event][part.TicketTypes] = true
		}
	}

	events := sortedEvents(wanted)
	if err := p.readTypesOfLines(ctx, cluster, events); err != nil {
		return err
	}

	var unlisted examples
	for _, key := range events {
		listed, known := p.typesAfter(key)
		if p.file.Format == sheet.NDJSON {
			listed, known = p.types.ofLines[key]
		}
		for _, types := range slices.Sorted(maps.Keys(wanted[key])) {
			if name := firstUnlisted(types, listed); known && name != "" {
				unlisted.add("%q at %s", name, key)
				break
			}
		}
	}

	switch {
	case unlisted.count == 0:
	case feature.Has(p.options.Catalogue.Level, feature.UnlistedTypes):
		p.note("some seats keep ticket types that their event no longer lists (%s)", &unlisted)
	default:
		return dems.Errorf(dems.UpgradeRequired, "Some seats have ticket types that their event no longer lists (%s), so nothing "+
			"was imported. Such seats need feature level %d. Ask an operator to run demsctl cluster upgrade, then import the "+
			"file again.", &unlisted, feature.UnlistedTypes.Level())
	}
	return nil
}

// readTypesOfLines completes p.types.ofLines with those of events whose types no line of NDJSON sets, if they exist or a
// line creates them.
func (p *Plan) readTypesOfLines(ctx context.Context, cluster Cluster, events []dems.EventKey) error {
	var questions []dems.Command
	for _, key := range events {
		if _, isSet := p.types.ofLines[key]; isSet || p.file.Format != sheet.NDJSON {
			continue
		}
		if _, mayBeCreated := p.halls.ofLines[key]; mayBeCreated {
			p.types.ofLines[key] = ""
		}
		if p.canRead(key) {
			questions = append(questions, dems.Command{Op: dems.GetEvent, Event: key})
		}
	}
	if len(questions) == 0 {
		return nil
	}

	err := cluster.Ask(ctx, questions, func(question *dems.Command, answer *Answer) {
		p.types.ofLines[question.Event] = answer.Event.TicketTypes
		p.keptBytes += len(answer.Event.TicketTypes)
	})
	return cmp.Or(err, p.checkKept())
}

// sortedEvents returns the keys of byEvent in a fixed order.
func sortedEvents[V any](byEvent map[dems.EventKey]V) []dems.EventKey {
	return slices.SortedFunc(maps.Keys(byEvent), func(a, b dems.EventKey) int { return strings.Compare(a.String(), b.String()) })
}

// checkRepeatedTypes rejects rows that list one ticket or place with different types.
func (o *party) checkRepeatedTypes() *dems.Error {
	first := make(map[Part]*Part)
	for i := range o.parts {
		part := &o.parts[i]
		if part.ticket == 0 && part.Places == "" {
			continue
		}

		seats := Part{Item: dems.Item{Event: part.Event, Category: part.Category, Places: part.Places}, ticket: part.ticket}
		switch earlier := first[seats]; {
		case earlier == nil:
			first[seats] = part
		case earlier.TicketTypes != part.TicketTypes:
			return &dems.Error{Code: dems.MalformedRequest, Detail: fmt.Sprintf(
				"%s and %s list the same ticket or seat with different ticket types; remove the row that is out of date.",
				earlier.Location, part.Location)}
		}
	}
	return nil
}

// firstUnlisted returns the first of types that is not in listed, or "".
func firstUnlisted(types, listed dems.TicketTypes) string {
	for name := range types.All() {
		if name != "" && !slices.Contains(slices.Collect(listed.All()), name) {
			return name
		}
	}
	return ""
}

// typesOfSeats returns the type of each seat of an item, with "" for none.
func typesOfSeats(item dems.Item) []string {
	names := make([]string, min(item.Seats, dems.MaxSeats))
	copy(names, slices.Collect(item.TicketTypes.All()))
	return names
}

// joinTypes returns the types of the seats of two items.
func joinTypes(a, b dems.Item) dems.TicketTypes {
	if a.TicketTypes == "" && b.TicketTypes == "" {
		return ""
	}
	return dems.NewTicketTypes(slices.Concat(typesOfSeats(a), typesOfSeats(b))...)
}

// typesAgree reports whether said has no ticket types, or the same ones as has. If said lists places, each place must
// have the same type in both.
func typesAgree(said, has dems.Item) bool {
	seats := func(item dems.Item) []string {
		names := typesOfSeats(item)
		for i, place := range slices.Collect(item.Places.All()) {
			if said.Places != "" && i < len(names) {
				names[i] += "\n" + place
			}
		}
		return slices.Sorted(slices.Values(names))
	}
	return said.TicketTypes == "" || slices.Equal(seats(said), seats(has))
}

// isBookedAlone reports whether the guest of a new implied order has exactly its items already, outside of any order. Such
// seats have got their types from a waiting list or from setTicketType.
func (p *Plan) isBookedAlone(o *party, items []dems.Item) bool {
	if !o.isImplied || o.present != nil || len(items) != 1 {
		return false
	}

	// The guest's orders have rows of their own.
	lots := slices.DeleteFunc(slices.Clone(p.seatsOf(guest{items[0].Event, o.customer})), func(l dems.Party) bool { return l.OrderID != "" })
	if len(lots) != 1 {
		return false
	}
	has := dems.Item{Event: items[0].Event, Seats: lots[0].Seats, Category: lots[0].Category, Places: lots[0].Places}
	has.TicketTypes = lots[0].TicketTypes
	return has.TicketTypes != "" && isAsSaid(has, items[0])
}

// markDoubledGuests rejects each new implied order (see party.isImplied) whose guest already has seats. That happens if
// the guest list was imported before without its ticket types, and the order would book the guest twice.
func (p *Plan) markDoubledGuests() {
	for _, o := range p.parties {
		if !o.isImplied || o.present != nil {
			continue
		}

		for _, part := range o.parts {
			if w := p.wishes[part.Index]; w != nil {
				part.Event = w.key
			}
			if lots := p.seatsOf(guest{part.Event, o.customer}); len(lots) > 0 {
				o.refusal = &dems.Error{Code: dems.AlreadyBooked, Detail: fmt.Sprintf(
					"%s already has %s. An import never changes existing seats: cancel the booking first, or give "+
						"the additional seats an orderID.",
					o.customer, p.describeLots(part.Event, lots))}
			}
		}
	}
}
