package simulation

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"dems/cluster"
	"dems/node/offline"
	"dems/quorum"
	"dems/test/faultnet"
)

const (
	// smallestMTU is the smallest that a path of IPv6 may have.
	smallestMTU = 1280
	// temptationTime is how long empty nodes run beside survivors: enough to found a cluster, convict
	// a survivor and empty it.
	temptationTime = 8 * time.Second
	// failoverTimeout bounds a write and a read at every front end after one node was killed. It is
	// the time of a request: no client may get an error.
	failoverTimeout = 5 * time.Second
)

// Each part of a run has its own stream of random numbers, so it does not change the others.
const (
	foundingStream = 2000 + iota
	settingsStream
	mishapStream
	oldLevelStream
	rebuildStream
	growthStream
	officeStream
	sellerStream
	streamerStream
	consumerStream
	damageStream
	mistakeStream
	oldDataStream
	programmeStream
	shopStream
	burdenStream
	slowDiskStream
	lastTradeStream
	hangStream
	repairStream
	testimonyStream
	doorStream
	hintStream
	contactStream
	leaderStream

	changeStreams      = 3000 // and the following ones, one for each step
	disturbanceStreams = 4000 // the same
	stallStreams       = 5000 // the same
	bugStreams         = 6000 // the same
	leaderStreams      = 7000 // the same
)

func (s *simulation) stream(number uint64) *rand.Rand {
	return rand.New(rand.NewPCG(s.options.Seed, number))
}

func upTo(random *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(most)))
}

func (s *simulation) shuffled(random *rand.Rand) []cluster.NodeID {
	ids := s.IDs()
	random.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids
}

// besides returns all nodes but some.
func (s *simulation) besides(some []cluster.NodeID) []cluster.NodeID {
	return slices.DeleteFunc(s.IDs(), func(id cluster.NodeID) bool { return slices.Contains(some, id) })
}

// found starts the nodes of a new cluster. Sometimes they start late, and crash in the middle.
func (s *simulation) found() {
	random := s.stream(foundingStream)
	isRough := random.IntN(4) == 1
	for _, id := range s.shuffled(random) {
		if isRough {
			time.Sleep(upTo(random, time.Second))
		}
		s.StartNode(id)
	}
	if !isRough {
		return
	}

	s.logger.Info("the founding is interrupted")
	for _, id := range s.shuffled(random)[random.IntN(len(s.IDs())):] {
		time.Sleep(upTo(random, 600*time.Millisecond))
		s.stop(id, true)
	}
	s.startAll()
}

// playMishap has one of the mishaps of operators happen to a healthy cluster, or none. If the
// cluster can outlive it, it then has to survive the death of any node.
func (s *simulation) playMishap(ctx context.Context) error {
	random := s.stream(mishapStream)
	switch random.IntN(6) {
	case 0, 1:
		lost := s.shuffled(random)[:1+random.IntN(len(s.IDs()))]
		if len(s.IDs())-len(lost) < quorum.Majority(len(s.IDs())) {
			return s.loseMostFolders(ctx, random, lost)
		}
		if err := s.loseSomeFolders(ctx, random, lost); err != nil {
			return err
		}
	case 2:
		s.loseAnswerAroundSnapshot(ctx, random)
	case 3:
		s.lowerMTU(ctx)
	case 4:
		return s.returnFolders(ctx, random)
	case 5:
		mishap := s.rehearse
		if random.IntN(2) == 0 {
			mishap = s.handOverAddresses
		}
		if err := mishap(ctx, random); err != nil {
			return err
		}
	}

	return s.killOneOfTheHealthy(ctx, s.shuffled(random)[0])
}

// loseFolders stops some nodes under load and deletes their folders. The others may stop as well.
func (s *simulation) loseFolders(ctx context.Context, random *rand.Rand, lost []cluster.NodeID) error {
	stopClients := s.startClients(ctx)
	time.Sleep(upTo(random, faultInterval))
	for _, id := range s.IDs() {
		if random.IntN(4) > 0 || slices.Contains(lost, id) {
			s.stop(id, true)
		}
	}
	stopClients()

	survivors := s.besides(lost)
	for _, id := range lost {
		if !s.reachesAny(slices.Collect(maps.Values(s.NodeConfig(id).Peers)), survivors) {
			s.Reconfigure(id) // an empty node knows only its flags
		}
		s.history.lost(id)
		if err := os.RemoveAll(s.Dir(id)); err != nil {
			return err
		}
	}
	return nil
}

// startInAnyOrder starts the nodes that are down, some of them seconds after others.
func (s *simulation) startInAnyOrder(random *rand.Rand) {
	for _, id := range s.shuffled(random) {
		if s.down[id] {
			time.Sleep(time.Duration(random.IntN(2)) * upTo(random, 4*time.Second))
			s.supervise()
			s.start(id)
		}
	}
}

// loseSomeFolders deletes the folders of a minority. An operator replaces these nodes.
func (s *simulation) loseSomeFolders(ctx context.Context, random *rand.Rand, lost []cluster.NodeID) error {
	s.logger.Info("some folders are lost", "nodes", lost)
	if err := s.loseFolders(ctx, random, lost); err != nil {
		return err
	}
	s.startInAnyOrder(random)

	for _, id := range lost {
		isBack := s.await(RecoveryTime, faultInterval, func() bool {
			status := s.statusOf(ctx, id)
			if status.Incarnation <= 1 {
				s.replace(ctx, id)
			}
			return status.Ready && quorum.VotersOf(status.Members).Counts(id, status.Incarnation)
		})
		if !isBack {
			return fmt.Errorf("%s has lost its folder and cannot be replaced", id)
		}
	}
	return nil
}

