package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/test/faultnet"
)

// Half of the runs begin with the data of a level below the floor. The cluster raises itself while faults strike and
// clients wait. The replay checks the old entries like all others.

const (
	// oldKey begins the keys of the commands in old data.
	oldKey = "old-"
	// oldLines is how many commands are drawn for each of the clients, the box office and the shop in old data.
	oldLines = 24
	// mostFaultsBelowFloor bounds the faults that strike before the leader may propose the raise.
	mostFaultsBelowFloor = 3
	// raiseDelay is the delay of packets while the raise is proposed, so that a fault can strike between its steps.
	raiseDelay = 5 * time.Millisecond
)

// These are texts in the traces.
const (
	beginsWithOldData = "the cluster begins with old data"
	laggingOldData    = "a node has missed some of the old data"
	crashDuringRaise  = "the leader crashes during the raise"
	cutDuringRaise    = "the leader is cut off during the raise"
	outageDuringRaise = "all nodes crash during the raise"
	absentDuringRaise = "a node is down during the raise"
)

// oldLevel returns the level of the data that the run begins with, or 0 if its cluster is new. Level 1 is the most
// frequent, because it differs the most.
func (s *simulation) oldLevel() cluster.Level {
	random := s.stream(oldLevelStream)
	switch {
	case random.IntN(4) < 2 || s.options.Wrong > 0:
		return 0
	case random.IntN(4) == 0:
		return cluster.Level1
	}
	return cluster.Level1 + cluster.Level(random.IntN(int(cluster.Floor-cluster.Level1)))
}

// raiseOldData starts the nodes with data of level, and injects faults before and during their raise to the floor. It
// returns once the cluster is healthy.
func (s *simulation) raiseOldData(ctx context.Context, level cluster.Level) error {
	s.logger.Info(beginsWithOldData, "oldLevel", int(level))
	random := s.stream(oldDataStream)
	before := s.writeOldData(level, random)

	s.holdsRaise.Store(true)
	for _, id := range s.shuffled(random) {
		s.start(id)
	}
	stopClients := s.startClients(ctx)
	for step := range random.IntN(mostFaultsBelowFloor + 1) {
		time.Sleep(upTo(random, 4*faultInterval))
		s.supervise()
		s.injectFault(ctx, random, pick(random, s.IDs()), step)
	}

	err := s.disturbRaise(ctx, random)
	s.endFaults(ctx)
	stopClients()
	if err != nil {
		return err
	}

	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("%v after the faults of the raise: %w", RecoveryTime, err)
	}
	if after := s.history.roster().Topology; before.HasID() && after.Cluster != before.Cluster {
		return fmt.Errorf("the raise has changed the cluster's ID from %v to %v", before.Cluster, after.Cluster)
	}
	return nil
}

// writeOldData fills the data directories with the entries of a cluster at level, and returns its topology.
func (s *simulation) writeOldData(level cluster.Level, random *rand.Rand) cluster.Topology {
	old := s.OldData(level)
	if feature.Has(level, feature.Seasons) {
		settings := dems.DefaultSettings()
		settings.CloseWhenOver = new(true)
		old.Change(cluster.Change{Kind: cluster.PutSettings, Settings: settings})
	}

	commands := slices.DeleteFunc(oldCommands(random), func(c dems.Command) bool {
		return !c.Op.Mutates() || cluster.Level(c.Level()) > level
	})
	ids, missedFrom := s.shuffled(random), random.IntN(2*len(commands))
	for i, command := range commands {
		if i == missedFrom {
			s.logger.Info(laggingOldData, "node", ids[0])
			old.Write(ids[0])
			ids = ids[1:]
		}

		command.Key = fmt.Sprint(oldKey, i)
		s.history.stamp(&command, 0)
		old.Try(command)
	}

	old.Write(ids...)
	return old.Machine.Topology()
}

// oldCommands draws commands of all levels, about the events that the run goes on to use.
func oldCommands(random *rand.Rand) []dems.Command {
	commands := []dems.Command{{Op: dems.PutPlan, By: managerOf(shopEvent(0)), Plan: shopPlan}}
	for number := range shopEvents {
		commands = append(commands, withSeating(shopPut(shopEvent(number), random), random))
	}
	for range oldLines {
		commands = append(commands, contest.Next(random), officeCommand(random), new(stall).command(random))
	}
	return slices.Concat(commands, rush(random), seasonRush(random))
}

// proposingChange is called when the node id is about to propose a change. It fails while holdsRaise is set.
func (s *simulation) proposingChange(id cluster.NodeID) error {
	if s.holdsRaise.Load() {
		return cluster.NewReplicaError(cluster.NotApplied, errMistreated)
	}

	select {
	case s.raising <- id:
	default:
	}
	return nil
}

// disturbRaise lets the leader propose the raise, and injects a fault right then.
func (s *simulation) disturbRaise(ctx context.Context, random *rand.Rand) error {
	s.heal()
	s.startAll()
	s.slow(faultnet.Link{Delay: raiseDelay})
	choice := random.IntN(4)
	if id := pick(random, s.IDs()); choice == 0 && s.canSpare(ctx, id) {
		s.logger.Info(absentDuringRaise)
		s.stop(id, true)
	}
	s.holdsRaise.Store(false)

	var leader cluster.NodeID
	for deadline := time.Now().Add(RecoveryTime); leader == ""; s.supervise() {
		select {
		case leader = <-s.raising:
		case <-time.After(pollInterval):
			if time.Now().After(deadline) {
				return fmt.Errorf("no leader proposes the raise within %v", RecoveryTime)
			}
		}
	}

	time.Sleep(upTo(random, 4*raiseDelay))
	switch choice {
	case 0:
		isRaised := func() bool { return s.history.roster().Topology.Level >= cluster.Floor }
		if !s.await(RecoveryTime, pollInterval, isRaised) {
			return fmt.Errorf("a majority does not raise the level within %v", RecoveryTime)
		}
	case 1:
		s.logger.Info(crashDuringRaise)
		s.stop(leader, true)
	case 2:
		s.logger.Info(cutDuringRaise)
		s.cut([]string{s.Address(leader)}, false)
	case 3:
		s.logger.Info(outageDuringRaise)
		for _, id := range s.IDs() {
			s.stop(id, true)
		}
	}
	time.Sleep(upTo(random, 5*faultInterval))
	return nil
}
