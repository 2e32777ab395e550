package importer

import (
	"cmp"
	"fmt"
	"iter"

	"dems"
	"dems/internal/importing/sheet"
)

// Step is a row with the command that it asks for, or the rows that ask for one command together.
type Step struct {
	sheet.Location
	Index   int // of the row
	Command dems.Command
	// Parts are all rows of an order, or those of one booking in a guest list. Other steps have none.
	Parts []Part
	// Expected is Created or Updated for an event row, and Booked for one of bookings. It is 0 for
	// NDJSON, of which only the items of orders are compared.
	Expected dems.Outcome
	// Unchanged says that the cluster is as the row says, or will be after an earlier row.
	Unchanged bool
	// AcceptsAnyBooking means that the plan may not have looked up the customer's booking, and that any booking satisfies the
	// row. already_booked then counts as unchanged.
	AcceptsAnyBooking bool
	// Present has the key, the capacity, the booked and held seats and the details that the event has now, if they
	// are known.
	Present dems.EventView
	// Refusal is set if the command must not be sent. In a dry run it is also set where the cluster would reject it.
	Refusal *dems.Error

	categoryFlag      *sheet.Flag // see sheet.Reading
	lacksCategory     bool        // see sheet.Reading
	newSeats          []dems.Item // the seats that enterSeats has yet to check
	mayExceedLimit    bool        // --over-limit is available but not set, so Explain suggests it
	holder            dems.UserID // of the ticket that Command cancels
	sequel            int         // how many earlier steps the row has; a row may cancel several tickets
	needsAutoCapacity bool        // Command sets a fixed capacity, and a later command makes it automatic
}

// Rows returns the number of rows that the step stands for.
func (s *Step) Rows() int {
	if s.sequel > 0 {
		return 0
	}
	return max(len(s.Parts), 1)
}

// Counts says what became of the rows of a file.
type Counts struct {
	Created   int `json:"created"`
	Updated   int `json:"updated"`
	Booked    int `json:"booked"`
	Other     int `json:"other"` // operations of NDJSON that succeeded in another way
	Unchanged int `json:"unchanged"`
	Refused   int `json:"refused"`
	Cancelled int `json:"cancelled"`         // the file says so
	Invalid   int `json:"invalid"`           // left out for their problems
	Unchosen  int `json:"unchosen,omitzero"` // left out by --only
	Left      int `json:"left,omitzero"`     // left out because their guests have given up the seats
	Removed   int `json:"removed,omitzero"`  // cancelled in the file, and now also in the cluster
}

// Total returns the number of rows.
func (c *Counts) Total() int {
	return c.Created + c.Updated + c.Booked + c.Other + c.Unchanged + c.Refused + c.Cancelled + c.Invalid + c.Unchosen +
		c.Left + c.Removed
}

// Done counts rows that have succeeded.
func (c *Counts) Done(outcome dems.Outcome, rows int) {
	switch outcome {
	case dems.Created:
		c.Created += rows
	case dems.Updated:
		c.Updated += rows
	case dems.Booked:
		c.Booked += rows
	default:
		c.Other += rows
	}
}

// Skipped returns the counts of the rows that have no step.
func (p *Plan) Skipped() Counts {
	return Counts{Cancelled: p.cancelled, Invalid: p.Problems.Rows, Unchosen: p.unchosen, Left: p.left}
}

// NewTypes returns the types to add before the steps, in their order.
func (p *Plan) NewTypes() (types []dems.NamedType) {
	for _, added := range p.reading.NewTypes {
		if p.usedTypes[added.Name] {
			types = append(types, added)
		}
	}
	return types
}

// Steps returns a step for each row that is neither cancelled nor invalid, in the order of the file, but with
// events before bookings. The rows of a party have one step, for which later rows of its events wait. Range over
// it once, unless KeepSteps was called.
func (p *Plan) Steps() iter.Seq2[Step, error] {
	if p.kept == nil {
		return p.makeSteps()
	}

	return func(yield func(Step, error) bool) {
		for _, step := range p.kept {
			if !yield(*step, nil) {
				return
			}
		}
	}
}

// KeepSteps keeps the steps in memory, so that the plan can send the very steps that it has previewed.
func (p *Plan) KeepSteps() error {
	kept := []*Step{}
	for step, err := range p.makeSteps() {
		if err != nil {
			return err
		}
		kept = append(kept, &step)
	}

	p.kept = kept

	// These only serve to make steps.
	p.booked = nil
	p.seats = nil
	p.parties = nil
	p.wishes = nil
	return nil
}

