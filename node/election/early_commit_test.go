package election

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/test/planted"

	"github.com/hashicorp/raft"
)

var errPremature = errors.New("an entry that has to wait for the leader is applied")

// A follower commits an entry early, without waiting for the leader to say so, under the conditions in early_commit.go.
// For each condition, dangers has a scenario in which a follower must not commit, and the error that results without
// the condition. The key is the planted bug that removes the condition.
var dangers = map[planted.Bug]struct {
	voters  int
	play    func(*stage) error
	without error
}{
	planted.EarlyFormerTerm:     {voters: 3, play: playFormerTerm, without: errOverwritten},
	planted.EarlyFormerVoters:   {voters: 3, play: playMissedGrowth, without: errOverwritten},
	planted.EarlyDuringSnapshot: {voters: 3, play: playGrowthInSnapshot, without: errOverwritten},
	planted.EarlyMinority:       {voters: 5, play: playMinority, without: errOverwritten},
	planted.EarlyNonvoter:       {voters: 3, play: playNonvoter, without: errOverwritten},
	planted.EarlyRemovedLeader:  {voters: 4, play: playRemovedLeader, without: errOverwritten},
	planted.EarlyAnyIncarnation: {voters: 3, play: playOtherIncarnation, without: errOverwritten},
	planted.EarlyNewTerm:        {voters: 4, play: playDeposedLeader, without: errPremature},
	planted.EarlyAnyEntry:       {voters: 3, play: playRevocation, without: errPremature},
	planted.EarlyAfterRestart:   {voters: 3, play: playRestart, without: errPremature},
}

