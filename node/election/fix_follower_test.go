package election

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// These tests compare the library with the corrections for what a follower receives. The file of each correction
// describes the library's flaw step by step. The follower starts with entry 1, and committedTerms is the leaders' log.

// The follower gets entries 2 to 8, of which 7 and 8 are stale. The next leader has committed up to 10, but its request
// ends at entry 5.
func TestFollowerCommitsOnlyWhatTheLeaderHasMatched(t *testing.T) {
	correction{file: "fix_commit_index.go", without: "applied up to 8", with: "applied up to 5"}.test(t,
		func(t *testing.T, b *bench) string {
			b.start()
			if !b.send(appendRequest{term: 3, after: 1, commit: 1, entryTerms: []uint64{3, 3, 3, 3, 3, 3, 3}}) ||
				!b.send(appendRequest{term: 4, after: 4, commit: 10, entryTerms: []uint64{3}}) {
				t.Fatal("entries are rejected")
			}
			return fmt.Sprint("applied up to ", b.raft.AppliedIndex())
		})
}

// The leader sends the entries after a snapshot twice, as if the first response were lost. The entry before them is
// only in the snapshot.
func TestFollowerAcceptsEntriesAfterItsSnapshot(t *testing.T) {
	correction{file: "fix_compacted_entries.go", without: "accepted: false", with: "accepted: true"}.test(t,
		func(t *testing.T, b *bench) string {
			b.start()
			if !b.install(snapshotRequest{term: 3, lastIndex: 6}) ||
				!b.send(appendRequest{term: 4, after: 6, commit: 0, entryTerms: []uint64{4, 4}}) {
				t.Fatal("the history is rejected")
			}
			return fmt.Sprint("accepted: ", b.send(appendRequest{term: 4, after: 6, commit: 0, entryTerms: []uint64{4, 4, 4}}))
		})
}

// Entry 5 removes n3. The follower then gets a snapshot up to 4, in which n3 is still a voter, and entry 5 again.
func TestSnapshotDoesNotUndoALaterConfiguration(t *testing.T) {
	correction{
		file: "fix_needless_snapshot.go", without: "n3 votes: true at index 5", with: "n3 votes: false at index 5",
	}.test(t, func(t *testing.T, b *bench) string {
		b.start()
		removal := &raft.Log{
			Index: 5, Term: 3, Type: raft.LogConfiguration, AppendedAt: time.Now(),
			Data: raft.EncodeConfiguration(FirstConfiguration([]cluster.NodeID{"n1", "n2"})),
		}
		if !b.send(appendRequest{term: 3, after: 1, commit: 1, entryTerms: []uint64{3, 3, 3}}) ||
			!b.send(appendRequest{term: 3, after: 4, commit: 1, entry: removal}) ||
			!b.install(snapshotRequest{term: 3, lastIndex: 4}) ||
			!b.send(appendRequest{term: 3, after: 4, commit: 5, entry: removal}) {
			t.Fatal("the leader is rejected")
		}
		return fmt.Sprintf("n3 votes: %t at index %d", b.IsVoter("n3"), b.raft.AppliedIndex())
	})
}

// The node gets stale entries of term 2, and then a snapshot far beyond them, which leaves a gap in its log. It then
// becomes the leader of a follower that needs everything.
func TestLeaderSendsNoEntriesFromBeforeItsSnapshot(t *testing.T) {
	correction{file: "fix_stale_log.go", without: "sent stale entries: true", with: "sent stale entries: false"}.test(t,
		func(t *testing.T, b *bench) string {
			// Raft sends the snapshot if a request would reach the gap, so the stale entries have to fill a request.
			b.start()
			stale := slices.Repeat([]uint64{2}, maxAppendEntries+1)
			if !b.send(appendRequest{term: 2, after: 1, commit: 1, entryTerms: stale}) ||
				!b.install(snapshotRequest{term: 3, lastIndex: 2 * maxAppendEntries, lastTerm: 3}) {
				t.Fatal("the history is rejected")
			}

			var sentStale atomic.Bool
			n2 := b.network.puppet("n2")
			n2.intercept(func(request any) error {
				if entries := entriesIn(request); len(entries) > 0 && entries[0].Term == 2 {
					sentStale.Store(true)
				}
				return nil
			})
			b.awaitElection()
			time.Sleep(time.Second)
			if n2.last.Load() != b.LastIndex() {
				t.Fatalf("n2 has %d of %d entries", n2.last.Load(), b.LastIndex())
			}
			return fmt.Sprint("sent stale entries: ", sentStale.Load())
		})
}

// The follower has stale entries 2 to 8, and gets a snapshot up to 6. If Contradicts reports that, the test does what
// packages state and storage do: it restarts the node without its log.
func TestLogThatConflictsWithASnapshotIsDetected(t *testing.T) {
	correction{file: "fix_conflicting_log.go", without: "accepted: false", with: "accepted: true"}.test(t,
		func(t *testing.T, b *bench) string {
			b.start()
			if !b.send(appendRequest{term: 2, after: 1, commit: 1, entryTerms: []uint64{2, 2, 2, 2, 2, 2, 2}}) ||
				!b.install(snapshotRequest{term: 3, lastIndex: 6}) {
				t.Fatal("the history is rejected")
			}

			contradicts, err := Contradicts(b.log, &raft.SnapshotMeta{Index: 6, Term: committedTerms[6]})
			b.must(err)
			if b.build == corrected && contradicts {
				b.stop()
				b.must(b.log.DeleteRange(1, 8))
				b.start()
			}
			return fmt.Sprint("accepted: ", b.send(appendRequest{term: 4, after: 6, commit: 6, entryTerms: []uint64{4}}))
		})
}

