package importer

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strconv"
	"sync"

	"dems"
	"dems/internal/importing/sheet"
)

// Sender sends the commands of a plan to a cluster.
type Sender interface {
	AddType(ctx context.Context, added dems.NamedType) error
	// WriteContacts returns the name of each write's error code, or "" for success. After an error, it may return fewer.
	WriteContacts(ctx context.Context, writes []dems.ContactWrite) (codes []string, err error)
	// LinkGuests adds to the GuestRecord.Links of event.
	LinkGuests(ctx context.Context, event dems.EventKey, links map[uint64]dems.UserID) error
	// Send returns a reply for each command, in their order. An error is the last item: the outcome of its command
	// is not known, or a later attempt may succeed. Another goroutine may range over the commands.
	Send(ctx context.Context, commands iter.Seq[dems.Command]) iter.Seq2[Reply, error]
}

// Reply is the result of a command whose outcome is known.
type Reply struct {
	Outcome  dems.Outcome
	Replayed bool // the command's idempotency key was used before

	// The rest describes a rejection. Code is OK without one.
	Code     dems.Code
	CodeName string // the code as text; a newer cluster may return one that Code cannot represent
	Detail   string
	Item     *int
	Places   dems.PlaceList
}

// Listener is notified of individual rows. If it returns an error, the import stops.
type Listener interface {
	// Refused gets a row that is rejected, or would be.
	Refused(row Step, code, detail string) error
	// Planned gets a row that a preview would send.
	Planned(row Step) error
}

// Tally has the results of an import so far.
type Tally struct {
	Counts
	Types    []dems.NamedType // that were added
	Stopped  sheet.Location   // the row at which sending failed, if it failed at one
	Contacts *ContactCounts   // nil unless contacts are stored

	listener Listener
	affected affected
}

// NewTally returns the tally of a plan before its first step.
func (p *Plan) NewTally(listener Listener) *Tally {
	return &Tally{Counts: p.Skipped(), listener: listener}
}

// refuse counts each row of a step as rejected.
func (t *Tally) refuse(step Step, code, detail string) error {
	for row := range step.Split() {
		t.Refused++
		if err := t.listener.Refused(row, code, detail); err != nil {
			return err
		}
	}
	return nil
}

// succeed counts the rows of step, which has had outcome.
func (t *Tally) succeed(step *Step, outcome dems.Outcome) {
	if step.Expected == dems.Removed || step.Expected == dems.Cancelled { // unlike a line of NDJSON that does the same
		t.Removed += step.Rows()
	} else {
		t.Done(outcome, step.Rows())
	}
}

// foretell counts each row of a step as if it had succeeded.
func (t *Tally) foretell(step Step) error {
	for row := range step.Split() {
		t.succeed(&row, row.Expected)
		if err := t.listener.Planned(row); err != nil {
			return err
		}
	}
	return nil
}

// count adds reply, the result of step, to the tally.
func (t *Tally) count(step Step, reply Reply) error {
	switch {
	case reply.Code == dems.OK && reply.Replayed && step.Command.Key != "":
		t.Unchanged += step.Rows()
	case reply.Code == dems.OK:
		t.succeed(&step, reply.Outcome)
	case reply.Code == dems.AlreadyBooked && step.AcceptsAnyBooking:
		t.Unchanged++
	default:
		return t.refuse(step, reply.CodeName, step.Explain(reply.Code, reply.Detail+namePlaces(reply.Places), reply.Item))
	}
	return nil
}

// Preview counts the expected results in tally, without sending any commands.
func (p *Plan) Preview(tally *Tally) error {
	tally.Types = p.NewTypes()
	tally.Contacts = p.ContactCounts()
	tally.affected = affected{customers: make(map[dems.UserID]bool), events: make(map[dems.EventKey]bool)}

	for step, err := range p.Steps() {
		switch {
		case err != nil:
		case step.Unchanged:
			tally.Unchanged += step.Rows()
		case step.Refusal != nil:
			err = tally.refuse(step, step.Refusal.Code.String(), step.Refusal.Detail)
		default:
			err = tally.foretell(step)
			if p.options.SendsMail {
				p.noteAffected(&step, &tally.affected)
			}
		}

		if err != nil {
			return err
		}
	}
	return nil
}

