package simulation

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"dems"
	"dems/cluster"
)

const (
	// syncsPerWrite is how often bbolt syncs for one write to the Raft log.
	syncsPerWrite = 2
	// One run in slowDiskShare has disks that turn slow in the healthy cluster.
	slowDiskShare = 8
	// slowElectionTime bounds the time until writes go on while all disks are slow. With 500 ms a sync an
	// election takes 6 s, and one with split votes is repeated after up to 16 s.
	slowElectionTime = time.Minute
	// noticeTime bounds the time until the cluster has noticed that a disk is slow, or fast again.
	noticeTime = 20 * time.Second
	// ownWritesTime is how long a new leader may take to write its barriers and its incident. On the slowest disk, these
	// alone would use up the deadline of a request that comes after them.
	ownWritesTime = 2 * time.Second
	// lateConvictionTime bounds how long after its recovery a cluster may still convict a node that was wrong before
	// a restart or a snapshot corrected it. A verdict from a clock that is ahead makes the earlier ones expire. Their
	// nodes repeat them after 5 s, and this allows for two such rounds.
	lateConvictionTime = 11 * time.Second
	// steadyWrites is how many writes in a row show that a leader serves.
	steadyWrites = 4
)

// slowSyncs are the times of a sync on slow disks.
var slowSyncs = []time.Duration{130 * time.Millisecond, 300 * time.Millisecond, 500 * time.Millisecond}

// disks says how long the nodes' disks take for a sync. The zero value has disks that take no time.
type disks struct {
	mu   sync.Mutex
	sync time.Duration
	slow []cluster.NodeID // nil: all, also those that are added later
}

// writer returns what a node calls before each write. Its disk does one write after the other.
func (d *disks) writer(id cluster.NodeID) func() {
	busy := make(chan struct{}, 1) // virtual time stands still while a goroutine waits for a mutex
	return func() {
		busy <- struct{}{}
		time.Sleep(syncsPerWrite * d.syncOf(id))
		<-busy
	}
}

func (d *disks) syncOf(id cluster.NodeID) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.slow != nil && !slices.Contains(d.slow, id) {
		return 0
	}
	return d.sync
}

// set gives the disks of some nodes, or of all, a time for each sync. The others take none.
func (d *disks) set(sync time.Duration, slow ...cluster.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sync, d.slow = sync, slow
}

// burdenDisks slows one disk or all until the faults end, in one of ten seeds. These are none of the seeds
// that are known to find planted bugs.
func (s *simulation) burdenDisks() {
	random := s.stream(burdenStream)
	switch s.options.Seed % 20 {
	case 11:
		id, sync := s.shuffled(random)[0], upTo(random, slices.Max(slowSyncs))
		s.logger.Info("a disk is slow among the faults", "node", id, "sync", sync)
		s.disks.set(sync, id)
	case 19:
		sync := upTo(random, slices.Min(slowSyncs))
		s.logger.Info("all disks are slow among the faults", "sync", sync)
		s.disks.set(sync)
	}
}

// upheaval is a reason for an election.
type upheaval string

const (
	leaderKilled   upheaval = "the leader is killed"
	leaderRestarts upheaval = "the leader restarts"
	allRestart     upheaval = "all nodes restart"
	handedOver     upheaval = "the leader hands over"
)

var upheavals = []upheaval{leaderKilled, leaderRestarts, allRestart, handedOver}

// playSlowDisks has the leader's disk or all disks of a healthy cluster turn slow for a while, in some runs.
func (s *simulation) playSlowDisks(ctx context.Context) error {
	random := s.stream(slowDiskStream)
	if random.IntN(slowDiskShare) > 0 {
		return nil
	}
	if err := s.awaitLateConvictions(ctx); err != nil {
		return err
	}

	sync := slowSyncs[random.IntN(len(slowSyncs))]
	if random.IntN(2) == 0 {
		return s.slowLeader(ctx, sync)
	}
	return s.electOnSlowDisks(ctx, sync, upheavals[random.IntN(len(upheavals))], random.IntN(2) == 0)
}

// awaitLateConvictions gives the cluster time to convict and replace the nodes that were wrong. A replacement may change
// the leader, and on the slowest disk its entries can use up the deadline of a request that comes after them.
func (s *simulation) awaitLateConvictions(ctx context.Context) error {
	if !slices.ContainsFunc(s.IDs(), s.isWrong) {
		return nil
	}

	time.Sleep(lateConvictionTime)
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("%v after a late conviction: %w", RecoveryTime, err)
	}
	return nil
}

// slowLeader slows the disk of the leader alone. The status has to name it, and another node has to take over.
func (s *simulation) slowLeader(ctx context.Context, sync time.Duration) error {
	time.Sleep(ownWritesTime)
	leader := s.WaitLeader()
	s.logger.Info("the leader's disk turns slow", "node", leader, "sync", sync)
	s.disks.set(sync, leader)
	return s.awaitRelief(ctx, leader)
}

