package fsm

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/draw"
)

// exampleStates returns machines for the sample commands of draw.Example, whose IDs the steps below repeat. There is
// one machine after each step, so the sample event is missing or has free seats, and the sample customer holds, has
// booked or waits for it. Every sample command succeeds in at least one of them.
func exampleStates(t *testing.T) []*harness {
	steps := []dems.Command{
		add("MTLM0001", "conference", "MTLA110519", 2),
		add("OTWM0001", "tradeshow", "OTWE120519", 2),
		book("MTLC0002", "tradeshow", "OTWE120519"),
		add("TORM0001", "seminar", "TORM100519", 2),
		holdSeat("MTLC0002", show, time.Minute),
		book("MTLC0002", "seminar", "TORM100519"),
		cancel("MTLC0002", "seminar", "TORM100519"),
		add("TORM0001", "seminar", "TORM100519", 1),
		book("TORC0001", "seminar", "TORM100519"),
		commandBy(dems.JoinWaitlist, "MTLC0002", show),
	}

	var states []*harness
	for last := range steps {
		h := level4Scenario(t).harness
		for _, step := range steps[:last+1] {
			h.want(dems.OK, step)
		}
		states = append(states, h)
	}
	return append(append(states, exampleOrderStates(t)...), exampleSeatedState(t))
}

// exampleSeatedState returns a machine of the highest level, in which the ticket of draw.Example has a place.
func exampleSeatedState(t *testing.T) *harness {
	s := level4Scenario(t)
	s.mustChange(raiseToLevel(cluster.MaxLevel))

	plan := &dems.Plan{ID: "TOR:south", Rows: []dems.PlanRow{{Section: `"Süd"`, Row: "A", Places: "1-7"}}}
	s.machine.lastBooking = draw.Example(t, dems.ReseatTicket).Ticket - 1 // so the next ticket has the sample's number
	retyping := draw.Example(t, dems.SetTicketType).Retyping
	s.want(dems.OK, dems.Command{Op: dems.PutPlan, By: user(testManager), Plan: plan})
	s.want(dems.OK, putEvent(show, 2, dems.Details{Plan: plan.ID, TicketTypes: dems.NewTicketTypes(retyping.TicketType)}))
	s.want(dems.OK, book("MTLC0002", "seminar", "TORM100519"))
	return s.harness
}

// exampleOrderStates returns machines in which the order of draw.Example is missing, is booked, and has its
// ticket checked in. They have its plan.
func exampleOrderStates(t *testing.T) (states []*harness) {
	order := draw.Example(t, dems.PutOrder)
	order.Seconds = bookNow

	for steps := range 3 {
		h := level4Scenario(t).harness
		h.machine.lastBooking = draw.Example(t, dems.CancelTicket).Ticket - 1 // so the next ticket has the sample's number
		h.want(dems.OK, putEvent(show, 2, dems.Details{SeatsPerCustomer: 2, Categories: "stalls=2"}))
		h.want(dems.OK, draw.Example(t, dems.PutPlan))
		if steps > 0 {
			h.want(dems.OK, order)
		}
		if steps > 1 {
			h.want(dems.OK, h.example(dems.CheckIn))
		}
		states = append(states, h)
	}
	return states
}

// example is draw.Example with the code that its ticket has in this machine.
func (h *harness) example(op dems.Op) dems.Command {
	command := draw.Example(h.t, op)
	if op.Parameters().Has(dems.ParamCode) {
		tickets := []dems.Ticket{{Number: draw.Example(h.t, dems.CancelTicket).Ticket}}
		h.machine.codes.fillIn(tickets)
		command.Code = tickets[0].Code
	}
	return command
}

// size returns the number of events, bookings, holds and waits.
func (h *harness) size() (records int) {
	for _, eventType := range dems.EventTypes {
		for _, e := range h.machine.list(typeID{kind: eventType}) {
			records += 1 + int(e.Booked+e.Held+e.Waiting)
		}
	}
	return records
}

