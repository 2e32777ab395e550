package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"dems/cluster"
)

// followTimeout bounds the time from the correction of the last name until all servers use it.
const followTimeout = 15 * time.Second

// handOverAddresses gives the address of a node to another server under load, and its name follows
// seconds later. No server is told, and all have to find it. Then everything goes back the same way.
func (s *simulation) handOverAddresses(ctx context.Context, random *rand.Rand) error {
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("before addresses change hands: %w", err)
	}

	ids := s.shuffled(random)
	one, other := ids[0], ids[1]
	names := map[cluster.NodeID]string{one: s.Address(one), other: s.Address(other)}
	next := map[cluster.NodeID]string{one: "spare:7000"}
	occupy := func() (leave func()) { return func() {} }

	switch random.IntN(4) {
	case 0:
		s.logger.Info("an address changes hands: to another cluster", "of", one)
		occupy = s.prepareStranger(one, names[one])
	case 1:
		s.logger.Info("an address changes hands: to a new node", "of", one)
		occupy = s.prepareNewcomer(names[one])
	default:
		s.logger.Info("an address changes hands: two nodes swap", "of", one, "and", other)
		next = map[cluster.NodeID]string{one: names[other], other: names[one]}
	}

	leave := func() {}
	err := s.readdress(ctx, random, names, next, func() { leave = occupy() })
	if err != nil {
		leave()
		return err
	}
	return s.readdress(ctx, random, names, names, leave)
}

// prepareNewcomer returns a function that starts a node at an address. Nobody has added it.
func (s *simulation) prepareNewcomer(address string) func() (leave func()) {
	const id = "newcomer"
	beside := s.Beside("new", nil)
	beside.Place(id, address)

	return func() func() {
		beside.StartNode(id)
		return func() { beside.KillNode(id) }
	}
}

// prepareStranger founds another cluster with the same IDs and authority. It returns a function that
// starts one of its nodes at an address.
func (s *simulation) prepareStranger(id cluster.NodeID, address string) func() (leave func()) {
	beside := s.Beside("other", nil)
	for _, founder := range beside.IDs() {
		beside.StartNode(founder)
	}
	beside.Eventually("the other cluster has an ID", func(context.Context) error {
		if beside.Status(id).Topology.Cluster.IsZero() {
			return errors.New("it has none")
		}
		return nil
	})
	for _, founder := range beside.IDs() {
		beside.KillNode(founder)
	}
	beside.Place(id, address)

	return func() func() {
		beside.StartNode(id)
		return func() { beside.KillNode(id) }
	}
}

// readdress restarts nodes at other addresses, with the flags that they had. It calls between while they
// are down. Their names follow later, one by one.
func (s *simulation) readdress(
	ctx context.Context, random *rand.Rand, names, next map[cluster.NodeID]string, between func(),
) error {
	var moving []cluster.NodeID
	for _, id := range s.shuffled(random) {
		if next[id] != "" && next[id] != s.Address(id) {
			moving = append(moving, id)
		}
	}

	stopClients := s.startClients(ctx)
	for _, id := range moving {
		s.stop(id, random.IntN(2) == 0)
		s.Place(id, next[id])
	}
	between()
	s.startAll()

	time.Sleep(upTo(random, 5*time.Second))
	for _, id := range moving {
		time.Sleep(upTo(random, time.Second))
		s.Network.SetName(names[id], next[id])
	}
	stopClients()

	if err := s.awaitContact(ctx); err != nil {
		return fmt.Errorf("%v after the names of %v have followed them: %w", followTimeout, moving, err)
	}
	return s.probe(ctx)
}

// awaitContact waits until all nodes have the same state, and every front end calls all of them healthy.
func (s *simulation) awaitContact(ctx context.Context) (err error) {
	s.await(followTimeout, pollInterval, func() bool {
		err = s.examineContact(ctx)
		return err == nil
	})
	return err
}

func (s *simulation) examineContact(ctx context.Context) error {
	if problem := s.examine(ctx); problem != "" {
		return errors.New(problem)
	}

	for number, core := range s.frontEnds {
		for _, n := range core.Status(ctx).Nodes {
			if n.State != cluster.Healthy {
				return fmt.Errorf("%s calls %s %s", frontEndName(number), n.ID, n.State)
			}
		}
	}
	return nil
}
