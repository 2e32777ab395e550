package testcluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/internal/stored/segment"
	"dems/node"
	"dems/node/election"
	"dems/node/offline"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// OldSession is the session of the front end in OldData.
const OldSession = 1

// oldTerm is the Raft term of the entries in OldData, that of the first leader. Only the first configuration has term 1.
const oldTerm = 2

// OldData is what a cluster has stored at an old feature level. No running cluster can produce such data below
// cluster.Floor, so OldData applies the entries to a state machine itself. A test adds entries, calls Write, and then
// starts the nodes, which raise the cluster to the floor. All methods fail the test if anything goes wrong.
type OldData struct {
	// Machine has applied all entries so far. Tests may only read it.
	Machine *fsm.Machine

	c             *Cluster
	cities        dems.Cities // the initial ones
	configuration raft.Configuration
	batches       uint64
	snapshots     []*fsm.Snapshot
	log           []*raft.Log
	records       map[dems.City][]byte
	segments      map[uint64][]byte // packed, by number
}

// OldData returns the data of a cluster that the nodes of c have just bootstrapped at level. The nodes and the front
// end fe1 have registered. From level 2 on, the cluster has an ID.
func (c *Cluster) OldData(level cluster.Level) *OldData {
	c.t.Helper()
	cities := c.NodeConfig(c.IDs()[0]).Cities
	o := &OldData{
		Machine: fsm.New(cities), c: c, cities: cities, configuration: election.FirstConfiguration(c.IDs()),
		records: make(map[dems.City][]byte), segments: make(map[uint64][]byte),
	}

	_, err := o.Machine.ApplyConfiguration(1, time.Time{}, election.Members(o.configuration))
	o.must(err)
	o.log = []*raft.Log{
		{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(o.configuration)},
	}

	for _, id := range c.IDs() {
		o.Apply(cluster.Entry{Kind: cluster.RegisterNodeEntry, Registration: cluster.Registration{
			ID: string(id), Address: c.Address(id), Version: "old", Cities: cities.String(), Time: now(), Incarnation: 1,
		}})
	}
	if level > cluster.Level1 {
		o.Change(cluster.Change{Kind: cluster.Raise, Level: level})
	}
	o.Apply(cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{
		ID: "fe1", Address: "http://fe1", Version: "old", Time: now(), Session: OldSession,
	}})
	return o
}

// now returns the current time with the precision of the log.
func now() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }

func (o *OldData) must(err error) {
	o.c.t.Helper()
	if err != nil {
		o.c.t.Fatalf("old data: %v", err)
	}
}

// Apply appends entry to the log, and applies it. The state machine must accept it.
func (o *OldData) Apply(entry cluster.Entry) fsm.Applied {
	o.c.t.Helper()
	index, data := o.Machine.Index()+1, cluster.AppendEntry(nil, &entry)
	applied, err := o.Machine.Apply(index, data)
	o.must(err)
	if applied.Refused != "" {
		o.must(errors.New(applied.Refused))
	}

	o.log = append(o.log, &raft.Log{Index: index, Term: oldTerm, Type: raft.LogCommand, Data: data, AppendedAt: now()})
	for _, record := range applied.Records {
		o.records[record.City] = append(o.records[record.City], record.Line...)
	}
	for _, sealed := range applied.Sealed {
		o.segments[sealed.Number] = segment.Pack(sealed.Facts)
	}
	return applied
}

// Change applies a change, such as a raise to another old level, and fills in the fields that a leader sets. It is not
// for adding or removing nodes.
func (o *OldData) Change(change cluster.Change) {
	o.c.t.Helper()
	change.Time, change.Cluster, change.Secret = now(), cluster.ID{1}, [16]byte{1}
	for _, id := range o.c.IDs() {
		change.Sites = append(change.Sites, cluster.Site{Node: id, Phase: cluster.Joined, Address: o.c.Address(id)})
	}
	o.Apply(cluster.Entry{Kind: cluster.ChangeEntry, Change: change})
}

// Do is like Try, but command must succeed.
func (o *OldData) Do(command dems.Command) dems.Result {
	o.c.t.Helper()
	result := o.Try(command)
	if result.Code != dems.OK {
		o.must(fmt.Errorf("%s fails with %s", command.Op, result.Code))
	}
	return result
}

// Try executes command in an entry of its own, and returns its result. A command without a time gets the current one.
func (o *OldData) Try(command dems.Command) dems.Result {
	o.c.t.Helper()
	if command.Time.IsZero() {
		command.Time = now()
	}
	if command.OmitsPolicy() && !feature.Has(o.Machine.Level(), feature.GuardedRemovals) {
		command.Bookings = dems.Rebook // as a front end sends it
	}

	o.batches++
	entry := cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
		Session: OldSession, Number: o.batches, Commands: []dems.Command{command},
	}}
	if needs, level := entry.Batch.Level(), o.Machine.Level(); needs > level {
		o.must(fmt.Errorf("%s needs level %d, and the data has level %d", command.Op, needs, level))
	}
	if o.Machine.Level() > cluster.Level1 {
		entry.Time = cluster.Time{AtLeast: now(), AtMost: now()}
	}

	results, err := cluster.DecodeResults(o.Apply(entry).Results)
	o.must(err)
	return results[0]
}

