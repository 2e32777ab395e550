package importer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/importing/sheet"
)

// Cluster is what a plan needs to know of the present state.
type Cluster interface {
	// Read passes on at least the events and bookings that a query asks for, each event before its bookings.
	// Several calls may run at once.
	Read(ctx context.Context, query Query, each func(dems.ExportLine) error) error
	// Ask runs questions, which are read-only commands, and calls found with the response to each that finds something.
	Ask(ctx context.Context, questions []dems.Command, found func(*dems.Command, *Answer)) error
	// Plan returns a seating plan, and Places an event's seat map, or nil. The seat map may be a second old.
	Plan(ctx context.Context, id dems.PlanID) (*dems.Plan, error)
	Places(ctx context.Context, event dems.EventKey) (*dems.PlaceMap, error)
	// Contacts returns the contacts of up to dems.MaxPage customers, omitting those who have none.
	Contacts(ctx context.Context, customers []dems.UserID) ([]dems.Contact, error)
	// Accounts returns the accounts of up to dems.MaxPage canonical addresses.
	Accounts(ctx context.Context, addresses []string) ([]dems.Contact, error)
	// KeyGuests returns a keyed hash for each of hashes. It needs feature level 11.
	KeyGuests(ctx context.Context, hashes []uint64) ([]uint64, error)
	// GuestRecord returns what event remembers of its guests. Several calls may run at once.
	GuestRecord(ctx context.Context, event dems.EventKey) (*GuestRecord, error)
}

// Plan is a file that was read and compared with a cluster.
type Plan struct {
	// Problems are the reasons why rows cannot be imported.
	Problems Problems
	// Causes has the causes of those rows by their index, with Options.KeepCauses.
	Causes map[int]string

	file    *sheet.File
	reading *sheet.Reading
	options Options
	notes   []string

	invalid   []bool          // for each row
	targets   []*target       // of the event rows, in their order
	wishes    []*wish         // for each row; nil unless its values may be compared with others to find an event
	cancelled int             // rows that the file marks as cancelled
	unchosen  int             // rows that --only leaves out
	left      int             // rows whose guests have given up their seats
	skipped   map[int]*int    // the count above that includes each booking row that is called off, by its index
	usedTypes map[string]bool // the custom event types of the rows that are imported
	// mayBeGuestList says that rows with names or addresses repeat an event's ID.
	mayBeGuestList bool

	events keyIndex[*packedEvent] // of the cluster, as far as rows may be about them
	days   map[day][]*packedEvent // has the days on which rows without an ID are, and no others
	claims keyIndex[*target]      // the row that was matched to each event

	otherTypes keyIndex[*packedEvent]      // the events that have the date or the ID of a row, but not its type
	unclaimed  map[likeness][]*packedEvent // those of events and otherTypes that no row has claimed

	withdrawn withdrawals
	location  *time.Location // of the manager's city; see onClocks

	roster        *roster        // nil unless the file is a list of people; see sheet.Reading.IdentifiesPeople
	listed        []*listedGuest // in the order of the file; nil unless contacts are stored
	records       map[dems.EventKey]*GuestRecord
	links         map[dems.EventKey]map[uint64]dems.UserID // see newLinks
	calledOff     []*withdrawnRow
	unchosenSeats map[orderAt]int    // see seeUnchosen
	retracted     map[guest]guestRow // the last row in which a guest declines after having accepted

	keptBytes int // of the cluster's events and seats

	booked  map[dems.EventKey]*guests
	seats   map[guest][]dems.Party // what a guest has, unless that is one seat without category and order
	parties map[partyKey]*party
	orders  bool // some rows are items of orders
	early   earlyRows
	past    pastEvents

	types  ticketTypes
	halls  halls
	ledger *ledger // nil unless it is a dry run of a table

	kept []*Step // nil without KeepSteps
}

func newPlan(file *sheet.File, reading *sheet.Reading, options Options) *Plan {
	return &Plan{
		file: file, reading: reading, options: options, invalid: make([]bool, file.Rows), wishes: make([]*wish, file.Rows),
		Causes: make(map[int]string), usedTypes: make(map[string]bool), events: make(keyIndex[*packedEvent]),
		days: make(map[day][]*packedEvent), claims: make(keyIndex[*target]), booked: make(map[dems.EventKey]*guests),
		seats: make(map[guest][]dems.Party), parties: make(map[partyKey]*party), early: newEarlyRows(),
		otherTypes: make(keyIndex[*packedEvent]), records: make(map[dems.EventKey]*GuestRecord),
		skipped: make(map[int]*int), retracted: make(map[guest]guestRow), unchosenSeats: make(map[orderAt]int),
		types:     ticketTypes{named: make(map[int]dems.TicketTypes), ofLines: make(map[dems.EventKey]dems.TicketTypes)},
		withdrawn: withdrawals{events: make(map[dems.EventKey]bool), removals: make(map[int]dems.EventKey)},
		halls: halls{
			named: make(map[int]dems.PlanID), quotas: make(map[int]dems.Categories),
			layouts: make(map[dems.PlanID]*layout), current: make(map[dems.EventKey]dems.PlanID),
		},
	}
}

