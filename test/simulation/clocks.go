package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"dems"
	"dems/cluster"
)

const (
	// expiryTime is how late a hold may end while a majority with right clocks runs.
	expiryTime = time.Second
	// clockMemory is how long a leader may go by clocks that it read before the cluster was healthy.
	clockMemory = 2 * time.Second
)

// wrongClock is the clock of the one node that has a wrong one.
type wrongClock struct {
	node cluster.NodeID
	skew time.Duration
}

// now returns the time by a node's clock. A clock is wrong only while that is a minority of the voters.
func (s *simulation) now(id cluster.NodeID) time.Time {
	if wrong := s.wrongClock.Load(); wrong != nil && wrong.node == id && s.history.voters.Load() >= 3 {
		return time.Now().Add(wrong.skew)
	}
	return time.Now()
}

// setClocks makes the clock of a node wrong, often the leader's, and that of officeFrontEnd; or neither.
func (o *office) setClocks(random *rand.Rand) {
	sign := func() time.Duration { return time.Duration(2*random.IntN(2) - 1) }

	id := o.shuffled(random)[0]
	if random.IntN(2) == 0 {
		id = o.WaitLeader()
	}
	most := []time.Duration{2 * time.Second, time.Minute, 20 * time.Minute}[random.IntN(3)]
	wrong := &wrongClock{id, sign() * upTo(random, most)}
	if random.IntN(3) > 0 {
		o.wrongClock.Store(wrong)
		o.logger.Info("a node's clock is wrong", "node", id, "by", wrong.skew)
	}

	if random.IntN(2) == 0 {
		o.skew = sign() * upTo(random, 5*time.Minute)
		o.logger.Info("a front end's clock is wrong", "by", o.skew)
	}
}

// checkExpiry holds a seat for a second. That hold and all earlier ones have to end in time.
func (o *office) checkExpiry(ctx context.Context) error {
	if o.wrongClock.Load() != nil {
		time.Sleep(clockMemory)
	}

	event, customer := officeEvent(officeEvents+1), testCustomer(201) // at home, so no monthly limit refuses it
	asking := client{simulation: o.simulation, frontEnd: (*o.cores.Load())[0], skew: o.skew}
	for _, command := range []dems.Command{
		{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 1, Key: "expiring-event"},
		{Op: dems.HoldSeat, By: customer, Customer: customer, Event: event, Seconds: 1, Key: "expiring-hold"},
	} {
		if err := asking.insist(ctx, &command); err != nil {
			return fmt.Errorf("%v is not answered: %w", command.Op, err)
		}
	}

	due := time.Now().Add(time.Second)
	o.await(time.Second+expiryTime, pollInterval, func() bool { return !o.history.holds(event) })
	for _, line := range o.history.export() {
		if line.Kind == dems.ExportHold && (line.Event.Key == event || !line.Expires.After(due)) {
			return fmt.Errorf("a hold does not end at %v: %s", time.Now().UTC(), line.AppendJSON(nil))
		}
	}
	return nil
}
