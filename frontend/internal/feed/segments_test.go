package feed

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func customerNumbered(number int, own bool) dems.UserID {
	customer := dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer}
	if own {
		customer.Name = fmt.Sprintf("%036d", number)
	} else {
		customer.Number = uint16(number % 10_000)
	}
	return customer
}

// factOf returns a successful operation. A removal or a new venue concerns so many customers.
func factOf(op dems.Op, customers int, own bool) *cluster.Fact {
	event, _ := dems.ParseEventID("TORM100531")
	customer := customerNumbered(0, own)
	fact := &cluster.Fact{Command: dems.Command{
		Op: op, Time: time.Unix(1<<31, 0), By: customer, Customer: customer, Event: dems.KeyOf("seminar", event),
	}}

	if op == dems.AddEvent {
		fact.Command.Patch, fact.Before = dems.NewPatch(dems.Details{Venue: "Hall"}), new(dems.Details)
	}
	for number := range customers {
		if op == dems.AddEvent {
			fact.Holders = append(fact.Holders, customerNumbered(number, own))
		} else {
			cancelled := dems.Affected{Customer: customerNumbered(number, own), Outcome: dems.Cancelled}
			fact.Result.Affected = append(fact.Result.Affected, cancelled)
		}
	}
	return fact
}

// segmentOf returns a decoded segment that repeats a fact, and how many bytes that has allocated.
func segmentOf(t *testing.T, fact *cluster.Fact) (cached *cachedSegment, allocated int) {
	cached = new(cachedSegment)
	records := uint64(0)
	for ; len(cached.facts) < cluster.SegmentBytes; records++ {
		cached.facts = cluster.AppendFact(cached.facts, fact)
	}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := cached.decode(records); err != nil || uint64(len(cached.changes)) != records {
		t.Fatalf("%d of %d changes: %v", len(cached.changes), records, err)
	}
	runtime.ReadMemStats(&after)
	return cached, len(cached.facts) + int(after.TotalAlloc-before.TotalAlloc)
}

func TestCacheCountsTheMemoryOfLists(t *testing.T) {
	for _, own := range []bool{false, true} {
		for _, op := range []dems.Op{dems.AddEvent, dems.RemoveEvent} {
			cached, allocated := segmentOf(t, factOf(op, 5000, own))
			if cached.size < allocated*2/3 || cached.size > allocated*3/2 {
				t.Errorf("%s, own IDs %t: counted %d of %d bytes", op, own, cached.size, allocated)
			}
		}
	}
}

func TestCacheHoldsWhatAFilteredRequestLooksAt(t *testing.T) {
	for _, own := range []bool{false, true} {
		cached, _ := segmentOf(t, factOf(dems.BookEvent, 0, own))
		if segments := maxScanned/len(cached.changes) + 2; segments*cached.size > segmentCacheBytes {
			t.Errorf("own IDs %t: %d segments of %d bytes do not fit", own, segments, cached.size)
		}
	}
}
