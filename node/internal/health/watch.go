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

// startGrace is how long a node that has started may wait for peers and a leader without a warning.
const startGrace = 3 * time.Second

// Watch follows the problems of a node. Its methods are safe for concurrent use.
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
	KnowsNothing     func() bool // of a cluster
	IsAwaitedFounder func() bool
	Certificate      func() []cluster.Problem
	Bugs             func() []cluster.Problem
	SnapshotFailure  func() error
	WrongClock       func() *cluster.Problem // nil if it is right
	TwoClusters      func() *cluster.Problem // nil if no second one is known
	CrashLoop        func() *cluster.Problem // nil if no front end is in one
	Contradiction    func() *rollback.Note   // of entries that this node has committed; nil if there is none
	RolledBack       func() []string         // the folders of former data with entries that the cluster has lost
	IsLogDeleted     func() bool
	IsReplaceable    func() bool // although its log was deleted
	CannotRestart    func() []cluster.Problem

	observed atomic.Pointer[[]cluster.Problem] // what Run has found last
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

	_, silent := w.Heard()
	return cluster.Health{Problems: problems, Silent: silent}, nil
}

// localProblems returns the problems that no other server can see in this node's status.
func (w *Watch) localProblems() []cluster.Problem {
	problems := slices.Concat(w.deletionProblems(), w.Certificate(), w.CannotRestart())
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

	// Raft tries again only after a while, but a gap hinders no snapshot once it is closed or the level raised.
	failure := w.SnapshotFailure()
	isHindered := w.Archive.HindersSnapshots()
	_, isBreach := errors.AsType[*fsm.Breach](failure) // which is a problem of its own
	if failure != nil && !isBreach && (isHindered || !errors.Is(failure, citylog.ErrGap)) {
		add(cluster.SnapshotsFailing, "Its last Raft snapshot failed, so its Raft log keeps growing. See the node's log for the cause.")
	}
	return problems
}

// Problems returns all problems that this node knows of itself.
func (w *Watch) Problems() cluster.Problems {
	var observed []cluster.Problem
	if last := w.observed.Load(); last != nil {
		observed = *last
	}
	return cluster.NewProblems(slices.Concat(observed, w.localProblems())...)
}

// Run follows this node's problems, and logs them, until ctx ends.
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

// observe judges this node as a front end does, by the statuses that the replica manager asks for
// anyway. It does not wait for the state machine, which may be the part that hangs.
func (w *Watch) observe(progress *quorum.Progress) []cluster.Problem {
	configuration := w.State.Configuration()
	peers := []quorum.Peer{{ID: w.Self.Node, Polled: true, Answers: true, Status: cluster.NodeStatus{
		Incarnation: w.Self.Number, Fresh: w.KnowsNothing(), Ready: w.Phase.Ready.Load(),
		Leader: w.Raft.Member().Leader(), Term: w.Raft.Member().Term(), Applied: w.State.Applied(),
		Short: w.Shortage.Last(), Members: configuration.Members,
	}}}

	// A silent peer is taken to be as far as any other. It may be the leader, from which this node is cut off.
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

// noteGrace is how long a note about the node's present data shows no problem. Within it the node is
// mostly replaced, or the leader that has contradicted it.
const noteGrace = 5 * time.Second

// rollbackProblems returns the problem of a node that has committed entries which its peers have lost.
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
