package election

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

const (
	// fewWrites is how many requests with entries a follower must have stored before its speed is judged.
	fewWrites = 4
	// A follower counts as faster than its leader if even its slowest recent write, including the round trip, is
	// fasterFactor times as fast as the leader's median. So leadership cannot bounce between slow nodes.
	fasterFactor = 3
	// A follower whose last write took at least busyWrite is busy, and gets one request at a time.
	busyWrite = 2 * slowWrite
)

// followerPaces tracks how long the followers take to store this leader's entries. The leader measures its own
// requests. It is safe for concurrent use.
type followerPaces struct {
	mu   sync.Mutex
	term uint64                         // the latest term in which a request has succeeded
	of   map[raft.ServerID]followerPace // the measurements of that term
}

type followerPace struct {
	recent    durations     // of requests with entries, including the round trip
	roundTrip time.Duration // of the last heartbeat, which does not wait for the disk
}

// note records that response has just arrived from the follower id, for a request that left at the time sent.
func (f *followerPaces) note(
	id raft.ServerID, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse, sent time.Time,
) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if !response.Success || request.Term < f.term {
		return
	}
	if request.Term > f.term || f.of == nil {
		f.term, f.of = request.Term, make(map[raft.ServerID]followerPace)
	}

	follower := f.of[id]
	switch {
	case len(request.Entries) > 0:
		follower.recent.add(time.Since(sent))
	case request.PrevLogEntry == 0:
		follower.roundTrip = time.Since(sent)
	}
	f.of[id] = follower
}

// isBusy reports whether the last entries for the follower id have waited at least busyWrite for its disk.
func (f *followerPaces) isBusy(id raft.ServerID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	follower := f.of[id]
	return follower.recent.last()-follower.roundTrip >= busyWrite
}

// least returns the shortest of the last fewWrites durations of the follower id, or 0 if there are fewer. It takes
// the shortest because a single slow response may be due to the network rather than the disk.
func (f *followerPaces) least(id raft.ServerID) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()

	recent := f.of[id].recent
	if len(recent) < fewWrites {
		return 0
	}
	return min(slices.Min(recent[len(recent)-fewWrites:]), longestWrite)
}

// within returns the voters among members whose recent writes in term each took at most limit. Only a node's current
// incarnation counts, because the measurements of an earlier one date from before its replacement.
func (f *followerPaces) within(term uint64, limit time.Duration, members []cluster.Member) (nodes []cluster.NodeID) {
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, member := range members {
		recent := f.of[ServerID(cluster.Incarnation{Node: member.ID, Number: member.Incarnation})].recent
		isFast := f.term == term && len(recent) >= fewWrites && recent.slowest() <= limit
		if isFast && member.Suffrage == cluster.Voter {
			nodes = append(nodes, member.ID)
		}
	}
	return nodes
}

// FasterFollowers returns the voters that write much faster than this node, if it is the leader and its disk is slow.
func (m *Member) FasterFollowers() []cluster.NodeID {
	usual := m.SlowDisk()
	if usual == 0 || !m.IsLeader() {
		return nil
	}

	members := Members(m.raft.GetConfiguration().Configuration())
	return m.transport.followers.within(m.Term(), usual/fasterFactor, members)
}

// pacer measures the responses on one pipeline, and limits the pipeline to one request at a time while its follower
// is busy. Raft sends each entry as it arrives, and the follower syncs once for each request, so a commit would
// otherwise wait for up to messagesInFlight slow writes.
type pacer struct {
	followers *followerPaces
	to        raft.ServerID
	answered  atomic.Pointer[raft.AppendEntriesRequest] // the request of the last response
	arrived   wait.Signal                               // is set after each response
}

func newPacer(followers *followerPaces, to raft.ServerID) *pacer {
	return &pacer{followers: followers, to: to, arrived: wait.NewSignal()}
}

// noteAnswer records a response, or the failure of a request.
func (p *pacer) noteAnswer(answer raft.AppendFuture) {
	p.followers.note(p.to, answer.Request(), answer.Response(), answer.Start())
	p.answered.Store(answer.Request())
	p.arrived.Set()
}

// awaitBusyFollower is called after request was sent. If the follower is busy, it waits for the response, for at most
// longestWrite. Raft then puts all entries that have arrived in the meantime into one request.
func (p *pacer) awaitBusyFollower(request *raft.AppendEntriesRequest) {
	if len(request.Entries) == 0 || !p.followers.isBusy(p.to) {
		return
	}

	for timeout := time.After(longestWrite); p.answered.Load() != request; {
		select {
		case <-p.arrived:
		case <-timeout:
			return
		}
	}
}
