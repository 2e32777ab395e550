package election

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// A disk counts as slow once most of its last 8 writes have been slow for slowSpell, which is 3 s: three writes of 1 s,
// or 24 of 130 ms. It counts as fast again when at most two of the 8 were slow.
func TestSlowDisk(t *testing.T) {
	// A dot is a fast write, s one of 130 ms, S one of 1 s. want has ! for each write after which the disk
	// counts as slow.
	took := map[rune]time.Duration{'.': time.Millisecond, 's': 130 * time.Millisecond, 'S': time.Second}
	for name, c := range map[string]struct{ writes, want string }{
		"hiccups":             {"........S...SS......S.S.S.S.", "                            "},
		"a short spell":       {"........ssssssssssss........", "                            "},
		"a long spell":        {"........ssssssssssssssssssssssssss", "                               !!!"},
		"slow, then fast":     {"........SSSSSSSS........", "            !!!!!!!!!   "},
		"slow from the start": {"SSSS", "  !!"},
		"mostly slow":         {"........SS.SS.SS.SS.", "              !!!!!!"},
	} {
		var p pace
		now, got := time.Now(), ""
		for _, write := range c.writes {
			now = now.Add(took[write])
			p.add(now, took[write])
			got += map[bool]string{false: " ", true: "!"}[p.isSlow]
		}
		if got != c.want {
			t.Errorf("%s:\n%q\n%q, want\n%q", name, c.writes, got, c.want)
		}
	}
}

// TestStallLimitFollowsDisk has a disk that is slow but works, and one that has hung for long. A write counts as
// stalled after stallFactor (3) times the slowest recent write, but no sooner than the watchdog's limit.
func TestStallLimitFollowsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchdog{limit: time.Second}
		write := func(takes time.Duration, wantStalled bool) {
			t.Helper()
			_ = w.write(func() error {
				time.Sleep(takes)
				if w.stalled() != wantStalled {
					t.Errorf("a write of %v after %v: stalled is %t", takes, w.pace.recent, !wantStalled)
				}
				return nil
			})
		}

		write(1200*time.Millisecond, true)
		write(1500*time.Millisecond, false) // the limit is now 3.6 s
		write(time.Hour, true)
		write(stallFactor*longestWrite, true) // the hour counts only as longestWrite
		for range recentWrites {
			write(time.Millisecond, false)
		}
		write(time.Second, true) // the slow writes are forgotten
	})
}

func TestToleranceDelaysTheStallButNotTimingWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchdog{limit: time.Second, tolerance: time.Minute}
		if pause := w.untilTimingWrite(); pause != w.limit {
			t.Errorf("an idle disk is looked at again after %v, want %v", pause, w.limit)
		}

		_ = w.write(func() error {
			time.Sleep(w.tolerance)
			if w.stalled() {
				t.Error("a write counts as hanging after the tolerance alone")
			}
			time.Sleep(w.limit)
			if !w.stalled() {
				t.Error("a write doesn't count as hanging after the tolerance and the limit")
			}
			return nil
		})
	})
}

func TestFollowerPaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var paces followerPaces
		type responses struct {
			term    uint64
			entries int // in each request; 0 is a heartbeat, which measures only the network
			count   int
			took    time.Duration
		}
		answer := func(id raft.ServerID, r responses) {
			request := &raft.AppendEntriesRequest{Term: r.term, Entries: make([]*raft.Log, r.entries)}
			for range r.count {
				paces.note(id, request, &raft.AppendEntriesResponse{Success: true}, time.Now().Add(-r.took))
			}
		}

		answer("fast.1", responses{term: 2, entries: 1, count: recentWrites, took: time.Millisecond})
		answer("uneven.1", responses{term: 2, entries: 1, count: 1, took: time.Second})
		answer("uneven.1", responses{term: 2, entries: 1, count: recentWrites - 1, took: time.Millisecond})
		answer("unknown.1", responses{term: 2, entries: 1, count: 1, took: time.Millisecond}) // too few writes to judge
		answer("unknown.1", responses{term: 2, entries: 0, count: recentWrites, took: time.Millisecond})
		answer("slow.1", responses{term: 2, entries: 1, count: recentWrites, took: time.Second})
		answer("slow.1", responses{term: 1, entries: 1, count: recentWrites, took: time.Millisecond}) // late answers of an earlier term
		answer("far.1", responses{term: 2, entries: 0, count: 1, took: time.Second})                  // the network is slow, not the disk
		answer("far.1", responses{term: 2, entries: 1, count: recentWrites, took: time.Second})

		answer("replaced.1", responses{term: 2, entries: 1, count: recentWrites, took: time.Millisecond})
		answer("replaced.2", responses{term: 2, entries: 1, count: recentWrites, took: time.Second})

		members := []cluster.Member{{ID: "replaced", Incarnation: 2, Suffrage: cluster.Voter}}
		for _, id := range []cluster.NodeID{"fast", "uneven", "unknown", "slow", "far"} {
			members = append(members, cluster.Member{ID: id, Incarnation: 1, Suffrage: cluster.Voter})
		}

		// within returns the members whose recent writes in a term were all within the limit.
		if got := paces.within(2, slowWrite, members); !slices.Equal(got, []cluster.NodeID{"fast"}) {
			t.Errorf("fast are %v", got)
		}
		if got := paces.within(3, slowWrite, members); got != nil {
			t.Errorf("in the next term, fast are %v", got)
		}
		// least returns the fastest of a follower's last few writes, or 0 if there are too few.
		if paces.least("slow.1") != time.Second || paces.least("uneven.1") != time.Millisecond || paces.least("unknown.1") != 0 {
			t.Errorf("the least times are wrong, of %v", paces.of)
		}
		if !paces.isBusy("slow.1") || paces.isBusy("far.1") || paces.isBusy("uneven.1") {
			t.Errorf("only the slow follower is busy, of %v", paces.of)
		}
	})
}

// TestSlowFollowerGetsEntriesTogether has a fast leader append entries one by one. Its followers must not
// need a write for each.
func TestSlowFollowerGetsEntriesTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const write = 500 * time.Millisecond
		s := newStage(t, 3)
		s.actor("n2.1").log.takes.Store(int64(write))
		s.actor("n3.1").log.takes.Store(int64(write))
		s.appendBatch() // shows the leader that they are slow

		var committing sync.WaitGroup
		defer committing.Wait()
		for range 2 * messagesInFlight {
			time.Sleep(time.Millisecond)
			committing.Go(func() {
				began := time.Now()
				err := s.leader.raft.Barrier(0).Error()
				if took := time.Since(began); err != nil || took > 2*write { // the write in progress, and one for all that has arrived since
					t.Errorf("a commit takes %v: %v", took, err)
				}
			})
		}
	})
}

// TestVoterAwaitsItsCandidate asks a member with a slow disk for its support while the candidate for which
// it has voted may still win, and later.
func TestVoterAwaitsItsCandidate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const write = time.Second
		log := &disk{InmemStore: foundedLog(t)}
		log.takes.Store(int64(write))
		f := startFollower(t, log)
		header := func(node cluster.NodeID) raft.RPCHeader {
			return (&Config{Node: cluster.Incarnation{Node: node, Number: 1}}).header()
		}
		supports := func(node cluster.NodeID) bool {
			var response raft.RequestPreVoteResponse
			request := raft.RequestPreVoteRequest{RPCHeader: header(node), Term: 3, LastLogIndex: 1, LastLogTerm: 1}
			return f.peer.RequestPreVote("n1.1", "n1", &request, &response) == nil && response.Granted
		}

		var vote raft.RequestVoteResponse
		request := raft.RequestVoteRequest{RPCHeader: header("n2"), Term: 2, LastLogIndex: 1, LastLogTerm: 1}
		if err := f.peer.RequestVote("n1.1", "n1", &request, &vote); err != nil || !vote.Granted {
			t.Fatalf("%+v, %v", vote, err)
		}
		if supports("n3") || !supports("n2") {
			t.Error("right after its vote, it has to support only the same candidate")
		}

		time.Sleep(loyaltyFactor * 2 * write) // storing the vote took two writes
		if !supports("n3") {
			t.Error("it waits for its candidate for ever")
		}
	})
}
