package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// flood fills the table of idempotency keys with count keys of one user. The requests fail, because their event doesn't
// exist.
func (h *harness) flood(by string, count int) {
	commands := make([]dems.Command, count)
	for i := range commands {
		commands[i] = withKey(commandBy(dems.CancelEvent, by, "seminar/TORM010101"), fmt.Sprint(h.batch, "-", i))
	}
	h.do(commands...)
}

// TestRetryAfterOtherPeoplesTraffic has a customer book and cancel. Other users then overflow the table of idempotency
// keys. A late retry of the booking must still find its key, or it would book the seat again.
func TestRetryAfterOtherPeoplesTraffic(t *testing.T) {
	h := level2Harness(t)
	h.machine.limits.keys = 100
	h.want(dems.OK, putEvent(show, 5, dems.Details{}))
	booking := withKey(commandBy(dems.BookEvent, "TORC0001", show), "mine")
	h.want(dems.OK, booking)
	h.want(dems.OK, commandBy(dems.CancelEvent, "TORC0001", show))

	// Three other users take turns to overflow the table, within three minutes. EarlyKeys counts the keys that the last
	// batch has evicted, and EarlyKeyAge is the age of the youngest. It is 0, because a flood also evicts its own keys.
	for round := range 6 {
		h.now = h.now.Add(28 * time.Second)
		h.flood(fmt.Sprint("MTLC000", round%3), 200)
	}
	if h.machine.keys.count != 100 || h.last.EarlyKeys != 200 || h.last.EarlyKeyAge != 0 {
		t.Errorf("%d keys; %d were forgotten at %v", h.machine.keys.count, h.last.EarlyKeys, h.last.EarlyKeyAge)
	}

	h.now = h.now.Add(time.Minute)
	h.flood("OTWC0001", 1)
	if h.last.EarlyKeys != 1 || h.last.EarlyKeyAge < time.Minute {
		t.Errorf("%d keys were forgotten at %v", h.last.EarlyKeys, h.last.EarlyKeyAge)
	}

	result := h.want(dems.OK, booking)
	if _, booked := h.machine.Counts(); !result.Replayed || booked != 0 {
		t.Errorf("the retry gives %+v and leaves %d bookings", result, booked)
	}
}

// Keys from level 1 have no known owner, so together they get one user's share of the table.
func TestLevel1KeysAreOneUsers(t *testing.T) {
	h := newHarness(t)
	h.machine.limits.keys = 10
	h.want(dems.OK, putEvent(show, 20, dems.Details{}))
	booking := func(number int) dems.Command {
		return withKey(commandBy(dems.BookEvent, fmt.Sprintf("TORC%04d", number), show), "k")
	}
	for number := range 10 {
		h.want(dems.OK, booking(number))
	}

	h.change(raiseToLevel(cluster.Level2))
	h.now = h.now.Add(time.Second)
	h.flood("MTLC0001", 50)
	h.machine = restoredFrom(t, h.machine)

	// The old keys and the flood now have five keys each. So only bookings 5 to 9 are remembered.
	for number := 9; number >= 0; number-- {
		if result := h.do(booking(number))[0]; result.Replayed != (number >= 5) {
			t.Errorf("key %d: %+v", number, result)
		}
	}
	h.want(dems.IdempotencyKeyReused, withKey(commandBy(dems.CancelEvent, "TORC0009", show), "k"))
}

func TestKeysAreFairByBytes(t *testing.T) {
	h := level2Harness(t)
	h.machine.limits.keyBytes = 6000
	h.flood("TORC0001", 20)

	long := putEvent(show, 1, dems.Details{Description: strings.Repeat("x", 1000)})
	for number := range 10 {
		h.want(dems.OK, withKey(long, fmt.Sprint(number)))
	}

	// The customer's 20 small keys all stay. The remaining bytes hold five of the manager's ten large ones.
	small := h.machine.keys.queue(user("TORC0001"))
	if keys := &h.machine.keys; small.count() != 20 || keys.bytes > 6000 || keys.count != 25 {
		t.Errorf("%d keys of %d bytes, %d of them small", keys.count, keys.bytes, small.count())
	}
}

func TestFewKeysKeepNoLargeChunk(t *testing.T) {
	var table keyTable
	for i := range 5000 {
		table.push(user("TORC0001"), appendKeyRecord(nil, nameOfKey(user("TORC0001"), fmt.Sprint(i)), 0, 0, nil), notRejected)
	}
	for table.count > 1 {
		table.pop(mostKeys)
	}

	chunk := table.first(mostKeys).kept.chunks[0]
	if size := int(chunk.dropped) + cap(chunk.records); size > 200 { // room for a few records, of 26 bytes each
		t.Errorf("one key keeps %d bytes", size)
	}
}

// A malformed request leaves its key unused. A rejection that depends on the state is stored under the key.
func TestOnlySyntaxIsNotStored(t *testing.T) {
	h := level2Harness(t)
	h.want(dems.MalformedRequest, withKey(putEvent(show, 1, dems.Details{Title: "\n"}), "k"))

	titled := withKey(putEvent(show, omitCapacity, dems.Details{Title: "Jazz"}), "k")
	h.want(dems.InvalidCapacity, titled) // because the event does not exist
	h.want(dems.OK, putEvent(show, 1, dems.Details{}))
	if result := h.want(dems.InvalidCapacity, titled); !result.Replayed {
		t.Errorf("got %+v, want a replayed result", result)
	}

	h.want(dems.IdempotencyKeyReused, withKey(putEvent(show, omitCapacity, dems.Details{Title: "Rock"}), "k"))
}

// TestKeysOfRefusalsGoFirst has a shop confirm and refund an order, and retry the confirmation after many rejected
// requests. From level 4 on, a full table evicts the keys of rejected requests first, so the retry doesn't book again.
func TestKeysOfRefusalsGoFirst(t *testing.T) {
	for isKept, s := range map[bool]scenario{false: level3Scenario(t), true: level4Scenario(t)} {
		confirmation := withKey(s.bookOrder("ann/a", "hamlet*1"), "paid")
		s.ok(s.event("hamlet", 1, dems.Details{}), confirmation, s.orderCommand(dems.CancelOrder, "ann/a"))

		s.machine.limits.keys = 5
		for i := range 10 {
			s.want(dems.EventFull, withKey(s.bookOrder("bob/b", "hamlet*2"), fmt.Sprint(i)))
		}
		if again := s.ok(confirmation); again.Replayed != isKept {
			t.Errorf("at level %d the confirmation gives %+v", s.machine.Level(), again)
		}
	}
}

// TestRestoredRefusalIsTheOldestKey checks that keys still expire oldest first after a restart. A snapshot lists the
// keys of rejected requests last, even if they are older than the others.
func TestRestoredRefusalIsTheOldestKey(t *testing.T) {
	s := level4Scenario(t)
	early := withKey(s.bookOrder("ann/a", "hamlet*1"), "early")
	s.want(dems.EventNotFound, early)
	for _, command := range []dems.Command{s.event("hamlet", 2, dems.Details{}), s.bookOrder("bob/b", "hamlet*1")} {
		s.now = s.now.Add(time.Hour)
		s.want(dems.OK, withKey(command, "later"))
	}

	s.restart()
	// Only the key "early" is old enough to expire. The next batch drops it, so its request is executed again, and
	// succeeds.
	s.now = testTime.Add(dems.KeyLifetime + time.Minute)
	s.ok(s.orderCommand(dems.CancelOrder, "bob/b"), early)
}
