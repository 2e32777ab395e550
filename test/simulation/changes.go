package simulation

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"dems"
	"dems/cluster"
)

const (
	// mostMachines bounds the nodes that run. Each costs processor time.
	mostMachines = 6
	// firstAdded is the number of the first node that is added. It is above that of the hostile node.
	firstAdded = 10
	// absentNode is added and never comes. Its ID is used again.
	absentNode = "absent"
)

// changeSomething has the operator ask for a change, or for none. It does not wait for the node to
// join or leave, so the next fault strikes in the middle.
func (s *simulation) changeSomething(ctx context.Context, random *rand.Rand) {
	if random.IntN(2) == 0 {
		return
	}

	if s.history.roster().Topology.Level < cluster.MaxLevel { // old data raises itself only to the floor
		_ = s.change(ctx, "raise the level", cluster.Change{Kind: cluster.Raise}) // the change follows it at once
	}

	id := s.shuffled(random)[0]
	switch random.IntN(12) {
	case 0, 1, 2:
		s.add(ctx, random)
	case 3, 4:
		s.remove(ctx, id)
	case 5:
		if leader := s.statusOf(ctx, id).Leader; s.Address(leader) != "" {
			s.logger.Info("the leader is to be removed")
			s.remove(ctx, leader)
		}
	case 6:
		s.remove(ctx, id)
		s.changeMind(ctx, random, id)
	case 7, 8:
		s.move(ctx, random, id)
	case 9:
		_ = s.put(ctx, absentNode, "nowhere:7000") // finishChanges withdraws it
	case 10:
		s.putCity(ctx, random)
	default:
		s.finishChanges(ctx)
	}
}

// change asks for a change. The log says what became of it, so most callers ignore the error.
func (s *simulation) change(ctx context.Context, what string, change cluster.Change) (err error) {
	s.operate(ctx, what, func(ctx context.Context) error {
		_, err = s.frontEnds[0].Change(ctx, change)
		return err
	})
	return err
}

func (s *simulation) put(ctx context.Context, id cluster.NodeID, address string) error {
	change := cluster.Change{Kind: cluster.PutNode, Node: id, Address: address}
	return s.change(ctx, fmt.Sprintf("put %s at %s", id, address), change)
}

// add adds a node on a new machine.
func (s *simulation) add(ctx context.Context, random *rand.Rand) {
	if len(s.IDs()) < mostMachines {
		s.install(ctx, random, cluster.NodeID(fmt.Sprint("n", firstAdded+s.installed)))
	}
}

// move takes a node to a new machine, if the others are a majority that can order this.
func (s *simulation) move(ctx context.Context, random *rand.Rand, id cluster.NodeID) {
	if s.canSpare(ctx, id) {
		s.stop(id, random.IntN(2) == 0)
		s.install(ctx, random, id)
	}
}

// install gives a node that does not run a new address. It starts before or after the cluster is told.
func (s *simulation) install(ctx context.Context, random *rand.Rand, id cluster.NodeID) {
	address := fmt.Sprintf("host%d:7000", firstAdded+s.installed)
	s.installed++
	s.Place(id, address)
	s.down[id] = true
	if s.apart != nil {
		s.cut(s.apart, s.oneWay) // the new machine is no way around the cut
	}

	if random.IntN(2) == 0 {
		s.start(id)
	}
	_ = s.put(ctx, id, address)
	if s.down[id] {
		s.start(id)
	}
}

// remove removes a node, unless the wrong ones would be no minority of the rest: the cluster cannot
// know of those. It has to refuse whatever else is unsafe.
func (s *simulation) remove(ctx context.Context, id cluster.NodeID) {
	spared := s.spared(ctx)
	delete(spared, id)
	rest := slices.DeleteFunc(s.staying(), func(other cluster.NodeID) bool { return other == id })
	if slices.ContainsFunc(s.IDs(), s.isWrong) && len(spared) > (len(rest)-1)/2 {
		return
	}

	s.unwanted[id] = true
	err := s.change(ctx, "remove "+string(id), cluster.Change{Kind: cluster.RemoveNode, Node: id})
	if dems.CodeOf(err) == dems.UnsafeChange || id == absentNode {
		delete(s.unwanted, id)
	}
}