// Snapshot takes a Raft snapshot of the entries so far, and keeps them in the log.
func (o *OldData) Snapshot() { o.snapshots = append(o.snapshots, o.Machine.Snapshot()) }

// Compact replaces the entries so far with a Raft snapshot. A node then cannot rebuild their history from its log.
func (o *OldData) Compact() {
	o.Snapshot()
	o.log = nil
}

// Write stores the entries so far in the empty data directories of the given nodes, or of all nodes if ids is empty. To
// get a node that lags, write its directory before adding the last entries.
func (o *OldData) Write(ids ...cluster.NodeID) {
	o.c.t.Helper()
	if len(ids) == 0 {
		ids = o.c.IDs()
	}

	for _, id := range ids {
		folder, err := storage.Open(o.c.t.Context(), storage.Config{
			Dir: o.c.Dir(id), ID: id, Cities: o.cities, Logger: slog.New(slog.DiscardHandler),
			Fail: func(error) {}, // the call that fails returns the error, too
		})
		o.must(err)
		o.must(errors.Join(o.writeRaft(folder), folder.Close()))
		o.writeHistory(o.c.Dir(id))
	}
}

func (o *OldData) writeRaft(folder *storage.Folder) error {
	err := errors.Join(folder.Log.SetUint64([]byte(election.KeyTerm), oldTerm), folder.Log.StoreLogs(o.log))
	if topology := o.Machine.Topology(); topology.HasID() {
		err = errors.Join(err, folder.KeepTopology(&topology))
	}

	_, addresses := raft.NewInmemTransport("") // only encodes the members' addresses
	for _, state := range o.snapshots {
		sink, creating := folder.Snapshots.Create(raft.SnapshotVersionMax, state.Index(), oldTerm, o.configuration, 1, addresses)
		if creating != nil {
			return creating
		}
		_, writing := state.WriteTo(sink)
		err = errors.Join(err, writing, sink.Close())
	}
	return err
}

// writeHistory writes the city logs of level 1 and the sealed segments into the data directory dir.
func (o *OldData) writeHistory(dir string) {
	o.c.t.Helper()
	write := func(folder, name string, data []byte) {
		o.c.t.Helper()
		o.must(os.MkdirAll(filepath.Join(dir, folder), 0o700))
		o.must(os.WriteFile(filepath.Join(dir, folder, name), data, 0o600))
	}

	history, folder := backup.HistoryOf(o.Machine), storage.CityLogFolder
	if history.HasBegun() {
		folder = storage.Level1Folder
	}
	for _, log := range backup.Level1Logs(&history) {
		write(folder, log.City.String()+".log", o.records[log.City])
		write(folder, log.City.String()+".index", nil) // marks the log as one of level 1; a node fills it
	}
	for _, sealed := range history.Sealed {
		write(storage.HistoryFolder, fmt.Sprintf("%010d-%x.zst", sealed.Number, sealed.Digest[:8]), o.segments[sealed.Number])
	}
}

// CityLog returns the records that the log of city has got at level 1.
func (o *OldData) CityLog(city dems.City) []byte { return slices.Clone(o.records[city]) }

// Backup returns a backup of the entries so far, with the whole history.
func (o *OldData) Backup() []byte {
	o.c.t.Helper()
	var saved bytes.Buffer
	state := o.Machine.Snapshot()
	head, history := backup.HeadOf(state), backup.HistoryOf(state)
	w, err := backup.NewWriter(&saved, head)
	o.must(err)
	_, err = state.WriteTo(w.State())
	o.must(err)

	for _, log := range backup.Level1Logs(&history) {
		lines := o.records[log.City]
		if head.Parts {
			o.must(w.Level1(log, func(yield func([]byte, error) bool) { yield(lines, nil) }))
		} else {
			o.must(w.Records(log.City, lines))
		}
	}
	for _, sealed := range history.Sealed {
		o.must(w.Segment(sealed.Number, o.segments[sealed.Number]))
	}
	o.must(w.Close())
	return saved.Bytes()
}

// Restore fills the empty data directories of all nodes from the backup saved.
func (c *Cluster) Restore(saved []byte) {
	c.t.Helper()
	for _, id := range c.IDs() {
		if _, err := offline.Restore(c.t.Context(), bytes.NewReader(saved), nil, c.Dir(id)); err != nil {
			c.t.Fatal(err)
		}
	}
}

// RaiseGate keeps a cluster with old data below the floor until Open is called, by making its leader fail to propose any
// change. The zero value is closed.
type RaiseGate struct{ isOpen atomic.Bool }

// Configure subjects a node to the gate. It replaces config.Proposing.
func (g *RaiseGate) Configure(config *node.Config) {
	config.Proposing = func(_ context.Context, entry []byte) error {
		if cluster.IsChange(entry) && !g.isOpen.Load() {
			return cluster.NewReplicaError(cluster.NotApplied, errors.New("the test holds the raise back"))
		}
		return nil
	}
}

// Open lets the leader's next attempt succeed.
func (g *RaiseGate) Open() { g.isOpen.Store(true) }
