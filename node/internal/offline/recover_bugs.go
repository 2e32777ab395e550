package offline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"dems/cluster"
	"dems/node/internal/bugs"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// maxListed is how many omitted commands describeLeftOut lists individually. It only counts the rest.
const maxListed = 50

// Obstacle is the error for an entry that a recovery cannot get past. It has the same fields as node.Obstacle, which
// documents them.
type Obstacle struct {
	Before   uint64
	Cause    string
	IsBreach bool
	MayRecur bool
	LeftOut  []string
	IsDamage bool

	IsHang       bool
	IsUnanswered bool
}

func (o *Obstacle) Error() string { return o.Cause }

// errEnough stops ReadEntries at the first entry that is to be left out.
var errEnough = errors.New("enough entries")

// replay applies the log entries whose index is less than before. If one panics, hangs or fails, the error is an
// *Obstacle. After a hang, the goroutine that executes the entry is left running.
func (r *recovery) replay(ctx context.Context, folder *storage.Stopped, before uint64) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)

	obstacle := func(failure bugs.Failure) *Obstacle {
		return &Obstacle{
			Before: failure.Index, Cause: failure.String(), MayRecur: failure.IsOutsideCommand(),
			IsHang: failure.Cause == bugs.Hangs, IsUnanswered: isUnanswered(r.dir, failure.Index),
		}
	}
	watch := bugs.NewWatch(slog.Default())
	execution := watch.Execute(func(failure bugs.Failure) { end(obstacle(failure)) })
	watching.Go(func() { watch.Run(ctx) })

	// known is the last failure that this binary has recorded in the directory. undecided is an entry whose trial the
	// node had not finished, so its peers may have refused one of the commands.
	known, undecided, executed := bugs.FailureIn(r.dir), bugs.UndecidedIn(r.dir), storage.LastExecuted(r.dir)
	if undecided <= executed { // the node has got past that entry since, so the record is outdated
		undecided = 0
	}

	// An entry that the node has executed is known to finish, but this machine may be slower. It therefore gets the
	// longer time limit of an entry that has already hung bugs.Chances times.
	hangsBefore := func(entry *raft.Log) int {
		if entry.Index <= executed {
			return bugs.Chances
		}
		return 0
	}

	apply := func(entry *raft.Log) error {
		switch {
		case entry.Index >= before:
			return errEnough
		// A fatal error of the runtime cannot be caught, so an entry that keeps causing one is not tried again.
		case entry.Index == known.Index && known.Cause == bugs.Crashes && known.IsFinal():
			return obstacle(known)
		}

		execution.Begin(entry.Index, hangsBefore(entry))
		err := execution.Run(r.machine, func() error { return r.apply(entry) })
		if _, isNoted := r.refusals.Of(entry); err == nil && entry.Index == undecided && !isNoted {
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
	go func() { done <- folder.ReadEntries(ctx, apply) }()
	select {
	case err := <-done:
		if errors.Is(err, errEnough) {
			return nil
		}
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// isUnanswered reports whether the files in dir prove that the node has not voted on any entry from index on. Without
// that proof, the operator has to assume that those entries were acknowledged.
func isUnanswered(dir string, index uint64) bool {
	known := bugs.FailureIn(dir)
	return known.IsUnvoted && known.Index <= index && storage.LastExecuted(dir) < known.Index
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

	for broken-sound > 1 {
		middle := sound + (broken-sound)/2
		switch found, err := isSound(middle); {
		case err != nil:
			return err
		case found:
			sound = middle
		default:
			broken = middle
		}
	}

	// If the log no longer has the entries that follow that snapshot, the search has only checked the snapshot itself
	// again and again, and no later state can be built.
	if begin, _ := folder.BeginBefore(broken); !folder.Continues() {
		sound = begin
	}
	cause := fmt.Sprintf("%v; the last valid index is %d", breach, sound)
	return &Obstacle{Before: sound + 1, Cause: cause, IsBreach: true}
}

// describeLeftOut describes the writes in the log from index first on, as lines for the operator.
func describeLeftOut(ctx context.Context, folder *storage.Stopped, first uint64) (lines []string, err error) {
	if !folder.Continues() {
		return []string{fmt.Sprintf("everything from entry %d on; the city logs list those operations, with that seq "+
			"or a higher one", first)}, nil
	}

	unlisted := map[string]int{}
	list := func(entry *raft.Log, kind, details string) {
		if len(lines) < maxListed {
			lines = append(lines, fmt.Sprintf("entry %d: %s%s", entry.Index, kind, details))
		} else {
			unlisted[kind]++
		}
	}

	err = folder.ReadEntries(ctx, func(entry *raft.Log) error {
		if entry.Index >= first && entry.Type == raft.LogCommand {
			describeEntry(entry, list)
		}
		return nil
	})

	for _, kind := range slices.Sorted(maps.Keys(unlisted)) {
		lines = append(lines, fmt.Sprintf("%d more: %s", unlisted[kind], kind))
	}
	return lines, err
}

// describeEntry calls list for each write, revocation or change of the cluster in entry. It ignores reads, and the
// entries that servers propose for their own purposes.
func describeEntry(entry *raft.Log, list func(entry *raft.Log, kind, details string)) {
	decoded, err := cluster.DecodeEntry(entry.Data)
	switch {
	case err != nil:
		list(entry, "an entry that cannot be decoded", "")
	case decoded.Kind == cluster.RevocationEntry:
		list(entry, "a revocation", fmt.Sprintf(" of %q", decoded.Revocation.Subject))
	case decoded.Kind == cluster.ChangeEntry:
		list(entry, "a change of the cluster", "")
	}

	for i := range decoded.Batch.Commands {
		command := &decoded.Batch.Commands[i]
		if !command.Op.Mutates() {
			continue
		}

		var details strings.Builder
		fmt.Fprintf(&details, " by %s at %s", command.By, command.Time.UTC().Format(time.RFC3339))
		if command.Customer.IsCustomer() {
			fmt.Fprintf(&details, ", customer %s", command.Customer)
		}
		if command.OrderID != "" {
			fmt.Fprintf(&details, ", order %q", command.OrderID)
		}
		if command.Event.Valid() {
			fmt.Fprintf(&details, ", event %s", command.Event)
		}
		list(entry, command.Op.String(), details.String())
	}
}
