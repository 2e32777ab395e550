package election

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// forwardOnly refuses a snapshot that is older than its state, as a node does. Its own snapshots
// wait until persist is closed.
type forwardOnly struct {
	machine
	index   uint64
	persist chan struct{}
}

func (f *forwardOnly) Restore(reader io.ReadCloser) error {
	var index uint64
	if _, err := fmt.Fscan(reader, &index); err != nil || index < f.index {
		return fmt.Errorf("snapshot %d, state %d: %v", index, f.index, err)
	}
	f.index = index
	return nil
}

func (f *forwardOnly) Snapshot() (raft.FSMSnapshot, error) { return f, nil }

func (f *forwardOnly) Persist(sink raft.SnapshotSink) error {
	<-f.persist
	return sink.Close()
}

func (f *forwardOnly) Release() {}

var (
	threeServers = FirstConfiguration([]cluster.NodeID{"n1", "n2", "n3"})
	// committedTerms has the term of each index in the log that the cluster has committed: entry 1 is the bootstrap
	// configuration, 2 to 6 are of term 3, and 7 to 10 of term 4. An entry with any other term is stale.
	committedTerms = []uint64{0, 1, 3, 3, 3, 3, 3, 4, 4, 4, 4}
)

func headerOf(id string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id + ".1"), Addr: []byte(id)}
}

// foundedLog returns a log whose only entry is the configuration of threeServers.
func foundedLog(t *testing.T) *raft.InmemStore {
	log := raft.NewInmemStore()
	if err := Bootstrap(log, raft.NewInmemSnapshotStore(), threeServers); err != nil {
		t.Fatal(err)
	}
	return log
}

// startFollower starts a corrected bench on log.
func startFollower(t *testing.T, log Log) *bench {
	b := newBench(t, corrected)
	b.log = log
	b.start()
	return b
}

// appendRequest describes a request with entries from the leader n2.
type appendRequest struct {
	term   uint64 // the leader's
	after  uint64 // the index before the first entry; its term is the one in committedTerms
	commit uint64 // the leader's commit index

	// At most one of these is set.
	entryTerms []uint64  // an empty entry is sent for each of these terms
	entry      *raft.Log // the only entry
}

// send reports whether the node accepts r.
func (b *bench) send(r appendRequest) bool {
	var entries []*raft.Log
	for i, term := range r.entryTerms {
		entries = append(entries, &raft.Log{Index: r.after + 1 + uint64(i), Term: term, Type: raft.LogBarrier})
	}
	if r.entry != nil {
		entries = append(entries, r.entry)
	}
	return b.accepts(&raft.AppendEntriesRequest{
		RPCHeader: headerOf("n2"), Term: r.term, PrevLogEntry: r.after, PrevLogTerm: committedTerms[r.after],
		LeaderCommitIndex: r.commit, Entries: entries,
	})
}

// heartbeat reports whether the node accepts a heartbeat from leader. The test fails if there is no response.
func (b *bench) heartbeat(leader string, term uint64) bool {
	var response raft.AppendEntriesResponse
	request := &raft.AppendEntriesRequest{RPCHeader: headerOf(leader), Term: term}
	if err := b.peer.AppendEntries("n1.1", "n1", request, &response); err != nil {
		b.t.Errorf("heartbeat of term %d: %v", term, err)
	}
	return response.Success
}

func (b *bench) accepts(request *raft.AppendEntriesRequest) bool {
	var response raft.AppendEntriesResponse
	return b.peer.AppendEntries("n1.1", "n1", request, &response) == nil && response.Success
}

// snapshotRequest describes a snapshot from n2, as the leader of term.
type snapshotRequest struct {
	term, lastIndex uint64
	lastTerm        uint64 // of the entry at lastIndex; by default, the one in committedTerms
}

// install reports whether the node accepts r.
func (b *bench) install(r snapshotRequest) bool {
	if r.lastTerm == 0 {
		r.lastTerm = committedTerms[r.lastIndex]
	}

	var response raft.InstallSnapshotResponse
	content := fmt.Sprint(r.lastIndex)
	err := b.peer.InstallSnapshot("n1.1", "n1", &raft.InstallSnapshotRequest{
		RPCHeader: headerOf("n2"), SnapshotVersion: 1, Term: r.term, LastLogIndex: r.lastIndex, LastLogTerm: r.lastTerm,
		Configuration: raft.EncodeConfiguration(threeServers), ConfigurationIndex: 1, Size: int64(len(content)),
	}, &response, strings.NewReader(content))
	return err == nil && response.Success
}

// voteRequest describes a candidate that campaigns in term, and whose log is committedTerms up to lastIndex.
type voteRequest struct {
	candidate       string
	term, lastIndex uint64
}

// votesFor reports whether the node grants r.
func (b *bench) votesFor(r voteRequest) bool {
	var response raft.RequestVoteResponse
	err := b.peer.RequestVote("n1.1", "n1", &raft.RequestVoteRequest{
		RPCHeader: headerOf(r.candidate), Term: r.term, LastLogIndex: r.lastIndex, LastLogTerm: committedTerms[r.lastIndex],
		LeadershipTransfer: true, // otherwise a node that has a leader rejects every candidate
	}, &response)
	return err == nil && response.Granted
}