func (p *Plan) makeSteps() iter.Seq2[Step, error] {
	return func(yield func(Step, error) bool) {
		for _, step := range p.cancellations() { // first, because other rows may need their seats
			if !yield(step, nil) {
				return
			}
		}

		rounds := []dems.Op{0} // any
		if p.reading.HasEvents() && p.reading.HasBookings() {
			rounds = []dems.Op{dems.AddEvent, dems.BookEvent}
		}

		sequence := newSequencer(func(step Step, err error) bool {
			if err := cmp.Or(p.checkKept(), p.file.Proceed()); err != nil { // expanded ranges of places use memory
				yield(Step{}, err)
				return false
			}
			if step.newSeats != nil { // checked here, where the steps are in the order in which they are sent
				step.Refusal, step.newSeats = p.enterSeats(&step), nil
			}
			return yield(step, err)
		})
		for _, op := range rounds {
			for row, err := range p.rows() {
				if err != nil {
					yield(Step{}, err)
					return
				}

				if inTurn := op == 0 || op == row.Command.Op; !inTurn || p.early.moved[row.Index] {
					continue
				}
				if !p.schedule(p.early.before[row.Index], sequence) || !p.schedule(row, sequence) {
					return
				}
			}
		}
		sequence.finish()
	}
}

// schedule adds row to sequence, unless it is nil or left out. It reports whether more steps are wanted.
func (p *Plan) schedule(row *sheet.Row, sequence *sequencer) bool {
	if row != nil && row.IsWithdrawn && row.Command.Op == dems.AddEvent {
		key, removes := p.withdrawn.removals[row.Index]
		return !removes || sequence.single(p.removalStep(row, key))
	}
	if row == nil || row.Cancelled || p.invalid[row.Index] {
		return true
	}

	party := p.partyOf(row)
	if party == nil {
		return sequence.single(p.step(row))
	}

	party.reserved = sequence.reserve(party.reserved, p.eventOf(row))
	party.scheduled++
	if party.scheduled < len(party.parts) {
		return true
	}
	return sequence.fill(party.reserved, p.partyStep(party))
}

func (p *Plan) step(row *sheet.Row) Step {
	step := Step{Location: row.Location, Index: row.Index, Command: row.Command}
	step.categoryFlag = p.reading.CategoryFlag
	step.lacksCategory = p.reading.LacksCategory
	step.Command.OverLimit = p.options.OverLimit && row.Command.Op == dems.PutOrder // a file cannot set it
	w := p.wishes[row.Index]
	if w != nil {
		step.Command.Event = w.key
	}

	if command := &step.Command; command.Capacity != 0 && command.CapacityFollows {
		command.CapacityFollows = false
		step.needsAutoCapacity = true
	}

	key := step.Command.Event
	if present := p.events.get(key); present != nil {
		step.Present = present.view()
	}

	switch {
	case p.file.Format == sheet.NDJSON:
	case row.Command.Op == dems.AddEvent:
		p.putEvent(&step, row, w)
	case !key.ID.Valid():
		step.Expected = dems.Booked
		step.Refusal = w.noEvent()
	default:
		p.compareBooking(&step)
	}

	if !step.Unchanged && step.Refusal == nil {
		step.Refusal = p.foresee(&step, []dems.Item{{Event: key, Seats: step.Command.Count(), Category: step.Command.Category}})
	}
	return step
}

// noEvent returns the rejection of a booking that fits no event.
func (w *wish) noEvent() *dems.Error {
	return &dems.Error{Code: dems.EventNotFound,
		Detail: fmt.Sprintf("No event on %s matches the row (%s); put its ID in an eventID column, or pass --set "+
			"event=TYPE/ID.",
			w.date, w)}
}

// foresee returns the error with which the cluster would reject step, or nil. Except in a dry run, it leaves all checks
// to the cluster. items are the new seats of a booking.
func (p *Plan) foresee(step *Step, items []dems.Item) *dems.Error {
	if !p.options.DryRun {
		return nil
	}

	command, user := &step.Command, p.options.User
	var code dems.Code
	var places dems.PlaceList
	switch {
	case command.OverLimit && !user.IsManager():
		code = dems.ForbiddenRole
	case step.Expected == dems.Booked && user.IsCustomer() && command.Customer != user:
		code = dems.ForbiddenCustomer
	case step.Expected == dems.Created && !p.manages(command.Event.ID.City):
		code = dems.ForbiddenCity
	case command.Patch != nil && !step.fitsEvent():
		code = dems.MalformedRequest
	case p.ledger == nil:
	case command.Op == dems.AddEvent:
		code, places = p.enterEvent(step)
	default:
		p.ledger.expect(step, items)
	}

	if code == dems.OK {
		return nil
	}
	return &dems.Error{Code: code, Detail: command.Advice(code) + namePlaces(places)}
}

// fitsEvent reports whether the row's closes and endDate fit the event's opens and date, and the reverse.
func (s *Step) fitsEvent() bool {
	after := s.After()
	after.Date = cmp.Or(after.Date, s.Command.Event.ID.Date)
	return after.Validate() == nil
}
