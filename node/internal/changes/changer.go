package changes

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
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

const (
	// spreadPause is how long settledView waits between two polls of the followers.
	spreadPause = 50 * time.Millisecond
	// stallTimeout is how long a stalled node gets to respond and find the leader again, before it blocks a change.
	// It is short, because replacements wait for the Turn meanwhile.
	stallTimeout = 1500 * time.Millisecond
)

// Changer checks changes and appends them to the log while its node is the leader. Its methods are safe for concurrent
// use.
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

	// AwaitFounders returns nil once the cluster has bootstrapped far enough to accept an entry of the given kind.
	AwaitFounders func(context.Context, cluster.EntryKind) error
	// CheckWithout returns an error if writes would stop once the given node is removed from the voters.
	CheckWithout func(context.Context, cluster.NodeID) error
}

// Turn is a lock that a change, a replacement or one of their steps holds from its safety check until its entry is
// applied. Two changes that are each safe may be unsafe together. It is a channel so that a waiter can give up.
type Turn chan struct{}

// NewTurn returns an unlocked Turn.
func NewTurn() Turn { return make(Turn, 1) }

// await locks t, or fails if ctx ends first. The caller calls end to unlock it.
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

	// ReadIndex fails unless this node is the leader, and waits until it has applied all earlier entries.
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
	view := c.settledView(ctx, &change)
	probing.Wait()
	if c.isBehindRouter(&change, &found) {
		// Treat the address as if this node had responded there.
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

	// The loss includes what the requesting server has not seen, but another server or a copy may show later. Numbers
	// are skipped only if the time advances, which it must even if a wrong clock has dated the last acceptance.
	if change.Kind == cluster.AcceptLoss {
		times := []time.Time{change.Before, c.Clock.Now(), view.Topology.LossAccepted.Add(time.Millisecond)}
		change.Before = slices.MaxFunc(times, time.Time.Compare)
	}

	change.Level = cmp.Or(change.Level, cluster.MaxLevel)
	if change.Kind == cluster.Raise && change.Level == view.Topology.Level {
		return cluster.Changed{Index: view.Topology.Index}, nil // the cluster already has that level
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

// trim appends change, a trim of the history, to the log, and returns what it has deleted. The caller holds the Turn,
// so no other trim can affect the comparison of the history before and after.
func (c *Changer) trim(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	var before, after cluster.History
	c.State.View(func(machine *fsm.Machine) { before = machine.History() })
	asked := change.Before
	change.Before = trimBound(&before, asked, c.Clock.Now())
	if err := c.Order(ctx, change); err != nil {
		return cluster.Changed{}, err
	}

	var index uint64
	var isKeptForMail bool
	c.State.View(func(machine *fsm.Machine) {
		index, after = machine.Index(), machine.History()
		oldest := oldestSegment(&after)
		isKeptForMail = oldest.Records > 0 && oldest.Latest.Before(change.Before) && machine.OutboxNeeds(oldest.LastChange)
	})
	changed := cluster.Changed{Index: c.Peers.Topology().Index, Trimmed: cluster.TrimBetween(&before, &after)}
	changed.Trimmed.Index = index
	changed.Detail = trimObstacle(&after, c.Clock.Now())
	if isKeptForMail {
		changed.Detail = keptForMail
	}

	c.Logger.Info("the history was trimmed", "before", asked, "by", change.By,
		"segments", changed.Trimmed.Segments, "after", changed.Trimmed.After)
	return changed, nil
}

// settledView returns a view of the cluster in which to check change. It polls the followers again while one of them may
// be unhealthy for only a moment.
func (c *Changer) settledView(ctx context.Context, change *cluster.Change) *quorum.View {
	began, longest := time.Now(), stallTimeout
	if deadline, ok := ctx.Deadline(); ok {
		longest = time.Until(deadline) / 2 // the rest is for the last poll, so that the caller still learns of a rejection
	}

	view := c.Manager.View(ctx)
	for time.Since(began) < min(settleTime(view, change), longest) && wait.For(ctx, spreadPause) {
		view = c.Manager.View(ctx)
	}
	return view
}

// settleTime returns how long change may wait for a better view.
//
// quorum.CheckChange counts a voter as unhealthy if it has missed a poll, has not applied the previous change yet, or does
// not know this node as the leader. Without a wait, it could reject a change just because a node is busy, or because the
// change directly follows another one, or an election.
func settleTime(view *quorum.View, change *cluster.Change) time.Duration {
	isSilent := func(member cluster.Member) bool {
		_, hasResponded := view.Statuses[member.ID]
		return member.ID != view.Self && (!hasResponded || view.Unverified[member.ID])
	}
	isUnsettled := view.IsSpreading() || slices.ContainsFunc(view.Members, isSilent)
	needsHealth := change.Kind == cluster.Raise || change.Kind == cluster.RemoveNode

	if isUnsettled && needsHealth {
		code := quorum.CheckChange(view, change, &quorum.Sighting{}).Code
		if code == dems.UpgradeBlocked || code == dems.UnsafeChange {
			return stallTimeout
		}
	}
	if view.IsSpreading() {
		return directory.ContactTimeout
	}
	return 0
}

// probe returns what kind of server, if any, responds at address.
func (c *Changer) probe(ctx context.Context, address string) quorum.Sighting {
	ctx, cancel := context.WithTimeout(ctx, directory.ContactTimeout)
	defer cancel()

	status, err := c.Peers.StatusAt(ctx, "", address)
	return quorum.Sighting{Status: status, Stranger: transport.Stranger(err)}
}

// isBehindRouter reports whether change moves the cluster's only node to the address in its own flags, and nothing has
// responded there (found). Such a move is allowed, because a router may forward that address only for traffic from
// outside, and there is no other node that could probe it.
func (c *Changer) isBehindRouter(change *cluster.Change, found *quorum.Sighting) bool {
	topology := c.Peers.Topology()
	isSole := slices.Equal(topology.Nodes(cluster.Joined, cluster.Leaving), []cluster.NodeID{change.Node})
	isSilent := found.Status.ID == "" && found.Stranger == ""
	return change.Kind == cluster.PutNode && isSole && isSilent && change.Address == c.Flags.Peers[c.Flags.Self]
}

// Order fills in the fields of change that the leader determines, and appends it to the log without further checks.
//
// Apart from the time and the secret of an accepted loss, these fields matter only for a raise of the feature level: a
// new secret for ticket codes, and the nodes' addresses. The raise that gives the cluster its ID also uses that ID,
// and the list of history that was missing from the backup that the cluster was restored from.
func (c *Changer) Order(ctx context.Context, change cluster.Change) error {
	change.Time = c.Clock.Now()
	var random cluster.ID
	_, _ = rand.Read(random[:]) // never fails
	// All raises must carry the same ID, including one that is already in the log but has not been applied yet.
	change.Cluster = cmp.Or(c.Peers.Topology().Cluster, c.Folder.Log.LoggedCluster(), random)

	_, _ = rand.Read(change.Secret[:]) // never fails

	change.KeepFrom, change.LostLogs = 0, nil
	if lacks := c.Folder.Marker.Lacks; lacks != nil {
		change.KeepFrom, change.LostLogs = lacks.KeepFrom, lacks.Logs
	}

	change.Sites = c.sites()

	_, err := c.Log.Propose(ctx, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: change}))
	return err
}

// sites returns the nodes in this node's flags, with their addresses. A cluster at level 1 may have other members, if the
// operator has dropped a lost node from --peers. The raise would be rejected without them, so they get the address that
// they last registered.
func (c *Changer) sites() (sites []cluster.Site) {
	addresses := make(map[cluster.NodeID]string)
	c.State.View(func(machine *fsm.Machine) {
		if !machine.Topology().HasID() {
			for _, node := range machine.RegisteredNodes() {
				addresses[cluster.NodeID(node.ID)] = node.Address
			}
		}
	})
	maps.Copy(addresses, c.Flags.Peers)

	for _, id := range slices.Sorted(maps.Keys(addresses)) {
		sites = append(sites, cluster.Site{Node: id, Phase: cluster.Joined, Address: addresses[id]})
	}
	return sites
}

// Replace implements cluster.Replica.
func (c *Changer) Replace(ctx context.Context, id cluster.NodeID) error {
	return c.ReplaceFor(ctx, id, "")
}

// ReplaceFor starts the replacement of node id. by says who has requested it, and may be "".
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

// Step changes the Raft configuration according to step, which the replica manager has planned. configuration is the
// index of the Raft configuration that the plan was based on. Step fails if the configuration has changed since.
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