// Prepare reads every row of file and compares it with cluster. Problems with rows are not returned as an error, but
// collected in Plan.Problems.
func Prepare(ctx context.Context, file *sheet.File, options Options, cluster Cluster) (*Plan, error) {
	reading, err := file.Read(options.Options)
	if err != nil {
		return nil, err
	}

	p := newPlan(file, reading, options)
	p.Problems.Headers = reading.Problems
	if len(reading.Problems) > 0 {
		return p, nil
	}
	if reading.HasEvents() && !options.User.IsManager() {
		return nil, dems.Errorf(dems.ForbiddenRole, "Only managers can import events.")
	}
	if err := p.checkContacts(); err != nil {
		return nil, err
	}

	if err := p.collect(); err != nil {
		return nil, err
	}
	if err := p.readEvents(ctx, cluster); err != nil {
		return nil, err
	}
	if err := p.checkDays(); err != nil {
		return nil, err
	}

	if err := p.matchEvents(ctx, cluster); err != nil {
		return nil, err
	}
	p.checkEvents()
	if err := p.countPastLines(ctx, cluster); err != nil {
		return nil, err
	}
	if err := p.matchBookings(); err != nil {
		return nil, err
	}
	if err := p.compareGuests(ctx, cluster); err != nil {
		return nil, err
	}

	p.askAboutDuplicates()
	if err := p.checkExportedTypes(ctx, cluster); err != nil {
		return nil, err
	}
	if file.Format == sheet.NDJSON {
		return p, p.noteHallsOfLines(ctx, cluster)
	}
	if err := p.readTicketTypes(ctx, cluster); err != nil {
		return nil, err
	}
	if p.needsTypeColumns() {
		options.Columns = slices.Concat(options.Columns, reading.TypeColumns)
		return Prepare(ctx, file, options, cluster)
	}

	if err := p.compareContacts(ctx, cluster); err != nil {
		return nil, err
	}
	p.rejectBrokenParties()
	p.links = p.newLinks()

	if options.DryRun {
		if err := p.ask(ctx, cluster, p.openLedger()); err != nil {
			return nil, err
		}
	}
	if err := p.readHalls(ctx, cluster); err != nil {
		return p, err
	}
	p.markDoubledGuests()
	return p, nil
}

// eventOf returns the event of a booking row. It has no ID if none was found.
func (p *Plan) eventOf(row *sheet.Row) dems.EventKey {
	if w := p.wishes[row.Index]; w != nil {
		return w.key
	}
	return row.Command.Event
}

// Notes name what is left out or assumed, beside the notes of the file.
func (p *Plan) Notes() []string {
	notes := slices.Concat(p.past.notes(), p.reading.Notes, p.notes)
	if doubt := p.Doubt(); doubt != "" {
		return slices.Insert(notes, 0, doubt)
	}
	return notes
}

// Tables describes the headers, and what their columns were taken for.
func (p *Plan) Tables() []sheet.Table { return p.reading.Tables() }

func (p *Plan) note(format string, arguments ...any) {
	const most = 20

	if text := fmt.Sprintf(format, arguments...); len(p.notes) < most && !slices.Contains(p.notes, text) {
		p.notes = append(p.notes, text)
	}
}

// warn adds a note that other notes must not crowd out.
func (p *Plan) warn(format string, arguments ...any) {
	p.notes = slices.Insert(p.notes, 0, fmt.Sprintf(format, arguments...))
}

// Blocked reports whether nothing may be sent.
func (p *Plan) Blocked() bool {
	return len(p.Problems.Headers) > 0 || p.Problems.Rows > 0 && !p.options.SkipInvalid
}

