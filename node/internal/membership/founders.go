package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/condition"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/quorum"
)

// foundersTimeout is how long a proposal waits for the founders before it is refused.
const foundersTimeout = time.Second

// Founders follows a new or restored cluster until all its founders have registered and it has its level. Its
// methods are safe for concurrent use.
type Founders struct {
	Flags  directory.Flags
	Backup cluster.BackupID // that the cluster was restored from
	Logger *slog.Logger
	Phase  *lifecycle.Phase
	Raft   *lifecycle.Raft
	State  interface {
		View(look func(*fsm.Machine))
		Wait(ctx context.Context, index uint64) error
	}

	founded atomic.Bool
}

// Await returns nil once an entry of a kind may be ordered. Entries from front ends wait
// until all founders have registered and the cluster has its level.
func (f *Founders) Await(ctx context.Context, kind cluster.EntryKind) error {
	isFromFrontEnd := kind == cluster.BatchEntry || kind == cluster.RegisterFrontEndEntry ||
		kind == cluster.RevocationEntry
	if !isFromFrontEnd || f.founded.Load() {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, foundersTimeout)
	defer cancel()
	for {
		index, awaited, level := f.missing()
		if len(awaited) == 0 && level == 0 {
			f.founded.Store(true)
			return nil
		}

		if f.State.Wait(ctx, index+1) != nil {
			return cluster.NewReplicaError(cluster.NotApplied,
				fmt.Errorf("the cluster is bootstrapping and is waiting for the nodes %v to register", awaited))
		}
	}
}

// missing returns the index of the state, the founders that have not registered in it, and the
// level that is still to be ordered, 0 if none.
func (f *Founders) missing() (index uint64, awaited []cluster.NodeID, level cluster.Level) {
	f.State.View(func(machine *fsm.Machine) {
		index = machine.Index()
		members, registry := machine.Members(), machine.Registry()
		switch {
		case len(members) == 0 || index <= f.Backup.Index: // before the first configuration
			awaited = f.Flags.Founders()
		case !machine.Topology().HasID():
			awaited, level = quorum.AwaitedFounders(members, &registry), machine.FoundingLevel()
		}
	})
	return index, awaited, level
}

// Finish has the first leader of a new or restored cluster order its level and its ID, once
// all founders have registered. It returns when that is done or not needed, or ctx ends.
func (f *Founders) Finish(ctx context.Context, order func(context.Context, cluster.Change) error) {
	var failure condition.Condition
	for ctx.Err() == nil {
		index, awaited, level := f.missing()
		if len(awaited) == 0 && level == 0 {
			failure.Clear(f.Logger, "the new cluster's feature level is set")
			return
		}

		attempt, cancel := context.WithTimeout(ctx, f.Raft.Member().Patience(contactInterval))
		if len(awaited) == 0 && f.Raft.Member().IsLeader() && f.Phase.Ready.Load() {
			if err := order(attempt, cluster.Change{Kind: cluster.Raise, Level: level}); err != nil {
				failure.Report(f.Logger, slog.LevelInfo, "the new cluster's feature level could not be set yet", "error", err)
				<-attempt.Done()
			}
		}
		_ = f.State.Wait(attempt, index+1) // the timeout covers a change of the leader
		cancel()
	}
}

// AwaitsSelf reports whether this node is ready, and a founder that has yet to register. If it
// died now, the others would take no write.
func (f *Founders) AwaitsSelf() bool {
	if f.founded.Load() || !f.Phase.Ready.Load() {
		return false
	}

	_, awaited, _ := f.missing()
	return slices.Contains(awaited, f.Flags.Self)
}