func TestEarlyCommitIsSafe(t *testing.T) {
	for bug, danger := range dangers {
		t.Run(string(bug), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if err := danger.play(newStage(t, danger.voters)); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// playFormerTerm is figure 8 of the Raft paper. An entry reaches a majority only in a later term, and
// a third node has one of a term between the two.
func playFormerTerm(s *stage) error {
	s.replicateToNobody()
	entry := s.appendBatch()
	s.elect("n3.1")
	s.elect("n1.1")
	s.deliver("n2.1", entryRange{first: entry, last: entry, commit: entry - 1})
	return s.overwriteBy("n3.1")
}

// playMissedGrowth has a follower get two additions and an entry in one request.
func playMissedGrowth(s *stage) error {
	known := s.leader.LastIndex()
	growWithoutN2(s)

	s.replicateToNobody()
	entry := s.appendBatch()
	s.deliver("n2.1", entryRange{first: known + 1, last: entry, commit: entry - 1})
	return s.overwriteBy("n3.1")
}

// playGrowthInSnapshot has an entry arrive while the follower installs a snapshot with five voters.
func playGrowthInSnapshot(s *stage) error {
	growWithoutN2(s)
	s.appendBatch()
	s.must(s.leader.raft.Snapshot().Error())

	follower := s.actor("n2.1")
	follower.restoring = make(chan struct{})
	s.replicateTo("n2.1")
	s.replicateToNobody()
	entry := s.appendBatch()

	time.AfterFunc(time.Millisecond, func() { close(follower.restoring) })
	s.deliver("n2.1", entryRange{first: entry, last: entry, commit: entry - 1})
	return s.overwriteBy("n3.1")
}

// growWithoutN2 grows the cluster from three voters to five. n2 receives none of the leader's requests, so it
// knows of no entry that it has to wait for.
func growWithoutN2(s *stage) {
	s.replicateTo("n3.1")
	s.join("n4.1", raft.Voter)
	s.join("n5.1", raft.Voter)
}

// playMinority has an entry reach only one follower. With the leader, that is two of five voters.
func playMinority(s *stage) error {
	s.replicateTo("n2.1")
	s.appendBatch()
	return s.overwriteBy("n3.1")
}

// playNonvoter has an entry reach only a nonvoter.
func playNonvoter(s *stage) error {
	s.join("n4.1", raft.Nonvoter)
	s.replicateTo("n4.1")
	s.appendBatch()
	return s.overwriteBy("n3.1")
}

// playRemovedLeader has a leader append an entry behind its own removal, which leaves three voters.
func playRemovedLeader(s *stage) error {
	s.replicateToNobody()
	s.leader.raft.RemoveServer("n1.1", 0, 0)
	entry := s.appendBatch()
	removal := entry - 1

	s.deliver("n3.1", entryRange{first: removal, last: removal, commit: removal - 1})
	s.deliver("n2.1", entryRange{first: removal, last: removal, commit: removal})
	s.deliver("n2.1", entryRange{first: entry, last: entry, commit: removal})
	return s.overwriteBy("n3.1")
}

// playOtherIncarnation sends the log to n2.2 while n2.1 is the voter. Between real nodes, package
// transport refuses that, too.
func playOtherIncarnation(s *stage) error {
	s.newActor("n2.2").start()
	s.replicateToNobody()
	entry := s.appendBatch()

	// request cannot start at entry 1, which has no predecessor, so that entry is prepended here.
	first := s.request(entryRange{first: 2, last: entry - 1, commit: entry - 1})
	first.PrevLogEntry, first.PrevLogTerm = 0, 0
	first.Entries = append([]*raft.Log{new(raft.Log)}, first.Entries...)
	s.must(s.leader.log.GetLog(1, first.Entries[0]))
	if !s.send("n2.2", first) {
		s.t.Fatal("the beginning of the log is refused")
	}

	s.deliver("n2.2", entryRange{first: entry, last: entry, commit: entry - 1})
	return s.overwriteBy("n3.1")
}

// playDeposedLeader has a leader of four voters append a removal that nobody else gets. By its own
// configuration, it and the next leader are two of three.
func playDeposedLeader(s *stage) error {
	s.replicateToNobody()
	s.leader.raft.RemoveServer("n4.1", 0, 0)
	s.settle()
	s.elect("n2.1")
	entry := s.appendBatch()

	s.deliver("n1.1", entryRange{first: entry - 1, last: entry, commit: entry - 2}) // entry-1 is the no-op that begins the term
	if s.actor("n1.1").hasApplied(entry) {
		return errPremature
	}
	return nil
}

var leaderRevocation = cluster.Entry{
	Kind:       cluster.RevocationEntry,
	Revocation: cluster.Revocation{Subject: "node/n1", Before: time.UnixMilli(1)},
}

// playRevocation sends a revocation, and then a batch that would commit it.
func playRevocation(s *stage) error {
	s.replicateToNobody()
	revocation := s.append(&leaderRevocation)
	entry := s.appendBatch()

	s.deliver("n2.1", entryRange{first: revocation, last: revocation, commit: revocation - 1})
	s.deliver("n2.1", entryRange{first: entry, last: entry, commit: revocation - 1})
	if s.actor("n2.1").hasApplied(revocation) {
		return errPremature
	}
	return nil
}

// playRestart is playRevocation with a restart between the two entries.
func playRestart(s *stage) error {
	s.replicateToNobody()
	revocation := s.append(&leaderRevocation)
	entry := s.appendBatch()

	s.deliver("n2.1", entryRange{first: revocation, last: revocation, commit: revocation - 1})
	s.actor("n2.1").restart()
	s.deliver("n2.1", entryRange{first: entry, last: entry, commit: revocation - 1})
	if s.actor("n2.1").hasApplied(revocation) {
		return errPremature
	}
	return nil
}

// commitsEarly sends a new batch to one follower, and reports whether it is applied there while the
// leader has not committed it. Afterwards, the leader replicates to all members again.
func (s *stage) commitsEarly(name string) bool {
	s.t.Helper()
	s.replicateToNobody()
	defer s.replicateToAll()

	entry := s.appendBatch()
	s.deliver(name, entryRange{first: entry, last: entry, commit: entry - 1})
	if s.leader.raft.CommitIndex() >= entry {
		s.t.Fatal("the leader has committed alone")
	}
	return s.actor(name).hasApplied(entry)
}

// TestEarlyCommitFollowsTheCluster goes through changes of members, a new term, a restart and a
// snapshot. After each, a follower commits early exactly if it and the leader are a majority.
func TestEarlyCommitFollowsTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 2)
		expectEarlyCommit := func(when, name string, want bool) {
			t.Helper()
			if got := s.commitsEarly(name); got != want {
				t.Errorf("%s: %s commits early: %t", when, name, got)
			}
		}
		remove := func(name raft.ServerID) {
			s.must(s.leader.raft.RemoveServer(name, 0, 0).Error())
			s.settle()
		}

		expectEarlyCommit("two voters", "n2.1", true)
		s.join("n3.1", raft.Nonvoter)
		expectEarlyCommit("beside a nonvoter", "n2.1", true)
		expectEarlyCommit("as a nonvoter", "n3.1", false)
		s.join("n3.1", raft.Voter)
		expectEarlyCommit("three voters", "n3.1", true)
		s.join("n4.1", raft.Voter)
		expectEarlyCommit("four voters", "n2.1", false)
		s.join("n5.1", raft.Voter)
		expectEarlyCommit("five voters", "n2.1", false)
		remove("n5.1")
		remove("n4.1")
		expectEarlyCommit("three voters again", "n2.1", true)

		remove("n2.1")
		s.join("n2.2", raft.Nonvoter)
		expectEarlyCommit("during its replacement", "n2.2", false)
		s.join("n2.2", raft.Voter)
		expectEarlyCommit("after its replacement", "n2.2", true)

		s.elect("n3.1")
		expectEarlyCommit("as the former leader", "n1.1", true)
		s.actor("n1.1").restart()
		s.appendBatch() // tells it that the entries on its disk are committed
		expectEarlyCommit("after a restart", "n1.1", true)

		s.replicateTo("n2.2")
		s.appendBatch()
		missed := s.appendBatch()
		s.must(s.leader.raft.Snapshot().Error())
		s.replicateToAll()
		if s.actor("n1.1").hasApplied(missed) { // an entry that arrives within a snapshot is never applied
			t.Error("the follower has caught up without the snapshot")
		}
		expectEarlyCommit("after a snapshot", "n1.1", true)
	})
}