func TestEveryOperationDoesWhatItsDescriptionSays(t *testing.T) {
	for _, op := range dems.Ops() {
		t.Run(op.String(), func(t *testing.T) {
			succeeded := false
			for _, h := range exampleStates(t) {
				succeeded = checkExample(t, h, h.example(op)) || succeeded
			}
			if !succeeded {
				t.Error("it never succeeds: it needs a case in operate or read, or a step in exampleStates")
			}
		})
	}
}

// doOrQuery executes command as a front end would: a write through the log, and a read as a query.
func (h *harness) doOrQuery(command dems.Command) dems.Result {
	if command.Op.Mutates() {
		return h.do(command)[0]
	}
	results, _ := cluster.DecodeResults(h.machine.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: command}).Result)
	return results[0]
}

// A session stores the results of its batches, so they must not depend on what a read finds.
func TestReadsInTheLogAreNotExecuted(t *testing.T) {
	h := exampleSeatedState(t)
	for _, op := range dems.Ops() {
		if op.Mutates() {
			continue
		}
		if got := h.do(h.example(op))[0].Code; got != dems.MalformedRequest {
			t.Errorf("%s in a batch: got %s, want %s", op, got, dems.MalformedRequest)
		}
	}
}

// checkExample executes a command, and reports whether it succeeded. If so, it checks two fields of Op.Describe:
// Effect, which says whether the operation adds or removes records, and Lookup, the read that finds its record.
func checkExample(t *testing.T, h *harness, command dems.Command) bool {
	described := command.Op.Describe()
	found := func() bool { return described.Lookup != 0 && h.doOrQuery(command.Lookup()).Code == dems.OK }

	held := h.machine.customer(command.Customer).holds().Len() > 0 // booking a held seat adds no record
	sizeBefore, foundBefore := h.size(), found()
	result := h.doOrQuery(command)
	growth, foundAfter := h.size()-sizeBefore, found()
	if result.Code != dems.OK {
		return false
	}

	losesTicket := command.Op == dems.CancelTicket && growth == -1 // described as Changes, because Removes needs a Lookup
	// The state must grow exactly if the record did not exist before.
	addsIfMissing := (growth > 0) != foundBefore && foundAfter
	hasEffect := map[dems.Effect]bool{
		dems.Reads:         growth == 0 && result.Outcome == dems.NoOutcome,
		dems.Adds:          (growth > 0 || held) && foundAfter,
		dems.AddsOrChanges: addsIfMissing || command.Op == dems.PutPlan, // without a lookup it always counts as adding
		dems.Changes:       (growth == 0 || losesTicket) && result.Outcome != dems.NoOutcome,
		dems.Removes:       growth < 0 && foundBefore,
	}
	if !hasEffect[described.Effect] {
		t.Errorf("Effect or Lookup is wrong: the state grows by %d; found before: %t, after: %t",
			growth, foundBefore, foundAfter)
	}

	if result.Text(&command) == "" {
		t.Error("Result.AppendText has no sentence for it")
	}
	if reflect.DeepEqual(result.Body(command.Op), dems.ResultBody{Outcome: result.Outcome}) {
		t.Error("Result.Body has no fields for it")
	}
	return true
}

func TestOperationWithoutPermissionIsForNobody(t *testing.T) {
	for _, by := range []string{"TORM0001", "TORC0001"} {
		command := book("TORC0001", "seminar", "TORM100519")
		command.Op, command.By = dems.Op(len(dems.Ops())+1), user(by) // an operation that doesn't exist

		if code := command.Permit(); code != dems.ForbiddenRole {
			t.Errorf("%s gets %s", by, code)
		}
	}
}

// isSyntax reports whether a code refuses a request for its syntax.
func isSyntax(code dems.Code) bool {
	return code >= dems.MalformedRequest && code <= dems.InvalidIdempotencyKey
}

// answered records that op has returned code in a test against the model. If that is a rejection, it checks that
// op.Refusals lists it.
func (c *comparison) answered(op dems.Op, code dems.Code) {
	c.t.Helper()

	if code == dems.OK {
		c.succeeded[op] = true
	} else if !isSyntax(code) && !slices.Contains(op.Refusals(), code) {
		c.t.Fatalf("%s is refused with %s, which the rules of its description lack", op, code)
	}
}
