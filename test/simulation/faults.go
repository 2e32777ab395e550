package simulation

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/node"
	"dems/test/faultnet"
)

const (
	// faultSteps is the number of faults in a run, and faultInterval the average time between them.
	faultSteps    = 12
	faultInterval = 400 * time.Millisecond
	// One run in scenarioShare begins with a scenario, and has fewer faults after it.
	scenarioShare = 4
	// operatorTimeout bounds an operator's request to a front end.
	operatorTimeout = time.Second
)

// injectFaults injects one fault after the other. At no time is more than a minority of the nodes
// wrong. Each step has its own random numbers, so it does not depend on the outcome of earlier
// ones.
func (s *simulation) injectFaults(ctx context.Context, o *office) {
	steps := faultSteps
	if at := s.random.IntN(scenarioShare * len(scenarios)); at < len(scenarios) {
		steps /= 3
		scenarios[at](s, ctx)
	} else if s.rebuild(ctx) {
		steps /= 3
	}
	s.burdenDisks()
	for step := range steps {
		random := rand.New(rand.NewPCG(s.options.Seed, uint64(1000+step)))
		time.Sleep(time.Duration(random.Int64N(int64(2 * faultInterval))))
		s.supervise()
		s.stall(step)
		s.meetBug(ctx, step)
		s.mislead(ctx, step)
		s.changeSomething(ctx, s.stream(changeStreams+uint64(step)))
		o.disturb(ctx, s.stream(disturbanceStreams+uint64(step)))
		id := s.IDs()[random.IntN(len(s.IDs()))]
		if !s.down[id] {
			s.hostile.attack(ctx, attackNames()[random.IntN(len(attackNames()))], id)
		}
		s.injectFault(ctx, random, id, step)
	}
}

// injectFault injects one fault of the node id or of the network, or ends some.
func (s *simulation) injectFault(ctx context.Context, random *rand.Rand, id cluster.NodeID, step int) {
	switch random.IntN(13) {
	case 0, 1:
		s.stop(id, random.IntN(4) > 0)
	case 2, 3:
		s.startAll()
	case 4, 5:
		s.partition(random)
	case 6:
		s.heal()
	case 7:
		s.slow(faultnet.Link{
			Loss: random.Float64() / 10, Delay: time.Duration(random.IntN(20)) * time.Millisecond,
			Jitter: 10 * time.Millisecond,
		})
	case 8:
		s.transfer(ctx, []cluster.NodeID{"", id}[step%2]) // the node may be down
	case 9:
		if s.canSpare(ctx, id) {
			s.replace(ctx, id)
		}
	case 10:
		if s.canSpare(ctx, id) {
			s.lie(id, random)
		}
	default:
		fault := cluster.Fault{Kind: cluster.WrongResults, Requests: random.IntN(2) * (1 + random.IntN(10))}
		if random.IntN(2) == 0 {
			fault = cluster.Fault{Kind: cluster.WrongState}
		}
		if s.canSpare(ctx, id) {
			s.inject(ctx, id, fault)
		}
	}
}

// makeManyWrong makes more nodes wrong at almost the same time than can be outvoted. It alters the
// states of a minority only: without a majority with the correct state, no node can find out which
// state is correct.
func (s *simulation) makeManyWrong(ctx context.Context) {
	s.slow(faultnet.Link{Delay: time.Duration(s.random.IntN(5)) * time.Millisecond})
	altered := 0
	for _, at := range s.random.Perm(len(s.IDs()))[:s.options.Wrong] {
		time.Sleep(time.Duration(s.random.IntN(50)) * time.Millisecond)
		id, fault := s.IDs()[at], cluster.Fault{Kind: cluster.WrongResults}
		if s.random.IntN(2) == 0 && altered < (len(s.IDs())-1)/2 {
			fault.Kind = cluster.WrongState
			altered++
		}
		s.inject(ctx, id, fault)
	}
	time.Sleep(time.Duration(s.random.IntN(1000)) * time.Millisecond)
}

// canSpare reports whether a node may become wrong, be replaced or move now: together with the nodes
// that already do, it has to be a minority of those that stay.
func (s *simulation) canSpare(ctx context.Context, id cluster.NodeID) bool {
	spared := s.spared(ctx)
	spared[id] = true
	return !s.down[id] && len(spared) <= (len(s.staying())-1)/2
}

// spared returns the nodes that are wrong or otherwise faulty, are being replaced, or have moved without the cluster's
// knowledge.
func (s *simulation) spared(ctx context.Context) map[cluster.NodeID]bool {
	spared, topology := maps.Clone(s.lying), s.history.roster().Topology
	for _, id := range s.IDs() {
		known := topology.Site(id).Address
		isFaulty := s.isWrong(id) || s.leaders.leadsBadly(id) || s.leaders.complainsFalsely(id)
		if isFaulty || known != "" && known != s.Address(id) {
			spared[id] = true
		}
	}

	for _, other := range s.running() {
		status, _ := s.Node(other).Status(ctx) // empty if the node has ended
		for _, member := range status.MemberStatuses {
			incarnation := cluster.Incarnation{Node: member.Node, Number: member.Incarnation}
			if member.Condition != cluster.Correct || s.history.wasWrong(incarnation) {
				spared[member.Node] = true
			}
		}
	}
	return spared
}

// isWrong reports whether a node lies, or its present incarnation was made wrong.
func (s *simulation) isWrong(id cluster.NodeID) bool {
	roster := s.history.roster()
	status, _ := roster.Of(id)
	return s.lying[id] || s.history.wasWrong(cluster.Incarnation{Node: id, Number: max(status.Incarnation, 1)})
}

