package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/test/race"
)

func TestKeysAreSeparateForUsers(t *testing.T) {
	h := newHarness(t)
	h.want(dems.OK, add("TORM0001", "seminar", "TORM100519", 5))
	for _, customer := range []string{"TORC0001", "TORC0002", "MTLC0001"} {
		if result := h.want(dems.OK, withKey(book(customer, "seminar", "TORM100519"), "same")); result.Replayed {
			t.Errorf("%s got somebody else's result", customer)
		}
	}
}

// TestKeyBelongsToOneRequest changes one parameter at a time.
func TestKeyBelongsToOneRequest(t *testing.T) {
	h := newHarness(t)
	h.want(dems.OK, add("TORM0001", "seminar", "TORM100519", 5))
	h.want(dems.OK, add("TORM0001", "seminar", "TORA100519", 5))
	swap := dems.Command{Op: dems.SwapEvent, By: user("TORM0001"), Customer: user("TORC0001"), Key: "k",
		Event: key("seminar", "TORM100519"), OldEvent: key("seminar", "TORA100519")}
	first := h.want(dems.NotBooked, swap)
	changes := map[string]func(*dems.Command){
		"operation": func(c *dems.Command) { c.Op = dems.BookEvent },
		"customer":  func(c *dems.Command) { c.Customer = user("TORC0002") },
		"event":     func(c *dems.Command) { c.Event = key("seminar", "TORE100519") },
		"type":      func(c *dems.Command) { c.Event = key("conference", "TORM100519") },
		"old event": func(c *dems.Command) { c.OldEvent = key("seminar", "TORE100519") },
	}
	for name, change := range changes {
		other := swap
		change(&other)
		if result := h.want(dems.IdempotencyKeyReused, other); result.Replayed || result.Sequence != h.index {
			t.Errorf("%s: got %+v, want a new result at the last index, not a replay", name, result)
		}
	}
	swap.Time = h.now.Add(time.Hour) // the time is not part of the request
	if result := h.want(dems.NotBooked, swap); !result.Replayed || result.Sequence != first.Sequence {
		t.Errorf("got %+v, want a replay with the sequence of the first result", result)
	}
	capacity := withKey(add("TORM0001", "seminar", "TORM110519", 5), "k2")
	h.want(dems.OK, capacity)
	capacity.Capacity = 6
	h.want(dems.IdempotencyKeyReused, capacity)
	policy := withKey(remove("TORM0001", "seminar", "TORM110519", dems.Rebook), "k3")
	h.want(dems.OK, policy)
	policy.Bookings = dems.CancelBookings
	h.want(dems.IdempotencyKeyReused, policy)
}

func TestKeyTwiceInOneBatch(t *testing.T) {
	h := newHarness(t)
	h.want(dems.OK, add("TORM0001", "seminar", "TORM100519", 5))
	command := withKey(book("TORC0001", "seminar", "TORM100519"), "k")
	results := h.do(command, command)
	if results[0].Replayed || !results[1].Replayed || results[1].Code != dems.OK {
		t.Errorf("got %+v, want a new result and then its successful replay", results)
	}
	if len(h.last.Records) != 1 {
		t.Errorf("%d records of one effect", len(h.last.Records))
	}
}

func TestMalformedRequestIsNotStored(t *testing.T) {
	h := newHarness(t)
	command := withKey(add("TORM0001", "seminar", "TORM100519", 0), "k")
	h.want(dems.InvalidCapacity, command)
	command.Capacity = 3
	if result := h.want(dems.OK, command); result.Replayed {
		t.Error("replayed")
	}
	command.Key = "not visible\n"
	h.want(dems.InvalidIdempotencyKey, command)
	if h.machine.keys.count != 1 {
		t.Errorf("%d keys", h.machine.keys.count)
	}
}

func TestReadsHaveNoKeys(t *testing.T) {
	h := newHarness(t)
	schedule := dems.Command{Op: dems.GetBookingSchedule, By: user("TORC0001"), Customer: user("TORC0001"), Key: "k"}
	h.want(dems.OK, add("TORM0001", "seminar", "TORM100519", 5))
	h.want(dems.OK, schedule)
	h.want(dems.OK, book("TORC0001", "seminar", "TORM100519"))
	if result := h.want(dems.OK, schedule); len(result.Bookings) != 1 || result.Replayed {
		t.Errorf("got %+v, want one booking and no replay", result)
	}
}

func TestKeysAreBoundedByCount(t *testing.T) {
	h := newHarness(t)
	h.machine.limits.keys = 3
	command := func(i int) dems.Command {
		return withKey(add("TORM0001", "seminar", "TORM100519", uint32(i)), fmt.Sprint("k", i))
	}
	for i := 1; i <= 5; i++ {
		h.want(dems.OK, command(i))
	}
	if h.machine.keys.count != 3 {
		t.Errorf("%d keys", h.machine.keys.count)
	}
	if result := h.want(dems.OK, command(3)); !result.Replayed {
		t.Error("the third last key is forgotten")
	}
	if result := h.want(dems.OK, command(2)); result.Replayed {
		t.Error("the fourth last key is remembered")
	}
}

func TestKeysExpire(t *testing.T) {
	h := newHarness(t)
	command := withKey(add("TORM0001", "seminar", "TORM100519", 1), "k")
	h.want(dems.OK, command)
	h.now = h.now.Add(24 * time.Hour)
	if result := h.want(dems.OK, command); !result.Replayed || h.machine.keys.count != 1 {
		t.Error("forgotten within 24 hours")
	}
	other := add("TORM0001", "seminar", "TORA100519", 1)
	other.Time = h.now.Add(-48 * time.Hour) // log time does not go back
	h.want(dems.OK, other)
	h.now = h.now.Add(time.Millisecond)
	h.want(dems.OK, add("TORM0001", "seminar", "TORA100519", 1))
	if h.machine.keys.count != 0 {
		t.Errorf("%d keys", h.machine.keys.count)
	}
	if result := h.want(dems.OK, command); result.Replayed {
		t.Error("remembered after 24 hours")
	}
}

