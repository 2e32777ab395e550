package offline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"dems/cluster"
	"dems/node/internal/bugs"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// Obstacle is the error of Recover when a bug or damage prevents it from using the whole Raft log. The state before
// the entry concerned may still be recoverable.
type Obstacle struct {
	Before   uint64   // the index to pass to Recover; 0 if no index would help
	Cause    string   // the explanation for the operator
	IsBreach bool     // the entry did not fail, but left a state that violates an invariant
	MayRecur bool     // the entry failed in background work, which a later entry may trigger again
	LeftOut  []string // describes the writes from Before on, which that would leave out
	IsDamage bool     // the cause is a damaged file that has lost the entry, and not a bug

	IsHang       bool // the entry took too long, because of a bug or a slow machine
	IsUnanswered bool // the directory proves that its node returned no result for any entry from Before on
}

func (o *Obstacle) Error() string { return o.Cause }

// errEnough stops ReadEntries at the first entry that is to be left out.
var errEnough = errors.New("enough entries")

func ignoreEnough(err error) error {
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// entrySource is a data directory or a log archive.
type entrySource interface {
	ReadEntries(ctx context.Context, apply func(*raft.Log) error) error
}

// formerFailures is what a node has recorded about its attempts to execute the entries.
type formerFailures struct {
	known     bugs.Failure // the last failure with this binary
	undecided uint64       // an entry whose trial the node had not finished, so its peers may have refused a command
	executed  uint64       // the last entry that the node is known to have executed
}

func failuresIn(dir string) formerFailures {
	f := formerFailures{known: bugs.FailureIn(dir), undecided: bugs.UndecidedIn(dir), executed: storage.LastExecuted(dir)}
	if f.undecided <= f.executed { // the node has got past that entry since, so the record is outdated
		f.undecided = 0
	}
	return f
}

// replay applies the log entries whose index is less than before. If one panics, hangs or fails, the error is an
// *Obstacle. After a hang, the goroutine that executes the entry is left running.
func (r *recovery) replay(ctx context.Context, source entrySource, former formerFailures, before uint64) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)

	obstacle := func(failure bugs.Failure) *Obstacle {
		return &Obstacle{
			Before: failure.Index, Cause: failure.String(), MayRecur: failure.IsOutsideCommand(),
			IsHang: failure.Cause == bugs.Hangs, IsUnanswered: former.isUnanswered(failure.Index),
		}
	}
	watch := bugs.NewWatch(slog.Default())
	execution := watch.Execute(func(failure bugs.Failure) { end(obstacle(failure)) })
	watching.Go(func() { watch.Run(ctx) })

	// An entry that the node has executed is known to finish, but this machine may be slower. It therefore gets the
	// longer time limit of an entry that has already hung bugs.Chances times.
	hangsBefore := func(entry *raft.Log) int {
		if entry.Index <= former.executed {
			return bugs.Chances
		}
		return 0
	}

	apply := func(entry *raft.Log) error {
		switch {
		case entry.Index >= before:
			return errEnough
		// A fatal error of the runtime cannot be caught, so an entry that keeps causing one is not tried again.
		case entry.Index == former.known.Index && former.known.Cause == bugs.Crashes && former.known.IsFinal():
			return obstacle(former.known)
		}

		execution.Begin(entry.Index, hangsBefore(entry))
		err := execution.Run(r.machine, func() error { return r.apply(entry) })
		if _, isNoted := r.refusals.Of(entry); err == nil && entry.Index == former.undecided && !isNoted {
			return &Obstacle{Before: entry.Index, Cause: fmt.Sprintf("a command in entry %d may have been rejected, "+
				"so first try the directories of any other nodes; to execute it anyway, move %s out of the directory",
				entry.Index, bugs.RecordFile)}
		}
		if err == nil || errors.Is(err, cluster.ErrNewer) {
			return err
		}

		failed := obstacle(execution.Failure(err))
		if !bugs.IsFailure(err) {
			failed.Cause += ": " + err.Error()
		}
		return failed
	}

	done := make(chan error, 1)
	go func() { done <- source.ReadEntries(ctx, apply) }()
	select {
	case err := <-done:
		return ignoreEnough(err)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// isUnanswered reports whether the records prove that the node has not voted on any entry from index on. Without
// that proof, the operator has to assume that those entries were acknowledged.
func (f formerFailures) isUnanswered(index uint64) bool {
	return f.known.IsUnvoted && f.known.Index <= index && f.executed < f.known.Index
}

// locateBreach is called when the state at index broken has breach, a violated invariant. It searches for an earlier
// index at which the state is valid, and returns an *Obstacle that tells the operator to recover up to there. It
// bisects the log, because each check visits the whole state.
func locateBreach(ctx context.Context, dir string, folder *storage.Stopped, broken uint64, breach error) error {
	isSound := func(index uint64) (bool, error) {
		r, err := rebuild(ctx, dir, folder, index+1)
		if err != nil {
			return false, err
		}
		r.close()
		return r.breach == nil, nil
	}

	// Go back through the snapshots, and finally to the empty state, until one is valid.
	sound := uint64(0)
	for found := false; !found; {
		var exists bool
		if sound, exists = folder.BeginBefore(broken); !exists {
			return &Obstacle{Cause: fmt.Sprintf("%v; the directory has no valid state before that", breach), IsBreach: true}
		}

		var err error
		if found, err = isSound(sound); err != nil {
			return err
		}
		if !found {
			broken = sound
		}
	}

	sound, err := bisect(sound, broken, isSound)
	if err != nil {
		return err
	}

	// If the log no longer has the entries that follow that snapshot, the search has only checked the snapshot itself
	// again and again, and no later state can be built.
	if begin, _ := folder.BeginBefore(sound + 1); !folder.Continues() {
		sound = begin
	}
	return breachObstacle(breach, sound)
}

// bisect returns an index from sound to broken-1 at which the state is valid, and after which it is not.
func bisect(sound, broken uint64, isSound func(index uint64) (bool, error)) (uint64, error) {
	for broken-sound > 1 {
		middle := sound + (broken-sound)/2
		switch found, err := isSound(middle); {
		case err != nil:
			return 0, err
		case found:
			sound = middle
		default:
			broken = middle
		}
	}
	return sound, nil
}

func breachObstacle(breach error, sound uint64) *Obstacle {
	cause := fmt.Sprintf("%v; the last valid index is %d", breach, sound)
	return &Obstacle{Before: sound + 1, Cause: cause, IsBreach: true}
}
