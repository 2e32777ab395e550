package offline

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/node/internal/bugs"
	"dems/node/internal/refusals"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// acknowledgedNote follows a list of entries that were left out.
const acknowledgedNote = "assume that the entries that were left out were acknowledged, and tell those customers"

// Recovered describes a backup that Recover has written.
type Recovered struct {
	Head             backup.Head
	LastOperation    time.Time // the latest time of any operation in the Raft log; zero if there was none
	Events, Bookings int
	Notes            []string      // for the operator: what was rebuilt or left out, and which file it concerns
	Level            cluster.Level // the feature level that a cluster restored from the backup will have
}

// Recover writes a backup of dir, the data directory of a stopped node. The state in the backup results from the newest
// Raft snapshot and the log entries after it. No majority has confirmed that state: later operations may be missing,
// and the last ones may never have been acknowledged.
//
// If before is not 0, Recover leaves out the entries from that index on, but lists their revocations and erasures in
// the backup. It describes those entries in Recovered.Notes, and also each of the following problems, which it works around:
//
//   - City logs and history segments that are missing or damaged are left out.
//   - If a bug has oversold an event or a category, its capacity is raised.
//   - Damage to other files is tolerated if no log entry is lost.
//   - If the Raft log is intact, but older than the other files, the entries that it lacks are left out.
//
// For any other bug, and for damage that has destroyed log entries, the error is an *Obstacle. The error wraps
// storage.ErrInUse if the node is running, and storage.ErrNoData if the directory is empty.
//
// Recover changes nothing in dir, and checks the state before it writes anything. It needs enough memory for the whole
// state. It leaves a goroutine behind only if applying an entry hangs.
func Recover(ctx context.Context, dir string, before uint64, to io.Writer) (Recovered, error) {
	return recoverDirectory(ctx, Request{DataDir: dir}, before, to)
}

// recoverDirectory is Recover with the options of request. before replaces request.Before.
func recoverDirectory(ctx context.Context, request Request, before uint64, to io.Writer) (Recovered, error) {
	dir := request.DataDir
	if storage.IsLegacy(dir) && before != 0 {
		return Recovered{}, legacyCutError(dir)
	}
	if storage.IsLegacy(dir) {
		return recoverLegacy(ctx, dir, to)
	}

	var sequel fsm.Sequel
	var doubts []string
	if before != 0 && !request.ForgetsLater {
		sequel, doubts = sequelIn(ctx, dir)
		sequel.IsSameLog = true
	}

	folder, err := storage.OpenStopped(ctx, dir)
	if err != nil {
		return Recovered{}, err
	}
	defer folder.Close() // only read

	r, err := rebuildDespiteDamage(ctx, dir, folder, cmp.Or(before, math.MaxUint64))
	if err == nil && r.breach != nil {
		r.close()
		broken := r.machine.Index()
		r.machine = nil // locateBreach builds other states, and two may not fit into memory
		err = locateBreach(ctx, dir, folder, broken, r.breach)
	}
	if obstacle, found := errors.AsType[*Obstacle](err); found && obstacle.Before != 0 {
		if obstacle.LeftOut, err = describeLeftOut(ctx, folder, obstacle.Before); err == nil {
			obstacle.LeftOut = append(obstacle.LeftOut, describeLoss(dir, folder.Loss())...)
			err = obstacle
		}
	}
	if err != nil {
		return Recovered{}, err
	}
	defer r.close()

	notes := slices.Concat(folder.Notes, r.raised, doubts)
	if r.former.check() != nil {
		notes = append(notes, "this state was broken by a different binary, so acknowledged orders may be missing, "+
			"and tickets may have different codes: recover with that binary instead, if you still have it")
	}
	if before != 0 {
		if r.machine.Index() == 0 {
			return Recovered{}, fmt.Errorf("data directory %s %w before entry %d", dir, storage.ErrNoData, before)
		}
		lines, err := describeLeftOut(ctx, folder, r.machine.Index()+1)
		if err != nil {
			return Recovered{}, err
		}
		for _, line := range lines {
			notes = append(notes, "left out: "+line)
		}
		switch {
		case len(lines) == 0:
		case failuresIn(dir).isUnanswered(r.machine.Index() + 1):
			notes = append(notes, "this node returned no result for the entries that were left out, but other nodes "+
				"may have acknowledged them")
		default:
			notes = append(notes, acknowledgedNote)
		}
	}
	if loss := folder.Loss(); loss != nil {
		notes = append(notes, loss.Finding)
		for _, line := range describeLoss(dir, loss) {
			notes = append(notes, "lost: "+line)
		}
		notes = append(notes, "if you have a backup with a higher sequence number, or another node's data directory, "+
			"use that instead")
	}
	if request.KeepsSending {
		r.machine.HandOverOutbox()
	}
	r.later = r.machine.Missed(&sequel)
	return r.finish(ctx, r.machine.Snapshot(), notes, to)
}

func legacyCutError(dir string) error {
	return fmt.Errorf("data directory %s has a format that does not allow entries to be left out", dir)
}

// rebuild recreates the state just before the entry at index before, from a snapshot and the log. If a bug has oversold
// an event, it raises the capacity to match. It then checks the invariants, and leaves any violation in the breach
// field of the result, which the caller must close.
func rebuild(ctx context.Context, dir string, folder *storage.Stopped, before uint64) (*recovery, error) {
	if _, exists := folder.BeginBefore(before); !exists {
		return nil, fmt.Errorf("data directory %s %w before entry %d any more", dir, storage.ErrNoData, before)
	}

	notes, err := refusals.DecodeNotes(folder.Refusals())
	if err == nil && folder.IsLogDamaged() {
		notes, err = notes.OrNewerCopy(bugs.RefusalsIn(dir))
	}
	if err != nil {
		return nil, err
	}

	r := &recovery{dir: dir, refusals: notes, machine: fsm.New(folder.Cities), segments: segmentFiles{dir: dir}}
	err = folder.ReadSnapshot(func(state io.Reader) (uint64, error) { return r.restore(&interruptible{ctx, state}) })
	if err == nil {
		r.former = formerRunIn(dir, r.machine.Index())
		err = r.openLogs(ctx)
	}
	if err == nil {
		err = r.replay(ctx, folder, failuresIn(dir), before)
	}
	if err != nil {
		r.close()
		return nil, err
	}

	r.settle()
	return r, nil
}

