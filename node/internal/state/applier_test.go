package state

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/node/citylog"
	"dems/node/internal/archive"
	"dems/node/internal/bugs"
	"dems/node/internal/lifecycle"
	"dems/node/internal/refusals"
	"dems/node/internal/rollback"
	"dems/node/internal/votes"
	"dems/node/storage"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// fixture is an applier over a real data folder, without Raft.
type fixture struct{ *Applier }

// ignoredErasures tracks nothing.
type ignoredErasures struct{}

func (ignoredErasures) Erased(time.Time)        {}
func (ignoredErasures) Installing(*fsm.Machine) {}

// noPeers is the directory of a node that is alone.
type noPeers struct{}

func (noPeers) Peers() ([]cluster.NodeID, <-chan struct{}) { return nil, nil }
func (noPeers) All() []cluster.NodeID                      { return nil }
func (noPeers) Peer(cluster.NodeID) cluster.Replica        { return nil }
func (noPeers) Topology() cluster.Topology                 { return cluster.Topology{} }

func newFixture(t *testing.T) *fixture {
	t.Helper()
	phase, cities := lifecycle.NewPhase(), dems.DefaultCities()
	dir := t.TempDir()
	quiet := slog.New(slog.DiscardHandler)
	folder, err := storage.Open(t.Context(), storage.Config{Dir: dir, ID: "n1", Cities: cities, Logger: quiet, Fail: phase.Fail})
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{&Applier{
		Dir: dir, Cities: cities, Logger: quiet, Phase: phase, Folder: folder, Peers: noPeers{},
		State: New(cluster.Incarnation{Node: "n1", Number: 1}, cities, cluster.BackupID{}, phase, bugs.NewWatch(quiet)), Record: bugs.OpenRecord(dir, 1),
		Recent: votes.NewRecent(), Past: votes.NewPastStates(votes.MaxPastStates), Committed: rollback.OpenCommitted(dir, 1, folder.Log, nil),
		Erasures: ignoredErasures{}, MembersChanged: func() {}, Revoked: func(map[string]time.Time) {},
		Metrics: Metrics{
			Apply: prometheus.ObserverFunc(func(float64) {}), Incidents: prometheus.NewCounterVec(prometheus.CounterOpts{}, []string{"kind"}),
		},
	}}
	f.confirmWith(nil)
	if f.Agreement, err = refusals.Open(refusals.Config{Logger: quiet, Folder: folder, Record: f.Record, Peers: noPeers{}, State: f.State}); err != nil {
		t.Fatal(err)
	}
	if err := f.Load(); err != nil {
		t.Fatal(err)
	}
	kept, err := archive.Open(archive.Config{
		Dir: dir, CityLogBytes: 1 << 20, Logger: quiet, Folder: folder, Phase: phase, State: f.State, Peers: noPeers{}, Watch: f.State.Watch,
		Confirm: f.ConfirmOwn, IsConfirmed: func(context.Context) bool { return true },
	})
	if err != nil {
		t.Fatal(err)
	}
	f.Archive = kept

	ctx, cancel := context.WithCancel(context.Background()) // t.Context ends before cleanups run
	var writing sync.WaitGroup
	kept.Start(ctx, &writing, func(err error) { t.Error(err) })
	t.Cleanup(func() {
		cancel()
		writing.Wait()
		if err := folder.Close(); err != nil {
			t.Error(err)
		}
	})
	return f
}

// damage changes the state in memory as a broken memory module does. It increments a version number in the first city,
// so that the state no longer matches its digest.
func (f *fixture) damage() {
	f.State.mu.Lock()
	defer f.State.mu.Unlock()
	city := reflect.ValueOf(f.State.machine).Elem().FieldByName("states").Index(0)
	version := city.FieldByName("eventIndexes").Index(0).Elem().FieldByName("membership")
	*(*uint64)(unsafe.Pointer(version.UnsafeAddr()))++
}

// These are the front end's session, and the term of its entries and of all snapshots.
const testSession, testTerm = 7, 3

