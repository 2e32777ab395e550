package election

import (
	"testing"
	"testing/synctest"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

func TestOnlyLastProposalIsAnnounced(t *testing.T) {
	a := newAnnouncer(&Config{Peers: map[cluster.NodeID]Peer{"n2": nil, "n3": nil}}, nil, nil)
	a.mailbox("n2")
	a.mailbox("n3")
	sent := func(id cluster.NodeID) uint64 {
		select {
		case n := <-a.mailboxes[id]:
			return n.index
		default:
			return 0
		}
	}
	a.begin()
	a.begin()
	a.end(notice{5, 1})
	if got := sent("n2"); got != 0 {
		t.Fatalf("announced %d while a proposal is in flight", got)
	}
	a.end(notice{}) // that one failed
	if n2, n3 := sent("n2"), sent("n3"); n2 != 5 || n3 != 5 {
		t.Fatalf("announced %d and %d, want 5", n2, n3)
	}
	a.begin()
	a.end(notice{6, 1})
	a.begin()
	a.end(notice{7, 1}) // nobody has read 6
	a.begin()
	a.end(notice{})
	if n2, n3 := sent("n2"), sent("n3"); n2 != 7 || n3 != 7 || sent("n2") != 0 {
		t.Fatalf("announced %d and %d, want 7", n2, n3)
	}
}

func TestCommitIsAnnouncedBeforeItIsApplied(t *testing.T) {
	a := newAnnouncer(&Config{}, nil, nil)
	mailbox := a.mailbox("n2")
	entries := []*raft.Log{{Index: 5, Term: 2}, {Index: 6, Term: 2}}

	if a.applying(entries) || len(mailbox) > 0 {
		t.Fatal("a node without proposals announces")
	}

	a.begin()
	a.begin()
	if a.applying(entries[:1]) || len(mailbox) > 0 {
		t.Fatal("announced while another proposal is in flight")
	}
	if !a.applying(entries) || len(mailbox) == 0 || <-mailbox != (notice{6, 2}) {
		t.Fatal("the last entry was not announced")
	}

	a.end(notice{5, 2})
	a.end(notice{6, 2})
	if len(mailbox) > 0 {
		t.Errorf("%v was announced again", <-mailbox)
	}
}

func TestCommitsAreAnnouncedUnlessFollowersCommitEarly(t *testing.T) {
	for name, c := range map[string]struct {
		voters  int
		before  func(*stage)
		isEarly bool
	}{
		"three voters":    {3, func(*stage) {}, true},
		"five voters":     {5, func(*stage) {}, false},
		"a new term":      {3, func(s *stage) { s.elect("n3.1") }, false},
		"a barrier":       {3, func(s *stage) { s.leader.raft.Barrier(0) }, false},
		"a configuration": {3, func(s *stage) { s.leader.raft.AddVoter("n3.1", "n3", 0, 0) }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, c.voters)
			s.book()
			c.before(s)

			batch := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: anyBatch})
			s.must(s.leader.raft.Apply(batch, 0).Error())
			if got := s.leader.announcer.commitsEarly("n2"); got != c.isEarly {
				t.Errorf("%s: an early commit is expected: %t, want %t", name, got, c.isEarly)
			}
		})
	}
}