// TestEarlyCommitOutlastsUnseenGrowth has a follower commit as one of three, while its leader has
// appended the addition of a fourth voter. Neither node without the entry can be elected.
func TestEarlyCommitOutlastsUnseenGrowth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3)
		s.join("n4.1", raft.Nonvoter)
		s.replicateToNobody()
		entry := s.appendBatch()
		s.leader.raft.AddVoter("n4.1", "n4", 0, 0)
		s.deliver("n2.1", entryRange{first: entry, last: entry, commit: entry - 1})
		if !s.actor("n2.1").hasApplied(entry) {
			t.Fatal("the entry is not applied")
		}

		for _, name := range []string{"n3.1", "n4.1"} {
			candidate := s.actor(name)
			candidate.election.campaign(t.Context(), candidate.Term())
			s.settle()
			if candidate.IsLeader() {
				t.Fatalf("%s is elected without the entry", name)
			}
		}

		if err := s.overwriteBy("n2.1"); err != nil || !s.actor("n3.1").hasApplied(entry) {
			t.Errorf("%v; n3 has applied %v", err, s.actor("n3.1").applied())
		}
	})
}

// TestEarlyCommitNeedsBothDisks checks what the early commit assumes of Raft: a leader sends nothing
// that it has not stored, and a follower applies nothing that it has not stored.
func TestEarlyCommitNeedsBothDisks(t *testing.T) {
	for _, name := range []string{"n1.1", "n2.1"} {
		t.Run(fmt.Sprint("the disk of ", name, " hangs"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 3)
				s.replicateTo("n2.1")
				follower, entry := s.actor("n2.1"), s.leader.LastIndex()+1

				hang := make(chan struct{})
				s.actor(name).log.hangs.Store(&hang)
				s.appendBatch()
				if follower.LastIndex() >= entry || follower.hasApplied(entry) {
					t.Errorf("the follower has %d entries, and has applied %v", follower.LastIndex(), follower.applied())
				}

				close(hang)
				s.settle()
				if !follower.hasApplied(entry) {
					t.Error("the entry is not applied once the disk works")
				}
			})
		})
	}
}

