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

func failingHarness(t *testing.T) *harness {
	h := bookedHarness(t)
	h.raiseTo(cluster.Level5, 1)
	h.stamped = true
	return h
}

// refuse applies a batch whose command at a position has failed, and returns the codes.
func (h *harness) refuse(position int, commands ...dems.Command) []dems.Code {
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
	h := failingHarness(t)
	first, failing, later := keyedBooking("TORC0101", "a"), keyedBooking("TORC0102", "b"), keyedBooking("TORC0103", "c")
	if got := h.refuse(1, first, failing, later); !slices.Equal(got, []dems.Code{dems.OK, dems.CommandFailed, dems.Unavailable}) {
		t.Fatal(got)
	}
	if got := h.last.Incidents; len(got) != 1 || got[0].Index != h.index || got[0].Detail != "bookEvent of TORC0102 has met a bug, and was refused." {
		t.Errorf("%+v", got)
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

func TestFailedReplayKeepsTheStoredResult(t *testing.T) {
	h, booking := failingHarness(t), keyedBooking("TORC0101", "a")
	h.want(dems.OK, booking)
	if got := h.refuse(0, booking); got[0] != dems.Internal || len(h.last.Facts) > 0 || !h.want(dems.OK, booking).Replayed {
		t.Error(got)
	}
}

func TestUserWhoKeepsMeetingABugIsHeldBack(t *testing.T) {
	h := failingHarness(t)
	adding := func(seats int, key any) dems.Command {
		return withKey(add("TORM0001", "seminar", "TORA100519", uint32(seats)), fmt.Sprint(key))
	}
	h.now = h.now.Add(time.Hour) // a clock that was ahead holds nobody back for longer
	h.want(dems.OK, adding(2, "ahead"))
	h.now = h.now.Add(-time.Hour)

	for i := range sameFailures {
		h.refuse(0, adding(1, i))
	}
	h.want(dems.OK, adding(2, "stored"))

	// No later line of the user's stream may overtake the one that is held back.
	got := codesOfResults(h.do(adding(1, "new"), adding(2, "later"), keyedBooking("TORC0101", "other")))
	if !slices.Equal(got, []dems.Code{dems.RateLimited, dems.Unavailable, dems.OK}) {
		t.Error(got)
	}

	for i := sameFailures; i < userFailures; i++ {
		h.refuse(0, adding(i, i))
	}
	h.want(dems.RateLimited, adding(9, "new"))
	h.want(dems.CommandFailed, adding(1, 0))
	h.want(dems.OK, adding(2, "stored"))

	h.now = h.now.Add(holdBack + time.Second)
	h.want(dems.OK, adding(9, "new"))
}

func TestOnlyAWorseBreachFails(t *testing.T) {
	for _, test := range []struct {
		before uint32
		steps  []uint32 // seats taken of 2
		fails  bool
	}{{2, []uint32{3}, true}, {2, []uint32{3, 3}, true}, {2, []uint32{3, 2}, false}, {5, []uint32{0, 5}, false}, {5, []uint32{6}, true}} {
		m := failingHarness(t).machine
		state, e := m.find(key("seminar", "TORM100519"))
		e.quotas = []quota{{name: "box", number: 1, seats: 2, booked: test.before}}
		for _, taken := range test.steps {
			e = m.openEvent(state, e)
			e.quotas[0].booked = taken
			m.closeEvent(state, e)
		}

		if m.checkOversold(); (m.failure != nil) != test.fails {
			t.Errorf("%+v: %v", test, m.failure)
		}
	}
}
