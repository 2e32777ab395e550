package fsm

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
)

// damages are ways in which memory can contradict itself. Each is applied to smallMachine, whose comment says which
// record is at which index. "Of the future" means later than the machine's own index, time or counter.
var damages = map[string]func(m *Machine){
	"capacity below bookings": func(m *Machine) { _, e := m.find(key("seminar", "TORM100519")); e.capacity = 1 },
	"no capacity":             func(m *Machine) { _, e := m.find(key("seminar", "TORA100519")); e.capacity = 0 },
	"capacity too large":      func(m *Machine) { _, e := m.find(key("seminar", "TORA100519")); e.capacity = dems.MaxCapacity + 1 },
	"event without a version": func(m *Machine) { _, e := m.find(key("seminar", "TORM100519")); e.version = 0 },
	"event of the future":     func(m *Machine) { _, e := m.find(key("seminar", "TORM100519")); e.version = m.index + 1 },
	"event newer than type":   func(m *Machine) { m.catalogue.types[2].version = 1 },
	"type of the future":      func(m *Machine) { m.catalogue.types[2].version = m.index + 1 },
	"membership of the future": func(m *Machine) {
		m.states[0].eventIndexes[0].membership = m.index + 1
	},
	"event in the wrong place": func(m *Machine) {
		state, e := m.find(key("seminar", "TORM100519"))
		state.eventIndexes[1].list([]listing{{list: allList(false), start: e.start + 1<<dayShift, event: e.number}})
	},
	"event in no list": func(m *Machine) {
		state, e := m.find(key("seminar", "TORM100519"))
		state.eventIndexes[1].unlist(m.events.listingsOf(e, m.endRule())[:1])
	},
	"event gone":           func(m *Machine) { _, e := m.find(key("seminar", "TORM100519")); m.events.Remove(e.number) },
	"customer not indexed": func(m *Machine) { m.customers.byID = packed.Index{} },
	"booking of nobody": func(m *Machine) {
		_, e := m.find(key("seminar", "TORM100519"))
		e.bookings.Set(1, seatOf(4444)) // no customer has this number
	},
	"booking of the future": func(m *Machine) { m.lastBooking = 1 },
	"booking in the index alone": func(m *Machine) {
		indexBooking(m, "TORC0001", key("seminar", "TORA100519"), 3)
	},
	"another number in the index": func(m *Machine) {
		indexBooking(m, "TORC0001", key("seminar", "TORM100519"), 3)
	},
	"customer without a version": func(m *Machine) { m.customer(user("TORC0001")).version = 0 },
	"customer of the future":     func(m *Machine) { m.customer(user("TORC0001")).version = m.index + 1 },
	"four foreign bookings in a month": func(m *Machine) {
		for _, id := range []string{"TORM010519", "TORA010519"} { // MTLC0001 has two in that month already, and the limit is 3
			c := m.customer(user("MTLC0001"))
			state := m.city(user("TORC0001").City)
			e := m.addEvent(state, key("seminar", id))
			m.setAttributes(state, e, attributes{capacity: 1})
			m.closeEvent(state, e)
			m.book(e, seatOf(c.number), 1, nil)
		}
	},
	"sessions out of order": func(m *Machine) { slices.Reverse(m.sessions.open) },
	"session of the future": func(m *Machine) { m.sessions.open[0].used = m.index + 1 },
	"batch out of its window": func(m *Machine) {
		s := m.sessions.find(testSession)
		s.highest = 100 // far beyond its stored batches, 1 and 2
	},
	"results not counted": func(m *Machine) { m.sessions.storedBytes++ },
	"keys not counted":    func(m *Machine) { m.keys.count++ },
	"key sizes not counted": func(m *Machine) {
		m.keys.bytes--
	},
	"key of the future": func(m *Machine) { m.clock = 1 },
	"key not indexed": func(m *Machine) {
		q := m.keys.first(oldestKey)
		q.kept.index.offsets.Remove(q.kept.index.hash(keyName(q.kept.chunks[0].records)), q.kept.chunks[0].offset)
	},
	"too many keys":        func(m *Machine) { m.limits.keys = 1 },
	"members out of order": func(m *Machine) { slices.Reverse(m.cluster.members) },
	"member without a status": func(m *Machine) {
		m.cluster.members = append(m.cluster.members, cluster.Member{ID: "n9", Incarnation: 1, Suffrage: cluster.Voter})
	},
	"member of incarnation 0": func(m *Machine) { m.cluster.members[3].Incarnation = 0 },
	"member with an address":  func(m *Machine) { m.cluster.members[3].Address = "127.0.0.1:7001" },
	"statuses out of order":   func(m *Machine) { slices.Reverse(m.cluster.statuses) },
	"status of the future":    func(m *Machine) { m.cluster.statuses[0].Since = m.index + 1 },
	"status since never":      func(m *Machine) { m.cluster.statuses[0].Since = 0 },
	"status without a number": func(m *Machine) { m.cluster.statuses[1].Incarnation = 0 },
	"unknown condition":       func(m *Machine) { m.cluster.statuses[1].Condition = cluster.Quarantined + 1 },
	"correct and elsewhere":   func(m *Machine) { m.cluster.statuses[3].Incarnation++ },
	"convicted and no member": func(m *Machine) { m.cluster.members = m.cluster.members[1:] },
	"rejoining voter":         func(m *Machine) { m.cluster.members[1].Suffrage = cluster.Voter },
	"expelled from the first": func(m *Machine) { s := &m.cluster.statuses[3]; s.Condition = cluster.Expelled },
	"by hand and correct":     func(m *Machine) { m.cluster.statuses[2].ByHand = true },
	"removed in the future":   func(m *Machine) { m.cluster.statuses[1].removals[2] = m.logTime() + 1 },
	"removed out of order":    func(m *Machine) { r := &m.cluster.statuses[1].removals; r[0] = r[2] },
	"verdict of no voter":     func(m *Machine) { m.cluster.verdicts[0].by = "n2" },
	"verdict on no voter":     func(m *Machine) { m.cluster.verdicts[0].incarnation++ },
	"verdict on oneself":      func(m *Machine) { m.cluster.verdicts[1].by = "n3" },
	"verdict of the future":   func(m *Machine) { m.cluster.verdicts[0].time = m.logTime() + 1 },
	"verdict on one by hand":  func(m *Machine) { m.cluster.statuses[0].ByHand = true },
	"verdicts out of order":   func(m *Machine) { slices.Reverse(m.cluster.verdicts) },
	"incident of the future": func(m *Machine) {
		m.cluster.incidents = slices.Clone(m.cluster.incidents)
		m.cluster.incidents[len(m.cluster.incidents)-1].Sequence = m.index + 1
	},
	"incident that has not happened": func(m *Machine) {
		m.cluster.incidents = slices.Clone(m.cluster.incidents)
		m.cluster.incidents[0].Count = 0
	},
	"incidents out of order": func(m *Machine) {
		m.cluster.incidents = slices.Clone(m.cluster.incidents)
		slices.Reverse(m.cluster.incidents)
	},
	"too many incidents": func(m *Machine) { m.limits.incidents = 1 },
	"too many statuses":  func(m *Machine) { m.limits.registrations = 1 },
}

