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

// dangers has, for each condition of the early commit, a history in which a follower must not commit,
// and what happens in it without the condition.
var dangers = map[planted.Bug]struct {
	voters  int
	play    func(*stage) error
	without error
}{
	planted.EarlyFormerTerm:     {3, playFormerTerm, errOverwritten},
	planted.EarlyFormerVoters:   {3, playMissedGrowth, errOverwritten},
	planted.EarlyDuringSnapshot: {3, playGrowthInSnapshot, errOverwritten},
	planted.EarlyMinority:       {5, playMinority, errOverwritten},
	planted.EarlyNonvoter:       {3, playNonvoter, errOverwritten},
	planted.EarlyRemovedLeader:  {4, playRemovedLeader, errOverwritten},
	planted.EarlyAnyIncarnation: {3, playOtherIncarnation, errOverwritten},
	planted.EarlyNewTerm:        {4, playDeposedLeader, errPremature},
	planted.EarlyAnyEntry:       {3, playRevocation, errPremature},
	planted.EarlyAfterRestart:   {3, playRestart, errPremature},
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
	s.listen()
	entry := s.book()
	s.elect("n3.1")
	s.elect("n1.1")
	s.pass("n2.1", entry, entry, entry-1)
	return s.overwrite("n3.1")
}

// playMissedGrowth has a follower get two additions and an entry in one request.
func playMissedGrowth(s *stage) error {
	known := s.leader.LastIndex()
	growWithoutN2(s)

	s.listen()
	entry := s.book()
	s.pass("n2.1", known+1, entry, entry-1)
	return s.overwrite("n3.1")
}

// playGrowthInSnapshot has an entry arrive while the follower installs a snapshot with five voters.
func playGrowthInSnapshot(s *stage) error {
	growWithoutN2(s)
	s.book()
	s.must(s.leader.raft.Snapshot().Error())

	follower := s.actor("n2.1")
	follower.restoring = make(chan struct{})
	s.listen("n2.1")
	s.listen()
	entry := s.book()

	time.AfterFunc(time.Millisecond, func() { close(follower.restoring) })
	s.pass("n2.1", entry, entry, entry-1)
	return s.overwrite("n3.1")
}

// growWithoutN2 grows the cluster from three voters to five. n2 receives none of the leader's requests, so it
// knows of no entry that it has to wait for.
func growWithoutN2(s *stage) {
	s.listen("n3.1")
	s.join("n4.1", raft.Voter)
	s.join("n5.1", raft.Voter)
}

func playMinority(s *stage) error {
	s.listen("n2.1")
	s.book()
	return s.overwrite("n3.1")
}

func playNonvoter(s *stage) error {
	s.join("n4.1", raft.Nonvoter)
	s.listen("n4.1")
	s.book()
	return s.overwrite("n3.1")
}

// playRemovedLeader has a leader append an entry behind its own removal, which leaves three voters.
func playRemovedLeader(s *stage) error {
	s.listen()
	s.leader.raft.RemoveServer("n1.1", 0, 0)
	entry := s.book()
	removal := entry - 1

	s.pass("n3.1", removal, removal, removal-1)
	s.pass("n2.1", removal, removal, removal)
	s.pass("n2.1", entry, entry, removal)
	return s.overwrite("n3.1")
}

// playOtherIncarnation sends the log to n2.2 while n2.1 is the voter. Between real nodes, package
// transport refuses that, too.
func playOtherIncarnation(s *stage) error {
	s.newActor("n2.2").start()
	s.listen()
	entry := s.book()

	first := s.request(2, entry-1, entry-1)
	first.PrevLogEntry, first.PrevLogTerm = 0, 0
	first.Entries = append([]*raft.Log{new(raft.Log)}, first.Entries...)
	s.must(s.leader.log.GetLog(1, first.Entries[0]))
	if !s.send("n2.2", first) {
		s.t.Fatal("the beginning of the log is refused")
	}

	s.pass("n2.2", entry, entry, entry-1)
	return s.overwrite("n3.1")
}

// playDeposedLeader has a leader of four voters append a removal that nobody else gets. By its own
// configuration, it and the next leader are two of three.
func playDeposedLeader(s *stage) error {
	s.listen()
	s.leader.raft.RemoveServer("n4.1", 0, 0)
	s.settle()
	s.elect("n2.1")
	entry := s.book()

	s.pass("n1.1", entry-1, entry, entry-2)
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
	s.listen()
	revocation := s.append(&leaderRevocation)
	entry := s.book()

	s.pass("n2.1", revocation, revocation, revocation-1)
	s.pass("n2.1", entry, entry, revocation-1)
	if s.actor("n2.1").hasApplied(revocation) {
		return errPremature
	}
	return nil
}