// TestEarlyCommitJudgesAheadOfRaft sends an entry while Raft still stores the growth to five voters, as a
// pipeline does. Raft's configuration has three voters when the inbox judges the entry.
func TestEarlyCommitJudgesAheadOfRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3)
		follower, known := s.actor("n2.1"), s.leader.LastIndex()
		growWithoutN2(s)
		s.replicateToNobody()
		entry := s.appendBatch()

		hang := make(chan struct{})
		follower.log.hangs.Store(&hang)
		var sending sync.WaitGroup
		for _, request := range []*raft.AppendEntriesRequest{
			s.request(entryRange{first: known + 1, last: entry - 1, commit: entry - 1}),
			s.request(entryRange{first: entry, last: entry, commit: entry - 1}),
		} {
			sending.Go(func() { s.send("n2.1", request) })
			synctest.Wait()
		}

		close(hang)
		sending.Wait()
		s.settle()
		if follower.LastIndex() != entry || follower.hasApplied(entry) {
			t.Errorf("the follower has %d of %d entries, and has applied %v", follower.LastIndex(), entry, follower.applied())
		}
	})
}

// TestLateRequestUndoesNoEarlyCommit repeats a request after a later one was committed early.
func TestLateRequestUndoesNoEarlyCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3)
		s.replicateToNobody()
		first, second := s.appendBatch(), s.appendBatch()

		s.deliver("n2.1", entryRange{first: first, last: first, commit: first - 1})
		s.deliver("n2.1", entryRange{first: second, last: second, commit: first - 1})
		s.deliver("n2.1", entryRange{first: first, last: first, commit: first - 1})

		follower := s.actor("n2.1")
		if last, committed := follower.LastIndex(), follower.raft.CommitIndex(); last != second || committed != second {
			t.Errorf("the follower has %d entries and has committed %d, want %d", last, committed, second)
		}
	})
}

// TestRefusedRequestCommitsNothing sends entries behind a gap, and entries of a deposed leader.
func TestRefusedRequestCommitsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3)
		s.replicateToNobody()
		first, second := s.appendBatch(), s.appendBatch()
		follower := s.actor("n2.1")
		if s.send("n2.1", s.request(entryRange{first: second, last: second, commit: first - 1})) {
			t.Error("an entry behind a gap is accepted")
		}

		late := s.request(entryRange{first: first, last: second, commit: first - 1})
		s.elect("n3.1")
		if s.send("n2.1", late) {
			t.Error("a deposed leader is accepted")
		}

		s.settle()
		if committed := follower.raft.CommitIndex(); committed >= first {
			t.Errorf("entry %d is committed", committed)
		}
	})
}

// TestEarlyCommitKnowsTheKinds sends a stamped batch and a time entry, which are committed early, and
// a registration, which is not.
func TestEarlyCommitKnowsTheKinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3)
		s.replicateToNobody()
		now := cluster.Time{AtLeast: time.Now(), AtMost: time.Now()}

		for _, entry := range []cluster.Entry{
			{Kind: cluster.BatchEntry, Batch: anyBatch, Time: now},
			{Kind: cluster.TimeEntry, Time: now},
			{Kind: cluster.RegisterNodeEntry, Registration: cluster.Registration{ID: "n1", Time: time.Now()}},
		} {
			index := s.append(&entry)
			s.deliver("n2.1", entryRange{first: index, last: index, commit: 0})
			if isEarly := s.actor("n2.1").hasApplied(index); isEarly != (entry.Kind != cluster.RegisterNodeEntry) {
				t.Errorf("an entry of kind %d is committed early: %t", entry.Kind, isEarly)
			}
		}
	})
}
