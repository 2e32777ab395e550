package node

import (
	"bufio"
	"context"
	"io"
	"slices"
	"time"

	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/node/election"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// Recovered describes a backup that Recover has written.
type Recovered struct {
	Head             backup.Head
	LastOperation    time.Time // the latest time of any ordered operation; zero if there was none
	Events, Bookings int
	Notes            []string      // for the operator: what was rebuilt or left out, each with its file
	Level            cluster.Level // that a restored cluster has
}

// Recover writes a backup of the data folder of a stopped node: its newest snapshot and the entries
// that continue it. No majority has confirmed this state. Later operations may be missing, and the last
// ones may never have been acknowledged.
//
// Recover changes nothing in the folder and starts no goroutine. It checks everything before it writes
// anything, and takes as much memory as the state. The error wraps storage.ErrInUse if the node runs,
// and storage.ErrNoData if the folder is empty.
func Recover(ctx context.Context, dir string, to io.Writer) (Recovered, error) {
	if storage.IsLegacy(dir) {
		return recoverLegacy(ctx, dir, to)
	}

	folder, err := storage.OpenStopped(ctx, dir)
	if err != nil {
		return Recovered{}, err
	}
	defer folder.Close() // only read

	r := recovery{dir: dir, machine: fsm.New(folder.Cities)}
	defer r.close()
	if err := folder.ReadSnapshot(r.restore); err != nil {
		return Recovered{}, err
	}
	if err := r.openLogs(ctx); err != nil {
		return Recovered{}, err
	}
	err = folder.ReadEntries(ctx, func(entry *raft.Log) error { return r.apply(ctx, entry) })
	if err != nil {
		return Recovered{}, err
	}
	return r.finish(ctx, r.machine.Snapshot(), folder.Notes, to)
}

// finish writes the backup of a state and describes it.
func (r *recovery) finish(ctx context.Context, state *fsm.Snapshot, notes []string, to io.Writer) (Recovered, error) {
	recovered := Recovered{Head: backup.HeadOf(state), Notes: notes, Level: state.Level()}
	recovered.Events, recovered.Bookings = state.Counts()
	if state.Clock() > 0 {
		recovered.LastOperation = time.UnixMilli(int64(state.Clock())).UTC()
	}
	for _, file := range r.logs {
		if note := file.difference(); note != "" {
			recovered.Notes = append(recovered.Notes, note)
		}
	}

	if err := r.write(ctx, state, to); err != nil {
		return Recovered{}, err
	}
	return recovered, nil
}

// recovery is a state and its city logs while they are read from a data folder.
type recovery struct {
	dir     string
	machine *fsm.Machine
	logs    []*recordFile // in the order of the cities
}

// openLogs opens the logs of the cities that are new in the state.
func (r *recovery) openLogs(ctx context.Context) error {
	for i, log := range r.machine.Logs() {
		if i < len(r.logs) && r.logs[i].city == log.City {
			continue
		}

		file, err := openRecordFile(ctx, r.dir, log)
		if err != nil {
			return err
		}
		r.logs = slices.Insert(r.logs, i, file)
	}
	return nil
}

func (r *recovery) close() {
	for _, file := range r.logs {
		file.close()
	}
}

func (r *recovery) restore(snapshot io.Reader) (index uint64, err error) {
	machine, err := fsm.Restore(bufio.NewReader(snapshot), r.machine.Cities())
	if err != nil {
		return 0, err
	}
	r.machine = machine
	return machine.Index(), nil
}

// apply applies the two types of entries that Raft gives to the state machine of a running node.
func (r *recovery) apply(ctx context.Context, entry *raft.Log) (err error) {
	var applied fsm.Applied
	switch entry.Type {
	case raft.LogCommand:
		applied, err = r.machine.Apply(entry.Index, entry.Data)
	case raft.LogConfiguration:
		members := election.Members(raft.DecodeConfiguration(entry.Data))
		applied, err = r.machine.ApplyConfiguration(entry.Index, entry.AppendedAt, members)
	}
	if err != nil {
		return err
	}
	if applied.Kind == cluster.ChangeEntry {
		return r.openLogs(ctx)
	}

	for _, record := range applied.Records {
		r.logs[r.machine.Cities().Index(record.City)].add(record.Line)
	}
	return nil
}

func (r *recovery) write(ctx context.Context, state *fsm.Snapshot, to io.Writer) error {
	buffered := bufio.NewWriterSize(to, recordBuffer)
	w, err := backup.NewWriter(buffered, backup.HeadOf(state))
	if err != nil {
		return err
	}

	if _, err := state.WriteTo(w.State()); err != nil {
		return err
	}
	for _, file := range r.logs {
		if err := file.writeTo(ctx, w); err != nil {
			return err
		}
	}

	if err := w.Close(); err != nil {
		return err
	}
	return buffered.Flush()
}
