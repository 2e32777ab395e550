package changes

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/wait"
	"dems/node/internal/clock"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/node/storage"
	"dems/quorum"
	"dems/transport"
)

// spreadPause is the time between two looks at followers that have yet to apply a change.
const spreadPause = 50 * time.Millisecond

// Changer checks and orders changes while its node leads. Its methods are safe for concurrent use.
type Changer struct {
	Flags  directory.Flags
	Logger *slog.Logger
	Turn   Turn
	Folder *storage.Folder
	Raft   *lifecycle.Raft
	Clock  *clock.Clock
	Zones  *Zones

	State interface {
		View(look func(*fsm.Machine))
		Roster() quorum.Roster
	}
	Peers interface {
		Topology() cluster.Topology
		StatusAt(ctx context.Context, id cluster.NodeID, address string) (cluster.NodeStatus, error)
	}
	Log interface {
		Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error)
		ReadIndex(ctx context.Context) (uint64, error)
	}
	Manager interface {
		View(ctx context.Context) *quorum.View
		Replace(ctx context.Context, id cluster.NodeID, by string) error
	}

	// AwaitFounders returns nil once an entry of a kind may be ordered.
	AwaitFounders func(context.Context, cluster.EntryKind) error
	// CheckWithout returns an error if writes would stop once a node is no voter any more.
	CheckWithout func(context.Context, cluster.NodeID) error
}

// Turn is full while a change, a replacement or a step of one is between its check and its entry. Two that are safe
// alone may not be safe together.
type Turn chan struct{}

// NewTurn returns a turn that nobody has.
func NewTurn() Turn { return make(Turn, 1) }

// await takes the turn until end is called.
func (t Turn) await(ctx context.Context) (end func(), err error) {
	select {
	case t <- struct{}{}:
		return func() { <-t }, nil
	case <-ctx.Done():
		return nil, cluster.NewReplicaError(cluster.NotApplied, cluster.ErrBusy)
	}
}

// Change implements cluster.Changer. Changes are checked one at a time, each against a state that
// has all earlier ones.
func (c *Changer) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	if err := change.Check(); err != nil {
		return cluster.Refusef(dems.MalformedRequest, "%v", err), nil
	}

	endTurn, err := c.Turn.await(ctx)
	if err != nil {
		return cluster.Changed{}, err
	}
	defer endTurn()

	if _, err := c.Log.ReadIndex(ctx); err != nil {
		return cluster.Changed{}, err
	}
	if err := c.AwaitFounders(ctx, cluster.BatchEntry); err != nil {
		return cluster.Changed{}, err
	}

	var found quorum.Sighting
	var probing sync.WaitGroup
	if change.Kind == cluster.PutNode {
		probing.Go(func() { found = c.probe(ctx, change.Address) })
	}
	view := c.settledView(ctx)
	probing.Wait()
	if c.isBehindRouter(&change, &found) {
		found.Status = view.Own
	}

	changed := quorum.CheckChange(view, &change, &found)
	if changed.Code != dems.OK {
		return changed, nil
	}

	isNewRemoval := change.Kind == cluster.RemoveNode && view.Topology.Site(change.Node).Phase != cluster.Leaving
	if isNewRemoval {
		if err := c.CheckWithout(ctx, change.Node); err != nil {
			return cluster.Refusef(dems.UnsafeChange, "Node %s cannot be removed now: %v.", change.Node, err), nil
		}
	}

	if change.Kind == cluster.TrimHistory {
		return c.trim(ctx, change)
	}

	change.Level = cmp.Or(change.Level, cluster.MaxLevel)
	if change.Kind == cluster.Raise && view.HasLevel(change.Level) {
		return cluster.Changed{Index: view.Topology.Index}, nil
	}

	if err := c.prepareOffsets(ctx, &change); err != nil {
		return cluster.Changed{}, err
	}
	if err := c.Order(ctx, change); err != nil {
		return cluster.Changed{}, err
	}
	changed.Index = c.Peers.Topology().Index
	return changed, nil
}

