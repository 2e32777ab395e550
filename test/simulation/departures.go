package simulation

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"dems/cluster"
	"dems/frontend"
	"dems/node"
)

// restartedNewNode is in the trace if the operator had to correct the flags of a new node.
const restartedNewNode = "a new node is started with the present nodes"

// retire checks a node that has ended because it was removed, or that refuses to start for that
// reason. The log has to say so, and the node must never start again.
func (s *simulation) retire(id cluster.NodeID) {
	s.logger.Info("a removed node has ended", "node", id)
	topology := s.history.roster().Topology
	if phase := topology.Site(id).Phase; phase != cluster.Removed {
		s.history.fail("%s ends as removed while its phase is %q", id, phase)
		s.down[id] = true
		return
	}

	_, err := s.TryStartNode(id)
	s.down[id] = err != nil
	hasMissedRaise := err == nil && s.Status(id).Topology.Cluster.IsZero() // it has to ask again at each start
	if !errors.Is(err, node.ErrRemoved) && !hasMissedRaise {
		s.history.fail("%s was removed, and starts again with the error %v", id, err)
	}
	s.scrap(id)
}

// scrap takes a machine away for good.
func (s *simulation) scrap(id cluster.NodeID) {
	s.stop(id, true)
	s.Forget(id)
	s.history.lost(id)
	delete(s.down, id)
	delete(s.lying, id)
	delete(s.unwanted, id)
}

// helpStranded does the operator's part for servers that have missed so much that they cannot find
// out: they know no present address, or would have to believe a minority of the nodes that they know.
// All others have to follow by themselves.
func (s *simulation) helpStranded(ctx context.Context) {
	topology := s.history.roster().Topology
	if topology.Cluster.IsZero() || s.apart != nil {
		return
	}

	for _, id := range s.running() {
		switch phase := topology.Site(id).Phase; {
		case phase == cluster.Removed && s.isNodeStranded(ctx, id, &topology):
			s.logger.Info("a removed node cannot learn of it", "node", id)
			s.scrap(id)
		case phase == cluster.Joining && s.isNewNodeStranded(ctx, id, &topology):
			s.logger.Info(restartedNewNode, "node", id)
			s.stop(id, false)
			s.Reconfigure(id)
			s.start(id)
		}
	}
	for number := range s.frontEnds {
		if s.isFrontEndStranded(ctx, number, &topology) {
			s.restartFrontEnd(ctx, number)
		}
	}
}

func (s *simulation) isNodeStranded(ctx context.Context, id cluster.NodeID, present *cluster.Topology) bool {
	known := s.statusOf(ctx, id).Topology
	addresses := slices.Collect(maps.Values(s.NodeConfig(id).Peers))
	for _, site := range known.Sites {
		addresses = append(addresses, site.Address)
	}

	remaining := present.Nodes(cluster.Joined, cluster.Leaving)
	mayBeWrong := max(1, (len(known.Nodes(cluster.Joined, cluster.Leaving))-1)/2)
	hasFewWitnesses := len(remaining) <= mayBeWrong && !slices.Equal(known.Nodes(cluster.Joined), remaining)
	return hasFewWitnesses || !s.reachesAny(addresses, remaining)
}

// isNewNodeStranded reports whether a node has not been admitted yet, and its flags have become too old for that: no
// member is at any of their addresses, and fewer than two members are missing from them. Two such members would
// convince the node by dialling it.
func (s *simulation) isNewNodeStranded(ctx context.Context, id cluster.NodeID, present *cluster.Topology) bool {
	if status := s.statusOf(ctx, id); !status.Fresh || status.Topology.HasID() {
		return false
	}

	flags, members := s.NodeConfig(id).Peers, present.Nodes(cluster.Joined, cluster.Leaving)
	unlisted := slices.DeleteFunc(slices.Clone(members), func(member cluster.NodeID) bool { return flags[member] != "" })
	return len(unlisted) < 2 && !s.reachesAny(slices.Collect(maps.Values(flags)), members)
}

func (s *simulation) isFrontEndStranded(ctx context.Context, number int, present *cluster.Topology) bool {
	if s.installed == 0 && len(present.Nodes(cluster.Removed)) == 0 {
		return false
	}

	var addresses []string
	voters := 0
	for _, known := range s.frontEnds[number].Status(ctx).Nodes {
		addresses = append(addresses, known.Address)
		if known.Suffrage == cluster.Voter {
			voters++
		}
	}

	remaining := present.Nodes(cluster.Joined, cluster.Leaving)
	hasFewWitnesses := len(s.IDs()) <= (voters-1)/2 || len(s.IDs()) == 1 && voters > 1
	return hasFewWitnesses || !s.reachesAny(addresses, remaining)
}

// reachesAny reports whether one of some nodes is at one of some addresses.
func (s *simulation) reachesAny(addresses []string, ids []cluster.NodeID) bool {
	return slices.ContainsFunc(ids, func(id cluster.NodeID) bool { return slices.Contains(addresses, s.Address(id)) })
}

// restartFrontEnd starts a front end again with the present nodes, if its errors advise that.
func (s *simulation) restartFrontEnd(ctx context.Context, number int) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	_, err := s.frontEnds[number].Read(ctx, getEvent(testEvent(0)))
	if err != nil && strings.Contains(err.Error(), frontend.NodesHint) {
		s.logger.Info("a front end is started with the present nodes", "front end", frontEndName(number))
		s.frontEnds[number] = s.RestartCore(frontEndName(number))
	}
}