// changeMind follows a removal at once with a request that conflicts with it.
func (s *simulation) changeMind(ctx context.Context, random *rand.Rand, removed cluster.NodeID) {
	other := s.shuffled(random)[0]
	switch random.IntN(3) {
	case 0:
		if err := s.put(ctx, removed, s.Address(removed)); err == nil {
			delete(s.unwanted, removed)
		}
	case 1:
		s.remove(ctx, other)
	default:
		if len(s.spared(ctx)) == 0 {
			s.replace(ctx, other)
		}
	}
}

// putCity adds or renames a city, and then adds an event there through the last front end.
func (s *simulation) putCity(ctx context.Context, random *rand.Rand) {
	event := testEvent(0)
	event.ID.City = []dems.City{{'A', 'M', 'S'}, event.ID.City, {'V', 'A', 'N'}}[random.IntN(3)]
	city := dems.NamedCity{City: event.ID.City, Name: fmt.Sprint("Town", random.Uint32())}
	if err := s.change(ctx, "name "+city.City.String(), cluster.Change{Kind: cluster.PutCity, City: city}); err != nil {
		return
	}

	s.try(ctx, len(s.frontEnds)-1, dems.Command{
		Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 1, Key: city.Name,
	})
}

// try sends one request to a front end. It may stay unanswered; an answer is checked like any other.
func (s *simulation) try(ctx context.Context, frontEnd int, command dems.Command) {
	ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
	defer cancel()

	_ = newClient(s, frontEnd).ask(ctx, &command, s.history.acknowledged())
}

// finishChanges repeats the requests that have not taken effect. It withdraws a node that never came
// only when no replacement is due, because that node must not block one.
func (s *simulation) finishChanges(ctx context.Context) {
	roster := s.history.roster()
	if roster.Topology.Cluster.IsZero() {
		return
	}
	if roster.Topology.Site(absentNode).Phase != "" && roster.Settled() {
		s.remove(ctx, absentNode)
	}

	for _, id := range s.IDs() {
		site := roster.Topology.Site(id)
		switch {
		case site.Phase == cluster.Removed:
		case site.Phase == "" && s.unwanted[id]: // it was never a member, so it would wait for ever
			s.scrap(id)
		case site.Address != s.Address(id):
			_ = s.put(ctx, id, s.Address(id))
		case site.Phase != cluster.Leaving && s.unwanted[id]:
			s.remove(ctx, id)
		}
	}

	for _, id := range roster.Topology.Nodes(cluster.Joining) {
		if id != absentNode && s.Address(id) == "" { // an addition that had timed out came after all
			s.remove(ctx, id)
			delete(s.unwanted, id)
		}
	}
}

// unfinishedChange describes a change that has not ended, or returns "".
func (s *simulation) unfinishedChange() string {
	roster := s.history.roster()
	if roster.Topology.Cluster.IsZero() {
		return ""
	}
	if changing := roster.Changing(); len(changing) > 0 {
		return fmt.Sprintf("%s is %s", changing[0], roster.Topology.Site(changing[0]).Phase)
	}

	for _, id := range s.IDs() {
		site := roster.Topology.Site(id)
		if site.Phase == cluster.Removed {
			return fmt.Sprintf("%s was removed and does not end", id)
		}
		if site.Address != s.Address(id) {
			return fmt.Sprintf("%s cannot be put at %s", id, s.Address(id))
		}
	}
	if len(s.unwanted) > 0 {
		return fmt.Sprintf("%v cannot be removed", slices.Sorted(maps.Keys(s.unwanted)))
	}
	return ""
}

// staying returns the nodes that have joined, and that no request under way can remove.
func (s *simulation) staying() []cluster.NodeID {
	topology := s.history.roster().Topology
	if topology.Cluster.IsZero() {
		return s.IDs()
	}
	return slices.DeleteFunc(topology.Nodes(cluster.Joined), func(id cluster.NodeID) bool { return s.unwanted[id] })
}

// regrow adds nodes until the cluster can outlive one.
func (s *simulation) regrow(ctx context.Context) error {
	for random := s.stream(growthStream); len(s.IDs()) < 3; {
		s.add(ctx, random)
		if err := s.awaitHealth(ctx, startTimeout); err != nil {
			return fmt.Errorf("the cluster does not grow: %w", err)
		}
	}
	return nil
}
