package simulation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

const (
	// twinTimeout bounds the time until a copy stops whose original runs.
	twinTimeout = 5 * time.Second
	// rehearsalFrontEnd is the front end that knows only the addresses of the copies.
	rehearsalFrontEnd = "fe-rehearsal"
)

// rehearse has an operator copy the folders of a healthy cluster, and start some or all copies at other
// addresses, with a front end. Sometimes an original restarts meanwhile. Every copy has to stop, and
// the cluster must not notice.
func (s *simulation) rehearse(ctx context.Context, random *rand.Rand) error {
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("before a rehearsal: %w", err)
	}

	copied, ids := s.Copy("rehearsal"), s.shuffled(random)
	if random.IntN(2) == 0 {
		ids = ids[:1+random.IntN(len(ids))]
	}
	if random.IntN(3) == 0 {
		s.nameOriginals(copied, ids[0])
	}
	isRestarting := random.IntN(2) == 0
	s.logger.Info("copies of the folders are started", "nodes", ids, "an original restarts", isRestarting)

	if isRestarting {
		s.stop(ids[0], random.IntN(2) == 0)
		time.Sleep(upTo(random, time.Second))
	}
	leader := s.WaitLeader()
	term := s.statusOf(ctx, leader).Term

	stopBooking := s.bookAtRehearsal(ctx, copied)
	defer stopBooking()
	for _, id := range ids {
		copied.StartNode(id)
		time.Sleep(time.Duration(random.IntN(2)) * upTo(random, 3*time.Second))
	}
	time.Sleep(upTo(random, 3*time.Second))
	s.startAll()

	if err := awaitTwinsEnd(copied, ids); err != nil {
		return err
	}
	for _, id := range s.IDs() {
		select {
		case <-s.Node(id).Done():
			return fmt.Errorf("the original %s has ended beside a copy: %w", id, s.Node(id).Err())
		default:
		}
	}
	if now := s.statusOf(ctx, leader).Term; now != term && !isRestarting {
		return fmt.Errorf("the copies have taken the cluster from term %d to %d", term, now)
	}
	return s.probe(ctx)
}

// nameOriginals starts one copy with the flags of its original, but for its own address.
func (s *simulation) nameOriginals(copied *testcluster.Cluster, id cluster.NodeID) {
	peers := maps.Clone(s.NodeConfig(id).Peers)
	peers[id] = copied.Address(id)
	copied.SetPeers(id, peers)
}

// bookAtRehearsal starts the front end of the copies, and sends it a write until stop is called. The
// run fails if it is ever answered.
func (s *simulation) bookAtRehearsal(ctx context.Context, copied *testcluster.Cluster) (stop func()) {
	core, event := copied.Core(rehearsalFrontEnd), testEvent(0)
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	asking.Go(func() {
		for ctx.Err() == nil {
			write := dems.Command{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 7, Time: time.Now()}
			if _, err := core.Do(ctx, write); err == nil {
				s.history.fail("the front end of the copies has written")
				return
			}
			time.Sleep(pollInterval)
		}
	})

	return func() {
		cancel()
		asking.Wait()
		copied.StopCore(rehearsalFrontEnd)
	}
}

// awaitTwinsEnd returns an error unless some copies end in time, and say why. None runs afterwards.
func awaitTwinsEnd(copied *testcluster.Cluster, ids []cluster.NodeID) (failure error) {
	deadline := time.Now().Add(twinTimeout)
	for _, id := range ids {
		select {
		case <-copied.Node(id).Done():
		case <-time.After(time.Until(deadline)):
		}

		if err := copied.DropNode(id); !errors.Is(err, node.ErrTwin) && failure == nil {
			failure = fmt.Errorf("the copy of %s does not stop beside its original; its error is %v", id, err)
		}
	}
	return failure
}