// indexBooking adds the booking with that number to the customer's index only, so that the event doesn't know it.
func indexBooking(m *Machine, customer string, of dems.EventKey, number uint64) {
	_, e := m.find(of)
	m.customer(user(customer)).bookings.Set(e.seatKey(user(customer)), packed.NewUint48(number))
}

func TestCheckInvariantsFindsEveryDamage(t *testing.T) {
	if err := smallMachine(t).CheckInvariants(); err != nil {
		t.Fatal(err)
	}
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			m := smallMachine(t)
			damage(m)
			if err := m.CheckInvariants(); !errors.Is(err, errInvariant) {
				t.Errorf("CheckInvariants = %v, want errInvariant", err)
			}
		})
	}
}

// TestRestoreChecksInvariants writes snapshots of damaged machines whose digest is right.
func TestRestoreChecksInvariants(t *testing.T) {
	derived := []string{ // not in a snapshot: restoring makes them right
		"booking in the index alone", "another number in the index", "results not counted", "keys not counted",
		"key sizes not counted", "key not indexed", "too many keys", "event in the wrong place", "member with an address",
		"too many incidents", "too many statuses", "event in no list", "customer not indexed",
	}
	for name, damage := range damages {
		if slices.Contains(derived, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			m := smallMachine(t)
			damage(m)
			m.resum()
			if err := m.Snapshot().CheckInvariants(noPause); !errors.Is(err, errInvariant) {
				t.Errorf("the snapshot would be kept: %v", err)
			}
			var out bytes.Buffer
			if _, err := m.Snapshot().WriteTo(&out); err != nil {
				t.Fatal(err)
			}
			if _, err := Restore(&out, m.Cities()); !errors.Is(err, ErrSnapshot) {
				t.Errorf("Restore returned %v, want ErrSnapshot", err)
			}
		})
	}
}