// registrationAt returns a log entry that opens testSession. Tests leave gaps between indexes, as Raft does when it
// keeps its own entries from the state machine.
func registrationAt(index uint64) *raft.Log {
	return logEntry(index, &cluster.Entry{
		Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Session: testSession, Time: time.UnixMilli(1)},
	})
}

// batchAt returns a log entry at index, with the batch that has that number in testSession.
func batchAt(index, number uint64) *raft.Log {
	by, _ := dems.ParseUserID("TORM0001")
	id, _ := dems.ParseEventID("TORA100519")
	batch := cluster.Batch{Session: testSession, Number: number, Commands: []dems.Command{{
		Op: dems.AddEvent, Time: time.UnixMilli(2), By: by, Event: dems.EventKey{Type: dems.Seminar, ID: id}, Capacity: uint32(number),
	}}}
	return logEntry(index, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch})
}

func logEntry(index uint64, entry *cluster.Entry) *raft.Log {
	return &raft.Log{Index: index, Term: testTerm, Type: raft.LogCommand, Data: cluster.AppendEntry(nil, entry)}
}

func configurationOf(index uint64, ids ...string) *raft.Log {
	var servers raft.Configuration
	for _, id := range ids {
		servers.Servers = append(servers.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return &raft.Log{Index: index, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers)}
}

// snapshotConfigurationIndex is the index of the configuration in the snapshots of storeSnapshot.
const snapshotConfigurationIndex = 4

// storeSnapshot stores a snapshot of the state with two voters, and returns the reader that Raft would pass to Restore.
// index is Raft's, which may be beyond the state's last entry. The content passes through change.
func (f *fixture) storeSnapshot(t *testing.T, index uint64, change func([]byte) []byte) io.ReadCloser {
	t.Helper()
	var content bytes.Buffer
	if _, err := f.State.snapshotWithIndexes().WriteTo(&content); err != nil {
		t.Fatal(err)
	}
	_, transport := raft.NewInmemTransport("n1")
	servers := raft.DecodeConfiguration(configurationOf(1, "n1.1", "n2.1").Data)
	sink, err := f.Folder.Snapshots.Create(raft.SnapshotVersionMax, index, testTerm, servers, snapshotConfigurationIndex, transport)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write(change(content.Bytes())); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	_, reader, err := f.Folder.Snapshots.Open(sink.ID())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { reader.Close() })
	return wrapped{reader}
}

// wrapped wraps a snapshot's reader as Raft does.
type wrapped struct{ io.ReadCloser }

func (w wrapped) WrappedReadCloser() io.ReadCloser { return w.ReadCloser }

func unchanged(data []byte) []byte { return data }

func TestEntriesAreAppliedAndVotedOn(t *testing.T) {
	f := newFixture(t)
	responses := f.ApplyBatch([]*raft.Log{configurationOf(1, "n1.1", "n2.1"), registrationAt(2), batchAt(5, 1), batchAt(6, 1)})
	if vote := responses[0].(*Response).Ballot.Vote; vote.Index != 1 || vote.Session != 0 || vote.State == (cluster.Digest{}) {
		t.Errorf("a configuration gave %+v", vote)
	}
	registered, first, again := responses[1].(*Response), responses[2].(*Response), responses[3].(*Response)
	if vote := registered.Ballot.Vote; vote.Session != testSession || vote.Batch != 0 || vote.Index != 2 || registered.Refused != "" {
		t.Errorf("%+v", registered)
	}
	if vote := first.Ballot.Vote; vote.Index != 5 || vote.Batch != 1 || vote.Results != cluster.DigestOf(first.Ballot.Results) || first.term != testTerm {
		t.Errorf("%+v", first)
	}
	if again.Ballot.Vote.Results != first.Ballot.Vote.Results || again.Ballot.Vote.Index != 6 {
		t.Errorf("applied twice: %+v", again)
	}
	if f.State.applied.get() != 6 || len(f.State.Configuration().Members) != 2 {
		t.Errorf("applied %d, %+v", f.State.applied.get(), f.State.Configuration())
	}
	if got := f.Apply(batchAt(9, 2)).(*Response); got.Ballot.Vote.Index != 9 {
		t.Errorf("%+v", got)
	}
}

