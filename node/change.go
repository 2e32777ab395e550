package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"sync"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/fsm"
	"dems/quorum"
	"dems/transport"
)

var _ cluster.Changer = served{}

// Change implements cluster.Changer, for operators. A follower relays the change of a front end that
// does not reach the leader.
func (s served) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	who, err := s.server.authorize(ctx, "change the cluster", access.Operator)
	if err != nil {
		return cluster.Changed{}, err
	}

	if change.Kind == cluster.Raise && change.Level == 0 {
		change.Level = cluster.Level2 // servers of version 0.2.0 name no level, and know no other
	}

	role, _, _ := transport.Caller(ctx)
	leader, isKnown := s.server.peers.Peer(s.server.raft().Leader()).(cluster.Changer)
	if role == transport.RoleFrontEnd && isKnown {
		return leader.Change(ctx, change)
	}

	change.By = via(ctx, who)
	return s.server.Change(ctx, change)
}

// Change implements cluster.Changer. Changes are checked one at a time, each against a state that
// has all earlier ones.
func (s *server) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	if err := change.Check(); err != nil {
		return cluster.Refusef(dems.MalformedRequest, "%v", err), nil
	}

	endTurn, err := s.awaitTurn(ctx)
	if err != nil {
		return cluster.Changed{}, err
	}
	defer endTurn()

	if _, err := s.ReadIndex(ctx); err != nil {
		return cluster.Changed{}, err
	}
	if err := s.awaitFounders(ctx, cluster.BatchEntry); err != nil {
		return cluster.Changed{}, err
	}

	var found quorum.Sighting
	var looking sync.WaitGroup
	if change.Kind == cluster.PutNode {
		looking.Go(func() { found = s.lookAt(ctx, change.Address) })
	}
	view := s.settledView(ctx)
	looking.Wait()

	changed := quorum.CheckChange(view, &change, &found)
	if changed.Code != dems.OK {
		return changed, nil
	}

	isNewRemoval := change.Kind == cluster.RemoveNode && view.Topology.Site(change.Node).Phase != cluster.Leaving
	if isNewRemoval {
		if err := s.checkWithout(ctx, change.Node); err != nil {
			return cluster.Refusef(dems.UnsafeChange, "Node %s cannot be removed now: %v.", change.Node, err), nil
		}
	}

	if change.Kind == cluster.TrimHistory {
		return s.trim(ctx, change)
	}

	change.Level = cmp.Or(change.Level, cluster.MaxLevel)
	if change.Kind == cluster.Raise && view.HasLevel(change.Level) {
		return cluster.Changed{Index: view.Topology.Index}, nil
	}

	if err := s.orderChange(ctx, change); err != nil {
		return cluster.Changed{}, err
	}
	changed.Index = s.peers.Topology().Index
	return changed, nil
}

// trim orders a trim and says what it has dropped. The caller has the turn, so no other trim comes between.
func (s *server) trim(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	var before, after cluster.History
	s.state.view(func(machine *fsm.Machine) { before = machine.History() })
	asked := change.Before
	change.Before = trimBound(&before, asked, s.clock.Now())
	if err := s.orderChange(ctx, change); err != nil {
		return cluster.Changed{}, err
	}

	var index uint64
	s.state.view(func(machine *fsm.Machine) { index, after = machine.Index(), machine.History() })
	changed := cluster.Changed{Index: s.peers.Topology().Index, Trimmed: cluster.TrimBetween(&before, &after)}
	changed.Trimmed.Index = index
	changed.Detail = trimObstacle(&after, s.clock.Now())

	s.config.Logger.Info("the history was trimmed", "before", asked, "by", change.By,
		"segments", changed.Trimmed.Segments, "after", changed.Trimmed.After)
	return changed, nil
}

// settledView returns a view in which the followers have had a moment to apply the change before.
func (s *server) settledView(ctx context.Context) *quorum.View {
	began := time.Now()
	view := s.manager.View(ctx)
	for view.IsSpreading() && time.Since(began) < contactTimeout && pause(ctx, 0) {
		view = s.manager.View(ctx)
	}
	return view
}

// awaitTurn waits until no change, replacement or step of one is between its check and its entry. Two
// that are safe alone may not be safe together.
func (s *server) awaitTurn(ctx context.Context) (end func(), err error) {
	select {
	case s.changes <- struct{}{}:
		return func() { <-s.changes }, nil
	case <-ctx.Done():
		return nil, cluster.NewReplicaError(cluster.NotApplied, cluster.ErrBusy)
	}
}

func (s *server) lookAt(ctx context.Context, address string) quorum.Sighting {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()

	status, err := s.statusAt(ctx, "", address)
	return quorum.Sighting{Status: status, Stranger: transport.Stranger(err)}
}

// orderChange completes a change and has it appended. A raise gets the addresses of this node's flags.
// It also gets a new ID and what the cluster's backup has lacked, which only count if the cluster has no ID.
func (s *server) orderChange(ctx context.Context, change cluster.Change) error {
	change.Time = s.clock.Now()
	var random cluster.ID
	_, _ = rand.Read(random[:])                                                               // never fails
	change.Cluster = cmp.Or(s.peers.Topology().Cluster, s.folder.Log.LoggedCluster(), random) // one for all raises

	change.KeepFrom, change.LostLogs = 0, nil
	if lacks := s.folder.Marker.Lacks; lacks != nil {
		change.KeepFrom, change.LostLogs = lacks.KeepFrom, lacks.Logs
	}

	change.Sites = nil
	for _, id := range s.config.founders() {
		change.Sites = append(change.Sites, cluster.Site{Node: id, Phase: cluster.Joined, Address: s.config.Peers[id]})
	}

	_, err := s.Propose(ctx, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: change}))
	return err
}

// finishFounding has the first leader of a new or restored cluster order its level and its ID, once
// all founders have registered. It returns when that is done or not needed, or ctx ends.
func (s *server) finishFounding(ctx context.Context) {
	for ctx.Err() == nil {
		index, awaited, level := s.foundingState()
		if len(awaited) == 0 && level == 0 {
			return
		}

		attempt, cancel := context.WithTimeout(ctx, contactInterval)
		if len(awaited) == 0 && s.raft().IsLeader() && s.ready.Load() {
			if err := s.orderChange(attempt, cluster.Change{Kind: cluster.Raise, Level: level}); err != nil {
				s.config.Logger.Info("the cluster's level is not ordered yet", "error", err)
				<-attempt.Done()
			}
		}
		_ = s.state.applied.wait(attempt, index+1) // the timeout covers a change of the leader
		cancel()
	}
}

// topologyOf returns the topology of a state, or the zero one while the state is that of a backup:
// it describes the cluster that the backup comes from.
func (s *stateMachine) topologyOf(machine *fsm.Machine) cluster.Topology {
	if machine.Index() <= s.folder.Marker.Backup.Index {
		return cluster.Topology{}
	}
	return machine.Topology()
}

// followTopology passes the topology of the state on, before any other server can learn of the state.
func (s *stateMachine) followTopology() {
	var topology cluster.Topology
	s.view(func(machine *fsm.Machine) { topology = s.topologyOf(machine) })

	if topology.Level == 0 {
		return
	}
	if err := s.keepTopology(topology); err != nil {
		s.fail(err)
	}
}
