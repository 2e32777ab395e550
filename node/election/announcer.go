package election

import (
	"context"
	"runtime"
	"sync"
	"time"

	"dems/cluster"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// settleTime is how long after an entry that awaits the leader all followers should commit early again.
const settleTime = time.Second

// announcer tells followers at once what has been committed. Raft tells them with the next entries
// or, if none come, after CommitTimeout. Until then they do not apply the entry, and no majority
// votes on it.
//
// When a proposal has been committed and no other is in flight, the announcer sends every
// follower the AppendEntries without entries that Raft would send after CommitTimeout: the previous
// entry is the committed one, and so is the leader's commit index. This stays true forever, so
// late or repeated messages do no harm. A follower that does not have the entry yet refuses and
// gets it from Raft. Unlike a barrier, an announcement writes to no disk.
//
// A follower that is expected to commit early (see earlyCommit) is not told. If it has not, as after
// its restart, it learns of the commit from Raft.
type announcer struct {
	config  *Config
	raft    *raft.Raft
	network *raft.NetworkTransport

	mu        sync.Mutex
	mailboxes map[cluster.NodeID]chan notice // each holds the newest notice that was not sent yet
	inFlight  int
	newest    notice    // of all commits
	announced uint64    // the index of the last notice that was posted
	applied   uint64    // the index of the last entry that the state machine got
	unsettled time.Time // when an entry last awaited the leader
}

// notice says that the entry of that index and term is committed; index 0 says nothing.
type notice struct{ index, term uint64 }

func newAnnouncer(config *Config, r *raft.Raft, network *raft.NetworkTransport) *announcer {
	return &announcer{config: config, raft: r, network: network, mailboxes: make(map[cluster.NodeID]chan notice)}
}

// start starts a goroutine for each peer. They end when the node is to stop.
func (a *announcer) start(group *sync.WaitGroup) {
	group.Go(func() { a.config.peers().Follow(a.config.Work, a.announceTo) })
}

// mailbox returns the mailbox of a peer, which gets all notices from now on.
func (a *announcer) mailbox(peer cluster.NodeID) <-chan notice {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mailboxes[peer] == nil {
		a.mailboxes[peer] = make(chan notice, 1)
	}
	return a.mailboxes[peer]
}

// begin notes that a proposal is on its way. The end of it has to follow.
func (a *announcer) begin() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.inFlight++
}

// end notes that a proposal has ended: as a committed entry or, with the zero notice, as none.
func (a *announcer) end(committed notice) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.inFlight--
	if committed.index > a.newest.index {
		a.newest = committed
	}
	if a.inFlight == 0 {
		a.postLocked()
	}
}

// applying notes that entries are about to be applied here. It reports whether it announces them, as it
// does if they can be all proposals in flight.
func (a *announcer) applying(entries []*raft.Log) bool {
	a.mu.Lock()
	defer a.mu.Unlock()

	for _, entry := range entries {
		followsGap := entry.Index != a.applied+1 // the state machine gets no barrier, and no first entry of a term
		if followsGap || awaitsLeader(entry) {
			a.unsettled = time.Now()
		}
		a.applied = entry.Index
	}

	if a.inFlight == 0 || a.inFlight > len(entries) {
		return false
	}

	last := entries[len(entries)-1]
	a.newest = notice{last.Index, last.Term}
	a.postLocked()
	return true
}

// announcingMachine has followers apply entries while the leader does.
type announcingMachine struct {
	raft.BatchingFSM
	announcer *announcer
}

func (m announcingMachine) ApplyBatch(entries []*raft.Log) []any {
	if m.announcer.applying(entries) {
		runtime.Gosched() // with a single thread, the notices would wait for the entries
	}
	return m.BatchingFSM.ApplyBatch(entries)
}

// postLocked has the newest commit announced, unless it was.
func (a *announcer) postLocked() {
	if a.newest.index <= a.announced {
		return
	}
	for _, mailbox := range a.mailboxes {
		select {
		case <-mailbox: // an older one
		default:
		}
		mailbox <- a.newest
	}
	a.announced = a.newest.index
}

// commitsEarly reports whether a voter is expected to have committed the newest entries by itself.
func (a *announcer) commitsEarly(peer cluster.NodeID) bool {
	a.mu.Lock()
	isSettled := time.Since(a.unsettled) >= settleTime
	a.mu.Unlock()

	voters := quorum.VotersOf(Members(a.raft.GetConfiguration().Configuration()))
	return isSettled && voters.IsMajority([]cluster.NodeID{a.config.Node.Node, peer})
}

// announceTo sends notices to one peer until ctx ends.
func (a *announcer) announceTo(ctx context.Context, peer cluster.NodeID) {
	mailbox := a.mailbox(peer)
	leader := []byte(a.config.Node.Node) // as raftTransport.EncodePeer has it
	for {
		var committed notice
		select {
		case <-ctx.Done():
			return
		case committed = <-mailbox:
		}
		id, votes := voter(a.raft, peer)
		if !votes || a.raft.State() != raft.Leader || a.raft.CurrentTerm() != committed.term || a.commitsEarly(peer) {
			continue
		}
		request := raft.AppendEntriesRequest{
			RPCHeader:    a.config.header(),
			Term:         committed.term,
			Leader:       leader, //lint:ignore SA1019 older members still read it
			PrevLogEntry: committed.index, PrevLogTerm: committed.term, LeaderCommitIndex: committed.index,
		}
		var response raft.AppendEntriesResponse
		if err := a.network.AppendEntries(id, raft.ServerAddress(peer), &request, &response); err != nil {
			a.config.Logger.Debug("announce commit", "peer", peer, "error", err)
		}
	}
}
