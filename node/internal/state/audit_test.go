package state

import (
	"context"
	"errors"
	"testing"
	"time"

	"dems/cluster"
	"dems/node/internal/bugs"
	"dems/node/internal/votes"

	"github.com/hashicorp/raft"
)

// auditVote returns the latest vote that belongs to no session and no batch, which is how an audit votes.
func (f *fixture) auditVote() (votes.Ballot, bool) { return f.Recent.Find(0, 0) }

func TestAuditFindsDamage(t *testing.T) {
	f := newFixture(t)
	if hasFailed, err := f.audit(t.Context(), new(bugs.Task), noPause); hasFailed || err != nil {
		t.Fatal(hasFailed, err)
	}
	if _, found := f.auditVote(); found {
		t.Fatal("a node votes before it has applied an entry")
	}
	f.ApplyBatch([]*raft.Log{registrationAt(2), batchAt(5, 1)})
	before := f.State.machine.Digest()
	expectVote := func(index uint64, state cluster.Digest) {
		t.Helper()
		b, found := f.auditVote()
		want := cluster.Vote{Node: "n1", Incarnation: 1, Index: index, State: state}
		if known, ok := f.Past.At(index); !found || b.Vote != want || b.Results != nil || !ok || known != state {
			t.Errorf("%+v, want %+v; StateAt %v %v", b, want, known, ok)
		}
	}
	if hasFailed, err := f.audit(t.Context(), new(bugs.Task), noPause); hasFailed || err != nil {
		t.Fatal(hasFailed, err)
	}
	expectVote(5, before)
	f.damage()
	if hasFailed, err := f.audit(t.Context(), new(bugs.Task), noPause); !hasFailed || err != nil {
		t.Fatal(hasFailed, err)
	}
	expectVote(5, before) // the others may have the same damage, and must not outvote this node for noticing it first

	if last, _ := f.LastAudit(t.Context()); !last.HasFailed || last.Index != 5 {
		t.Errorf("it reports %+v, want a failure at index 5", last)
	}
}

// TestAuditComesAfterTheEntrysOwnVote audits between the application of an entry and its vote.
func TestAuditComesAfterTheEntrysOwnVote(t *testing.T) {
	f := newFixture(t)
	f.ApplyBatch([]*raft.Log{registrationAt(2)})
	if _, err := f.applyOne(batchAt(5, 1)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so the audit fails instead of waiting for that vote
	if _, err := f.audit(ctx, new(bugs.Task), noPause); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if b, found := f.auditVote(); found {
		t.Errorf("voted %+v", b.Vote)
	}
	// A node that has failed doesn't vote, even once there is nothing to wait for.
	f.Phase.Fail(errors.New("broken"))
	f.State.applied.advance(5)
	if _, err := f.audit(t.Context(), new(bugs.Task), noPause); !errors.Is(err, cluster.ErrFailed) {
		t.Error(err)
	}
	if b, found := f.auditVote(); found {
		t.Errorf("a failed node voted %+v", b.Vote)
	}
}

// The pause is auditShare (200) times the audit's duration, but at least the interval of 5 s, and at most twice the
// last pause.
func TestAuditPause(t *testing.T) {
	for _, test := range []struct{ last, took, want time.Duration }{
		{last: 5 * time.Second, took: 0, want: 5 * time.Second},
		{last: 5 * time.Second, took: 25 * time.Millisecond, want: 5 * time.Second},
		{last: 5 * time.Second, took: 30 * time.Millisecond, want: 6 * time.Second},
		{last: 5 * time.Second, took: time.Second, want: 10 * time.Second},
		{last: 150 * time.Second, took: time.Second, want: 200 * time.Second},
		{last: 200 * time.Second, took: time.Millisecond, want: 5 * time.Second},
	} {
		if got := auditPause(5*time.Second, test.last, test.took); got != test.want {
			t.Errorf("%+v: %v", test, got)
		}
	}
}
