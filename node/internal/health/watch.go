package health

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/wait"
	"dems/node/citylog"
	"dems/node/internal/lifecycle"
	"dems/node/internal/resources"
	"dems/node/internal/rollback"
	"dems/quorum"
)

// startGrace is how long after its start a node may lack peers or a leader without reporting a problem.
const startGrace = 3 * time.Second

// Watch collects the problems of a node from its components, and logs them. Its methods are safe for concurrent use.
type Watch struct {
	Self     cluster.Incarnation
	Logger   *slog.Logger
	Phase    *lifecycle.Phase
	Raft     *lifecycle.Raft
	Shortage *resources.Shortage

	Peers interface{ All() []cluster.NodeID }
	State interface {
		Applied() uint64
		Configuration() quorum.Configuration
	}
	Archive interface {
		Problems() []cluster.Problem
		HindersSnapshots() bool
	}

	// Heard returns the last status of each peer, and the peers that are silent.
	Heard            func() (statuses map[cluster.NodeID]cluster.NodeStatus, silent []cluster.NodeID)
	KnowsNothing     func() bool // see Reporter.KnowsNothing
	IsAwaitedFounder func() bool // a new cluster is waiting for this node to register
	Certificate      func() []cluster.Problem
	Bugs             func() []cluster.Problem
	SnapshotFailure  func() error
	WrongClock       func() *cluster.Problem // nil if the node's clock is right
	TwoClusters      func() *cluster.Problem // nil if no second cluster is known
	CrashLoop        func() *cluster.Problem // nil if no front end keeps restarting
	Contradiction    func() *rollback.Note   // nil unless peers contradict entries that this node has committed
	RolledBack       func() []string         // directories of earlier incarnations with entries that the cluster has lost
	IsLogDeleted     func() bool
	IsReplaceable    func() bool // enough other nodes are intact to replace this one after its log was deleted
	CannotRestart    func() []cluster.Problem
	BulletinProblems func() []cluster.Problem // what the front ends' bulletins reveal
	Erasure          func() []cluster.Problem // erased contacts that remain on the disk
	CannotJoin       func() *cluster.Problem  // nil unless the second node of the cluster is faulty

	observed atomic.Pointer[[]cluster.Problem] // the last result of observe
}

// Health implements cluster.HealthReporter.
func (w *Watch) Health(context.Context) (cluster.Health, error) {
	if err := w.Phase.Gone(); err != nil {
		return cluster.Health{}, err
	}

	problems := w.localProblems()
	if !w.KnowsNothing() && w.IsAwaitedFounder() {
		problems = append(problems, cluster.Problemf(cluster.Waiting, "It has not registered in the new cluster yet."))
	}
	if second := w.CannotJoin(); second != nil { // not among the local problems, because package repair logs it
		problems = append(problems, *second)
	}

	_, silent := w.Heard()
	return cluster.Health{Problems: problems, Silent: silent}, nil
}

// localProblems returns the problems that only this node can detect. Other servers derive the rest from its status, as
// observe does.
func (w *Watch) localProblems() []cluster.Problem {
	problems := slices.Concat(w.deletionProblems(), w.Certificate(), w.CannotRestart(), w.BulletinProblems())
	add := func(code cluster.ProblemCode, format string, arguments ...any) {
		problems = append(problems, cluster.Problemf(code, format, arguments...))
	}

	if write := w.Raft.Member().SlowDisk(); write > 0 {
		add(cluster.SlowDisk, "Its disk is slow: a write to the Raft log takes %v. That delays every booking and "+
			"election that needs this node. Check the disk that holds its data directory.", write.Round(time.Millisecond))
	}

	if wrong := w.WrongClock(); wrong != nil {
		problems = append(problems, *wrong)
	}
	problems = append(problems, w.Shortage.Warnings()...)
	if split := w.TwoClusters(); split != nil {
		problems = append(problems, *split)
	}
	if loop := w.CrashLoop(); loop != nil {
		problems = append(problems, *loop)
	}
	problems = append(problems, w.Bugs()...)
	problems = append(problems, w.rollbackProblems()...)
	problems = append(problems, w.Archive.Problems()...)
	problems = append(problems, w.Erasure()...)

	// A failure is remembered until the next snapshot, which may be a while away. If the cause was a gap in the city
	// logs, it is not reported once that gap has been repaired or the feature level raised.
	failure := w.SnapshotFailure()
	isHindered := w.Archive.HindersSnapshots()
	_, isBreach := errors.AsType[*fsm.Breach](failure) // a violated invariant is reported as a separate problem
	if failure != nil && !isBreach && (isHindered || !errors.Is(failure, citylog.ErrGap)) {
		add(cluster.SnapshotsFailing, "Its last Raft snapshot failed, so its Raft log keeps growing. See the node's log for the cause.")
	}
	return problems
}

