package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
)

const (
	// One run in mistakeShare has an operator who makes mistakes, mistakeSteps of them.
	mistakeShare = 3
	mistakeSteps = 4
	// electionTime is the longest that a follower waits for its leader before it campaigns.
	electionTime = time.Second
	// commandTimeout is the time of an operator's request at a front end.
	commandTimeout = 5 * time.Second
	// writeInterval is the time between the writes that measure a pause.
	writeInterval = 100 * time.Millisecond
)

// ailment is what is wrong with the node that an operator has overlooked.
type ailment string

const (
	dead      ailment = "is dead"
	hung      ailment = "hangs"
	mute      ailment = "is mute"
	replacing ailment = "is being replaced"
)

// command is a request of an operator.
type command struct {
	name string
	ask  func(context.Context) error
}

// playMistakes has one node of a healthy cluster fail, in some runs. An operator then aims commands at
// it or at another node, gives some twice and interrupts others. The other nodes are a majority and are
// well, so no command may stop the writes for longer than an election.
func (s *simulation) playMistakes(ctx context.Context) error {
	random := s.stream(mistakeStream)
	if random.IntN(mistakeShare) > 0 {
		return nil
	}

	victim := s.shuffled(random)[0]
	what := []ailment{dead, hung, mute, replacing}[random.IntN(4)]
	s.logger.Info("an operator makes mistakes while a node "+string(what), "node", victim)
	s.afflict(ctx, victim, what)
	if err := s.probe(ctx); err != nil { // the node may have been the leader
		return fmt.Errorf("%s %s: %w", victim, what, err)
	}

	for range mistakeSteps {
		given := s.drawCommand(random, victim)
		if pause := s.measurePause(ctx, func() { s.give(ctx, random, given) }); pause > electionTime {
			return fmt.Errorf("%q stops writes for %v while %s %s", given.name, pause, victim, what)
		}
		s.supervise()
	}

	s.endFaults(ctx)
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("%v after the operator's mistakes: %w", RecoveryTime, err)
	}
	return s.regrow(ctx)
}

func (s *simulation) afflict(ctx context.Context, id cluster.NodeID, what ailment) {
	switch what {
	case dead:
		s.stop(id, true)
	case hung:
		s.cut([]string{s.Address(id)}, false)
	case mute:
		err := s.Node(id).Inject(access.WithBearer(ctx, s.token), cluster.Fault{Kind: cluster.Mute})
		s.logger.Info("a node is made mute", "node", id, "error", err)
	case replacing:
		s.stop(id, true) // the replacement lasts until it is back
		s.replace(ctx, id)
	}
}

// drawCommand draws a command that names the victim or any node.
func (s *simulation) drawCommand(random *rand.Rand, victim cluster.NodeID) command {
	core, target := s.frontEnds[0], victim
	if random.IntN(2) == 0 {
		target = s.shuffled(random)[0]
	}
	change := func(name string, change cluster.Change) command {
		return command{name, func(ctx context.Context) error {
			_, err := core.Change(ctx, change)
			return err
		}}
	}

	switch random.IntN(12) {
	case 0:
		return command{"transfer", func(ctx context.Context) error { return core.Transfer(ctx, "") }}
	case 1, 2:
		return command{"replace " + string(target), func(ctx context.Context) error { return core.Replace(ctx, target) }}
	case 3, 4:
		return change("remove "+string(target), cluster.Change{Kind: cluster.RemoveNode, Node: target})
	case 5:
		return change("move "+string(target), cluster.Change{Kind: cluster.PutNode, Node: target, Address: "mistyped:7000"})
	case 6:
		return change("add a node at the address of "+string(target),
			cluster.Change{Kind: cluster.PutNode, Node: absentNode, Address: s.Address(target)})
	case 7:
		return change("raise", cluster.Change{Kind: cluster.Raise})
	}
	return command{"transfer to " + string(target), func(ctx context.Context) error { return core.Transfer(ctx, target) }}
}

// give gives a command once, twice in a row or twice at once, or interrupts it and gives it again.
func (s *simulation) give(ctx context.Context, random *rand.Rand, given command) {
	ask := func(timeout time.Duration) {
		ctx, cancel := context.WithTimeout(access.WithBearer(ctx, s.token), timeout)
		defer cancel()
		s.logger.Info("an operator asks", "to", given.name, "within", timeout, "error", given.ask(ctx))
	}

	var beside sync.WaitGroup
	defer beside.Wait()

	switch random.IntN(4) {
	case 0:
		ask(commandTimeout)
	case 1:
		beside.Go(func() { ask(commandTimeout) })
	case 2:
		ask(upTo(random, 5*time.Millisecond))
	}
	ask(commandTimeout)
}

// measurePause returns the duration of the slowest write, from before something happens until a
// moment afterwards, in which the leader takes the steps that follow.
func (s *simulation) measurePause(ctx context.Context, happen func()) (slowest time.Duration) {
	writing, stop := context.WithCancel(ctx)
	writer, event := newClient(s, 0), testEvent(0)

	var running sync.WaitGroup
	running.Go(func() {
		for ; writing.Err() == nil; time.Sleep(writeInterval) {
			began := time.Now()
			write := dems.Command{
				Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 100, Key: fmt.Sprint("pause-", began.UnixNano()),
			}
			_ = writer.insist(ctx, &write) // a write that fails has taken too long
			slowest = max(slowest, time.Since(began))
		}
	})

	happen()
	time.Sleep(faultInterval)
	stop()
	running.Wait()
	return slowest
}