// awaitRelief writes until another node has taken over from leader, whose disk is slow. No write may fail. Then it
// makes the disk fast again.
func (s *simulation) awaitRelief(ctx context.Context, leader cluster.NodeID) error {
	var failed error
	isRelieved := s.await(noticeTime, writeInterval, func() bool {
		failed = s.write(ctx)
		return failed != nil || s.WaitLeader() != leader && slices.Equal(s.namedSlow(ctx), []cluster.NodeID{leader})
	})
	if failed != nil {
		return fmt.Errorf("the disk of the leader %s is slow, and a write fails: %w", leader, failed)
	}
	if !isRelieved {
		return fmt.Errorf("the disk of %s is slow for %v: %s leads, and the status names the disks of %v",
			leader, noticeTime, s.WaitLeader(), s.namedSlow(ctx))
	}

	if err := s.checkSteady(ctx); err != nil {
		return fmt.Errorf("the disk of the former leader %s is slow: %w", leader, err)
	}
	return s.speedUpDisks(ctx)
}

// electOnSlowDisks slows all disks and has the cluster elect a leader. If isSudden, no node has written to a
// slow disk before the election.
func (s *simulation) electOnSlowDisks(ctx context.Context, sync time.Duration, why upheaval, isSudden bool) error {
	s.logger.Info("all disks turn slow", "sync", sync, "then", why, "sudden", isSudden)
	s.disks.set(sync)
	if !isSudden {
		if err := s.awaitSteady(ctx); err != nil {
			return fmt.Errorf("all disks take %v a sync: %w", sync, err)
		}
	}

	leader := s.WaitLeader()
	term := s.statusOf(ctx, leader).Term
	switch why {
	case leaderKilled:
		s.stop(leader, true)
	case leaderRestarts:
		s.stop(leader, false)
		s.startAll()
	case allRestart:
		for _, id := range s.IDs() {
			s.stop(id, true)
		}
		s.startAll()
	case handedOver:
		s.transfer(ctx, "")
	}

	hasEnded := func() bool {
		return slices.ContainsFunc(s.running(), func(id cluster.NodeID) bool { return s.statusOf(ctx, id).Term > term })
	}
	if !s.await(slowElectionTime, pollInterval, hasEnded) {
		return fmt.Errorf("all disks take %v a sync, and %s: term %d does not end", sync, why, term)
	}
	if err := s.awaitSteady(ctx); err != nil {
		return fmt.Errorf("all disks take %v a sync, and %s: %w", sync, why, err)
	}

	if !s.await(noticeTime, faultInterval, func() bool { return slices.Equal(s.namedSlow(ctx), s.running()) }) {
		return fmt.Errorf("all disks take %v a sync, and the status names those of %v", sync, s.namedSlow(ctx))
	}
	return s.speedUpDisks(ctx)
}

// awaitSteady waits until a leader is elected and has worked off the requests that waited for it. From then on
// it has to serve.
func (s *simulation) awaitSteady(ctx context.Context) error {
	var failed error
	inTime := 0
	isServing := s.await(slowElectionTime, writeInterval, func() bool {
		inTime++
		if failed = s.write(ctx); failed != nil {
			inTime = 0
		}
		return inTime == 2
	})
	if !isServing {
		return fmt.Errorf("no leader serves within %v: %v", slowElectionTime, failed)
	}
	return s.checkSteady(ctx)
}

// checkSteady checks that writes succeed, and that the leader stays meanwhile.
func (s *simulation) checkSteady(ctx context.Context) error {
	leader := s.WaitLeader()
	term := s.statusOf(ctx, leader).Term
	for range steadyWrites {
		if err := s.write(ctx); err != nil {
			return fmt.Errorf("%s leads, and a write fails: %w", leader, err)
		}
		time.Sleep(faultInterval)
	}

	if now := s.statusOf(ctx, leader); now.Leader != leader || now.Term != term {
		return fmt.Errorf("%q leads in term %d, after %s in term %d", now.Leader, now.Term, leader, term)
	}
	return nil
}

// speedUpDisks makes all disks fast again. The status has to show that, although nobody writes.
func (s *simulation) speedUpDisks(ctx context.Context) error {
	s.logger.Info("the disks are fast again")
	s.disks.set(0)
	s.startAll()
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("%v after the disks were slow: %w", RecoveryTime, err)
	}

	if !s.await(noticeTime, faultInterval, func() bool { return s.namedSlow(ctx) == nil }) {
		return fmt.Errorf("the disks are fast for %v, and the status names those of %v", noticeTime, s.namedSlow(ctx))
	}
	return nil
}

// namedSlow returns the nodes whose disks a front end calls slow.
func (s *simulation) namedSlow(ctx context.Context) (slow []cluster.NodeID) {
	for _, view := range s.frontEnds[0].Status(ctx).Nodes {
		if view.Problems.Has(cluster.SlowDisk) {
			slow = append(slow, view.ID)
		}
	}
	return slow
}

// write sends a write once, and gives it the time of a request.
func (s *simulation) write(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()

	s.probes++
	event, key := testEvent(0), fmt.Sprint("write-", s.probes)
	write := dems.Command{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 100, Key: key}
	return newClient(s, 0).ask(ctx, &write, s.history.acknowledged())
}