// playRestart is playRevocation with a restart between the two entries.
func playRestart(s *stage) error {
	s.listen()
	revocation := s.append(&leaderRevocation)
	entry := s.book()

	s.pass("n2.1", revocation, revocation, revocation-1)
	s.actor("n2.1").restart()
	s.pass("n2.1", entry, entry, revocation-1)
	if s.actor("n2.1").hasApplied(revocation) {
		return errPremature
	}
	return nil
}

// commitsEarly sends a new batch to one follower, and reports whether it is applied there while the
// leader has not committed it. All members listen afterwards.
func (s *stage) commitsEarly(name string) bool {
	s.t.Helper()
	s.listen()
	defer s.listenAll()

	entry := s.book()
	s.pass(name, entry, entry, entry-1)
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
		expect := func(when, name string, want bool) {
			t.Helper()
			if got := s.commitsEarly(name); got != want {
				t.Errorf("%s: %s commits early: %t", when, name, got)
			}
		}
		remove := func(name raft.ServerID) {
			s.must(s.leader.raft.RemoveServer(name, 0, 0).Error())
			s.settle()
		}

		expect("two voters", "n2.1", true)
		s.join("n3.1", raft.Nonvoter)
		expect("beside a nonvoter", "n2.1", true)
		expect("as a nonvoter", "n3.1", false)
		s.join("n3.1", raft.Voter)
		expect("three voters", "n3.1", true)
		s.join("n4.1", raft.Voter)
		expect("four voters", "n2.1", false)
		s.join("n5.1", raft.Voter)
		expect("five voters", "n2.1", false)
		remove("n5.1")
		remove("n4.1")
		expect("three voters again", "n2.1", true)

		remove("n2.1")
		s.join("n2.2", raft.Nonvoter)
		expect("during its replacement", "n2.2", false)
		s.join("n2.2", raft.Voter)
		expect("after its replacement", "n2.2", true)

		s.elect("n3.1")
		expect("as the former leader", "n1.1", true)
		s.actor("n1.1").restart()
		s.book()
		expect("after a restart", "n1.1", true)

		s.listen("n2.2")
		s.book()
		missed := s.book()
		s.must(s.leader.raft.Snapshot().Error())
		s.listenAll()
		if s.actor("n1.1").hasApplied(missed) {
			t.Error("the follower has caught up without the snapshot")
		}
		expect("after a snapshot", "n1.1", true)
	})
}

// TestEarlyCommitOutlastsUnseenGrowth has a follower commit as one of three, while its leader has
// appended the addition of a fourth voter. Neither node without the entry can be elected.
func TestEarlyCommitOutlastsUnseenGrowth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3)
		s.join("n4.1", raft.Nonvoter)
		s.listen()
		entry := s.book()
		s.leader.raft.AddVoter("n4.1", "n4", 0, 0)
		s.pass("n2.1", entry, entry, entry-1)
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

		if err := s.overwrite("n2.1"); err != nil || !s.actor("n3.1").hasApplied(entry) {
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
				s.listen("n2.1")
				follower, entry := s.actor("n2.1"), s.leader.LastIndex()+1

				hang := make(chan struct{})
				s.actor(name).log.hangs.Store(&hang)
				s.book()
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
		s.listen()
		entry := s.book()

		hang := make(chan struct{})
		follower.log.hangs.Store(&hang)
		var sending sync.WaitGroup
		for _, request := range []*raft.AppendEntriesRequest{
			s.request(known+1, entry-1, entry-1), s.request(entry, entry, entry-1),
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
		s.listen()
		first, second := s.book(), s.book()

		s.pass("n2.1", first, first, first-1)
		s.pass("n2.1", second, second, first-1)
		s.pass("n2.1", first, first, first-1)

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
		s.listen()
		first, second := s.book(), s.book()
		follower := s.actor("n2.1")
		if s.send("n2.1", s.request(second, second, first-1)) {
			t.Error("an entry behind a gap is accepted")
		}

		late := s.request(first, second, first-1)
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
		s.listen()
		now := cluster.Time{AtLeast: time.Now(), AtMost: time.Now()}

		for _, entry := range []cluster.Entry{
			{Kind: cluster.BatchEntry, Batch: anyBatch, Time: now},
			{Kind: cluster.TimeEntry, Time: now},
			{Kind: cluster.RegisterNodeEntry, Registration: cluster.Registration{ID: "n1", Time: time.Now()}},
		} {
			index := s.append(&entry)
			s.pass("n2.1", index, index, 0)
			if isEarly := s.actor("n2.1").hasApplied(index); isEarly != (entry.Kind != cluster.RegisterNodeEntry) {
				t.Errorf("an entry of kind %d is committed early: %t", entry.Kind, isEarly)
			}
		}
	})
}
