package importer

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
)

// A seat keeps its ticket type when its event stops listing that type, but a new seat can only get a listed one. So to
// import an export, a plan lists such former types on their event while it books the orders, and then restores the list.
//
// A file of bookings does not say what the list was. So the temporary list has a marker between the event's own types and
// the former ones, and an import that finds a marker first cuts the list there. That completes an interrupted import.
const (
	importMarker = "(import in progress)"
	// shortenedMarker replaces importMarker if some of the event's own types had to make room for the former ones.
	shortenedMarker = "(import: some types hidden)"
)

// formerTypes is what a plan knows of the events that exported rows with ticket types are for.
type formerTypes struct {
	lists  map[dems.EventKey]dems.TicketTypes // as the cluster has them, with any marker; "" for a new event
	wanted map[dems.EventKey][]string         // the types of the seats that the cluster lacks, sorted
}

// cutAtMarker returns the types that belong to the event itself, and the marker that follows them, if there is one.
func cutAtMarker(listed dems.TicketTypes) (own dems.TicketTypes, marker string) {
	names := slices.Collect(listed.All())
	at := slices.IndexFunc(names, func(name string) bool { return name == importMarker || name == shortenedMarker })
	if at < 0 {
		return listed, ""
	}
	return dems.NewTicketTypes(names[:at]...), names[at]
}

// unlistedIn returns the names that are not in listed.
func unlistedIn(listed dems.TicketTypes, names []string) []string {
	offered := slices.Collect(listed.All())
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(offered, name) })
}

// withTypes adds types to the sorted set. The set stops growing once no event could list them all.
func withTypes(set []string, types dems.TicketTypes) []string {
	for name := range types.All() {
		if at, found := slices.BinarySearch(set, name); !found && name != "" && len(set) <= 2*dems.MaxTicketTypes {
			set = slices.Insert(set, at, name)
		}
	}
	return set
}

// mayListTypes reports whether the plan may list former types on an event for the rows of o. The types of other
// programs' files are checked instead, because an unlisted one is more likely a typing error there.
func (p *Plan) mayListTypes(o *party, event dems.EventKey) bool {
	return o.isExported && event.ID.Valid() && p.manages(event.ID.City)
}

// readFormerTypes reads the lists that the plan may have to change, and notes what it will do with them.
func (p *Plan) readFormerTypes(ctx context.Context, cluster Cluster) error {
	lists, wanted := make(map[dems.EventKey]dems.TicketTypes), make(map[dems.EventKey][]string)
	for _, o := range p.parties {
		for _, part := range o.parts {
			if part.TicketTypes == "" || !p.mayListTypes(o, part.Event) {
				continue
			}

			lists[part.Event] = "" // even if the seats exist, because their import may have stopped before its last step
			if indexOfItem(o.present, part.Item) < 0 && !p.invalid[part.Index] {
				wanted[part.Event] = withTypes(wanted[part.Event], part.TicketTypes)
			}
		}
	}

	var questions []dems.Command
	for key := range lists {
		if p.canRead(key) {
			questions = append(questions, dems.Command{Op: dems.GetEvent, Event: key})
		}
	}
	if len(questions) > 0 {
		err := cluster.Ask(ctx, questions, func(question *dems.Command, answer *Answer) {
			lists[question.Event] = answer.Event.TicketTypes
			p.keptBytes += len(answer.Event.TicketTypes)
		})
		if err != nil {
			return err
		}
	}

	p.former = formerTypes{lists: lists, wanted: wanted}
	p.noteFormerTypes()
	return p.checkKept()
}

// sortedEvents returns the keys of byEvent in a fixed order.
func sortedEvents[V any](byEvent map[dems.EventKey]V) []dems.EventKey {
	return slices.SortedFunc(maps.Keys(byEvent), func(a, b dems.EventKey) int { return strings.Compare(a.String(), b.String()) })
}

func (p *Plan) noteFormerTypes() {
	var extended, interrupted, shortened examples
	for _, key := range sortedEvents(p.former.lists) {
		own, marker := cutAtMarker(p.former.lists[key])
		if named, isSet := p.typesInFile(key); isSet {
			own, marker = named, ""
		}

		if former := unlistedIn(own, p.former.wanted[key]); len(former) > 0 {
			extended.add("%s at %s", dems.NewTicketTypes(former...), key)
		}
		switch marker {
		case importMarker:
			interrupted.add("%s", key)
		case shortenedMarker:
			shortened.add("%s", key)
		}
	}

	if extended.count > 0 {
		p.note("some seats have ticket types that their event no longer lists (%s); "+
			"the import lists those types temporarily, and then restores the event's list", &extended)
	}
	if interrupted.count > 0 {
		p.note("an interrupted import has left temporary ticket types (%s); this import removes them", &interrupted)
	}
	if shortened.count > 0 {
		p.note("an interrupted import had taken ticket types off a full list (%s), and this file does not say which; "+
			"import the events again, or add the missing types to the list", &shortened)
	}
}

// IsUnfinished reports whether an interrupted import has left a temporary list of types. The plan then has something to
// do, even if no row has.
func (p *Plan) IsUnfinished() bool {
	for _, listed := range p.former.lists {
		if _, marker := cutAtMarker(listed); marker != "" {
			return true
		}
	}
	return false
}

// typesInFile returns the list of types that the file gives an event, if it gives one.
func (p *Plan) typesInFile(key dems.EventKey) (listed dems.TicketTypes, isSet bool) {
	if p.file.Format == sheet.NDJSON {
		listed, isSet = p.types.ofLines[key]
	} else if p.isImported(key) {
		listed, isSet = p.types.named[p.claims.get(key).index]
	}
	return listed, isSet
}