func TestNothingIsAppliedAfterAFailure(t *testing.T) {
	f := newFixture(t)
	responses := f.ApplyBatch([]*raft.Log{registrationAt(2), {Index: 3, Data: []byte("nonsense")}, batchAt(4, 1)})
	if responses[1] != error(cluster.ErrFailed) || responses[2] != error(cluster.ErrFailed) || !f.Phase.HasFailed() {
		t.Fatalf("%v, failure %v", responses, context.Cause(f.Phase.Failed))
	}
	if _, found := f.Recent.Find(testSession, 0); found || f.State.applied.get() != 0 { // the vote on the registration
		t.Error("a failed node votes")
	}
	if _, err := f.Snapshot(); !errors.Is(err, cluster.ErrFailed) {
		t.Errorf("a failed node takes a snapshot: %v", err)
	}
}

// Committed must not include entries that a stuck node has skipped. Otherwise the next start would conclude that the
// node had got past the failure, and discard its record as outdated.
func TestCommittedEndsAtTheLastAppliedEntry(t *testing.T) {
	f := newFixture(t)
	for range 2 { // two failures make the node give up on the entry
		f.recordFailure(bugs.Failure{Index: 3})
	}
	f.ApplyBatch([]*raft.Log{registrationAt(2), batchAt(3, 1)})
	if got := f.Committed.End().Last; got != 2 {
		t.Errorf("it ends at %d", got)
	}
}

// TestUndefinedStateIsNeverReadable applies an entry that fails, which may leave the state half changed. The node must
// be marked as failed before any reader can get the state's lock.
func TestUndefinedStateIsNeverReadable(t *testing.T) {
	f := newFixture(t)
	fail, readable := f.Phase.Fail, false
	f.Phase.Fail = func(err error) {
		if f.State.mu.mu.TryRLock() {
			readable = true
			f.State.mu.RUnlock()
		}
		fail(err)
	}
	f.ApplyBatch([]*raft.Log{{Index: 3, Data: []byte("nonsense")}})
	if readable || !f.Phase.HasFailed() {
		t.Errorf("readable %v, failed %v", readable, f.Phase.HasFailed())
	}
	if err := f.State.ViewForAnswer(func(*fsm.Machine) {}); !errors.Is(err, cluster.ErrFailed) {
		t.Errorf("the state may be used for an answer: %v", err)
	}
}

// TestSnapshotWaitsForRecords tries to take a snapshot between the entries of one ApplyBatch. It
// would count records that the city logs get only after the last entry.
func TestSnapshotWaitsForRecords(t *testing.T) {
	f := newFixture(t)
	f.ApplyBatch([]*raft.Log{registrationAt(2)})
	tried := 0
	f.MembersChanged = func() { // is called for the configuration in the middle
		tried++
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // so Take fails instead of waiting
		if _, err := f.State.Take(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("a snapshot was taken, %v", err)
		}
	}
	f.ApplyBatch([]*raft.Log{batchAt(5, 1), configurationOf(6, "n1.1"), batchAt(7, 2)})
	taken, err := f.State.Take(t.Context())
	if err != nil || tried != 1 {
		t.Fatalf("%v, tried %d times", err, tried)
	}
	if err := f.Archive.Check(t.Context(), taken, noPause); err != nil || taken.Index() != 7 {
		t.Errorf("the snapshot of index %d: %v", taken.Index(), err)
	}
}

func TestSnapshotFromTheLeaderIsInstalled(t *testing.T) {
	leader, f := newFixture(t), newFixture(t)
	leader.ApplyBatch([]*raft.Log{registrationAt(2), batchAt(5, 1), batchAt(6, 2)})
	reader := leader.storeSnapshot(t, 8, unchanged)
	f.ApplyBatch([]*raft.Log{registrationAt(2)})
	if err := f.Restore(reader); err != nil {
		t.Fatal(err)
	}
	if f.State.applied.get() != 6 || f.State.machine.Digest() != leader.State.machine.Digest() || f.State.Configuration().Index != snapshotConfigurationIndex {
		t.Fatalf("applied %d, %+v", f.State.applied.get(), f.State.Configuration())
	}
	if err := f.Archive.Check(t.Context(), f.State.machine.Snapshot(), noPause); !errors.Is(err, citylog.ErrGap) {
		t.Fatalf("the city logs are incomplete, but: %v", err)
	}
}