// loseMostFolders deletes the folders of half or more. The survivors have to keep all that they had.
// If there are none, the nodes found a new cluster.
func (s *simulation) loseMostFolders(ctx context.Context, random *rand.Rand, lost []cluster.NodeID) error {
	s.logger.Info("most folders are lost", "nodes", lost)
	if err := s.loseFolders(ctx, random, lost); err != nil {
		return err
	}

	if len(lost) == len(s.IDs()) {
		s.history.close()
		s.startInAnyOrder(random)
		return s.awaitHealth(ctx, startTimeout)
	}

	never := func() bool { return false }
	if random.IntN(2) == 0 { // no survivor is there to tell the empty nodes that the cluster exists
		for _, id := range s.besides(lost) {
			s.stop(id, true)
		}
		for _, id := range lost {
			s.start(id)
		}
		s.await(temptationTime/2, faultInterval, never)
	}

	s.startInAnyOrder(random)
	s.await(temptationTime/2, faultInterval, never)
	s.replace(ctx, s.besides(lost)[0]) // to an operator, the survivor is the node that looks ill
	s.await(temptationTime/2, faultInterval, never)

	for _, id := range s.IDs() {
		status := s.statusOf(ctx, id)
		s.stop(id, true)
		if !slices.Contains(lost, id) {
			if err := s.checkSurvivor(ctx, id); err != nil {
				return err
			}
		} else if status.Configuration > 0 {
			return fmt.Errorf("%s has founded a cluster beside a survivor", id)
		}
	}
	return nil
}

// checkSurvivor checks that a backup from a node's folder has all that the node has applied.
func (s *simulation) checkSurvivor(ctx context.Context, id cluster.NodeID) error {
	recovered, err := offline.Recover(ctx, s.Dir(id), 0, io.Discard)
	if err != nil {
		return fmt.Errorf("the survivor %s cannot be recovered: %w", id, err)
	}

	s.history.recovered(id, recovered.Head.ID)
	return nil
}

// loseAnswerAroundSnapshot has a follower fall so far behind that it needs a snapshot. Its answer
// to the snapshot, or to the first entries after it, is lost.
func (s *simulation) loseAnswerAroundSnapshot(ctx context.Context, random *rand.Rand) {
	const delay = 20 * time.Millisecond
	leader := s.WaitLeader()
	follower := slices.DeleteFunc(s.shuffled(random), func(id cluster.NodeID) bool { return id == leader })[0]
	s.logger.Info("an answer is lost around a snapshot", "follower", follower)

	far := s.statusOf(ctx, follower).Applied + snapshotThreshold
	s.stop(follower, true)
	stopClients := s.startClients(ctx)
	s.await(startTimeout, pollInterval, func() bool { return s.history.acknowledged() > far+2*snapshotThreshold })
	stopClients() // a later snapshot would free a follower that is stuck
	if random.IntN(4) > 0 {
		// Now the follower gets one snapshot, and entries after it. Else an older one may be on its way.
		time.Sleep(answerTimeout)
		if err := s.probe(ctx); err != nil {
			s.history.fail("while one follower is down: %v", err)
		}
	}

	s.Network.SetLink(s.Address(leader), s.Address(follower), faultnet.Link{Delay: delay})
	s.start(follower)
	s.await(startTimeout, time.Millisecond, func() bool { return s.statusOf(ctx, follower).Applied > far })
	time.Sleep(upTo(random, delay))
	s.Network.SetLink(s.Address(follower), s.Address(leader), faultnet.Link{Cut: true})

	time.Sleep(upTo(random, 4*time.Second))
	if random.IntN(2) == 0 {
		s.stop(follower, true)
		s.start(follower)
	}
	s.heal()
	if err := s.probe(ctx); err != nil {
		s.history.fail("after a lost answer: %v", err)
	}
}

// lowerMTU has the network drop large packets from now on, and replaces a node, which needs many.
func (s *simulation) lowerMTU(ctx context.Context) {
	stopClients := s.startClients(ctx)
	defer stopClients()

	s.logger.Info("the MTU falls")
	s.Network.SetMTU(smallestMTU)
	s.replace(ctx, s.IDs()[0])
	time.Sleep(faultInterval)
}

// killOneOfTheHealthy kills a node as soon as a front end calls all nodes healthy. Writes and reads
// have to go on.
func (s *simulation) killOneOfTheHealthy(ctx context.Context, id cluster.NodeID) error {
	var nodes []cluster.NodeView
	isHealthy := s.await(RecoveryTime, pollInterval, func() bool {
		nodes = s.frontEnds[0].Status(ctx).Nodes
		return !slices.ContainsFunc(nodes, func(n cluster.NodeView) bool { return n.State != cluster.Healthy })
	})
	if !isHealthy {
		return fmt.Errorf("%v after a mishap, not all nodes are healthy: %+v", RecoveryTime, nodes)
	}

	s.stop(id, true)
	ctx, cancel := context.WithTimeout(ctx, failoverTimeout)
	defer cancel()
	if err := s.probe(ctx); err != nil {
		return fmt.Errorf("all nodes were called healthy, and %s was killed: %w", id, err)
	}
	return s.awaitFiles(s.examineSegments)
}

// await reports whether a condition holds in time. Meanwhile it restarts nodes that end by themselves.
func (s *simulation) await(atMost, interval time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(atMost); time.Now().Before(deadline); time.Sleep(interval) {
		s.supervise()
		if holds() {
			return true
		}
	}
	return false
}

// statusOf returns the status of a node, or the zero value if it does not run.
func (s *simulation) statusOf(ctx context.Context, id cluster.NodeID) (status cluster.NodeStatus) {
	if !s.down[id] {
		status, _ = s.Node(id).Status(ctx)
	}
	return status
}