// The follower's own snapshot up to 2 is finished only after it has installed the leader's up to 6. If it forgets the
// newer one, it votes for a candidate that lacks committed entries.
func TestOwnSnapshotDoesNotUndoTheLeaders(t *testing.T) {
	correction{
		file:    "fix_overtaken_snapshot.go",
		without: "last index 2; votes for a log up to 3: true", with: "last index 6; votes for a log up to 3: false",
	}.test(t, func(t *testing.T, b *bench) string {
		persist := make(chan struct{})
		b.state = &forwardOnly{persist: persist}
		b.start()
		b.send(appendRequest{term: 3, after: 1, commit: 2, entryTerms: []uint64{3}})
		synctest.Wait()
		own := b.raft.Snapshot()
		synctest.Wait()
		installed := b.install(snapshotRequest{term: 3, lastIndex: 6})
		close(persist)

		if err := own.Error(); !installed {
			t.Fatalf("the leader's snapshot is rejected; own snapshot: %v", err)
		}
		return fmt.Sprintf("last index %d; votes for a log up to 3: %t",
			b.LastIndex(), b.votesFor(voteRequest{candidate: "n3", term: 4, lastIndex: 3}))
	})
}

// A leader of term 2 sends an entry of term 3, and a leader of term 3 sends a snapshot that ends in term 4. Only
// deposed leaders can have those.
func TestFollowerRefusesDataOfALaterTerm(t *testing.T) {
	correction{
		file:    "fix_deposed_leader.go",
		without: "entry: true, snapshot: true, last index 8", with: "entry: false, snapshot: false, last index 1",
	}.test(t, func(_ *testing.T, b *bench) string {
		b.start()
		return fmt.Sprintf("entry: %t, snapshot: %t, last index %d",
			b.send(appendRequest{term: 2, after: 1, commit: 1, entryTerms: []uint64{3}}),
			b.install(snapshotRequest{term: 3, lastIndex: 8}), b.LastIndex())
	})
}

// TestTermNeverGoesBack sends a heartbeat of term 5 while term 4, from an earlier heartbeat, is still being written.
// A library that guards the term with a mutex makes this test hang, because synctest cannot see such a wait.
func TestTermNeverGoesBack(t *testing.T) {
	correction{
		file:    "fix_heartbeats.go",
		without: "follows n2 in term 4, stored 4; accepts term 4: true",
		with:    "follows n3 in term 5, stored 5; accepts term 4: false",
	}.test(t, func(t *testing.T, b *bench) string {
		b.start()
		hang := make(chan struct{})
		b.disk.hangs.Store(&hang)
		earlier := make(chan bool, 1)
		go func() { earlier <- b.heartbeat("n2", 4) }()
		synctest.Wait()
		isPrompt := len(earlier) == 1

		b.disk.hangs.Store(nil)
		later := b.heartbeat("n3", 5)
		close(hang)
		if !<-earlier || !later || b.build == corrected && !isPrompt {
			t.Error("a heartbeat is rejected, or has waited for the disk")
		}

		synctest.Wait()
		stored, _ := b.log.GetUint64([]byte(KeyTerm))
		outcome := fmt.Sprintf("follows %s in term %d, stored %d", b.Leader(), b.Term(), stored)
		return fmt.Sprintf("%s; accepts term 4: %t", outcome, b.heartbeat("n2", 4))
	})
}

// storeThenFail is a log whose node crashes right after an append has reached the disk.
type storeThenFail struct{ Log }

func (l storeThenFail) StoreLogs(entries []*raft.Log) error {
	return errors.Join(l.Log.StoreLogs(entries), errFull)
}

// TestMalformedConfigurationIsNotStored stops Raft before it decodes the entry, and lets it meet the entry at the
// restart. Only there does it panic on the test's goroutine, which can recover.
func TestMalformedConfigurationIsNotStored(t *testing.T) {
	correction{file: "fix_malformed_messages.go", without: "restart: panic", with: "restart: <nil>"}.test(t,
		func(_ *testing.T, b *bench) string {
			b.log = storeThenFail{b.log}
			b.start()
			b.send(appendRequest{term: 3, after: 1, commit: 1, entry: &raft.Log{
				Index: 2, Term: 3, Type: raft.LogConfiguration, AppendedAt: time.Now(), Data: []byte("nonsense"),
			}})
			b.stop()
			return fmt.Sprint("restart: ", b.tryStart())
		})
}

func TestFailedTermWriteDoesNotPanic(t *testing.T) {
	correction{file: "fix_failed_log.go", without: errPanic.Error(), with: cluster.ErrFailed.Error()}.test(t,
		func(_ *testing.T, b *bench) string {
			b.disk.full.Store(true)
			return fmt.Sprint(b.tryStart())
		})
}

func TestFailedAppendStopsRaft(t *testing.T) {
	correction{file: "fix_failed_log.go", without: "continues: true", with: "continues: false"}.test(t,
		func(t *testing.T, b *bench) string {
			b.start()
			first := b.send(appendRequest{term: 3, after: 1, commit: 1, entryTerms: []uint64{3}})
			b.disk.full.Store(true)
			if !first || b.send(appendRequest{term: 3, after: 2, commit: 1, entryTerms: []uint64{3}}) {
				t.Fatal("only the first append should succeed")
			}

			b.disk.full.Store(false)
			return fmt.Sprint("continues: ", b.send(appendRequest{term: 3, after: 2, commit: 1, entryTerms: []uint64{3}}))
		})
}
