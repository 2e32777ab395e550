package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"dems"
	"dems/cluster"
)

// Of the runs that have no other scenario, one in rebuildShare begins with a rebuild.
const rebuildShare = 4

// rebuilds are scenarios of several changes in a row.
var rebuilds = []func(*simulation, context.Context, *rand.Rand){
	(*simulation).shrinkToOne, (*simulation).growUnseen, (*simulation).exchangeUnseen,
}

// rebuild plays one of the rebuilds, or reports false.
func (s *simulation) rebuild(ctx context.Context) bool {
	random := s.stream(rebuildStream)
	at := random.IntN(rebuildShare * len(rebuilds))
	if at >= len(rebuilds) {
		return false
	}

	// A leader whose clock was just set back refuses the new token until it has compared clocks.
	s.await(startTimeout, pollInterval, func() bool {
		return s.change(ctx, "keep the settings", cluster.Change{Kind: cluster.PutSettings, Settings: dems.DefaultSettings()}) == nil
	})
	rebuilds[at](s, ctx, random)
	return true
}

// settle waits for the end of a change that no fault disturbs, and reports whether it came.
func (s *simulation) settle(ctx context.Context) bool {
	err := s.awaitHealth(ctx, startTimeout)
	if err != nil {
		s.history.fail("a change does not end although no node fails: %v", err)
	}
	return err == nil
}

// resize adds or removes one node after the other.
func (s *simulation) resize(ctx context.Context, random *rand.Rand, nodes int) {
	for deadline := time.Now().Add(startTimeout); s.settle(ctx) && len(s.IDs()) != nodes; time.Sleep(pollInterval) {
		switch {
		case time.Now().After(deadline):
			s.history.fail("a healthy cluster of %d nodes refuses to become one of %d", len(s.IDs()), nodes)
			return
		case len(s.IDs()) < nodes:
			s.add(ctx, random)
		default:
			s.remove(ctx, s.shuffled(random)[0])
		}
	}
}

// shrinkToOne removes all nodes but one. The next faults strike while the cluster grows again.
func (s *simulation) shrinkToOne(ctx context.Context, random *rand.Rand) {
	frontEnds := slices.Clone(s.frontEnds)
	s.resize(ctx, random, 1)
	s.logger.Info("one node is left")
	if err := s.probe(ctx); err != nil || !slices.Equal(frontEnds, s.frontEnds) {
		s.history.fail("the front ends do not follow to the last node by themselves: %v", err)
	}

	s.add(ctx, random)
}

// growUnseen grows a cluster from three nodes to five while the second front end is cut off. It wakes
// beside two of the three, which are its majority and have missed a write.
func (s *simulation) growUnseen(ctx context.Context, random *rand.Rand) {
	s.resize(ctx, random, 3)
	former := s.shuffled(random)
	s.cutSecondFrontEnd()
	s.resize(ctx, random, 5)

	// The two miss different changes. If they agreed, they would hand the new voters over.
	apart := []string{"fe2:7000"}
	for _, id := range former[:2] {
		apart = append(apart, s.Address(id))
		s.cut(apart, false)
		city := dems.NamedCity{City: testEvent(0).ID.City, Name: fmt.Sprint("Without ", id)}
		s.await(startTimeout, pollInterval, func() bool {
			return s.change(ctx, "rename a city", cluster.Change{Kind: cluster.PutCity, City: city}) == nil
		})
		time.Sleep(pollInterval) // the second may not have been among the majority
	}

	s.logger.Info("a front end wakes beside its former majority")
	event := testEvent(eventCount)
	s.try(ctx, 0, dems.Command{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 1, Key: "unseen"})
	s.try(ctx, 1, getEvent(event))
	idle := testCustomer(customerCount) // the two agree on this schedule, wherever they have stopped
	s.try(ctx, 1, dems.Command{Op: dems.GetBookingSchedule, By: idle, Customer: idle})
	s.heal()
}

// exchangeUnseen puts new nodes in the place of two or three, while the second front end is cut off.
func (s *simulation) exchangeUnseen(ctx context.Context, random *rand.Rand) {
	s.logger.Info("nodes are exchanged while a front end sleeps")
	s.cutSecondFrontEnd()
	for _, id := range s.shuffled(random)[:2+random.IntN(2)] {
		s.add(ctx, random)
		s.settle(ctx)
		s.remove(ctx, id)
		s.settle(ctx)
	}
	s.heal()
}