// Problems returns all problems of this node: the local ones, and those that Run has last observed.
func (w *Watch) Problems() cluster.Problems {
	var observed []cluster.Problem
	if last := w.observed.Load(); last != nil {
		observed = *last
	}
	return cluster.NewProblems(slices.Concat(observed, w.localProblems())...)
}

// Run periodically checks this node's problems and logs them, until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	var progress quorum.Progress
	log := problemLog{logger: w.Logger}

	started := time.Now()
	for wait.For(ctx, resources.Interval) {
		observed := w.observe(&progress)
		if time.Since(started) >= startGrace {
			w.observed.Store(&observed)
		}

		log.note(w.Problems().All())
	}
}

// observe returns the problems that a front end would derive from the statuses of this node and its peers, such as
// having no leader or falling behind. It uses the statuses that package repair polls anyway. It never waits for the
// state machine, which may be the part that hangs.
func (w *Watch) observe(progress *quorum.Progress) []cluster.Problem {
	configuration := w.State.Configuration()
	peers := []quorum.Peer{{ID: w.Self.Node, Polled: true, Answers: true, Status: cluster.NodeStatus{
		Incarnation: w.Self.Number, Fresh: w.KnowsNothing(), Ready: w.Phase.Ready.Load(),
		Leader: w.Raft.Member().Leader(), Term: w.Raft.Member().Term(), Applied: w.State.Applied(),
		Short: w.Shortage.Last(), Members: configuration.Members,
	}}}

	// This node is measured against the index that a majority has applied. The outdated index of a silent peer would
	// hold that index down. If this node were cut off from a working leader, it would then not notice that it is
	// falling behind. A silent peer is therefore assumed to have applied as much as the most advanced peer.
	statuses, silent := w.Heard()
	var furthest uint64
	for _, status := range statuses {
		furthest = max(furthest, status.Applied)
	}
	for _, id := range w.Peers.All() {
		peer := quorum.Peer{ID: id, Polled: true, Answers: !slices.Contains(silent, id), Status: statuses[id]}
		if !peer.Answers {
			peer.Status.Applied = furthest
		}
		peers = append(peers, peer)
	}

	now := time.Now()
	progress.Observe(&configuration, peers, now)
	return progress.Problems(&configuration, peers, &peers[0], now)
}

// noteGrace is how long a contradiction of this node's log may last before it is reported. Within that time, usually
// either this node is replaced, or the leader that contradicted it is.
const noteGrace = 5 * time.Second

// rollbackProblems returns the problem RolledBack if this node has committed entries that its peers have lost. They can
// be in its current data, or in that of an earlier incarnation.
func (w *Watch) rollbackProblems() (problems []cluster.Problem) {
	const cause = "The data directories of other nodes were rolled back to an earlier moment"

	if note := w.Contradiction(); note != nil && time.Since(note.Found) >= noteGrace {
		problems = append(problems, cluster.Problemf(cluster.RolledBack, "%s, and contradict entries that this node "+
			"has committed. Keep its data directory: it may be the only copy of acknowledged operations, and demsd "+
			"recover can read them. Start the other nodes with their current directories. Or make this node rejoin them, "+
			"which keeps its data in replaced/, with: demsctl cluster replace %s", cause, w.Self.Node))
	}

	if kept := w.RolledBack(); len(kept) > 0 {
		folders := strings.Join(kept, "/, ") + "/"
		command := fmt.Sprintf("demsd recover --data-dir DATA-DIR/%s --to FILE", kept[0])
		problems = append(problems, cluster.Problemf(cluster.RolledBack, "%s, so the cluster has lost acknowledged "+
			"operations. This node keeps them in %s. Save them with %s, then move %s out of its data directory.",
			cause, folders, command, folders))
	}
	return problems
}
