package fsm

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

const buggyEvent, soundEvent = "TORM110519", "TORM120519"

// shopHarness has a failure from level 5, and is at level 6.
func shopHarness(t *testing.T) *harness {
	h := failingHarness(t)
	h.refuse(0, keyedBooking("TORC0101", "a"))
	h.raiseTo(cluster.Level6, 1)
	for _, id := range []string{buggyEvent, soundEvent} {
		h.want(dems.OK, add("TORM0001", "seminar", id, 100))
	}
	return h
}

func shopOrder(buyer int, events ...string) dems.Command {
	var items []dems.Item
	for _, id := range events {
		items = append(items, dems.Item{Event: key("seminar", id), Seats: 1})
	}
	return dems.Command{
		Op: dems.PutOrder, By: user("TORS:web"), Customer: user(fmt.Sprint("TORC:buyer", buyer)),
		Party: dems.Party{OrderID: "cart"}, Items: &items,
	}
}

func TestOneBuyerHoldsNobodyElseBack(t *testing.T) {
	h := shopHarness(t)
	for i := range eventBuyers {
		failing := shopOrder(0, buggyEvent)
		failing.By = user(fmt.Sprint("TORS:shop", i))
		h.refuse(0, failing)
	}
	h.want(dems.OK, shopOrder(1, buggyEvent))

	h.now = h.now.Add(4 * holdBack)
	h.want(dems.RateLimited, shopOrder(0, buggyEvent))
	h.now = h.now.Add(time.Second)
	h.want(dems.OK, shopOrder(0, buggyEvent))
}

func TestManyBuyersHoldOneOperationBackAtOneEvent(t *testing.T) {
	h := shopHarness(t)
	for buyer := range eventBuyers {
		h.want(dems.OK, shopOrder(10+buyer, buggyEvent))
		h.refuse(0, shopOrder(buyer, soundEvent, buggyEvent))
	}
	h.machine = restoredFrom(t, h.machine)
	h.want(dems.RateLimited, shopOrder(20, buggyEvent, soundEvent))

	h.refuse(0, shopOrder(21, buggyEvent)) // now it is known which of the two has the bug
	h.want(dems.RateLimited, shopOrder(22, buggyEvent))
	h.want(dems.OK, shopOrder(23, soundEvent))
	h.want(dems.OK, book("TORC0102", "seminar", buggyEvent))

	h.now = h.now.Add(holdBack + time.Second)
	h.refuse(0, shopOrder(21, buggyEvent))
	h.want(dems.OK, shopOrder(22, buggyEvent))
}

func TestCancellationsCountAtTheEventsOfTheirOrders(t *testing.T) {
	h := shopHarness(t)
	cancelling := func(buyer int, event string) dems.Command {
		command := shopOrder(buyer, event)
		h.want(dems.OK, command)
		command.Op, command.Items = dems.CancelOrder, nil
		return command
	}

	for buyer := range eventBuyers {
		h.refuse(0, cancelling(buyer, buggyEvent))
	}
	h.want(dems.RateLimited, cancelling(10, buggyEvent))
	h.want(dems.OK, cancelling(11, soundEvent))
}

func TestOnlyLinesOfAStreamWaitForOneThatIsHeldBack(t *testing.T) {
	for isIndependent, want := range map[bool]dems.Code{true: dems.OK, false: dems.Unavailable} {
		h := shopHarness(t)
		for range buyerFailures {
			h.refuse(0, shopOrder(0, buggyEvent))
		}

		commands := []dems.Command{shopOrder(0, buggyEvent), shopOrder(1, soundEvent)}
		commands[0].Time, commands[1].Time = h.now, h.now
		applied := h.apply(cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
			Session: testSession, Number: h.batch + 1, Commands: commands, Independent: isIndependent,
		}})
		results, _, err := cluster.DecodeExecuted(applied.Results)
		if got := codesOfResults(results); !slices.Equal(got, []dems.Code{dems.RateLimited, want}) {
			t.Errorf("independent %t: %v, %v", isIndependent, got, err)
		}
	}
}
