package election

import (
	"testing"
	"testing/synctest"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// The leader announces a commit to its followers only when no other proposal is in flight. begin and end enclose a
// proposal, and each follower's mailbox holds only the latest notice.
func TestOnlyLastProposalIsAnnounced(t *testing.T) {
	a := newAnnouncer(&Config{Peers: map[cluster.NodeID]Peer{"n2": nil, "n3": nil}}, nil, nil)
	a.mailbox("n2") // creates it
	a.mailbox("n3")
	sent := func(id cluster.NodeID) uint64 { // takes the announced index from a mailbox, or returns 0
		select {
		case n := <-a.mailboxes[id]:
			return n.index
		default:
			return 0
		}
	}
	a.begin()
	a.begin()
	a.end(notice{index: 5, term: 1})
	if got := sent("n2"); got != 0 {
		t.Fatalf("announced %d while a proposal is in flight", got)
	}
	a.end(notice{}) // that one failed
	if n2, n3 := sent("n2"), sent("n3"); n2 != 5 || n3 != 5 {
		t.Fatalf("announced %d and %d, want 5", n2, n3)
	}
	a.begin()
	a.end(notice{index: 6, term: 1})
	a.begin()
	a.end(notice{index: 7, term: 1}) // nobody has read 6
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
	if !a.applying(entries) || len(mailbox) == 0 || <-mailbox != (notice{index: 6, term: 2}) {
		t.Fatal("the last entry was not announced")
	}

	a.end(notice{index: 5, term: 2})
	a.end(notice{index: 6, term: 2})
	if len(mailbox) > 0 {
		t.Errorf("%v was announced again", <-mailbox)
	}
}

// A follower commits a batch early, without an announcement, if it and the leader are a majority. For settleTime after
// any other kind of entry, the leader doesn't rely on that.
func TestCommitsAreAnnouncedUnlessFollowersCommitEarly(t *testing.T) {
	for name, c := range map[string]struct {
		voters  int
		before  func(*stage)
		isEarly bool
	}{
		"three voters":    {voters: 3, before: func(*stage) {}, isEarly: true},
		"five voters":     {voters: 5, before: func(*stage) {}, isEarly: false},
		"a new term":      {voters: 3, before: func(s *stage) { s.elect("n3.1") }, isEarly: false},
		"a barrier":       {voters: 3, before: func(s *stage) { s.leader.raft.Barrier(0) }, isEarly: false},
		"a configuration": {voters: 3, before: func(s *stage) { s.leader.raft.AddVoter("n3.1", "n3", 0, 0) }, isEarly: false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, c.voters)
			s.appendBatch()
			c.before(s)

			batch := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: anyBatch})
			s.must(s.leader.raft.Apply(batch, 0).Error())
			if got := s.leader.announcer.commitsEarly("n2"); got != c.isEarly {
				t.Errorf("%s: an early commit is expected: %t, want %t", name, got, c.isEarly)
			}
		})
	}
}