func (s *simulation) inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) {
	target := s.Node(id) // the fault is for this incarnation only
	status, err := target.Status(ctx)
	if err == nil {
		s.history.markWrong(cluster.Incarnation{Node: id, Number: status.Incarnation})
		err = target.Inject(access.WithBearer(ctx, s.token), fault)
	}
	s.logger.Info("a node is made wrong",
		"node", id, "incarnation", status.Incarnation, "fault", fault.Kind, "error", err)
}

// operate sends an operator's request to a front end.
func (s *simulation) operate(ctx context.Context, what string, ask func(context.Context) error) {
	ctx, cancel := context.WithTimeout(access.WithBearer(ctx, s.token), operatorTimeout)
	defer cancel()
	s.logger.Info("an operator asks", "to", what, "error", ask(ctx))
}

func (s *simulation) transfer(ctx context.Context, to cluster.NodeID) {
	s.operate(ctx, "transfer to "+string(to), func(ctx context.Context) error { return s.frontEnds[0].Transfer(ctx, to) })
}

func (s *simulation) replace(ctx context.Context, id cluster.NodeID) {
	s.operate(ctx, "replace "+string(id), func(ctx context.Context) error { return s.frontEnds[0].Replace(ctx, id) })
}

// stop ends a node's process, cleanly or like SIGKILL.
func (s *simulation) stop(id cluster.NodeID, kill bool) {
	if s.down[id] {
		return
	}
	s.down[id] = true
	if kill {
		s.Node(id).Kill()
		s.Unplug(id)
	}
	s.leaders.forget(id)
	s.logger.Info("a node is stopped", "node", id, "killed", kill, "error", s.DropNode(id))
	delete(s.lying, id)
}

// start starts a node that does not run.
func (s *simulation) start(id cluster.NodeID) {
	s.leaders.forget(id) // the last process may have ended by itself
	_, err := s.TryStartNode(id)
	s.down[id] = err != nil
	s.logger.Info("a node is started", "node", id, "error", err)
	if errors.Is(err, node.ErrRemoved) {
		s.retire(id)
	}
}

// startAll starts the nodes that are down.
func (s *simulation) startAll() {
	for _, id := range s.IDs() {
		if s.down[id] {
			s.start(id)
		}
	}
}

// supervise restarts nodes that have ended by themselves, unless they were removed.
func (s *simulation) supervise() {
	for _, id := range s.running() {
		select {
		case <-s.Node(id).Done():
			err := s.DropNode(id)
			if errors.Is(err, node.ErrRemoved) {
				s.retire(id)
				continue
			}
			s.logger.Warn("a node has failed", "node", id, "error", err)
			s.start(id)
		default:
		}
	}
}

// running returns the nodes that are not down.
func (s *simulation) running() []cluster.NodeID {
	return slices.DeleteFunc(s.IDs(), func(id cluster.NodeID) bool { return s.down[id] })
}

// partition cuts a minority of the nodes off, and sometimes a front end with them, in one or both
// directions.
func (s *simulation) partition(random *rand.Rand) {
	oneWay := random.IntN(3) == 0
	var apart []string
	for _, at := range random.Perm(len(s.IDs()))[:1+random.IntN(max(1, (len(s.IDs())-1)/2))] {
		apart = append(apart, s.Address(s.IDs()[at]))
	}
	if random.IntN(3) == 0 {
		apart = append(apart, "fe1:7000")
	}
	s.cut(apart, oneWay)
}

// cut cuts servers off from all others. If oneWay, only their outgoing packets are lost.
func (s *simulation) cut(apart []string, oneWay bool) {
	s.logger.Info("the network is cut", "apart", apart, "one way", oneWay)
	s.apart, s.oneWay = apart, oneWay
	others := []string{"fe1:7000", "fe2:7000"}
	for _, id := range s.IDs() {
		others = append(others, s.Address(id))
	}
	others = slices.DeleteFunc(others, func(address string) bool { return slices.Contains(apart, address) })
	s.Network.Partition() // ends the previous partition
	for _, one := range apart {
		for _, other := range others {
			s.Network.SetLink(one, other, faultnet.Link{Cut: true})
			if !oneWay {
				s.Network.SetLink(other, one, faultnet.Link{Cut: true})
			}
		}
	}
}

func (s *simulation) slow(link faultnet.Link) {
	s.logger.Info("the network is slow", "loss", link.Loss, "delay", link.Delay)
	link.Delay += s.distance.Delay
	s.Network.SetAll(link)
}

func (s *simulation) heal() {
	s.logger.Info("the network is healed")
	s.apart = nil
	s.Network.Heal()
	s.Network.SetAll(s.distance)
}

// endFaults ends every fault: network and disks are perfect, and every node runs. Altered states stay
// altered.
func (s *simulation) endFaults(ctx context.Context) {
	s.distance = faultnet.Link{}
	s.disks.set(0)
	s.hangs.clear()
	s.heal()
	for id := range s.lying {
		s.stop(id, false)
	}
	s.leaders.calm()
	for _, id := range s.IDs() {
		if s.leaders.leadsBadly(id) {
			s.stop(id, false)
		}
	}
	s.startAll()
	ctx = access.WithBearer(ctx, s.token)
	for _, id := range s.running() {
		_ = s.Node(id).Inject(ctx, cluster.Fault{}) // fails if the node has ended, and its faults with it
	}
}
