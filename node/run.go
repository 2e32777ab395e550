package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/node/citylog"
	"dems/node/election"
	"dems/quorum"
)

// Run serves until ctx ends or the node fails. Before it starts serving, it makes sure that the same node isn't already
// running with another copy of the data directory.
//
// The node shuts down in this order: it rejects new work, transfers leadership, waits for proposals in flight, stops
// Raft, stops the vote streams and the background work, syncs the city logs, and closes the data directory.
//
// Run returns nil, or the reason why the node failed, such as a failed disk write, an entry that could not be applied,
// or a registration that the cluster rejected. The process should then exit, except after Replaced, ErrAdmitted and
// ErrStuck. Run may be called only once.
func (n *Node) Run(ctx context.Context) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	// The watchdog that detects hangs must outlive ctx, because a hang can also block the shutdown.
	running, stop := context.WithCancel(context.Background())
	defer stop()
	watching.Go(func() { n.state.Watch.Run(running) })

	ended := make(chan error, 1)
	go func() { ended <- n.run(ctx) }()
	select {
	case err := <-ended:
		return err
	case err := <-n.state.Blocked():
		// A goroutine hangs while it holds the state's lock, so run may never return.
		select {
		case <-ended:
		case <-time.After(blockedTimeout):
		}
		if ctx.Err() != nil && errors.Is(err, ErrBug) && n.applier.IsTryingSlowEntry() {
			// The node was asked to stop while it was stuck at a slow entry. That hang is no new failure.
			return nil
		}
		return err
	}
}

// blockedTimeout is how long Run waits for a clean shutdown while a goroutine hangs with the state's lock.
const blockedTimeout = 200 * time.Millisecond

// run does the work of Run, apart from watching for hangs. It begins by looking for a twin: another process that is
// running as the same node, with a copy of the data directory.
func (n *Node) run(ctx context.Context) error {
	defer context.AfterFunc(ctx, n.phase.Stop)()
	guard := n.newTwinGuard()
	if err := n.awaitTwinGuard(guard); err != nil {
		return n.endEarly(err)
	}

	n.hasStartedArchive.Store(true)
	logs, endLogs := context.WithCancelCause(context.Background())
	var writing, background sync.WaitGroup
	n.archive.Start(logs, &writing, n.failUnlessDeleted)
	background.Go(func() {
		select {
		case <-n.config.Endpoint.Failed():
			n.phase.Fail(errors.New("the UDP socket failed: nothing reaches this node any more"))
		case <-n.phase.Work.Done():
		}
	})
	background.Go(func() { n.watch.Shortage.Run(n.phase.Work, n.disk.NextSnapshot) })
	background.Go(func() { n.watch.Run(n.phase.Work) })
	background.Go(func() { n.restart.Run(n.phase.Work) })
	background.Go(func() { n.watchTwin(guard) })
	n.config.Endpoint.ServeGate(n.gate.Open(n.phase.Work))
	if err := n.start(&background); err != nil && n.phase.Work.Err() == nil {
		n.phase.Fail(err)
	}
	<-n.phase.Work.Done()

	if n.logFailure() {
		endLogs(citylog.ErrAbandoned)
	}
	if member := n.raft.Member(); member != nil {
		n.handOver(member)
		member.Stop()
	}
	close(n.phase.Ended)
	background.Wait()
	endLogs(nil)
	writing.Wait()
	return n.finish()
}

// deletionTimeout is how long a recursive deletion of the data directory is assumed to take, at most, from the first
// file to the Raft log.
const deletionTimeout = 10 * time.Second

