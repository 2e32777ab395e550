package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"dems/cluster"
	"dems/node/citylog"
	"dems/node/election"
	"dems/node/storage"
)

// Run first makes sure that the node is no copy of one that runs. It serves until ctx ends or the
// node fails. It then stops in this order: it refuses new work, hands over leadership, waits for
// proposals in flight, ends Raft, ends vote streams and background work, makes the city logs durable,
// and closes the data folder.
//
// It returns nil or why the node failed, for example a failed write, an entry that could not be
// applied, or a registration that was refused. The process should exit then, except after Replaced
// and ErrAdmitted. Run may be called once.
func (n *Node) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, n.stop)()
	guard := n.newTwinGuard()
	if err := n.awaitTwinGuard(guard); err != nil {
		return n.endEarly(err)
	}

	n.ran.Store(true)
	logs, endLogs := context.WithCancelCause(context.Background())
	var writing, background sync.WaitGroup
	writing.Go(func() {
		if err := n.state.logs.Run(logs); err != nil {
			n.fail(storage.WriteError("city log", n.config.DataDir, err))
		}
	})
	writing.Go(func() {
		if err := n.state.segments.Run(logs); err != nil {
			n.fail(storage.WriteError("history", n.config.DataDir, err))
		}
	})
	writing.Go(func() { n.state.renderer.Run(logs) })
	background.Go(func() {
		select {
		case <-n.config.Endpoint.Failed():
			n.fail(errors.New("the UDP socket failed: nothing reaches this node any more"))
		case <-n.work.Done():
		}
	})
	background.Go(func() { n.watchHealth(n.work) })
	background.Go(func() { n.watchTwin(guard) })
	n.config.Endpoint.Serve(serve(n.server))
	if err := n.start(&background); err != nil && n.work.Err() == nil {
		n.fail(err)
	}
	<-n.work.Done()

	if n.logFailure() {
		endLogs(citylog.ErrAbandoned)
	}
	if member := n.raft(); member != nil {
		n.handOver(member)
		member.Stop()
	}
	close(n.ended)
	background.Wait()
	endLogs(nil)
	writing.Wait()
	return n.finish()
}

// endEarly ends a node that has started nothing.
func (n *Node) endEarly(reason error) error {
	if n.work.Err() == nil {
		n.fail(reason)
	}
	n.logFailure()
	close(n.ended)
	return n.finish()
}

// finish closes the data folder, and returns the error of Run.
func (n *Node) finish() error {
	err := n.Close()
	if n.hasFailed() {
		return context.Cause(n.failed)
	}
	return err
}

// logFailure logs why the node has failed, if it has. It reports whether the city logs are not
// needed any more: the node was removed or killed.
func (n *Node) logFailure() (abandoned bool) {
	reason := context.Cause(n.failed)
	if reason == nil {
		return false
	}
	if errors.Is(reason, ErrAdmitted) || errors.Is(reason, ErrRemoved) {
		n.config.Logger.Info(reason.Error())
		return false
	}
	level := slog.LevelError
	_, replaced := errors.AsType[*Replaced](reason)
	if replaced {
		level = slog.LevelWarn // the node comes back emptied
	}
	n.config.Logger.Log(context.Background(), level, "the node stops", "error", reason)
	return replaced || errors.Is(reason, ErrKilled)
}

// start makes the node a member of the cluster, and starts what runs until the node stops.
func (n *Node) start(background *sync.WaitGroup) error {
	j := joiner{n.server}
	goal, err := j.join(n.work)
	if err != nil {
		return err
	}
	if err := n.startRaft(); err != nil {
		return err
	}
	n.manager.Start(background)
	background.Go(n.guard.Run)
	background.Go(func() { n.state.committed.Run(n.ended, n.config.Logger) })
	background.Go(func() { n.state.auditAgain(n.work) })
	background.Go(func() { n.state.voteAgain(n.work) })
	background.Go(func() { n.expireReplaced(n.work) })
	background.Go(func() { n.keepContact(n.work) })
	background.Go(func() { n.watchCallers(n.work) })
	background.Go(func() { n.finishFounding(n.work) })
	background.Go(func() { n.time.run(n.work) })
	background.Go(func() { j.catchUp(n.work, goal) })
	background.Go(func() {
		if err := j.register(n.work); err != nil {
			n.fail(err)
		}
	})
	return nil
}

// startRaft starts this node's member of the Raft cluster.
func (n *Node) startRaft() error {
	streams := n.config.Endpoint.RaftLayer(n.folder.Marker.Incarnation, n.folder.Marker.Backup)
	if name := streams.Addr().String(); name != string(n.config.ID) {
		return errors.Join(fmt.Errorf("the endpoint's certificate is for %s, not for node %s", name, n.config.ID),
			streams.Close())
	}
	member, err := election.Start(election.Config{
		Settings: n.config.Settings, Node: n.state.node, Directory: n.peers, MaxCalls: n.config.MaxProposals,
		Logger: n.config.Logger, Work: n.work, Applied: n.state.applied.advanced, Guard: n.guard,
		IsConvicted: func(id cluster.NodeID) bool {
			roster := n.state.roster()
			return roster.IsConvicted(id)
		},
		Leads: n.manager.NoteLeader, Replaces: n.manager.NoteSilentLeader,
	}, n.state, n.folder.Log, n.folder.Snapshots, streams)
	n.member.Store(member)
	return err
}

// handOver hands over leadership, so that nobody has to wait for an election. A node that has
// failed asks Raft for nothing any more.
func (n *Node) handOver(member *election.Member) {
	if n.hasFailed() || !member.IsLeader() || len(n.peers.all()) == 0 {
		return
	}

	looking, cancel := context.WithTimeout(context.Background(), n.config.HeartbeatTimeout)
	defer cancel()

	successor, err := n.findSuccessor(looking, "")
	if err == nil {
		err = member.Transfer(context.Background(), successor) // it has its own timeouts
	}
	if err != nil {
		// That is normal when all nodes stop at once. Nodes that stay elect a leader.
		n.config.Logger.Info("leadership could not be handed over", "error", err)
	}
}