// TestDigestShowsEveryDamage changes one value at a time without a command, and expects the recomputed digest to
// differ.
func TestDigestShowsEveryDamage(t *testing.T) {
	unseen := []string{ // derived data and the order of records, which the digest doesn't cover
		"results not counted", "keys not counted", "key sizes not counted", "key not indexed", "too many keys",
		"sessions out of order", "event in the wrong place",
		"members out of order", "statuses out of order", "verdicts out of order", "incidents out of order", "member with an address",
		"too many incidents", "too many statuses", "event in no list", "customer not indexed",
		"four foreign bookings in a month", // this one uses the machine's own methods, which update the digest
	}
	seen := map[string]func(*Machine){
		"chain of a city":  func(m *Machine) { m.states[2].chain[15] ^= 1 },
		"city log length":  func(m *Machine) { m.states[2].records++ },
		"last booking":     func(m *Machine) { m.lastBooking++ },
		"log time":         func(m *Machine) { m.clock++ },
		"registry version": func(m *Machine) { m.registry.version-- },
		"node":             func(m *Machine) { m.registry.nodes[0].Address = "elsewhere" },
		"front end":        func(m *Machine) { m.registry.frontEnds[0].Version = "v2" },
		"index":            func(m *Machine) { m.index++ },
		"stored result": func(m *Machine) {
			b := m.sessions.find(testSession).batch(1)
			b.results = bytes.Clone(b.results)
			b.results[1] ^= 1
		},
		"key":              func(m *Machine) { m.keys.first(oldestKey).kept.chunks[0].records[20] ^= 1 }, // in the request's fingerprint
		"time of cluster":  func(m *Machine) { m.cluster.time++ },
		"suffrage":         func(m *Machine) { m.cluster.members[0].Suffrage = cluster.Nonvoter },
		"condition":        func(m *Machine) { m.cluster.statuses[0].Condition = cluster.Rejoining },
		"removal":          func(m *Machine) { m.cluster.statuses[1].removals[0] = 1 },
		"time of verdict":  func(m *Machine) { m.cluster.verdicts[0].time-- },
		"text of incident": func(m *Machine) { m.cluster.incidents[0].Detail = "nothing" },
		"bookings exchanged": func(m *Machine) {
			_, e := m.find(key("seminar", "TORM100519"))
			e.bookings.Set(1, seatOf(m.customer(user("MTLC0001")).number))
			e.bookings.Set(2, seatOf(m.customer(user("TORC0001")).number))
		},
	}
	for name, damage := range damages {
		if !slices.Contains(unseen, name) {
			seen[name] = damage
		}
	}
	for name, damage := range seen {
		m := smallMachine(t)
		before := m.Digest()
		damage(m)
		if m.Recompute() == before {
			t.Errorf("%s: the recomputed digest is the same", name)
		}
	}
}

// TestRestoreRefusesAnotherOrder exchanges the records of two events, which no digest would show.
func TestRestoreRefusesAnotherOrder(t *testing.T) {
	h := newHarness(t)
	h.do(add("TORM0001", "seminar", "TORM100519", 1), add("TORM0001", "seminar", "TORA100519", 1))
	data := snapshotBytes(t, h.machine.Snapshot())
	bytesOf := func(id string) []byte {
		event := key("seminar", id)
		return cluster.Append(nil, &event, (*cluster.Codec).Event)
	}
	first, second := bytesOf("TORM100519"), bytesOf("TORA100519")
	at, other := bytes.Index(data, first), bytes.Index(data, second)
	copy(data[at:], second)
	copy(data[other:], first)
	if !fixChecksums(data) {
		t.Fatal("no snapshot any more")
	}
	if _, err := Restore(bytes.NewReader(data), h.machine.Cities()); !errors.Is(err, ErrSnapshot) {
		t.Errorf("Restore returned %v, want ErrSnapshot", err)
	}
}

func TestOversoldCapacityIsSalvaged(t *testing.T) {
	m := smallMachine(t)
	_, e := m.find(key("seminar", "TORM100519"))
	e.capacity = e.booked() - 1
	m.resum()
	var out bytes.Buffer
	if _, err := m.Snapshot().WriteTo(&out); err != nil {
		t.Fatal(err)
	}

	salvaged, breach, err := Salvage(&out, m.Cities())
	if err != nil || breach == nil || breach.Event != e.key {
		t.Fatalf("%v, %v", breach, err)
	}
	changes := salvaged.RaiseOversold()
	if _, err := salvaged.Snapshot().WriteTo(&out); err != nil || len(changes) != 1 {
		t.Fatalf("got %q and %v, want one change and no error", changes, err)
	}

	restored, err := Restore(&out, m.Cities())
	if err != nil {
		t.Fatal(err)
	}
	if _, raised := restored.find(e.key); raised.booked() != e.booked() || raised.capacity != e.booked() {
		t.Errorf("%d bookings and a capacity of %d, after %d bookings", raised.booked(), raised.capacity, e.booked())
	}
}
