package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"runtime/debug"
	"slices"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/stored/logfile"
	"dems/node/internal/timeline"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// The functions in this file find the revocations and erasures in data that a restore discards. That data is often
// damaged, or has an entry that triggers a bug. So they take what they can get, and execute as few entries as possible.

// Replaced is what a restore has learnt from the data that it replaces. The zero value shows nothing.
type Replaced struct {
	Doubts []string // for the operator, if some revocations or erasures may be missing

	sequel  fsm.Sequel
	earlier []*fsm.Sequel // see ReadSetAside
}

// ReadReplaced reads the revocations and erasures in dir, the data directory of a stopped node, and adds revoked.
func ReadReplaced(ctx context.Context, dir string, revoked []cluster.Revocation) (replaced Replaced) {
	replaced.sequel, replaced.Doubts = sequelIn(ctx, dir)
	replaced.sequel.AddRevocations(revoked...)
	return replaced
}

// ReadSetAside returns r with the erasures in the data that earlier restores have moved aside from dir. Sales are stopped
// meanwhile, so it skips the data that a node last used before since, the time of the state that is being restored.
func (r Replaced) ReadSetAside(ctx context.Context, dir string, since time.Time) Replaced {
	if since.After(time.Now()) { // a wrong clock has dated the state, which may be of any age
		since = time.Unix(0, 0)
	}
	later := slices.DeleteFunc(storage.MovedAside(dir), func(aside string) bool { return storage.LastUsed(aside).Before(since) })
	slices.SortFunc(later, func(a, b string) int { return storage.LastUsed(b).Compare(storage.LastUsed(a)) })

	for _, aside := range later {
		sequel, doubts := sequelIn(ctx, aside)
		r.earlier = append(r.earlier, &sequel)
		r.Doubts = slices.Concat(r.Doubts, doubts)
	}
	return r
}

func (r *Replaced) isEmpty() bool {
	return r.sequel.IsEmpty() && !slices.ContainsFunc(r.earlier, func(s *fsm.Sequel) bool { return !s.IsEmpty() })
}

// missedBy returns the revocations and erasures that r shows and machine lacks.
func (r *Replaced) missedBy(machine *fsm.Machine) fsm.CarryOver {
	return machine.Missed(&r.sequel).With(machine.MissedBefore(&r.sequel, r.earlier...))
}

// DescribeCarryOver returns a line about list that begins with label, or "" if list is empty.
func DescribeCarryOver(label string, list fsm.CarryOver) string {
	if list.IsEmpty() {
		return ""
	}
	return fmt.Sprintf("%s: later revocations: %d; later erasures: %d\n", label, len(list.Revocations), len(list.Contacts))
}

// sequelIn reads the revocations and erasures in dir, the data directory of a stopped node. doubts has a note for the
// operator if some may be missing. It needs enough memory for the whole state, which it has released when it returns.
func sequelIn(ctx context.Context, dir string) (sequel fsm.Sequel, doubts []string) {
	defer debug.FreeOSMemory()
	if storage.IsLegacy(dir) { // that version had neither revocations nor contacts
		return sequel, nil
	}

	err := readSequel(ctx, dir, &sequel)
	if err != nil && !errors.Is(err, storage.ErrNoData) && !errors.Is(err, fs.ErrNotExist) {
		doubts = []string{describeDoubt(err)}
	}
	return sequel, doubts
}

func describeDoubt(cause error) string {
	return fmt.Sprintf("some later revocations and erasures may be unknown, so repeat any that are missing: %v", cause)
}

func readSequel(ctx context.Context, dir string, sequel *fsm.Sequel) error {
	folder, err := storage.OpenStopped(ctx, dir)
	if err != nil {
		return err
	}
	defer folder.Close() // only read

	sequel.Origin = folder.Origin().Index
	if topology, err := storage.StoredTopology(dir); err == nil {
		sequel.Cluster = topology.Cluster
	}
	add := func(entry *raft.Log) error {
		if entry.Type == raft.LogCommand {
			sequel.AddEntry(entry.Index, entry.Data)
		}
		return nil
	}
	beginAtOldest(folder)
	unread := folder.ReadEntries(ctx, add)
	if loss := folder.Loss(); loss != nil {
		unread = errors.Join(unread, errors.New(loss.Finding))
		for _, entry := range loss.Intact {
			_ = add(entry) // never fails
		}
	}

	newest, _ := folder.BeginBefore(math.MaxUint64)
	machine, err := latestState(ctx, dir, folder, max(newest, sequel.Needs())+1)
	if err == nil {
		sequel.SetState(machine)
	}
	return errors.Join(unread, err)
}

// findSequels reads the revocations and erasures that follow the entry at goal, in a.history and in a.sequels.
func (a *archive) findSequels(ctx context.Context, goal uint64) (sequels []*fsm.Sequel) {
	defer debug.FreeOSMemory()
	if goal < a.end() {
		sequels = append(sequels, a.sequelIn(ctx, a.history, goal+1))
	}
	for _, h := range a.sequels {
		sequels = append(sequels, a.sequelIn(ctx, h, 0))
	}
	return sequels
}

// sequelIn reads the log of h from the index first on, and its newest backup, which covers any gaps before it.
func (a *archive) sequelIn(ctx context.Context, h *timeline.History, first uint64) *fsm.Sequel {
	sequel := &fsm.Sequel{Cluster: h.Cluster, Origin: originOf(ctx, h).Index, IsSameLog: h == a.history}
	err := h.Read(ctx, first, func(entry *logfile.Entry, _ cluster.Digest) error {
		if raft.LogType(entry.Type) == raft.LogCommand {
			sequel.AddEntry(entry.Index, entry.Data)
		}
		return nil
	})
	if err != nil {
		a.note("%s", describeDoubt(err))
	}
	if len(h.Backups) == 0 {
		return sequel
	}

	goal := max(h.Backups[len(h.Backups)-1].ID.Index, sequel.Needs())
	scratch := &archive{history: h, unusable: a.unusable}
	r, err := scratch.rebuild(ctx, goal)
	if obstacle, found := errors.AsType[*Obstacle](err); found {
		a.note("%s", describeDoubt(err))
		r, err = scratch.rebuild(ctx, obstacle.Before-1)
	}
	if err != nil {
		a.note("%s", describeDoubt(err))
		return sequel
	}
	sequel.SetState(r.machine)
	return sequel
}