func TestUnusableSnapshotsAreRefusedAndRemoved(t *testing.T) {
	f := newFixture(t)
	f.ApplyBatch([]*raft.Log{registrationAt(2), batchAt(5, 1)})
	older := f.storeSnapshot(t, 5, unchanged)
	f.ApplyBatch([]*raft.Log{batchAt(6, 2)})
	before := f.State.machine.Digest()
	// Each key is a part of the expected error. The last two readers are not from the store, so they don't say which
	// snapshot they belong to.
	for want, reader := range map[string]io.ReadCloser{
		"but 6 is applied here": older,
		"snapshot":              f.storeSnapshot(t, 7, func(data []byte) []byte { data[len(data)/2] ^= 1; return data }),
		"snapshot from":         f.storeSnapshot(t, 8, func(data []byte) []byte { return data[:len(data)/2] }),
		"does not say which":    io.NopCloser(strings.NewReader("")),
		"not say which":         wrapped{io.NopCloser(strings.NewReader(""))},
	} {
		if err := f.Restore(reader); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	if f.State.machine.Digest() != before || f.State.applied.get() != 6 {
		t.Error("the state changed")
	}
	if left, err := f.Folder.Snapshots.List(); err != nil || len(left) != 0 {
		t.Errorf("%d snapshots are left, %v", len(left), err)
	}
}

// TestSnapshotThatTheLogContradicts sends a snapshot to a node whose log has later entries of an
// old leader. They must not survive, and Raft cannot delete them while it runs, so the node has to
// stop.
func TestSnapshotThatTheLogContradicts(t *testing.T) {
	for term, stale := range map[uint64]bool{testTerm - 1: true, testTerm: false} {
		leader, f := newFixture(t), newFixture(t)
		leader.ApplyBatch([]*raft.Log{registrationAt(2), batchAt(5, 1)})
		for index := uint64(1); index <= 9; index++ {
			if err := f.Folder.Log.StoreLog(&raft.Log{Index: index, Term: term, Type: raft.LogNoop}); err != nil {
				t.Fatal(err)
			}
		}
		err := f.Restore(leader.storeSnapshot(t, 6, unchanged))
		if errors.Is(err, errStaleLog) != stale || f.Phase.HasFailed() != stale || (f.State.applied.get() == 5) == stale {
			t.Errorf("term %d: %v, failed %v, applied %d", term, err, f.Phase.HasFailed(), f.State.applied.get())
		}
	}
}

// While a node replays its log, it reports the last configuration in that log. Once it is ready, it reports the last
// one that it has applied.
func TestConfigurationDuringReplay(t *testing.T) {
	f := newFixture(t)
	if got := f.State.Configuration(); got.Index != 0 {
		t.Fatalf("%+v", got)
	}
	f.State.configurations.logged.set(50, raft.Configuration{Servers: []raft.Server{{ID: "n1.1"}, {ID: "n2.2"}, {ID: "n3.1"}}})
	f.ApplyBatch([]*raft.Log{configurationOf(1, "n1.1", "n2.1")}) // long ago
	if got := f.State.Configuration(); got.Index != 50 || len(got.Members) != 3 {
		t.Fatalf("while replaying: %+v", got)
	}
	f.Phase.Ready.Store(true) // the entry at 50 was cut off: it never was committed
	if got := f.State.Configuration(); got.Index != 1 {
		t.Fatalf("when ready: %+v", got)
	}
	f.ApplyBatch([]*raft.Log{configurationOf(60, "n1.1")})
	if got := f.State.Configuration(); got.Index != 60 {
		t.Fatalf("%+v", got)
	}
}

// question holds the arguments of one call of Applier.Confirm.
type question struct {
	voters int
	index  uint64
	digest cluster.Digest
	own    bool
}

// confirmWith makes Applier.Confirm return answer, and returns the list in which its calls are recorded.
func (f *fixture) confirmWith(answer error) *[]question {
	var asked []question
	f.Confirm = func(_ context.Context, _ time.Duration, voters []cluster.Member, index uint64, digest cluster.Digest, own bool) error {
		asked = append(asked, question{len(voters), index, digest, own})
		return answer
	}
	return &asked
}

var errContradicted = errors.New("a majority had another state")

func TestContradictedStateIsNotSnapshot(t *testing.T) {
	f := newFixture(t)
	f.ApplyBatch([]*raft.Log{configurationOf(1, "n1.1", "n2.1", "n3.1"), registrationAt(2), batchAt(5, 1)})
	for _, answer := range []error{nil, errContradicted} {
		asked := f.confirmWith(answer)
		if isKept, err := f.persist(t, unchanged); !errors.Is(err, answer) || isKept != (answer == nil) {
			t.Errorf("%v: %v, kept %v", answer, err, isKept)
		}
		if want := (question{voters: 3, index: 5, digest: f.State.machine.Digest(), own: true}); len(*asked) != 1 || (*asked)[0] != want {
			t.Errorf("asked %+v, want %+v", *asked, want)
		}
	}
	if f.Phase.HasFailed() {
		t.Error("the node has failed")
	}
}

func TestDamagedStateIsNotSnapshot(t *testing.T) {
	f := newFixture(t)
	f.ApplyBatch([]*raft.Log{registrationAt(2), batchAt(5, 1)})
	f.damage()
	asked := f.confirmWith(nil)
	if isKept, err := f.persist(t, unchanged); err == nil || isKept || len(*asked) != 0 || f.Phase.HasFailed() {
		t.Errorf("%v, kept %v, asked %+v", err, isKept, *asked)
	}
}

func TestContradictedSnapshotIsNotInstalled(t *testing.T) {
	leader, f := newFixture(t), newFixture(t)
	leader.ApplyBatch([]*raft.Log{registrationAt(2), batchAt(5, 1), batchAt(6, 2)})
	f.ApplyBatch([]*raft.Log{registrationAt(2)})
	before := f.State.machine.Digest()
	for i, answer := range []error{errContradicted, nil} {
		reader := leader.storeSnapshot(t, 8+uint64(i), unchanged)
		asked := f.confirmWith(answer)
		if err := f.Restore(reader); !errors.Is(err, answer) {
			t.Fatalf("%v: %v", answer, err)
		}
		if want := (question{voters: 2, index: 6, digest: leader.State.machine.Digest(), own: false}); len(*asked) != 1 || (*asked)[0] != want {
			t.Errorf("asked %+v, want %+v", *asked, want)
		}
		if answer != nil && (f.State.machine.Digest() != before || f.State.applied.get() != 2 || f.Phase.HasFailed()) {
			t.Errorf("applied %d, failed: %v", f.State.applied.get(), context.Cause(f.Phase.Failed))
		}
	}
	if f.State.machine.Digest() != leader.State.machine.Digest() {
		t.Error("an uncontradicted snapshot was not installed")
	}
	// A contradicted snapshot is also removed from the store. Here the leader restores its own, since it has the files.
	for _, answer := range []error{nil, errContradicted} {
		leader.confirmWith(nil)
		reader := leader.storeSnapshot(t, 10, unchanged)
		leader.confirmWith(answer)
		if err := leader.Restore(reader); !errors.Is(err, answer) {
			t.Fatalf("%v: %v", answer, err)
		}
		list, err := leader.Folder.Snapshots.List()
		if err != nil || (len(list) > 0) != (answer == nil) {
			t.Errorf("%v: %d snapshots are left, %v", answer, len(list), err)
		}
		for _, kept := range list {
			if err := leader.Folder.Snapshots.Remove(kept.ID); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func noPause() {}