// trim orders a trim and says what it has dropped. The caller has the turn, so no other trim comes between.
func (c *Changer) trim(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	var before, after cluster.History
	c.State.View(func(machine *fsm.Machine) { before = machine.History() })
	asked := change.Before
	change.Before = trimBound(&before, asked, c.Clock.Now())
	if err := c.Order(ctx, change); err != nil {
		return cluster.Changed{}, err
	}

	var index uint64
	c.State.View(func(machine *fsm.Machine) { index, after = machine.Index(), machine.History() })
	changed := cluster.Changed{Index: c.Peers.Topology().Index, Trimmed: cluster.TrimBetween(&before, &after)}
	changed.Trimmed.Index = index
	changed.Detail = trimObstacle(&after, c.Clock.Now())

	c.Logger.Info("the history was trimmed", "before", asked, "by", change.By,
		"segments", changed.Trimmed.Segments, "after", changed.Trimmed.After)
	return changed, nil
}

// settledView returns a view in which the followers have had a moment to apply the change before.
func (c *Changer) settledView(ctx context.Context) *quorum.View {
	began := time.Now()
	view := c.Manager.View(ctx)
	for view.IsSpreading() && time.Since(began) < directory.ContactTimeout && wait.For(ctx, spreadPause) {
		view = c.Manager.View(ctx)
	}
	return view
}

func (c *Changer) probe(ctx context.Context, address string) quorum.Sighting {
	ctx, cancel := context.WithTimeout(ctx, directory.ContactTimeout)
	defer cancel()

	status, err := c.Peers.StatusAt(ctx, "", address)
	return quorum.Sighting{Status: status, Stranger: transport.Stranger(err)}
}

// isBehindRouter reports whether change moves a sole node to the address that it was started with, and nobody answers
// there. A router may forward only from outside, and no other node can look.
func (c *Changer) isBehindRouter(change *cluster.Change, found *quorum.Sighting) bool {
	topology := c.Peers.Topology()
	isSole := slices.Equal(topology.Nodes(cluster.Joined, cluster.Leaving), []cluster.NodeID{change.Node})
	isSilent := found.Status.ID == "" && found.Stranger == ""
	return change.Kind == cluster.PutNode && isSole && isSilent && change.Address == c.Flags.Peers[c.Flags.Self]
}

// Order completes a change and has it appended. A raise gets the addresses of this node's flags.
// It also gets a new ID and what the cluster's backup has lacked, which only count if the cluster has no ID,
// and a new secret for the codes of tickets.
func (c *Changer) Order(ctx context.Context, change cluster.Change) error {
	change.Time = c.Clock.Now()
	var random cluster.ID
	_, _ = rand.Read(random[:])                                                               // never fails
	change.Cluster = cmp.Or(c.Peers.Topology().Cluster, c.Folder.Log.LoggedCluster(), random) // one for all raises

	_, _ = rand.Read(change.Secret[:]) // never fails

	change.KeepFrom, change.LostLogs = 0, nil
	if lacks := c.Folder.Marker.Lacks; lacks != nil {
		change.KeepFrom, change.LostLogs = lacks.KeepFrom, lacks.Logs
	}

	change.Sites = nil
	for _, id := range c.Flags.Founders() {
		change.Sites = append(change.Sites, cluster.Site{Node: id, Phase: cluster.Joined, Address: c.Flags.Peers[id]})
	}

	_, err := c.Log.Propose(ctx, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: change}))
	return err
}

// Replace implements cluster.Replica.
func (c *Changer) Replace(ctx context.Context, id cluster.NodeID) error {
	return c.ReplaceFor(ctx, id, "")
}

// ReplaceFor has a node replaced because somebody asks for it.
func (c *Changer) ReplaceFor(ctx context.Context, id cluster.NodeID, by string) error {
	member, err := c.Raft.Running()
	if err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if err := member.MustLead(); err != nil {
		return err
	}

	endTurn, err := c.Turn.await(ctx)
	if err != nil {
		return err
	}
	defer endTurn()
	return c.Manager.Replace(ctx, id, by)
}

// Step does a step of the replica manager. It fails if the configuration is no longer the one with that index.
func (c *Changer) Step(ctx context.Context, step *quorum.Step, configuration uint64) error {
	ctx, cancel := context.WithTimeout(ctx, directory.AskTimeout)
	defer cancel()

	endTurn, err := c.Turn.await(ctx)
	if err != nil {
		return err
	}
	defer endTurn()

	if step.Action == quorum.Remove {
		if err := c.CheckWithout(ctx, step.Node); err != nil {
			return err
		}
	}

	roster := c.State.Roster()
	if roster.Overtakes(step) {
		return errors.New("the cluster has changed since the step was planned")
	}
	return c.Raft.Member().Change(ctx, step, configuration)
}
