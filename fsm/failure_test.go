package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// level5Harness returns bookedHarness at level 5, from which nodes can agree to skip a command that triggers a bug.
func level5Harness(t *testing.T) *harness {
	h := bookedHarness(t)
	h.raiseTo(cluster.Level5)
	h.stamped = true
	return h
}

// failWithBug applies command as if it had triggered a bug, and the nodes had agreed to skip it.
func (h *harness) failWithBug(command dems.Command) []dems.Code {
	h.t.Helper()
	return h.failWithBugAt(0, command)
}

// failWithBugAt is like failWithBug for commands[position] within a batch. It returns the codes of all the commands.
func (h *harness) failWithBugAt(position int, commands ...dems.Command) []dems.Code {
	h.t.Helper()
	h.machine.refusal = cluster.Refusal{Index: h.index + 1, Term: 1, Position: position}
	return codesOfResults(h.do(commands...))
}

func codesOfResults(results []dems.Result) (codes []dems.Code) {
	for i := range results {
		codes = append(codes, results[i].Code)
	}
	return codes
}

func keyedBooking(customer, key string) dems.Command {
	return withKey(book(customer, "seminar", "TORM100519"), key)
}

func TestRefusedCommandStoresOnlyItsKey(t *testing.T) {
	h := level5Harness(t)
	first := keyedBooking("TORC0101", "a")
	failing := keyedBooking("TORC0102", "b")
	later := keyedBooking("TORC0103", "c")
	// The command after the failed one isn't executed, so its client can retry it.
	if got := h.failWithBugAt(1, first, failing, later); !slices.Equal(got, []dems.Code{dems.OK, dems.CommandFailed, dems.Unavailable}) {
		t.Fatal(got)
	}
	if got := h.last.Incidents; len(got) != 1 || got[0].Index != h.index || got[0].Detail != "bookEvent of TORC0102 has met a bug, and was refused." {
		t.Errorf("got %+v, want one incident at the last index, about the bug in bookEvent of TORC0102", got)
	}

	var stored bytes.Buffer
	_, _ = h.machine.Snapshot().WriteTo(&stored)
	restored, err := Restore(&stored, h.machine.Cities())
	if err != nil || !slices.Equal(restored.Refusals(), []cluster.Refusal{h.machine.refusal}) {
		t.Fatal(err)
	}

	h.machine = restored
	if !h.want(dems.CommandFailed, failing).Replayed || h.want(dems.OK, later).Replayed {
		t.Error("only the refused command has a key")
	}
}

// The booking succeeds, and only its retry triggers a bug. command_failed would wrongly claim that nothing was booked.
func TestFailedReplayKeepsTheStoredResult(t *testing.T) {
	h, booking := level5Harness(t), keyedBooking("TORC0101", "a")
	h.want(dems.OK, booking)
	if got := h.failWithBug(booking); got[0] != dems.Internal || len(h.last.Facts) > 0 || !h.want(dems.OK, booking).Replayed {
		t.Error(got)
	}
}

// At level 5, a request that has triggered a bug sameFailures times is rejected with rate_limited for a while. After
// userFailures failures, so are all the user's requests with that operation. Here, requests differ in their capacity.
func TestUserWhoKeepsMeetingABugIsHeldBack(t *testing.T) {
	h := level5Harness(t)
	adding := func(seats int, key any) dems.Command {
		return withKey(add("TORM0001", "seminar", "TORA100519", uint32(seats)), fmt.Sprint(key))
	}
	h.now = h.now.Add(time.Hour) // a command from a clock that is ahead must not prolong the rejections below
	h.want(dems.OK, adding(2, "ahead"))
	h.now = h.now.Add(-time.Hour)

	for i := range sameFailures {
		h.failWithBug(adding(1, i))
	}
	h.want(dems.OK, adding(2, "stored"))

	// The same user's next command must not overtake the rejected one. Other users are not affected.
	got := codesOfResults(h.do(adding(1, "new"), adding(2, "later"), keyedBooking("TORC0101", "other")))
	if !slices.Equal(got, []dems.Code{dems.RateLimited, dems.Unavailable, dems.OK}) {
		t.Error(got)
	}

	for i := sameFailures; i < userFailures; i++ {
		h.failWithBug(adding(i, i))
	}
	h.want(dems.RateLimited, adding(9, "new"))
	// Retries with a known idempotency key still get their stored results.
	h.want(dems.CommandFailed, adding(1, 0))
	h.want(dems.OK, adding(2, "stored"))

	h.now = h.now.Add(holdBack + time.Second)
	h.want(dems.OK, adding(9, "new"))
}

// A command fails only if it leaves a category oversold, and by more than it was before.
func TestOnlyAWorseBreachFails(t *testing.T) {
	for _, test := range []struct {
		before uint32   // seats booked before the command, in a category of 2
		steps  []uint32 // seats booked after each change that the command makes
		fails  bool
	}{
		{before: 2, steps: []uint32{3}, fails: true},
		{before: 2, steps: []uint32{3, 3}, fails: true},
		{before: 2, steps: []uint32{3, 2}, fails: false},
		{before: 5, steps: []uint32{0, 5}, fails: false},
		{before: 5, steps: []uint32{6}, fails: true},
	} {
		m := level5Harness(t).machine
		state, e := m.find(key("seminar", "TORM100519"))
		e.quotas = []quota{{name: "box", number: 1, seats: 2, booked: test.before}}
		for _, taken := range test.steps {
			e = m.openEvent(state, e)
			e.quotas[0].booked = taken
			m.closeEvent(state, e)
		}

		m.checkOversold()
		if (m.failure != nil) != test.fails {
			t.Errorf("%+v: %v", test, m.failure)
		}
	}
}
