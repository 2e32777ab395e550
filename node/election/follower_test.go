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
	// committed has the term of each index in the leaders' log.
	committed = []uint64{0, 1, 3, 3, 3, 3, 3, 4, 4, 4, 4}
)

func headerOf(id string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id + ".1"), Addr: []byte(id)}
}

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

// send has n2, as the leader of term, send one entry for each of terms after the index previous, with the commit index
// commit. It reports whether the request is accepted.
func (b *bench) send(term, previous, commit uint64, terms ...uint64) bool {
	var entries []*raft.Log
	for i, of := range terms {
		entries = append(entries, &raft.Log{Index: previous + 1 + uint64(i), Term: of, Type: raft.LogBarrier})
	}
	return b.sendEntries(term, previous, commit, entries...)
}

func (b *bench) sendEntries(term, previous, commit uint64, entries ...*raft.Log) bool {
	return b.accepts(&raft.AppendEntriesRequest{
		RPCHeader: headerOf("n2"), Term: term, PrevLogEntry: previous, PrevLogTerm: committed[previous],
		LeaderCommitIndex: commit, Entries: entries,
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

// install has n2, as the leader of term, send a snapshot up to index, and reports whether it is accepted.
func (b *bench) install(term, index uint64) bool { return b.installOf(term, index, committed[index]) }

// installOf is like install for a snapshot whose last entry is of lastTerm.
func (b *bench) installOf(term, index, lastTerm uint64) bool {
	var response raft.InstallSnapshotResponse
	content := fmt.Sprint(index)
	err := b.peer.InstallSnapshot("n1.1", "n1", &raft.InstallSnapshotRequest{
		RPCHeader: headerOf("n2"), SnapshotVersion: 1, Term: term, LastLogIndex: index, LastLogTerm: lastTerm,
		Configuration: raft.EncodeConfiguration(threeServers), ConfigurationIndex: 1, Size: int64(len(content)),
	}, &response, strings.NewReader(content))
	return err == nil && response.Success
}

// votesFor reports whether the node votes in term for the candidate id, whose log ends at lastIndex.
func (b *bench) votesFor(id string, term, lastIndex uint64) bool {
	var response raft.RequestVoteResponse
	err := b.peer.RequestVote("n1.1", "n1", &raft.RequestVoteRequest{
		RPCHeader: headerOf(id), Term: term, LastLogIndex: lastIndex, LastLogTerm: committed[lastIndex],
		LeadershipTransfer: true,
	}, &response)
	return err == nil && response.Granted
}

// preVotesFor is like votesFor for a pre-vote.
func (b *bench) preVotesFor(id string, term, lastIndex uint64) bool {
	var response raft.RequestPreVoteResponse
	err := b.peer.RequestPreVote("n1.1", "n1", &raft.RequestPreVoteRequest{
		RPCHeader: headerOf(id), Term: term, LastLogIndex: lastIndex, LastLogTerm: committed[lastIndex],
	}, &response)
	return err == nil && response.Granted
}

// TestFollowerAcceptsWhatItsSnapshotCovers gives a follower some entries, a snapshot of index 6 and
// more entries. Wherever the next leader then begins, up to 6, the follower accepts it.
func TestFollowerAcceptsWhatItsSnapshotCovers(t *testing.T) {
	histories := map[string]struct{ before, after []uint64 }{
		"snapshot only":        {nil, nil},
		"old entries":          {[]uint64{3, 3}, nil},
		"stale old entries":    {[]uint64{2, 2}, nil},
		"later entries":        {nil, []uint64{4, 4}},
		"stale later entries":  {nil, []uint64{3, 3}},
		"entries on each side": {[]uint64{3, 3}, []uint64{4, 4}},
	}
	for name, history := range histories {
		for from := range uint64(7) {
			for _, first := range []string{"one entry", "all entries", "snapshot"} {
				t.Run(fmt.Sprint(name, "/", first, "/", from), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { followFrom(t, history.before, history.after, from, first) })
				})
			}
		}
	}
}

func followFrom(t *testing.T, before, after []uint64, from uint64, first string) {
	const snapshot, end = 6, 10
	log := foundedLog(t)
	f := startFollower(t, log)
	if !f.send(3, 1, 1, before...) || !f.install(3, snapshot) || !f.send(4, snapshot, 0, after...) {
		t.Fatal("the history is refused")
	}
	if f.send(3, from, 0, committed[from+1:snapshot+1]...) || f.install(3, from) {
		t.Fatal("a deposed leader is accepted")
	}
	if first == "snapshot" && (!f.install(5, from) || f.Term() != 5) {
		t.Fatalf("the snapshot of index %d is refused in term %d", from, f.Term())
	}

	size, previous := end, from
	if first == "one entry" {
		size = 1
	}
	for terms := range slices.Chunk(committed[from+1:], size) {
		if !f.send(5, previous, end, terms...) {
			t.Fatalf("the entries after %d are refused", previous)
		}
		previous += uint64(len(terms))
		if f.raft.AppliedIndex() != max(previous, snapshot) {
			t.Fatalf("%d is applied, and the leader has sent %d", f.raft.AppliedIndex(), previous)
		}
	}

	for index := uint64(1); index <= end; index++ {
		var entry raft.Log
		err := log.GetLog(index, &entry)
		if (err == nil) != (index > snapshot) || err == nil && entry.Term != committed[index] {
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
	const writesOfAVote = 4 // the term at the start, the new term, and the two halves of the vote
	for writes := 1; writes <= writesOfAVote; writes++ {
		log := foundedLog(t)
		synctest.Test(t, func(t *testing.T) {
			f := startFollower(t, log)
			if !f.votesFor("n3", 2, 1) || !f.send(3, 1, 3, 3, 3) {
				t.Fatal("the history is refused")
			}
		})
		synctest.Test(t, func(t *testing.T) {
			if voted := startFollower(t, &crashingLog{log, writes}).votesFor("n2", 4, 3); voted != (writes == writesOfAVote) {
				t.Errorf("voted after %d writes: %t", writes, voted)
			}
		})
		synctest.Test(t, func(t *testing.T) {
			f := startFollower(t, log)
			if f.votesFor("n3", 4, 1) || !f.votesFor("n2", 4, 3) {
				t.Errorf("after %d writes the vote is n3's", writes)
			}
		})
	}
}