// settle ends a replay. It sets r.raised and r.breach.
func (r *recovery) settle() {
	r.raised = r.machine.RaiseOversold()
	r.breach = r.machine.CheckInvariants()
}

func describeState(state *fsm.Snapshot, notes []string) Recovered {
	recovered := Recovered{Head: backup.HeadOf(state), Notes: notes, Level: state.Level()}
	recovered.Events, recovered.Bookings = state.Counts()
	if state.Clock() > 0 {
		recovered.LastOperation = time.UnixMilli(int64(state.Clock())).UTC()
	}
	return recovered
}

// finish writes the backup of state, and returns its description. That includes notes, and additional notes on missing
// or damaged history.
func (r *recovery) finish(ctx context.Context, state *fsm.Snapshot, notes []string, to io.Writer) (Recovered, error) {
	recovered := describeState(state, notes)
	recovered.Head.Later = r.later
	recovered.Head.Parts = recovered.Head.Parts || !r.later.IsEmpty()
	history := backup.HistoryOf(state)
	for _, file := range r.logs {
		isDropped := slices.ContainsFunc(history.Level1, func(l cluster.Level1Log) bool {
			return l.City == file.city && l.Gone
		})
		if note := file.difference(); note != "" && !isDropped {
			recovered.Notes = append(recovered.Notes, note)
		}
		// Only the backup format with parts can omit a city's records.
		recovered.Head.Parts = recovered.Head.Parts || file.lost != nil
	}

	err := writeBackup(&recovered.Head, state, to, func(w *backup.Writer) error {
		notes, err := r.writeHistory(ctx, w, &recovered.Head, history)
		recovered.Notes = append(recovered.Notes, notes...)
		return err
	})
	if err != nil {
		return Recovered{}, err
	}
	return recovered, nil
}

// recovery holds a state and its history while they are rebuilt from a data directory or a log archive.
type recovery struct {
	dir      string // "" for a log archive
	machine  *fsm.Machine
	refusals refusals.Notes // the commands that the replay has to skip
	logs     []*recordFile  // the city logs of feature level 1, in the order of the cities
	segments segmentFiles
	raised   []string      // notes on the capacities that were raised because they were oversold
	breach   error         // an invariant that is violated even after that, or nil
	former   *formerRun    // nil unless another binary has recorded a breach
	later    fsm.CarryOver // for the header of the backup
}

// openLogs opens the level-1 city logs, except those that the state marks as trimmed or lost.
func (r *recovery) openLogs(ctx context.Context) error {
	for _, log := range backup.HistoryOf(r.machine).Level1 {
		if log.Gone {
			continue
		}

		file, err := openRecordFile(ctx, r.dir, fsm.CityLog{City: log.City, Records: log.Records, Chain: log.Chain})
		if err != nil {
			return err
		}
		r.logs = append(r.logs, file)
	}
	return nil
}

// logOf returns the level-1 log of city, which openLogs must have opened.
func (r *recovery) logOf(city dems.City) *recordFile {
	return r.logs[slices.IndexFunc(r.logs, func(file *recordFile) bool { return file.city == city })]
}

func (r *recovery) close() {
	for _, file := range r.logs {
		file.close()
	}
}

// restore loads the state from snapshot, and returns its index. It accepts a state that violates an invariant, because
// later entries may remove the violation.
func (r *recovery) restore(snapshot io.Reader) (index uint64, err error) {
	machine, _, err := fsm.Salvage(bufio.NewReader(snapshot), r.machine.Cities())
	if err != nil {
		return 0, err
	}
	r.machine = machine
	return machine.Index(), nil
}

// apply applies entry to the state, and collects the records and segments that it adds to the history.
func (r *recovery) apply(entry *raft.Log) error {
	applied, err := r.refusals.Apply(r.machine, entry)
	if err != nil {
		return err
	}

	for _, record := range applied.Records {
		r.logOf(record.City).add(record.Line)
	}
	r.segments.add(applied.Sealed)
	r.former.compare(entry.Index, &applied)
	return nil
}

// writeBackup writes a backup of state. writeHistory adds what follows the state.
func writeBackup(head *backup.Head, state *fsm.Snapshot, to io.Writer, writeHistory func(*backup.Writer) error) error {
	buffered := bufio.NewWriterSize(to, recordBuffer)
	w, err := backup.NewWriter(buffered, *head)
	if err != nil {
		return err
	}
	if _, err := state.WriteTo(w.State()); err != nil {
		return err
	}
	if err := writeHistory(w); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return buffered.Flush()
}

// writeHistory writes history from the files of the data directory. It returns notes on the segments that were missing
// or damaged.
func (r *recovery) writeHistory(ctx context.Context, w *backup.Writer, head *backup.Head,
	history cluster.History) (notes []string, err error) {
	for _, log := range backup.Level1Logs(&history) {
		switch file := r.logOf(log.City); {
		case !head.Parts:
			err = file.writeTo(ctx, w)
		case file.lost == nil:
			err = w.Level1(log, file.records(ctx))
		}
		if err != nil {
			return nil, err
		}
	}

	return r.segments.writeTo(ctx, w, history.Sealed)
}