// failUnlessDeleted handles err, a failed write to the history or the city logs. Normally it stops the node. But if the
// data directory was deleted, the node keeps running, because its memory may hold the last copy of the data. In that
// case the call blocks until the node stops.
func (n *Node) failUnlessDeleted(err error) {
	// A missing file may mean that rm -r has deleted the history, but hasn't reached the Raft log yet. So wait a while
	// for the Raft log to disappear before treating err as an ordinary failure.
	for began := time.Now(); !n.folder.Deletion.Check(); {
		mayBeDeleting := errors.Is(err, fs.ErrNotExist) && time.Since(began) < deletionTimeout
		if !mayBeDeleting || !wait.For(n.phase.Work, deletionTimeout/100) {
			n.phase.Fail(err)
			return
		}
	}
	n.config.Logger.Error("the node has stopped writing its history, because its data directory was deleted", "error", err)

	// If the directory is moved back, the node stops after all, because only a restart resumes writing the history.
	// That is safe, since the Raft log is in place again and has all entries.
	for wait.For(n.phase.Work, time.Second) {
		if !n.folder.Deletion.Check() {
			n.phase.Fail(err)
		}
	}
}

// endEarly shuts down a node that hasn't started any component yet. reason counts as a failure unless the node was
// already asked to stop.
func (n *Node) endEarly(reason error) error {
	if n.phase.Work.Err() == nil {
		n.phase.Fail(reason)
	}
	n.logFailure()
	close(n.phase.Ended)
	return n.finish()
}

// finish closes the data directory, and returns the error of Run.
func (n *Node) finish() error {
	if _, isReplaced := errors.AsType[*Replaced](context.Cause(n.phase.Failed)); isReplaced {
		if err := n.folder.PrepareReplacement(new(n.peers.Topology())); err != nil {
			return errors.Join(err, n.Close())
		}
	}

	err := n.Close()
	if n.phase.HasFailed() {
		return context.Cause(n.phase.Failed)
	}
	return err
}

// logFailure logs why the node has failed, if it has. It reports whether the city logs should be abandoned instead of
// synced, which is the case if the node is being replaced or was killed.
func (n *Node) logFailure() (abandoned bool) {
	reason := context.Cause(n.phase.Failed)
	if reason == nil {
		return false
	}
	if errors.Is(reason, ErrAdmitted) || errors.Is(reason, ErrRemoved) {
		n.config.Logger.Info(reason.Error())
		return false
	}
	_, replaced := errors.AsType[*Replaced](reason)
	if replaced {
		n.config.Logger.Warn("the node is being replaced: it moves its data aside, and gets a new copy from the other nodes",
			"error", reason)
	} else {
		n.config.Logger.Error("the node has failed and is stopping; sales continue only if the other nodes are a majority",
			"error", reason)
	}
	return replaced || errors.Is(reason, ErrKilled)
}

// start joins or bootstraps the cluster. It then starts Raft, and adds the goroutines that run until the node stops to
// background.
func (n *Node) start(background *sync.WaitGroup) error {
	goal, err := n.joiner.Join(n.phase.Work) // goal is the index that the node must apply before it serves reads
	if err != nil {
		return err
	}
	n.record.Keep(new(n.peers.Topology()))
	if err := n.startRaft(); err != nil {
		return err
	}
	// The manager judges and replaces wrong nodes, and the judge deposes a leader that fails writes. The guard and
	// Committed detect data directories that were rolled back.
	n.manager.Start(background)
	background.Go(n.judge.Run)
	background.Go(func() { n.gate.Checker.Run(n.phase.Work) })
	background.Go(n.guard.Run)
	background.Go(func() { n.proof.Run(n.phase.Work) })
	background.Go(func() { n.applier.Committed.Run(n.phase.Ended, n.config.Logger) })
	// AuditAgain periodically checks the state's digest, invariants and indexes. VoteAgain repeats the node's
	// last votes while it is convicted, so that its peers can see that it has recovered even if no requests arrive.
	background.Go(func() { n.applier.AuditAgain(n.phase.Work, n.raft.Member().Compact) })
	background.Go(func() { n.applier.VoteAgain(n.phase.Work) })
	// Expire deletes the data of the node's previous incarnation once it is no longer needed.
	background.Go(func() { n.former.Expire(n.phase.Work) })
	// The sweeper removes erased contacts from the Raft log and the snapshots.
	background.Go(func() { n.sweeper.Run(n.phase.Work) })
	// Keep looks for the cluster while there is no leader, and WatchCallers warns if the peers cannot reach this node.
	// split looks for a second cluster that sells the same seats.
	background.Go(func() { n.monitor.KeepInTouch(n.phase.Work) })
	background.Go(func() { n.monitor.WatchCallers(n.phase.Work) })
	background.Go(func() { n.split.Watch(n.phase.Work) })
	// Finish sets the feature level of a new or restored cluster, and raises that of an older one. WatchPeers guards the
	// raise to the floor.
	background.Go(func() { n.failOn(n.founders.Finish(n.phase.Work, n.changer)) })
	background.Go(func() { n.failOn(n.floor.WatchPeers(n.phase.Work)) })
	// Relieve may transfer leadership if this node's disk is much slower than another voter's.
	background.Go(func() { n.followers.Relieve(n.phase.Work, n.config.Logger) })
	// Survey compares the voters' clocks. On the leader, the next two update the state's time and UTC offsets.
	background.Go(func() { n.clock.Survey(n.phase.Work, n.state.Voters) })
	background.Go(func() { n.timekeeper.Run(n.phase.Work) })
	background.Go(func() { n.changer.KeepOffsets(n.phase.Work) })
	// CatchUp marks the node as ready. If the log has lost entries that the node had applied, it waits for those too.
	background.Go(func() { n.joiner.CatchUp(n.phase.Work, max(goal, n.applier.Committed.Lost().Last)) })
	background.Go(func() { n.failOn(n.joiner.Register(n.phase.Work)) })
	return nil
}

