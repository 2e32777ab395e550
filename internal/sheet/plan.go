package sheet

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"

	"dems"
	"dems/internal/field"
)

// Plan is a file whose rows are all readable. Compare tells it what the cluster has, and Steps then
// returns what is left to do. It keeps a few words for each row, and no text.
type Plan struct {
	file    *File
	options Options
	seed    maphash.Seed

	events   map[dems.EventKey]wantedEvent
	bookings map[booking]presence
	booked   map[dems.EventKey]bool // the events that bookings name
}

// presence is what the cluster has of a row.
type presence uint8

const (
	absent presence = iota
	different
	same
)

// wantedEvent is what a row says about an event.
type wantedEvent struct {
	digest   uint64            // of the values of the cells that are not empty
	number   int32             // of the row
	details  [field.Count]bool // those whose cells are not empty
	capacity bool              // its cell is not empty
	table    uint16
	presence presence
}

type booking struct {
	event    dems.EventKey
	customer dems.UserID
}

// Step is a row with the command that it asks for.
type Step struct {
	Place
	Command dems.Command
	// Expected is Created or Updated for a row of events, and Booked for one of bookings. It is 0 for
	// NDJSON, which is not compared.
	Expected dems.Outcome
	// Unchanged says that the cluster is as the row says, or will be after an earlier row.
	Unchanged bool
}

// Check reads every row. If some cannot be read, or two are for one event, the error is *Problems.
func (f *File) Check(options Options) (*Plan, error) {
	plan := &Plan{
		file: f, options: options, seed: maphash.MakeSeed(), events: make(map[dems.EventKey]wantedEvent),
		bookings: make(map[booking]presence), booked: make(map[dems.EventKey]bool),
	}

	var problems Problems
	for r, err := range f.all() {
		if err != nil {
			return nil, err
		}

		command, problem := f.parse(r, &options)
		if problem == nil && f.Format != NDJSON {
			problem = plan.add(r, &command)
		}
		if problem != nil {
			problems.Add(problem)
		}
	}
	return plan, problems.Err()
}

func (p *Plan) add(r *record, command *dems.Command) *Problem {
	if command.Op == dems.BookEvent {
		p.bookings[booking{command.Event, command.Customer}] = absent
		p.booked[command.Event] = true
		return nil
	}

	if first, twice := p.events[command.Event]; twice {
		source := colEventID
		if r.Cells[source] == "" {
			source = colDate
		}
		return &Problem{
			Place: p.file.place(r), Column: p.file.tables[r.Table].name(source), Value: r.Cells[source],
			Cause: fmt.Sprintf("%s is for %s, too; a city has one event of a type in each slot of a day",
				p.file.place(&record{Table: int(first.table), Number: int(first.number)}), command.Event),
		}
	}

	wanted := wantedEvent{capacity: command.Capacity != 0, number: int32(r.Number), table: uint16(r.Table)}
	for n := range field.Table {
		wanted.details[n] = command.Patch.Changes(dems.Parameter(field.Table[n].Parameter))
	}
	wanted.digest = p.digest(&wanted, command.Capacity, command.Patch.Apply(dems.Details{}))
	p.events[command.Event] = wanted
	return nil
}

// digest stands for some values of an event. Its seed is random, so no file can aim at a collision.
func (p *Plan) digest(wanted *wantedEvent, capacity uint32, details dems.Details) uint64 {
	var hash maphash.Hash
	hash.SetSeed(p.seed)

	if wanted.capacity {
		maphash.WriteComparable(&hash, capacity)
	}
	for n, filled := range wanted.details {
		if filled {
			text := details.Text(dems.Parameter(field.Table[n].Parameter))
			_, _ = hash.WriteString(text) // it never fails
			_ = hash.WriteByte(0)         // no text has this byte
		}
	}
	return hash.Sum64()
}

// HasEvents reports whether the file has a table of events.
func (p *Plan) HasEvents() bool {
	return slices.ContainsFunc(p.file.tables, func(t table) bool { return !t.hasBookings() })
}

