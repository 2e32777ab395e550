package state

import (
	"context"
	"errors"
	"testing"
	"time"

	"dems/cluster"
	"dems/node/internal/bugs"

	"github.com/hashicorp/raft"
)

func TestAuditFindsDamage(t *testing.T) {
	f := newFixture(t)
	if changed, err := f.audit(t.Context(), new(bugs.Task), noPause); changed || err != nil {
		t.Fatal(changed, err)
	}
	if _, found := f.Recent.Find(0, 0); found {
		t.Fatal("a node votes before it has applied an entry")
	}
	f.ApplyBatch([]*raft.Log{entry(2, 0), entry(5, 1)})
	before := f.State.machine.Digest()
	expect := func(index uint64, state cluster.Digest) {
		t.Helper()
		b, found := f.Recent.Find(0, 0)
		want := cluster.Vote{Node: "n1", Incarnation: 1, Index: index, State: state}
		if known, ok := f.Past.At(index); !found || b.Vote != want || b.Results != nil || !ok || known != state {
			t.Errorf("%+v, want %+v; StateAt %v %v", b, want, known, ok)
		}
	}
	if changed, err := f.audit(t.Context(), new(bugs.Task), noPause); changed || err != nil {
		t.Fatal(changed, err)
	}
	expect(5, before)
	f.damage()
	if changed, err := f.audit(t.Context(), new(bugs.Task), noPause); !changed || err != nil {
		t.Fatal(changed, err)
	}
	after := f.State.machine.Digest()
	if after == before || after != f.State.machine.Recompute() {
		t.Errorf("digest %s, before %s, of the records %s", after, before, f.State.machine.Recompute())
	}
	expect(5, after)
	if changed, err := f.audit(t.Context(), new(bugs.Task), noPause); changed || err != nil { // already corrected
		t.Fatal(changed, err)
	}
	right := newFixture(t)
	right.ApplyBatch([]*raft.Log{entry(2, 0), entry(5, 1)})
	if wrong := f.Apply(entry(6, 2)).(*Response).Ballot.Vote; wrong.State == right.Apply(entry(6, 2)).(*Response).Ballot.Vote.State {
		t.Error("the next vote is the same as that of a node whose memory did not change")
	}
}

// TestAuditComesAfterTheEntrysOwnVote audits between the application of an entry and its vote.
func TestAuditComesAfterTheEntrysOwnVote(t *testing.T) {
	f := newFixture(t)
	f.ApplyBatch([]*raft.Log{entry(2, 0)})
	if _, err := f.applyOne(entry(5, 1)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.audit(ctx, new(bugs.Task), noPause); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if b, found := f.Recent.Find(0, 0); found {
		t.Errorf("voted %+v", b.Vote)
	}
	f.Phase.Fail(errors.New("broken"))
	f.State.applied.advance(5)
	if _, err := f.audit(t.Context(), new(bugs.Task), noPause); !errors.Is(err, cluster.ErrFailed) {
		t.Error(err)
	}
	if b, found := f.Recent.Find(0, 0); found {
		t.Errorf("a failed node voted %+v", b.Vote)
	}
}

func TestAuditPause(t *testing.T) {
	for _, test := range []struct{ last, took, want time.Duration }{
		{5 * time.Second, 0, 5 * time.Second},
		{5 * time.Second, 25 * time.Millisecond, 5 * time.Second},
		{5 * time.Second, 30 * time.Millisecond, 6 * time.Second},
		{5 * time.Second, time.Second, 10 * time.Second},
		{150 * time.Second, time.Second, 200 * time.Second},
		{200 * time.Second, time.Millisecond, 5 * time.Second},
	} {
		if got := auditPause(5*time.Second, test.last, test.took); got != test.want {
			t.Errorf("%+v: %v", test, got)
		}
	}
}