// failOn stops the node unless err is nil.
func (n *Node) failOn(err error) {
	if err != nil {
		n.phase.Fail(err)
	}
}

// startRaft starts this node's member of the Raft cluster.
func (n *Node) startRaft() error {
	streams := n.config.Endpoint.RaftLayer(n.folder.Marker.Incarnation, n.folder.Marker.Backup)
	if name := streams.Addr().String(); name != string(n.config.ID) {
		return errors.Join(fmt.Errorf("the endpoint's certificate is for %s, not for node %s", name, n.config.ID),
			streams.Close())
	}
	member, err := election.Start(election.Config{
		Settings: n.config.Settings, Node: n.state.Node(), Directory: n.peers, MaxCalls: n.config.MaxProposals,
		Logger: n.config.Logger, Work: n.phase.Work, Applied: n.state.Advanced(), Guard: n.guard,
		IsConvicted: func(id cluster.NodeID) bool {
			summary, _ := n.state.Summary() // unlike Roster, it doesn't wait while a slow entry is being applied
			roster := quorum.Roster{MemberStatuses: summary.MemberStatuses, Members: summary.Configuration.Members}
			return roster.IsConvicted(id)
		},
		Leads: n.manager.NoteLeader, Replaces: n.noteReplacedLeader, IsDiskLow: n.disk.IsLow,
		Executor: executor{n.applier, n.peers}, Judge: n.judge,
	}, n.applier, n.folder.Log, n.folder.Snapshots, streams)
	n.raft.Started(member)
	return err
}

// noteReplacedLeader records why this node has taken over from who, the leader of term.
func (n *Node) noteReplacedLeader(who cluster.Incarnation, term uint64) {
	if charge := n.judge.ChargeAgainst(term); charge != cluster.NoCharge {
		n.manager.NoteDeposedLeader(who, term, charge)
		return
	}
	n.manager.NoteSilentLeader(who, term)
}

// handOver transfers leadership before a shutdown, so that clients don't have to wait for an election. A node that has
// failed skips this.
func (n *Node) handOver(member *election.Member) {
	if n.phase.HasFailed() || !member.IsLeader() || len(n.peers.All()) == 0 {
		return
	}

	// Patience extends the timeout by the time that a commit takes on this disk.
	looking, cancel := context.WithTimeout(context.Background(), member.Patience(n.config.HeartbeatTimeout))
	defer cancel()

	successor, err := n.followers.FindSuccessor(looking, "")
	if err == nil {
		err = member.Transfer(context.Background(), successor) // it has its own timeouts
	}
	if err != nil {
		// This is normal if all nodes are stopping simultaneously. Otherwise, the remaining nodes elect a leader.
		n.config.Logger.Info("leadership could not be handed over before stopping; the remaining nodes will elect a leader",
			"error", err)
	}
}
