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

// foundersTimeout is how long a proposal waits for the initial nodes and the feature level before it is rejected.
const foundersTimeout = time.Second

// Founders holds back the entries of front ends until the cluster can serve them. A new or restored cluster needs two
// steps for that: all initial nodes ("founders") register, and then the leader sets the feature level and the cluster's
// ID. An existing cluster below cluster.Floor needs only the second. Its methods are safe for concurrent use.
type Founders struct {
	Flags     directory.Flags
	Backup    cluster.BackupID // the backup that the cluster was restored from; zero if none
	Logger    *slog.Logger
	Phase     *lifecycle.Phase
	Raft      *lifecycle.Raft
	Floor     *Floor
	Countdown *Countdown
	State     interface {
		View(look func(*fsm.Machine))
		Wait(ctx context.Context, index uint64) error
	}

	founded atomic.Bool // Await has seen that nothing is missing
}

// Changer is what Finish needs of a changes.Changer.
type Changer interface {
	Order(ctx context.Context, change cluster.Change) error
	SupplyOffsets(ctx context.Context, level cluster.Level)
}

// Await returns nil once an entry of the given kind may be appended to the log. Entries from front ends and time
// entries wait up to foundersTimeout for Finish, and all others pass immediately.
//
// Only the registration lets the other nodes recognise an initial node that has lost its data, and keep it from
// bootstrapping again. So the cluster must hold no client's data until all initial nodes have registered.
func (f *Founders) Await(ctx context.Context, kind cluster.EntryKind) error {
	hasToWait := kind == cluster.BatchEntry || kind == cluster.RegisterFrontEndEntry ||
		kind == cluster.RevocationEntry || kind == cluster.TimeEntry
	if !hasToWait || f.founded.Load() {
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

		if f.State.Wait(ctx, index+1) == nil {
			continue
		}
		reason := fmt.Errorf("the cluster is being raised to feature level %d", level)
		if len(awaited) > 0 {
			reason = fmt.Errorf("the cluster is bootstrapping and is waiting for the nodes %v to register", awaited)
		}
		return cluster.NewReplicaError(cluster.NotApplied, reason)
	}
}

// missing returns what the cluster still lacks in the current state, whose index is index. awaited lists the initial
// nodes that have not registered. level is the feature level that the leader has yet to set, or 0.
func (f *Founders) missing() (index uint64, awaited []cluster.NodeID, level cluster.Level) {
	f.State.View(func(machine *fsm.Machine) {
		index = machine.Index()
		members, registry := machine.Members(), machine.Registry()
		switch {
		case len(members) == 0 || index <= f.Backup.Index: // the first configuration has not been applied yet
			awaited = f.Flags.Founders()
		case !machine.Topology().HasID():
			awaited = quorum.AwaitedFounders(members, &registry)
			level = max(machine.FoundingLevel(), cluster.Floor)
		case machine.Level() < cluster.Floor:
			level = cluster.Floor
		}
	})
	return index, awaited, level
}

// Finish proposes the raises that need no operator: the node that is the leader passes each to changer. Every node runs
// Finish, because any of them may become the leader. It returns nil when the cluster has cluster.MaxLevel, or when ctx
// ends. Its only error is ErrOlderPeer.
//
// The first raise sets the cluster's feature level and ID, once all initial nodes have registered. A new cluster needs it
// because every log starts at level 1. It gets the highest level that all initial nodes allow with --level. No cluster
// gets less than cluster.Floor, and one that has an ID keeps it. A cluster that is then below cluster.MaxLevel serves
// clients, and is raised again when the Countdown is over.
func (f *Founders) Finish(ctx context.Context, changer Changer) error {
	var failure condition.Condition
	var raise cluster.Change // the last one that was needed
	for ctx.Err() == nil {
		index, awaited, level := f.missing()
		if len(awaited) == 0 && level == 0 {
			if f.Floor.Peers.Topology().Level >= raise.Level {
				failure.Clear(f.Logger, "the cluster's feature level is set")
			}
			if level = f.Countdown.awaitRaise(ctx, changer); level == 0 {
				return nil
			}
		}

		// A leader is ready only once it has replayed its log, so level is not that of an earlier state.
		isDue := len(awaited) == 0 && f.Raft.Member().IsLeader() && f.Phase.Ready.Load()
		raise = cluster.Change{Kind: cluster.Raise, Level: level}
		if isDue {
			if err := f.Floor.prepare(ctx, &raise); err != nil {
				return err
			}
		}

		attempt, cancel := context.WithTimeout(ctx, f.Raft.Member().Patience(searchInterval))
		if isDue {
			if err := changer.Order(attempt, raise); err != nil {
				failure.Report(f.Logger, severityOf(err), "the cluster's feature level could not be set yet", "error", err)
				<-attempt.Done() // pause before the next attempt
			} else {
				changer.SupplyOffsets(ctx, level) // a new cluster could not store any offsets before the raise
			}
		}
		// Wait for the next entry. The timeout is needed because this node can become the leader without applying one.
		_ = f.State.Wait(attempt, index+1)
		cancel()
	}
	return nil
}

// severityOf returns how to log err, the failure of a raise. Most pass by themselves, such as a change of leader. A
// rejection needs the operator, for example to add a member's address to --peers.
func severityOf(err error) slog.Level {
	if cluster.KindOf(err) == cluster.BadRequest {
		return slog.LevelError
	}
	return slog.LevelInfo
}

// AwaitsSelf reports whether this node is ready, but is an initial node that has not registered yet. If it crashed now,
// the other nodes would accept no writes until it returned.
func (f *Founders) AwaitsSelf() bool {
	if f.founded.Load() || !f.Phase.Ready.Load() {
		return false
	}

	_, awaited, _ := f.missing()
	return slices.Contains(awaited, f.Flags.Self)
}
