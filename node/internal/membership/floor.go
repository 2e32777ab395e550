package membership

import (
	"context"
	"log/slog"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/wait"
)

// Floor accompanies the raises of an older cluster, to cluster.Floor and beyond, which Founders.Finish proposes. Its
// exported methods are safe for concurrent use.
type Floor struct {
	OlderPeers OlderPeers
	Backup     cluster.BackupID // the backup that the cluster was restored from; zero if none
	Logger     *slog.Logger
	Now        func() time.Time
	Peers      interface{ Topology() cluster.Topology }
	State      interface{ View(look func(*fsm.Machine)) }

	logged cluster.Level // the last level that prepare has passed to logRaise
}

// hasOldData reports whether the cluster is below the floor although it has served clients, or was restored. A new
// cluster also begins at level 1, but doesn't count.
func (f *Floor) hasOldData() (isOld bool) {
	// After a restart, the stored topology is ahead of the state until the log has been replayed.
	topology := f.Peers.Topology()
	if topology.Level >= cluster.Floor {
		return false
	}

	f.State.View(func(machine *fsm.Machine) {
		hasServed := topology.HasID() || f.Backup != cluster.BackupID{} || len(machine.Registry().FrontEnds) > 0
		isOld = hasServed && machine.Level() < cluster.Floor
	})
	return isOld
}

// WatchPeers returns ErrOlderPeer if a peer with an older version starts after this node. It returns nil once the
// cluster has reached the floor, or when ctx ends.
func (f *Floor) WatchPeers(ctx context.Context) error {
	for f.Peers.Topology().Level < cluster.Floor && wait.For(ctx, searchInterval) {
		if !f.hasOldData() {
			continue
		}
		if err := f.OlderPeers.check(ctx, new(f.Peers.Topology())); err != nil {
			return err
		}
	}
	return nil
}

// prepare checks that the leader may propose raise. Unless raise only bootstraps the cluster, it also tells the
// operator: in the log, and through an incident, which a raise causes if it has an author.
func (f *Floor) prepare(ctx context.Context, raise *cluster.Change) error {
	topology := f.Peers.Topology()
	switch {
	case f.hasOldData():
		if err := f.OlderPeers.check(ctx, &topology); err != nil {
			return err
		}
	case !topology.HasID() || topology.Level >= raise.Level:
		return nil
	}

	raise.By = string(f.OlderPeers.Flags.Self)
	// This precedes the proposal, so that the list is not lost if the leader crashes right after the raise.
	if f.logged != raise.Level {
		f.logged = raise.Level
		f.logRaise(raise.Level)
	}
	return nil
}

// logRaise logs that the cluster is about to be raised to the level to, and which events then stop selling earlier.
func (f *Floor) logRaise(to cluster.Level) {
	now := f.Now()
	var from cluster.Level
	var closings []fsm.EarlierClosing
	var past []dems.EventKey
	f.State.View(func(machine *fsm.Machine) {
		from = machine.Level()
		closings = machine.EarlierClosings(to, now)
		past = machine.ClosedAsOver(to, now)
	})

	message := "raising the feature level to the lowest that this version serves"
	if to > cluster.Floor {
		message = "raising the feature level, because every server has supported the new one for seven days"
	}
	f.Logger.Info(message, "from", from, "to", to)
	for _, event := range past {
		f.Logger.Info("the raise closes the sales of an event that is over", "event", event.String())
	}
	for _, c := range closings {
		f.Logger.Warn("the raise closes the sales of an event earlier; if its new end is wrong, correct its --end-date "+
			"with demsctl event add",
			"event", c.Event.String(), "title", c.Title, "newLocalEnd", c.LocalEnd.Format("2006-01-02 15:04"),
			"closes", c.After, "was", c.Before, "closesNow", !now.Before(c.After))
	}
}
