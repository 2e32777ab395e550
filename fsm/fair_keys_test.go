package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
)

// flood sends a user's refused requests under new keys.
func (h *harness) flood(by string, count int) {
	commands := make([]dems.Command, count)
	for i := range commands {
		commands[i] = withKey(own(dems.CancelEvent, by, "seminar/TORM010101"), fmt.Sprint(h.batch, "-", i))
	}
	h.do(commands...)
}

// TestRetryAfterOtherPeoplesTraffic has a customer book and cancel. Its booking then arrives again.
func TestRetryAfterOtherPeoplesTraffic(t *testing.T) {
	h := boxOfficeHarness(t)
	h.machine.limits.keys = 100
	h.want(dems.OK, put(show, 5, dems.Details{}))
	booking := withKey(own(dems.BookEvent, "TORC0001", show), "mine")
	h.want(dems.OK, booking)
	h.want(dems.OK, own(dems.CancelEvent, "TORC0001", show))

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

func TestLevel1KeysAreOneUsers(t *testing.T) {
	h := newHarness(t)
	h.machine.limits.keys = 10
	h.want(dems.OK, put(show, 20, dems.Details{}))
	booking := func(number int) dems.Command {
		return withKey(own(dems.BookEvent, fmt.Sprintf("TORC%04d", number), show), "k")
	}
	for number := range 10 {
		h.want(dems.OK, booking(number))
	}

	h.change(raiseOf(""))
	h.now = h.now.Add(time.Second)
	h.flood("MTLC0001", 50)
	h.machine = restoredFrom(t, h.machine)

	// Both have half the table.
	for number := 9; number >= 0; number-- {
		if result := h.do(booking(number))[0]; result.Replayed != (number >= 5) {
			t.Errorf("key %d: %+v", number, result)
		}
	}
	h.want(dems.IdempotencyKeyReused, withKey(own(dems.CancelEvent, "TORC0009", show), "k"))
}

func TestKeysAreFairByBytes(t *testing.T) {
	h := boxOfficeHarness(t)
	h.machine.limits.keyBytes = 6000
	h.flood("TORC0001", 20)

	long := put(show, 1, dems.Details{Description: strings.Repeat("x", 1000)})
	for number := range 10 {
		h.want(dems.OK, withKey(long, fmt.Sprint(number)))
	}

	small := h.machine.keys.queue(user("TORC0001"))
	if keys := &h.machine.keys; small.count() != 20 || keys.bytes > 6000 || keys.count != 25 {
		t.Errorf("%d keys of %d bytes, %d of them small", keys.count, keys.bytes, small.count())
	}
}

func TestFewKeysKeepNoLargeChunk(t *testing.T) {
	var table keyTable
	for i := range 5000 {
		table.push(user("TORC0001"), appendKeyRecord(nil, nameOfKey(user("TORC0001"), fmt.Sprint(i)), 0, 0, nil), false)
	}
	for table.count > 1 {
		table.pop(mostKeys)
	}

	chunk := table.first(mostKeys).kept.chunks[0]
	if size := int(chunk.dropped) + cap(chunk.records); size > 200 {
		t.Errorf("one key keeps %d bytes", size)
	}
}

func TestOnlySyntaxIsNotStored(t *testing.T) {
	h := boxOfficeHarness(t)
	h.want(dems.MalformedRequest, withKey(put(show, 1, dems.Details{Title: "\n"}), "k"))

	titled := withKey(put(show, 0, dems.Details{Title: "Jazz"}), "k")
	h.want(dems.InvalidCapacity, titled) // because the event does not exist
	h.want(dems.OK, put(show, 1, dems.Details{}))
	if result := h.want(dems.InvalidCapacity, titled); !result.Replayed {
		t.Errorf("%+v", result)
	}

	h.want(dems.IdempotencyKeyReused, withKey(put(show, 0, dems.Details{Title: "Rock"}), "k"))
}

// TestKeysOfRefusalsGoFirst has a shop confirm and refund an order. After many refusals the confirmation comes again.
func TestKeysOfRefusalsGoFirst(t *testing.T) {
	for isKept, s := range map[bool]till{false: newTill(t), true: newHallTill(t)} {
		confirmation := withKey(s.order("ann/a", 0, "hamlet*1"), "paid")
		s.ok(s.event("hamlet", 1, dems.Details{}), confirmation, s.about(dems.CancelOrder, "ann/a"))

		s.machine.limits.keys = 5
		for i := range 10 {
			s.want(dems.EventFull, withKey(s.order("bob/b", 0, "hamlet*2"), fmt.Sprint(i)))
		}
		if again := s.ok(confirmation); again.Replayed != isKept {
			t.Errorf("at level %d the confirmation gives %+v", s.machine.Level(), again)
		}
	}
}

// TestRestoredRefusalIsTheOldestKey has a refusal that a snapshot lists after younger keys.
func TestRestoredRefusalIsTheOldestKey(t *testing.T) {
	s := newHallTill(t)
	early := withKey(s.order("ann/a", 0, "hamlet*1"), "early")
	s.want(dems.EventNotFound, early)
	for _, command := range []dems.Command{s.event("hamlet", 2, dems.Details{}), s.order("bob/b", 0, "hamlet*1")} {
		s.now = s.now.Add(time.Hour)
		s.want(dems.OK, withKey(command, "later"))
	}

	s.restart()
	s.now = testTime.Add(dems.KeyLifetime + time.Minute)
	s.ok(s.about(dems.CancelOrder, "bob/b"), early)
}