// typeLister passes steps on, and adds those that list former types and restore the lists.
type typeLister struct {
	*formerTypes
	yield func(Step, error) bool

	own       map[dems.EventKey]dems.TicketTypes // the list of each event after the steps so far, without former types
	temporary map[dems.EventKey]dems.TicketTypes // the lists that have yet to be restored
}

// listingFormerTypes returns steps together with those that change the lists of types for them.
func (p *Plan) listingFormerTypes(steps iter.Seq2[Step, error]) iter.Seq2[Step, error] {
	if len(p.former.lists) == 0 {
		return steps
	}

	return func(yield func(Step, error) bool) {
		l := &typeLister{
			formerTypes: &p.former, yield: yield,
			own: make(map[dems.EventKey]dems.TicketTypes), temporary: make(map[dems.EventKey]dems.TicketTypes),
		}
		for key, listed := range l.lists {
			own, marker := cutAtMarker(listed)
			l.own[key] = own
			if marker != "" {
				l.temporary[key] = listed
			}
		}
		if !l.restore(sortedEvents(l.lists)...) {
			return
		}

		for step, err := range steps {
			if err != nil {
				yield(step, err)
				return
			}
			if !l.pass(step) {
				return
			}
		}
		l.restore(sortedEvents(l.lists)...)
	}
}

// pass yields step, surrounded by the steps that list and restore the ticket types that it needs. It reports whether
// yield wants more steps, as restore does.
func (l *typeLister) pass(step Step) bool {
	if step.Unchanged || step.Refusal != nil {
		return l.yield(step, nil)
	}

	command := &step.Command
	setsList := command.Op == dems.AddEvent && command.Patch.Changes(dems.ParamTicketTypes)
	if _, isFollowed := l.own[command.Event]; isFollowed && (setsList || command.Op == dems.RemoveEvent) {
		if !l.restore(command.Event) { // in case the step is rejected
			return false
		}
		l.own[command.Event], _ = cutAtMarker(command.Patch.Apply(dems.Details{}).TicketTypes)
	}

	var shortened []dems.EventKey
	for _, item := range step.exportedItems {
		list := l.listFor(item.Event, step.exportedItems)
		if list == "" {
			continue
		}
		if _, marker := cutAtMarker(list); marker == shortenedMarker {
			shortened = append(shortened, item.Event)
		}

		l.temporary[item.Event] = list
		if !l.yield(typeChangeStep(item.Event, list, listsFormerTypes), nil) {
			return false
		}
	}

	// The cluster does not know what a shortened list has lost, so that list stays for only one order.
	return l.yield(step, nil) && l.restore(shortened...)
}

// listFor returns the list that an event needs for the items of an order, or "" if its current list will do. It also
// returns "" if no list has room for the order's types, and the cluster then rejects the order.
func (l *typeLister) listFor(event dems.EventKey, items []dems.Item) dems.TicketTypes {
	const room = dems.MaxTicketTypes - 1 // beside the marker

	var needed []string
	for _, item := range items {
		if item.Event == event {
			needed = withTypes(needed, item.TicketTypes)
		}
	}
	if len(unlistedIn(cmp.Or(l.temporary[event], l.own[event]), needed)) == 0 || len(needed) > room {
		return ""
	}

	own, former := slices.Collect(l.own[event].All()), unlistedIn(l.own[event], needed)
	if all := unlistedIn(l.own[event], withTypes(slices.Clone(l.wanted[event]), dems.NewTicketTypes(needed...))); len(own)+len(all) <= room {
		former = all // then one change serves every order of the file
	}

	marker := importMarker
	for i := len(own) - 1; len(own)+len(former) > room; i-- {
		if !slices.Contains(needed, own[i]) {
			own = slices.Delete(own, i, i+1)
			marker = shortenedMarker
		}
	}
	return dems.NewTicketTypes(slices.Concat(own, []string{marker}, former)...)
}

// restore yields a step that restores the original list for each of events that has a temporary one.
func (l *typeLister) restore(events ...dems.EventKey) bool {
	for _, event := range events {
		if _, isTemporary := l.temporary[event]; !isTemporary {
			continue
		}

		delete(l.temporary, event)
		if !l.yield(typeChangeStep(event, l.own[event], restoresTypes), nil) {
			return false
		}
	}
	return true
}

// typeChange says how a step that stands for no row changes the ticket types of its event. It is 0 for the step of a row.
type typeChange uint8

const (
	listsFormerTypes typeChange = iota + 1
	restoresTypes
)

func typeChangeStep(event dems.EventKey, list dems.TicketTypes, kind typeChange) Step {
	patch := dems.NewPatch(dems.Details{TicketTypes: list}, dems.ParamTicketTypes)
	return Step{Command: dems.Command{Op: dems.AddEvent, Event: event, Patch: patch}, typeChange: kind}
}

// countTypeChange counts the reply to a step that changes a list. If former types could not be listed, as for an event that
// does not exist, the orders report the cause, and there is nothing to restore.
func (t *Tally) countTypeChange(step Step, reply Reply) error {
	event := step.Command.Event
	switch {
	case step.typeChange == listsFormerTypes && reply.Code == dems.OK:
		t.extended[event] = true
	case step.typeChange == restoresTypes && reply.Code != dems.OK && t.extended[event]:
		return dems.Errorf(reply.Code, "%s still lists temporary ticket types; import the file again. %s", event, reply.Detail)
	}
	return nil
}
