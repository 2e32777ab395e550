package drill

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
)

// SharedBug is a scenario that is not part of All.
const SharedBug = "shared-bug"

// hangTimeout is enough for nodes with a million tickets to notice a hang, and to start again.
const hangTimeout = 5 * time.Minute

var sharedBug = scenario{SharedBug, "makes one order panic or hang halfway through on every node. The cluster rejects " +
	"it with command_failed and sells its seat to the next customer. No other request fails, and no node is " +
	"replaced.", true, meetBug}

// lastSeat is an event with one seat, and its manager.
type lastSeat struct {
	manager *client.Client
	buyer   dems.UserID
	event   dems.EventKey
}

// meetBug runs one round of SharedBug. The order that triggers the bug must fail without taking the event's only seat,
// which the next order proves by getting it.
func meetBug(ctx context.Context, r *round) (err error) {
	seat, err := addLastSeat(ctx, r.frontEnds[0])
	if err != nil {
		return err
	}
	defer func() {
		_, failed := seat.manager.RemoveEvent(context.WithoutCancel(ctx), seat.event, dems.CancelBookings)
		err = errors.Join(err, failed)
	}()

	awaitIncident := func(ctx context.Context) error {
		_, err := r.awaitIncident(ctx, effectTimeout, notDone, cluster.BugIncident, cluster.Incarnation{})
		return err
	}
	id, what := cluster.BugOrderID, "made an order panic on every node"
	if r.Hang {
		id, what = cluster.HangOrderID, "made an order hang on every node"
	}
	r.breaks("", what)
	return inOrder(ctx, r.inject(cluster.Fault{Kind: cluster.Bug}, r.Target.Nodes()...),
		seat.order(id, dems.CommandFailed), awaitIncident, seat.order("next", dems.OK), r.awaitAnswers,
		r.awaitRepaired, r.endFaults)
}

// addLastSeat adds an event that the drill's clients do not use. Its users are new, so the cluster is not holding any
// of them back for triggering the bug in an earlier round.
func addLastSeat(ctx context.Context, front *client.Client) (*lastSeat, error) {
	registry, err := front.Registry(ctx)
	if err != nil || len(registry.Cities) == 0 {
		return nil, errors.Join(errors.New("the cities cannot be read from the registry"), err)
	}

	// These texts are valid, because the city is.
	city, name := registry.Cities[0].City, fmt.Sprintf("drill-bug-%x", rand.Uint64())
	manager, _ := dems.ParseUserID(fmt.Sprintf("%sM:%s", city, name))
	buyer, _ := dems.ParseUserID(fmt.Sprintf("%sC:%s", city, name))
	id, _ := dems.ParseEventID(fmt.Sprintf("%s:%s", city, name))

	seat := &lastSeat{manager: front.As(manager), buyer: buyer, event: dems.EventKey{Type: dems.Seminar, ID: id}}
	// These details keep the removal of another event from moving guests to this one.
	details := dems.Details{Title: name, Date: dems.Date{Year: 99, Month: 12, Day: 31}}
	_, err = seat.manager.Do(ctx, dems.Command{
		Op: dems.AddEvent, Event: seat.event, Capacity: 1, Patch: dems.NewPatch(details, dems.ParamTitle, dems.ParamDate),
	})
	return seat, err
}

// order returns a step that orders the seat with the order ID id, and fails unless the result is want.
func (s *lastSeat) order(id string, want dems.Code) step {
	return func(ctx context.Context) error {
		_, err := s.manager.PutOrder(ctx, s.buyer, id, []dems.Item{{Event: s.event, Seats: 1}}, 0)
		if got := dems.CodeOf(err); got != want {
			return errors.Join(fmt.Errorf("the order %s returned %s instead of %s", id, got, want), err)
		}
		return nil
	}
}
