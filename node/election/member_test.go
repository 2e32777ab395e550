package election

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// machine is a state machine that returns what it applies.
type machine struct{}

type applied struct{ index, term uint64 }

func (a applied) Entry() (index, term uint64) { return a.index, a.term }

func (machine) Apply(entry *raft.Log) any {
	if len(entry.Data) == 0 {
		return errors.New("nothing to apply")
	}
	return applied{entry.Index, entry.Term}
}

func (machine) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("no snapshot") }

func (machine) Restore(io.ReadCloser) error { return errors.New("no snapshot") }

// neverStalled tells a raftTransport that its node can always write.
func neverStalled() bool { return false }

// streams is a network without other nodes.
type streams struct{ closed chan struct{} }

func (s streams) Accept() (net.Conn, error) { <-s.closed; return nil, net.ErrClosed }

func (s streams) Close() error { close(s.closed); return nil }

func (s streams) Addr() net.Addr { return &net.UnixAddr{Name: "n1"} }

func (s streams) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, net.ErrClosed
}

// disk is a log in memory that can fail, hang and be slow.
type disk struct {
	*raft.InmemStore
	full  atomic.Bool
	hangs atomic.Pointer[chan struct{}] // until it is closed
	takes atomic.Int64                  // the time.Duration of a write

	cannotDelete atomic.Bool
}

var errFull = errors.New("no space left on device")

func (d *disk) Set(key, value []byte) error {
	time.Sleep(time.Duration(d.takes.Load()))
	return d.InmemStore.Set(key, value)
}

func (d *disk) StoreLogs(entries []*raft.Log) error {
	time.Sleep(time.Duration(d.takes.Load()))
	if until := d.hangs.Load(); until != nil {
		<-*until
	}
	if d.full.Load() {
		return errFull
	}
	return d.InmemStore.StoreLogs(entries)
}

func (d *disk) DeleteRange(first, last uint64) error {
	time.Sleep(time.Duration(d.takes.Load()))
	if d.cannotDelete.Load() {
		return errFull
	}
	return d.InmemStore.DeleteRange(first, last)
}

func (d *disk) SetUint64(key []byte, value uint64) error {
	time.Sleep(time.Duration(d.takes.Load()))
	if until := d.hangs.Load(); until != nil {
		<-*until
	}
	if d.full.Load() {
		return errFull
	}
	return d.InmemStore.SetUint64(key, value)
}

// soleMemberConfig returns the configuration of a member without peers, its bootstrapped log, and a function that cancels
// Config.Work.
func soleMemberConfig(t *testing.T) (config Config, log *disk, stop func()) {
	t.Helper()
	log = &disk{InmemStore: raft.NewInmemStore()}
	if err := Bootstrap(log, raft.NewInmemSnapshotStore(), FirstConfiguration([]cluster.NodeID{"n1"})); err != nil {
		t.Fatal(err)
	}
	work, stop := context.WithCancel(t.Context())
	return Config{
		Settings: DefaultSettings(), Node: cluster.Incarnation{Node: "n1", Number: 1}, MaxCalls: 2,
		Logger: slog.New(slog.DiscardHandler), Work: work,
		IsConvicted: func(cluster.NodeID) bool { return false }, Leads: func(uint64) {},
	}, log, stop
}

func TestMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var none *Member
		if none.IsLeader() || none.Leader() != "" || none.Term() != 0 || none.Calls() != 0 || none.Stalled() != nil {
			t.Error("a member that has not started has a state")
		}
		config, log, stop := soleMemberConfig(t)
		leads := make(chan uint64, 1)
		config.Leads = func(term uint64) { leads <- term }
		m, err := Start(config, machine{}, log, raft.NewInmemSnapshotStore(), streams{make(chan struct{})})
		if err != nil {
			t.Fatal(err)
		}
		if err := m.Barrier(t.Context()); kind(err) != cluster.NotLeader {
			t.Errorf("a follower: %v", err)
		}
		if term := <-leads; term != m.Term() || !m.IsLeader() || m.Leader() != "n1" || !m.IsVoter("n1") || m.IsVoter("n2") {
			t.Errorf("leads in term %d of %d", term, m.Term())
		}
		response, err := m.Propose(t.Context(), []byte("entry"))
		if err != nil || response != (applied{m.LastIndex(), m.Term()}) {
			t.Errorf("%+v, %v", response, err)
		}
		if _, err := m.Propose(t.Context(), nil); kind(err) != cluster.UnknownOutcome {
			t.Errorf("an entry that could not be applied: %v", err)
		}
		if err := m.Transfer(t.Context(), "n2"); kind(err) != cluster.BadRequest {
			t.Errorf("a transfer to a node that is no member: %v", err)
		}
		hang := make(chan struct{})
		log.hangs.Store(&hang)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		// These calls time out, but count towards MaxCalls for as long as the disk hangs.
		for range config.MaxCalls {
			if _, err := m.Propose(ctx, []byte("entry")); kind(err) != cluster.UnknownOutcome {
				t.Errorf("a proposal that takes too long: %v", err)
			}
		}
		if err := m.Barrier(t.Context()); kind(err) != cluster.NotApplied || !errors.Is(err, cluster.ErrBusy) {
			t.Errorf("one call too many: %v", err)
		}
		time.Sleep(config.StallTimeout)
		if err := m.Barrier(t.Context()); !errors.Is(err, errStalled) {
			t.Errorf("a hanging disk: %v", err)
		}
		close(hang)
		stop()
		m.Stop()
		if err := m.Barrier(t.Context()); err == nil {
			t.Error("a call after the end")
		}
	})
}

// TestFailedWriteEndsOnlyRaft has writes fail before and after Raft has started. Its goroutines
// end, but neither the caller nor the process does.
func TestFailedWriteEndsOnlyRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, log, stop := soleMemberConfig(t)
		log.full.Store(true)
		if _, err := Start(config, machine{}, log, raft.NewInmemSnapshotStore(), streams{make(chan struct{})}); !errors.Is(err, cluster.ErrFailed) {
			t.Errorf("started: %v", err)
		}
		log.full.Store(false)
		m, err := Start(config, machine{}, log, raft.NewInmemSnapshotStore(), streams{make(chan struct{})})
		if err != nil {
			t.Fatal(err)
		}
		log.full.Store(true) // the term of the first election cannot be written
		time.Sleep(time.Minute)
		if m.IsLeader() {
			t.Error("elected without a durable term")
		}
		stop()
		m.Stop()
	})
}

func kind(err error) cluster.ReplicaErrorKind {
	if known, ok := errors.AsType[*cluster.ReplicaError](err); ok {
		return known.Kind
	}
	return 255 // none of the kinds
}