// HasBookings reports whether the file has a table of bookings.
func (p *Plan) HasBookings() bool { return slices.ContainsFunc(p.file.tables, table.hasBookings) }

// Events returns the events that rows name, each once, in no order.
func (p *Plan) Events() iter.Seq[dems.EventKey] {
	return func(yield func(dems.EventKey) bool) {
		for event := range p.events {
			if !yield(event) {
				return
			}
		}
		for event := range p.booked {
			if _, listed := p.events[event]; !listed && !yield(event) {
				return
			}
		}
	}
}

// Books reports whether a row books an event.
func (p *Plan) Books(event dems.EventKey) bool { return p.booked[event] }

// Bookings returns the bookings that rows ask for, each once, in no order.
func (p *Plan) Bookings() iter.Seq2[dems.EventKey, dems.UserID] {
	return func(yield func(dems.EventKey, dems.UserID) bool) {
		for b := range p.bookings {
			if !yield(b.event, b.customer) {
				return
			}
		}
	}
}

// Compare takes note of an event or a booking that the cluster has. It reports whether a row would
// change that event.
func (p *Plan) Compare(line dems.ExportLine) (changes bool) {
	event := line.Event.Key

	switch line.Kind {
	case dems.ExportBooking:
		if _, named := p.bookings[booking{event, line.Customer}]; named {
			p.bookings[booking{event, line.Customer}] = same
		}
	case dems.ExportEvent:
		wanted, named := p.events[event]
		if !named {
			return false
		}

		wanted.presence = different
		if wanted.digest == p.digest(&wanted, line.Event.Capacity, line.Event.Body().Details) {
			wanted.presence = same
		}
		p.events[event] = wanted
		return wanted.presence == different
	}
	return false
}

// CheckCapacities returns *Problems if new events of the user's city have no capacity. Call it after
// Compare.
func (p *Plan) CheckCapacities() error {
	var lacking []wantedEvent
	for event, wanted := range p.events {
		known := wanted.presence != absent || wanted.capacity || p.options.Capacity != 0
		if !known && event.ID.City == p.options.User.City {
			lacking = append(lacking, wanted)
		}
	}
	slices.SortFunc(lacking, func(a, b wantedEvent) int {
		return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.number, b.number))
	})

	var problems Problems
	for _, wanted := range lacking {
		t := p.file.tables[wanted.table]
		problems.Add(&Problem{
			Place: Place{Sheet: t.sheet, Row: int(wanted.number)}, Column: t.name(colCapacity),
			Cause: "the event is new and needs a number of seats: write one, or give --capacity",
		})
	}
	return problems.Err()
}

// Steps returns a step for each row, in the order of the file, but with events before bookings.
// Range over it once.
func (p *Plan) Steps() iter.Seq2[Step, error] {
	return func(yield func(Step, error) bool) {
		rounds := []bool{false}
		switch {
		case p.HasEvents() && p.HasBookings():
			rounds = []bool{false, true}
		case p.HasBookings():
			rounds = []bool{true}
		}

		for _, bookings := range rounds {
			for r, err := range p.file.all() {
				if err != nil {
					yield(Step{}, err)
					return
				}

				inTurn := p.file.Format == NDJSON || p.file.tables[r.Table].hasBookings() == bookings
				if inTurn && !yield(p.step(r), nil) {
					return
				}
			}
		}
	}
}

func (p *Plan) step(r *record) Step {
	step := Step{Place: p.file.place(r)}
	step.Command, _ = p.file.parse(r, &p.options) // Check has found no problem
	command := &step.Command

	switch {
	case p.file.Format == NDJSON:
	case command.Op == dems.BookEvent:
		key := booking{command.Event, command.Customer}
		step.Expected, step.Unchanged = dems.Booked, p.bookings[key] == same
		p.bookings[key] = same
	case p.events[command.Event].presence == absent:
		step.Expected = dems.Created
		command.Capacity = cmp.Or(command.Capacity, p.options.Capacity)
	default:
		step.Expected, step.Unchanged = dems.Updated, p.events[command.Event].presence == same
	}
	return step
}
