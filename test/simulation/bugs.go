package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/test/faultnet"
)

const (
	// bugKey begins the keys of the commands that panic half-way on every node.
	bugKey = "bug-"
	// With hangKey they hang instead, and with falseHangKey once on one node. They end when the node has reported it.
	hangKey      = bugKey + "hang-"
	falseHangKey = "false-hang-"
	// One fault in bugShare follows such a command.
	bugShare = 4
	// falseNotes is how many refusals a liar invents.
	falseNotes = 16
)

// strike is the bug of every node's program, until that is repaired.
func (s *simulation) strike(failed context.Context, id cluster.NodeID, command *dems.Command) {
	hang := func(length time.Duration) {
		s.hanging.Add(1)
		defer s.hanging.Add(-1)
		wait.For(failed, length)
	}

	switch {
	case s.isRepaired.Load():
	case strings.HasPrefix(command.Key, hangKey):
		hang(time.Hour)
	case strings.HasPrefix(command.Key, bugKey):
		panic("a bug of the simulation")
	case strings.HasPrefix(command.Key, falseHangKey):
		hang(s.falseHangs.take(id, 0))
	}
}

// drawBug returns the beginning of the key of a command that meets a bug.
func (s *simulation) drawBug(random *rand.Rand) string {
	key := []string{bugKey, bugKey, hangKey, falseHangKey}[random.IntN(4)]
	if key == falseHangKey {
		s.falseHangs.clear()
		s.falseHangs.set(s.IDs()[random.IntN(len(s.IDs()))], time.Hour, 1)
	}
	return key
}

// meetBug sometimes sends a command that fails on every node, and disturbs one node or the network meanwhile. It waits
// for the refusal: if a majority restarted before that, the cluster would rightly be stuck. All later faults meet a log
// with that command.
func (s *simulation) meetBug(ctx context.Context, step int) {
	random := s.stream(bugStreams + uint64(step))
	isWhole := len(s.running()) == len(s.IDs()) && s.apart == nil && len(s.spared(ctx)) == 0 && s.unfinishedChange() == ""
	isDue := step == 0 || random.IntN(bugShare) == 0
	if !isDue || !isWhole || s.hanging.Load() > 0 {
		return
	}

	sender := newClient(s, 100+step*len(s.frontEnds))
	command := sender.command()
	for !command.Op.Mutates() {
		command = sender.command()
	}
	command = withOwnIDs(command)
	command.Key = fmt.Sprint(s.drawBug(random), step)

	s.logger.Info("a command meets a bug", "operation", command.Op, "key", command.Key)
	var isAnswered atomic.Bool
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() {
		defer isAnswered.Store(true)
		ctx, cancel := context.WithTimeout(ctx, RecoveryTime)
		defer cancel()

		floor := s.history.acknowledged()
		for sender.ask(ctx, &command, floor) != nil {
			if !wait.For(ctx, pollInterval) {
				s.history.fail("%s has met a bug, and is not refused", command.Key)
				return
			}
		}
	})
	time.Sleep(time.Duration(random.Int64N(int64(4*s.distance.Delay + time.Millisecond))))
	s.disturbRefusal(ctx, random)
	s.await(RecoveryTime, pollInterval, isAnswered.Load)
}

func (s *simulation) disturbRefusal(ctx context.Context, random *rand.Rand) {
	id := s.IDs()[random.IntN(len(s.IDs()))]
	switch random.IntN(5) {
	case 0:
		if s.canSpare(ctx, id) {
			s.stop(id, true)
			time.Sleep(time.Duration(random.Int64N(int64(faultInterval))))
			s.start(id)
		}
	case 1:
		s.partition(random)
		time.Sleep(faultInterval)
		s.heal()
	case 2:
		s.slow(faultnet.Link{Loss: random.Float64() / 10, Jitter: 10 * time.Millisecond})
	case 3:
		s.transfer(ctx, id)
	}
}

// Testify implements cluster.Testifier. A liar says that it has refused the first command of each recent entry.
func (l liar) Testify(ctx context.Context) (cluster.Testimony, error) {
	said, err := l.Node.Testify(ctx)
	status, _ := l.Node.Status(ctx) // without a term, the notes concern no entry

	var invented []cluster.Refusal
	for index := said.Applied; index > 0 && len(invented) < falseNotes; index-- {
		if slices.ContainsFunc(said.Notes, func(note cluster.Refusal) bool { return note.Index >= index }) {
			break
		}
		invented = slices.Insert(invented, 0, cluster.Refusal{Index: index, Term: status.Term})
	}
	said.Notes = slices.Concat(said.Notes, invented)
	return said, err
}

// playFalseTestimony has a node miss some writes. When it catches up, it hears a liar before the other nodes.
func (s *simulation) playFalseTestimony(ctx context.Context) error {
	random := s.stream(testimonyStream)
	if len(s.IDs()) < 3 {
		return nil
	}

	ids := s.shuffled(random)
	late, lying := ids[0], ids[1]
	s.stop(late, true)
	if err := s.probe(ctx); err != nil {
		return err
	}

	s.lie(lying, random)
	for _, right := range ids[2:] {
		s.Network.SetLink(s.Address(right), s.Address(late), faultnet.Link{Delay: upTo(random, faultInterval/2)})
	}
	s.start(late)
	time.Sleep(5 * faultInterval)
	s.endFaults(ctx)
	return s.awaitHealth(ctx, RecoveryTime)
}

// repairBug restarts a node with a program that would execute the refused commands. Later starts have it, too.
func (s *simulation) repairBug(ctx context.Context) error {
	s.isRepaired.Store(true)
	id := s.IDs()[s.stream(repairStream).IntN(len(s.IDs()))]
	s.stop(id, false)
	s.start(id)
	return s.awaitHealth(ctx, RecoveryTime)
}
