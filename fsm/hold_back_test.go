package fsm

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// From level 6 on, repeated bugs make the machine hold requests back, which means that it rejects them with rate_limited
// for a while. That affects a buyer after buyerFailures failures, and everybody at an event once eventBuyers different
// buyers have failed there. hold_back.go has the details.

const buggyEvent, soundEvent = "TORM110519", "TORM120519"

// level6Harness returns a cluster with both events. It also has a failure from level 5, which must not disturb the new
// rules.
func level6Harness(t *testing.T) *harness {
	h := level5Harness(t)
	h.failWithBug(keyedBooking("TORC0101", "a"))
	h.raiseTo(cluster.Level6)
	for _, id := range []string{buggyEvent, soundEvent} {
		h.want(dems.OK, add("TORM0001", "seminar", id, 100))
	}
	return h
}

// shopOrder returns a shop's order of one seat at each event. The number buyer only serves to tell customers apart.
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
	h := level6Harness(t)
	for i := range eventBuyers {
		failing := shopOrder(0, buggyEvent)
		failing.By = user(fmt.Sprint("TORS:shop", i))
		h.failWithBug(failing)
	}
	h.want(dems.OK, shopOrder(1, buggyEvent))

	// The buyer has failed five times. Each of the two failures beyond buyerFailures has doubled the time.
	h.now = h.now.Add(4 * holdBack)
	h.want(dems.RateLimited, shopOrder(0, buggyEvent))
	h.now = h.now.Add(time.Second)
	h.want(dems.OK, shopOrder(0, buggyEvent))
}

func TestManyBuyersHoldOneOperationBackAtOneEvent(t *testing.T) {
	h := level6Harness(t)
	for buyer := range eventBuyers {
		h.want(dems.OK, shopOrder(10+buyer, buggyEvent))
		h.failWithBug(shopOrder(buyer, soundEvent, buggyEvent))
	}
	h.machine = restoredFrom(t, h.machine)
	h.want(dems.RateLimited, shopOrder(20, buggyEvent, soundEvent))

	h.failWithBug(shopOrder(21, buggyEvent)) // a failure without soundEvent shows which event has the bug
	h.want(dems.RateLimited, shopOrder(22, buggyEvent))
	h.want(dems.OK, shopOrder(23, soundEvent))
	h.want(dems.OK, book("TORC0102", "seminar", buggyEvent))

	// Once the time has passed, another failure of the same buyer doesn't hold the others back again.
	h.now = h.now.Add(holdBack + time.Second)
	h.failWithBug(shopOrder(21, buggyEvent))
	h.want(dems.OK, shopOrder(22, buggyEvent))
}

func TestCancellationsCountAtTheEventsOfTheirOrders(t *testing.T) {
	h := level6Harness(t)
	cancelling := func(buyer int, event string) dems.Command {
		command := shopOrder(buyer, event)
		h.want(dems.OK, command)
		command.Op, command.Items = dems.CancelOrder, nil
		return command
	}

	for buyer := range eventBuyers {
		h.failWithBug(cancelling(buyer, buggyEvent))
	}
	h.want(dems.RateLimited, cancelling(10, buggyEvent))
	h.want(dems.OK, cancelling(11, soundEvent))
}

// The commands of a batch stream must take effect in order, so the one after a held-back command isn't executed. A
// batch of independent requests has no such order.
func TestOnlyLinesOfAStreamWaitForOneThatIsHeldBack(t *testing.T) {
	for isIndependent, want := range map[bool]dems.Code{true: dems.OK, false: dems.Unavailable} {
		h := level6Harness(t)
		for range buyerFailures {
			h.failWithBug(shopOrder(0, buggyEvent))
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