func TestKeysExpireAFewAtATime(t *testing.T) {
	h := newHarness(t)
	h.machine.limits.expiredKeys = 4
	for i := range 10 {
		h.want(dems.OK, withKey(add("TORM0001", "seminar", "TORM100519", 1), fmt.Sprint("k", i)))
	}
	h.now = h.now.Add(25 * time.Hour)
	for _, left := range []int{6, 2, 0} { // each batch drops four of the ten
		h.want(dems.OK, add("TORM0001", "seminar", "TORA100519", 1))
		if h.machine.keys.count != left {
			t.Errorf("%d keys, want %d", h.machine.keys.count, left)
		}
	}
}

func TestKeysAreBoundedBySize(t *testing.T) {
	h := newHarness(t)
	h.machine.limits.keyBytes = 200
	for i := range 20 {
		h.want(dems.OK, withKey(add("TORM0001", "seminar", "TORM100519", 1), fmt.Sprint("k", i)))
	}
	if count, size := h.machine.keys.count, h.machine.keys.bytes; size > 200 || count < 2 || count > 5 { // a key with its result takes 40 to 100 bytes
		t.Errorf("%d keys in %d bytes", count, size)
	}
}

// notRejected tells keyTable.push that a key doesn't belong to a rejected request.
const notRejected = false

// TestKeyTable compares the table with a list, through many chunks, records larger than a chunk,
// and copies.
func TestKeyTable(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var table keyTable
	table.prepare(12345) // any hash seed
	var list []keyRecord
	var copies []keyTable
	var contents [][]keyRecord
	for i := range 20_000 / race.Slowdown {
		if len(list) > 0 && random.IntN(100) < 45 { // slightly fewer pops than pushes, so the table grows
			table.pop(oldestKey)
			list = list[1:]
		} else {
			result := []byte(strings.Repeat("x", random.IntN(60)))
			if random.IntN(500) == 0 {
				result = make([]byte, keyChunkBytes+random.IntN(100))
			}
			// The fingerprint is the key's number. The time is shifted so that its encoding takes several bytes.
			name := nameOfKey(user("TORC0001"), fmt.Sprint(i))
			table.push(nobody, appendKeyRecord(nil, name, uint64(i), uint64(i)<<20, result), notRejected)
			list = append(list, keyRecord{name: name, fingerprint: uint64(i), time: uint64(i) << 20, result: result})
		}
		if random.IntN(2000) == 0 {
			copies, contents = append(copies, table.copy()), append(contents, slices.Clone(list))
		}
	}
	compareKeys(t, &table, list)
	for i := range copies {
		compareKeys(t, &copies[i], contents[i])
	}
	for _, record := range list {
		if found, ok := table.find(nobody, record.name); !ok || found.fingerprint != record.fingerprint {
			t.Fatalf("key %d is not found", record.fingerprint)
		}
	}
	for i := range list[0].fingerprint { // all keys before the oldest that is left
		if _, found := table.find(nobody, nameOfKey(user("TORC0001"), fmt.Sprint(i))); found {
			t.Fatalf("key %d is found after it was forgotten", i)
		}
	}
	for table.count > 0 {
		table.pop(oldestKey)
	}
	if queues := table.queues.Len() + table.heaps[mostKeys].Len(); queues != 0 || table.bytes != 0 {
		t.Errorf("of an empty table %d queues and %d bytes are left", queues, table.bytes)
	}
}

// eachKey calls visit for every record, by owner and then oldest first.
func eachKey(table *keyTable, visit func(keyRecord) bool) {
	for _, q := range table.inOrder() {
		q.kept.each(visit)
	}
}

func compareKeys(t *testing.T, table *keyTable, list []keyRecord) {
	t.Helper()
	at := 0
	eachKey(table, func(record keyRecord) bool {
		want := list[at]
		if record.name != want.name || record.fingerprint != want.fingerprint || record.time != want.time ||
			string(record.result) != string(want.result) {
			t.Fatalf("record %d is %d, want %d", at, record.fingerprint, want.fingerprint)
		}
		at++
		return true
	})
	if at != len(list) || table.count != len(list) {
		t.Fatalf("%d records, counted as %d, want %d", at, table.count, len(list))
	}
}

// TestKeyIndexUnderCollisions simulates hash collisions, by indexing every record under the hash of every name. A
// lookup must still find only the record with the right name.
func TestKeyIndexUnderCollisions(t *testing.T) {
	var table keyTable
	names := make([]keyName, 10)
	offsets := make([]uint32, len(names))
	for i := range names {
		names[i], offsets[i] = nameOfKey(user("TORC0001"), fmt.Sprint(i)), uint32(table.bytes)
		table.push(nobody, appendKeyRecord(nil, names[i], uint64(i), 0, nil), notRejected)
	}
	index := table.first(oldestKey).kept.index
	unknown := nameOfKey(user("TORC0001"), "unknown")
	for _, offset := range offsets {
		for _, name := range append(names, unknown) {
			index.offsets.Add(index.hash(name), offset)
		}
	}
	for i, name := range names {
		if found, ok := table.find(nobody, name); !ok || found.fingerprint != uint64(i) {
			t.Errorf("key %d: found %t, %d", i, ok, found.fingerprint)
		}
	}
	if _, found := table.find(nobody, unknown); found {
		t.Error("another name's record was found")
	}
}