// collect keeps what is needed of each row to find its event.
func (p *Plan) collect() error {
	hasBookings := p.reading.HasBookings()
	if p.reading.IdentifiesPeople() {
		p.roster = newRoster(p.file.Rows)
	}

	for row, err := range p.reading.RowsWithContacts() {
		if err != nil {
			return err
		}

		if p.roster != nil {
			p.roster.locations.add(row.Location)
		}

		command := &row.Command
		if row.Cancelled {
			p.seeCancelled(row)
			continue
		}
		if row.Details.Plan != "" {
			p.halls.named[row.Index] = row.Details.Plan
		}
		if row.Details.TicketTypes != "" {
			p.types.named[row.Index] = row.Details.TicketTypes
			p.keptBytes += len(row.Details.TicketTypes)
		}
		if row.Details.Categories != "" {
			p.halls.quotas[row.Index] = row.Details.Categories
			p.keptBytes += len(row.Details.Categories)
		}

		switch {
		case len(row.Problems) > 0:
			p.reject(row.Index, row.Problems...)
			if p.options.SkipInvalid && command.Op == dems.AddEvent && p.file.Format != sheet.NDJSON {
				p.seeSkippedEvent(row)
			}
		case p.file.Format == sheet.NDJSON:
			p.usedTypes[command.Event.TypeName] = true
			p.seeLine(row)
			p.seeSeatsOfLine(row)
			p.seeTypesOfLine(command)
		case command.Op == dems.BookEvent && command.Event.ID.Valid():
		case command.Event.ID.Valid() && !hasBookings: // no booking can look for the event by its values
			p.targets = append(p.targets, new(p.targetOf(row)))
		default:
			w := p.newWish(row)
			p.wishes[row.Index] = w
			if !w.books() {
				p.targets = append(p.targets, &w.target)
			}
		}
		p.collectBooking(row)
	}
	return nil
}

// seeCancelled counts a row that is not wanted, and keeps what is needed to find what it calls off.
func (p *Plan) seeCancelled(row *sheet.Row) {
	count := &p.cancelled
	if row.Unchosen {
		count = &p.unchosen
	}
	*count++

	switch command := &row.Command; {
	case !row.IsWithdrawn && command.Op == dems.BookEvent:
		p.seeUnchosen(row)
	case command.Op == dems.AddEvent:
		p.seeSkippedEvent(row)
	case !row.IsWithdrawn:
	case command.Customer.Valid() && (command.Event.Valid() || command.Event.Type != 0 && row.Details.Date.Valid()):
		p.skipped[row.Index] = count
		if !command.Event.ID.Valid() {
			p.wishes[row.Index] = p.newWish(row)
		}
		p.collectBooking(row)
	}
}

// uncountSkipped stops counting a booking row that is called off as skipped, because it has another outcome.
func (p *Plan) uncountSkipped(index int) {
	if count := p.skipped[index]; count != nil {
		*count--
		delete(p.skipped, index)
	}
}

// reject leaves a row out.
func (p *Plan) reject(index int, problems ...*sheet.Problem) {
	p.invalid[index] = true
	p.uncountSkipped(index)
	p.Problems.Add(problems...)

	if p.options.KeepCauses {
		var causes []string
		for _, problem := range problems {
			causes = append(causes, strings.TrimPrefix(problem.Column+": ", ": ")+problem.Cause)
		}
		p.Causes[index] = strings.Join(causes, " | ")
	}
}

func (p *Plan) manages(city dems.City) bool {
	return p.options.User.IsManager() && p.options.User.City == city
}

// canRead reports whether the event key is in the manager's city and can exist. It cannot exist if the cluster lacks
// its event type.
func (p *Plan) canRead(key dems.EventKey) bool {
	isItsType := func(t dems.NamedType) bool { return t.Name == key.TypeName }
	hasType := key.Type != dems.OwnType || slices.ContainsFunc(p.options.Catalogue.Types, isItsType)
	return hasType && p.manages(key.ID.City)
}

func (p *Plan) keepEvent(e *packedEvent) error {
	p.events.put(e)
	p.keptBytes += len(e.details)
	return p.checkKept()
}

// checkKept rejects a plan that has kept too much of the cluster.
func (p *Plan) checkKept() error {
	if most := p.options.MaxKeptBytes; most != 0 && p.keptBytes > most {
		return sheet.Beyond("the file affects too much of the cluster's data: the limit is %d MiB of events and "+
			"bookings; split the file", most>>20)
	}
	return nil
}

// checkDays rejects a day on which too many rows would be compared with too many events.
func (p *Plan) checkDays() error {
	most := p.options.MaxEventsOfDay
	if most == 0 {
		return nil
	}

	rows := make(map[day]int)
	for t := range p.validTargets() {
		rows[t.day()]++
	}

	for _, w := range p.wishes {
		if w != nil && !w.named && max(rows[w.day()], len(p.days[w.day()])) > most {
			return sheet.Beyond("%s has too many events of one type for rows without an eventID: the limit is %d",
				w.date, most)
		}
	}
	return nil
}