// Send adds the new types, stores the contacts, sends the steps' commands, and counts their results in tally.
//
// A step without an idempotency key gets one that begins with keyPrefix, unless that is empty. The prefix must be
// new for each import that is meant to have an effect: an old key would replay a booking that was cancelled since.
func (p *Plan) Send(ctx context.Context, sender Sender, keyPrefix string, tally *Tally) error {
	for _, added := range p.NewTypes() {
		if err := sender.AddType(ctx, added); err != nil {
			return err
		}
		tally.Types = append(tally.Types, added)
	}
	if err := p.sendContacts(ctx, sender, tally); err != nil {
		return err
	}
	if err := p.sendLinks(ctx, sender, false); err != nil {
		return err
	}

	var queue stepQueue
	var following []dems.Command
	for reply, err := range sender.Send(ctx, queue.commands(p.Steps(), keyPrefix)) {
		step, failure := queue.take(tally)
		err = cmp.Or(err, failure)
		if err == nil {
			err = tally.count(step, reply)
		}

		if err != nil {
			tally.Stopped = step.Location
			return err
		}
		if step.needsAutoCapacity && reply.Code == dems.OK {
			following = append(following, dems.Command{Op: dems.AddEvent, Event: step.Command.Event, CapacityFollows: true})
		}
	}

	if _, err := queue.take(tally); err != nil {
		return err
	}
	if err := p.sendLinks(ctx, sender, true); err != nil || following == nil {
		return err
	}
	return makeAutomatic(ctx, sender, following)
}

// makeAutomatic sends the commands that make capacities automatic. They need no idempotency keys, because a retry changes
// nothing.
func makeAutomatic(ctx context.Context, sender Sender, commands []dems.Command) error {
	for reply, err := range sender.Send(ctx, slices.Values(commands)) {
		if err != nil {
			return err
		}
		if reply.Code != dems.OK {
			return dems.Errorf(reply.Code, "A capacity was imported, but could not be made automatic; import the "+
				"file again. %s", reply.Detail)
		}
	}
	return nil
}

// stepQueue passes steps from the goroutine that sends them to the one that receives their replies. The Sender limits
// how many are in flight.
type stepQueue struct {
	mu        sync.Mutex
	steps     []*Step // in order: those that await a reply, and those that the plan itself has rejected
	unchanged int     // rows that were not sent, since the last take
	err       error   // of the plan
}

// commands returns the commands of the steps that change something.
func (q *stepQueue) commands(steps iter.Seq2[Step, error], keyPrefix string) iter.Seq[dems.Command] {
	return func(yield func(dems.Command) bool) {
		for step, err := range steps {
			if keyPrefix != "" && step.Command.Key == "" && step.Command.Op.Mutates() {
				step.Command.Key = keyPrefix + strconv.Itoa(step.Index)
				if step.sequel > 0 {
					step.Command.Key += "." + strconv.Itoa(step.sequel)
				}
			}
			q.put(step, err)

			isSent := !step.Unchanged && step.Refusal == nil
			if err != nil || isSent && !yield(step.Command) {
				return
			}
		}
	}
}

func (q *stepQueue) put(step Step, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	switch {
	case err != nil:
		q.err = err
	case step.Unchanged:
		q.unchanged += step.Rows()
	default:
		q.steps = append(q.steps, new(step))
	}
}

// take removes and returns the oldest step that awaits a reply, if there is one. It enters the unchanged rows in tally,
// and the rejected steps that precede that step.
func (q *stepQueue) take(tally *Tally) (Step, error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	tally.Unchanged, q.unchanged = tally.Unchanged+q.unchanged, 0
	for len(q.steps) > 0 {
		step := *q.steps[0]
		q.steps[0] = nil
		q.steps = q.steps[1:]
		if step.Refusal == nil {
			return step, nil
		}

		if err := tally.refuse(step, step.Refusal.Code.String(), step.Refusal.Detail); err != nil {
			return step, err
		}
	}
	return Step{}, q.err
}
