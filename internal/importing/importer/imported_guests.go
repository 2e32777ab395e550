package importer

import (
	"context"
	"hash/maphash"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

const (
	// maxKnownGuests limits the memory of importedGuests. A part of the guests is enough to recognise a list.
	maxKnownGuests = 100_000
	// maxListedGuests is the number of guests that a note lists.
	maxListedGuests = 10
	// The guests of another city's events cannot be listed, so a plan asks for probedGuests at each of probedEvents.
	probedGuests = 10
	probedEvents = 3
)

// importedGuests are the guests of the booked events whose IDs an earlier import has generated.
type importedGuests struct {
	names   map[uint64]bool // hashed, to save memory
	events  map[dems.EventKey]*importedList
	differs bool // the file lacks some of their IDs

	absent   map[guest]bool                // those in the lists of events
	contacts map[dems.UserID]*dems.Contact // of the absent guests; nil unless contacts are stored
}

// importedList compares the imported guests of one event with the file.
type importedList struct {
	isInFile bool          // the file books at least one of them
	absent   []dems.UserID // those whom it does not book
	added    rowList       // the rows that book other guests
}

func newImportedGuests() *importedGuests {
	return &importedGuests{names: make(map[uint64]bool), events: make(map[dems.EventKey]*importedList), absent: make(map[guest]bool)}
}

func (i *importedGuests) has(name string) bool { return i.names[maphash.String(keySeed, name)] }

// add enters a guest whom the cluster has. inFile are the guests that the file has for the same event.
func (i *importedGuests) add(g guest, inFile *guests) {
	if !sheet.IsGenerated(g.customer) {
		return
	}
	if len(i.names) < maxKnownGuests {
		i.names[maphash.String(keySeed, g.customer.Name)] = true
	}
	if i.events[g.event] == nil {
		i.events[g.event] = new(importedList)
	}

	list := i.events[g.event]
	switch _, found := inFile.get(g.customer); {
	case found:
		list.isInFile = true
	case i.absent[g]: // the guest has several tickets
	case len(i.absent) < maxKnownGuests || len(list.absent) <= maxListedGuests:
		list.absent = append(list.absent, g.customer)
		i.absent[g] = true
		i.differs = true
	}
}

// compareImportedGuests compares a guest list with what earlier imports have booked, and sets p.knownPeople.
func (p *Plan) compareImportedGuests(ctx context.Context, cluster Cluster, imported *importedGuests) (err error) {
	if p.file.Format == sheet.NDJSON {
		return nil
	}

	people := p.reading.People()
	if people != nil {
		err = p.probeOtherCities(ctx, cluster, people, imported)
	}

	switch {
	case err != nil || people == nil || len(imported.names) == 0:
	case !imported.differs:
		p.knownPeople = people.Current
	default:
		p.knownPeople, err = p.matchPeople(ctx, cluster, people)
		p.requireKnownColumns(people)
	}
	if err != nil {
		return err
	}

	p.noteImportedGuests(imported)
	return p.checkIDColumn(ctx, cluster)
}

// matchPeople returns the flags by which an earlier import has identified the file's guests, or nil.
func (p *Plan) matchPeople(ctx context.Context, cluster Cluster, people *sheet.People) ([]sheet.Flag, error) {
	if p.storesContacts() {
		if err := p.readAbsentGuests(ctx, cluster); err != nil {
			return nil, err
		}
	}

	// If an earlier list was identified by first names, another Marie in a new list must not make it seem the same list.
	return people.Matching(func(name string, guest sheet.Contact) bool {
		customer := dems.UserID{City: p.options.User.City, Role: dems.Customer, Name: name}
		return p.imported.has(name) && !isStranger(guest, p.imported.contacts[customer])
	})
}

// probeOtherCities asks whether the first guests have bookings in other cities, under any of their likely IDs.
func (p *Plan) probeOtherCities(ctx context.Context, cluster Cluster, people *sheet.People, imported *importedGuests) error {
	events := slices.DeleteFunc(sortedEvents(p.booked), func(key dems.EventKey) bool { return p.manages(key.ID.City) })
	if len(events) == 0 {
		return nil
	}
	names, err := people.LikelyNames(probedGuests)
	if err != nil {
		return err
	}

	var questions []dems.Command
	for _, event := range events[:min(len(events), probedEvents)] {
		for _, name := range names {
			customer := dems.UserID{City: p.options.User.City, Role: dems.Customer, Name: name}
			questions = append(questions, dems.Command{Op: dems.GetBooking, Event: event, Customer: customer})
		}
	}
	return cluster.Ask(ctx, questions, func(question *dems.Command, _ *Answer) {
		imported.add(guest{question.Event, question.Customer}, p.booked[question.Event])
	})
}

// requireKnownColumns blocks the import if other columns than people.Current gave these guests their IDs. The advice
// itself can lead to that, before the user has said which event the list is for.
func (p *Plan) requireKnownColumns(people *sheet.People) {
	missing, extra := without(p.knownPeople, people.Current), without(people.Current, p.knownPeople)

	// Columns that the user has picked, and that have nothing in common with the known ones, stay allowed with a note.
	// They are the way to book someone who shares a known guest's address.
	isPicked := len(without(people.Preferred(), people.Current)) > 0
	if len(p.knownPeople) == 0 || isPicked && len(missing) == len(p.knownPeople) {
		return
	}

	for _, flag := range missing {
		p.refuseHeader(&flag, "an earlier import has identified these guests by more columns, so they would be booked twice: pass "+
			flag.String())
	}
	if len(extra) > 0 {
		p.refuseHeader(nil, "an earlier import has identified these guests by fewer columns, so they would be booked twice: leave out "+
			joinFlags(extra)+"; if new guests would then share an ID, move them to "+separateFile(extra))
	}
}

// refuseHeader blocks the import. fix may be nil.
func (p *Plan) refuseHeader(fix *sheet.Flag, cause string) {
	table := p.Tables()[0]
	header := sheet.Location{Sheet: table.Sheet, Row: table.Row}
	p.Problems.Headers = append(p.Problems.Headers, &sheet.Problem{Location: header, Fix: fix, Cause: cause})
}

// without returns the flags that are not in others.
func without(flags, others []sheet.Flag) []sheet.Flag {
	return slices.DeleteFunc(slices.Clone(flags), func(flag sheet.Flag) bool { return slices.Contains(others, flag) })
}

// betterPeople returns the flags that should identify the guests, if that choice is part of advised and could be better.
func (p *Plan) betterPeople(advised []sheet.Flag) []sheet.Flag {
	people := p.reading.People()
	if people == nil || len(without(people.Current, advised)) > 0 {
		return nil
	}

	better := p.knownPeople
	if better == nil {
		better = slices.Concat(people.Current, without(people.Preferred(), people.Current))
	}

	switch keepsSome := len(without(better, people.Current)) < len(better); {
	case slices.Equal(better, people.Current):
		return nil
	case keepsSome:
		return better
	}
	// A column of names that is headed Customer would otherwise be read as IDs.
	return slices.Concat(better, people.IgnoringCurrent())
}

// noteImportedGuests warns of events of whose imported guests the file has none. Generated IDs are hashes, so only the user can
// know whether the file has the same people under other IDs.
func (p *Plan) noteImportedGuests(imported *importedGuests) {
	events := sortedEvents(imported.events)

	var unmatched examples
	for _, event := range events {
		if !imported.events[event].isInFile {
			unmatched.add("%s", event)
		}
	}
	if unmatched.count > 0 {
		p.note("an earlier import has booked guests under generated IDs (%s), and this file has none of those IDs; "+
			"if they are the same people, identify them by the same columns as before, or they will be booked twice", &unmatched)
	}
}