// preVotesFor is like votesFor for a pre-vote.
func (b *bench) preVotesFor(r voteRequest) bool {
	var response raft.RequestPreVoteResponse
	err := b.peer.RequestPreVote("n1.1", "n1", &raft.RequestPreVoteRequest{
		RPCHeader: headerOf(r.candidate), Term: r.term, LastLogIndex: r.lastIndex, LastLogTerm: committedTerms[r.lastIndex],
	}, &response)
	return err == nil && response.Granted
}

// TestFollowerAcceptsWhatItsSnapshotCovers gives a follower some entries, a snapshot of index 6 and
// more entries. Wherever the next leader then begins, up to 6, the follower accepts it.
func TestFollowerAcceptsWhatItsSnapshotCovers(t *testing.T) {
	// before and after have the terms of the entries that arrive before and after the snapshot.
	histories := map[string]struct{ before, after []uint64 }{
		"snapshot only":        {},
		"old entries":          {before: []uint64{3, 3}},
		"stale old entries":    {before: []uint64{2, 2}},
		"later entries":        {after: []uint64{4, 4}},
		"stale later entries":  {after: []uint64{3, 3}},
		"entries on each side": {before: []uint64{3, 3}, after: []uint64{4, 4}},
	}
	for name, history := range histories {
		for from := range uint64(7) { // 0 to the snapshot's index
			for _, first := range []string{"one entry", "all entries", "snapshot"} {
				t.Run(fmt.Sprint(name, "/", first, "/", from), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { followFrom(t, history.before, history.after, from, first) })
				})
			}
		}
	}
}

// followFrom runs one case. The leaders of terms 3 and 4 send the history. The leader of term 5 then sends everything
// after the index from, and first says what its first request contains.
func followFrom(t *testing.T, before, after []uint64, from uint64, first string) {
	const snapshot, end = 6, 10
	log := foundedLog(t)
	f := startFollower(t, log)
	if !f.send(appendRequest{term: 3, after: 1, commit: 1, entryTerms: before}) ||
		!f.install(snapshotRequest{term: 3, lastIndex: snapshot}) ||
		!f.send(appendRequest{term: 4, after: snapshot, commit: 0, entryTerms: after}) {
		t.Fatal("the history is refused")
	}
	if f.send(appendRequest{term: 3, after: from, commit: 0, entryTerms: committedTerms[from+1 : snapshot+1]}) ||
		f.install(snapshotRequest{term: 3, lastIndex: from}) {
		t.Fatal("a deposed leader is accepted")
	}
	if first == "snapshot" && (!f.install(snapshotRequest{term: 5, lastIndex: from}) || f.Term() != 5) {
		t.Fatalf("the snapshot of index %d is refused in term %d", from, f.Term())
	}

	size, previous := end, from
	if first == "one entry" {
		size = 1
	}
	for terms := range slices.Chunk(committedTerms[from+1:], size) {
		if !f.send(appendRequest{term: 5, after: previous, commit: end, entryTerms: terms}) {
			t.Fatalf("the entries after %d are refused", previous)
		}
		previous += uint64(len(terms))
		if f.raft.AppliedIndex() != max(previous, snapshot) {
			t.Fatalf("%d is applied, and the leader has sent %d", f.raft.AppliedIndex(), previous)
		}
	}

	// The log must have exactly the committed entries after the snapshot.
	for index := uint64(1); index <= end; index++ {
		var entry raft.Log
		err := log.GetLog(index, &entry)
		if (err == nil) != (index > snapshot) || err == nil && entry.Term != committedTerms[index] {
			t.Errorf("entry %d: %+v, %v", index, entry, err)
		}
	}
}

// crashingLog allows the given number of writes of terms and votes, and fails all later ones.
type crashingLog struct {
	Log
	writes int
}

func (l *crashingLog) write(do func() error) error {
	l.writes--
	if l.writes < 0 {
		return errFull
	}
	return do()
}

func (l *crashingLog) Set(key, value []byte) error {
	return l.write(func() error { return l.Log.Set(key, value) })
}

func (l *crashingLog) SetUint64(key []byte, value uint64) error {
	return l.write(func() error { return l.Log.SetUint64(key, value) })
}

// TestCrashWhileVoting crashes a node after each write of a vote for n2. It has voted for n3 in an
// earlier term, and n3 lacks committed entries.
func TestCrashWhileVoting(t *testing.T) {
	const writesOfAVote = 4 // the term at the start, the new term, and the vote's candidate and term
	for writes := 1; writes <= writesOfAVote; writes++ {
		log := foundedLog(t)
		synctest.Test(t, func(t *testing.T) {
			f := startFollower(t, log)
			if !f.votesFor(voteRequest{candidate: "n3", term: 2, lastIndex: 1}) ||
				!f.send(appendRequest{term: 3, after: 1, commit: 3, entryTerms: []uint64{3, 3}}) {
				t.Fatal("the history is refused")
			}
		})
		synctest.Test(t, func(t *testing.T) {
			f := startFollower(t, &crashingLog{Log: log, writes: writes})
			if voted := f.votesFor(voteRequest{candidate: "n2", term: 4, lastIndex: 3}); voted != (writes == writesOfAVote) {
				t.Errorf("voted after %d writes: %t", writes, voted)
			}
		})
		synctest.Test(t, func(t *testing.T) {
			f := startFollower(t, log)
			if f.votesFor(voteRequest{candidate: "n3", term: 4, lastIndex: 1}) ||
				!f.votesFor(voteRequest{candidate: "n2", term: 4, lastIndex: 3}) {
				t.Errorf("after %d writes the vote is n3's", writes)
			}
		})
	}
}
