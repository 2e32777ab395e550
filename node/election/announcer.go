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

// settleTime is how long the leader keeps announcing to all followers after an entry that they cannot commit early.
// By then they should have applied it, and commit early again.
const settleTime = time.Second

// announcer tells followers immediately what has been committed. Raft tells them only with the next entries or, if
// there are none, after CommitTimeout. Until then they do not apply the entry, so the front end cannot get results
// from a majority.
//
// When a proposal has been committed and no other is in flight, the announcer sends each voter the empty
// AppendEntries request that Raft would send after CommitTimeout. Both its previous entry and its commit index are the
// committed entry. That statement stays true forever, so a late or repeated request does no harm. A follower that does
// not have the entry yet rejects the request, and learns of the commit from Raft. Unlike a barrier, an announcement
// writes to no disk. It also bypasses the checks of raftTransport: a leader that they have silenced commits no new
// entries, so it soon has nothing to announce.
//
// A follower that is expected to commit early (see earlyCommit) gets no announcement. If it does not commit early
// after all, for example after its restart, it also learns of the commit from Raft.
type announcer struct {
	config  *Config
	raft    *raft.Raft
	network *raft.NetworkTransport

	mu        sync.Mutex
	mailboxes map[cluster.NodeID]chan notice // each holds the newest notice that has not been sent yet
	inFlight  int                            // proposals between begin and end
	newest    notice                         // the newest commit
	announced uint64                         // the index of the last notice that was posted
	applied   uint64                         // the index of the last entry that the state machine has received
	unsettled time.Time                      // when the last entry was applied that followers cannot commit early
}

// notice says that the entry with this index and term is committed. The zero notice says nothing.
type notice struct{ index, term uint64 }

func newAnnouncer(config *Config, r *raft.Raft, network *raft.NetworkTransport) *announcer {
	return &announcer{config: config, raft: r, network: network, mailboxes: make(map[cluster.NodeID]chan notice)}
}

// start starts a goroutine for each current and future peer. They exit when the node stops.
func (a *announcer) start(group *sync.WaitGroup) {
	group.Go(func() { a.config.peers().Follow(a.config.Work, a.announceTo) })
}

// mailbox returns the mailbox of peer, which receives all notices from now on.
func (a *announcer) mailbox(peer cluster.NodeID) <-chan notice {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mailboxes[peer] == nil {
		a.mailboxes[peer] = make(chan notice, 1)
	}
	return a.mailboxes[peer]
}

// begin records that a proposal is in flight. The caller must call end afterwards.
func (a *announcer) begin() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.inFlight++
}

// end records that a proposal has finished. committed is its entry, or the zero notice if it has failed.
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

// applying is called before this node applies entries, which are committed. If they could include every proposal in
// flight, it announces them now instead of waiting for end, and reports true.
func (a *announcer) applying(entries []*raft.Log) bool {
	a.mu.Lock()
	defer a.mu.Unlock()

	for _, entry := range entries {
		// Raft passes neither barriers nor the first entry of a term to the state machine. A gap reveals them.
		followsGap := entry.Index != a.applied+1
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

// announcingMachine announces entries before it applies them, so that the followers apply them at the same time.
type announcingMachine struct {
	raft.BatchingFSM
	announcer *announcer
}

func (m announcingMachine) ApplyBatch(entries []*raft.Log) []any {
	if m.announcer.applying(entries) {
		runtime.Gosched() // with a single thread, the notices would otherwise wait until the entries are applied
	}
	return m.BatchingFSM.ApplyBatch(entries)
}

// postLocked puts the newest commit into every mailbox, unless it has already done so.
func (a *announcer) postLocked() {
	if a.newest.index <= a.announced {
		return
	}
	for _, mailbox := range a.mailboxes {
		select {
		case <-mailbox: // drop an older notice
		default:
		}
		mailbox <- a.newest
	}
	a.announced = a.newest.index
}

// commitsEarly reports whether the voter peer is expected to have committed the newest entries without being told.
func (a *announcer) commitsEarly(peer cluster.NodeID) bool {
	a.mu.Lock()
	isSettled := time.Since(a.unsettled) >= settleTime
	a.mu.Unlock()

	voters := quorum.VotersOf(Members(a.raft.GetConfiguration().Configuration()))
	return isSettled && voters.IsMajority([]cluster.NodeID{a.config.Node.Node, peer})
}

// announceTo sends the notices for peer until ctx ends.
func (a *announcer) announceTo(ctx context.Context, peer cluster.NodeID) {
	mailbox := a.mailbox(peer)
	leader := []byte(a.config.Node.Node) // the encoding of raftTransport.EncodePeer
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
			Leader:       leader, //lint:ignore SA1019 Raft's own requests set it too
			PrevLogEntry: committed.index, PrevLogTerm: committed.term, LeaderCommitIndex: committed.index,
		}
		var response raft.AppendEntriesResponse
		if err := a.network.AppendEntries(id, raft.ServerAddress(peer), &request, &response); err != nil {
			a.config.Logger.Debug("announce commit", "peer", peer, "error", err)
		}
	}
}
