package election

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/wait"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// Correction: a leadership transfer pauses writes only briefly, even if the successor is down.
//
// Without it:
//  1. The successor is down, and Raft's goroutine that replicates to it is waiting to retry.
//  2. A transfer leaves a request for that goroutine in a channel with room for one, and times out.
//  3. A second transfer blocks while sending on the full channel, where its timeout cannot interrupt it.
//  4. Raft rejects all writes as long as a transfer is in progress, which is until that goroutine continues.
//
// Raft's transfer is therefore not used. A handover rejects new calls, waits until a successor has the whole log,
// and tells it to campaign. On fast disks, the three waits together take at most settleTimeout plus one and a half
// heartbeat timeouts. On slow disks, each wait is extended by the time of a commit; see measureDisk.
//
// Removal: the test doesn't cover the fault in the upstream report. Without this correction, Member.Transfer must call
// Raft's transfer.
//
// Library: Raft.leadershipTransfer, Raft.leaderLoop.
// Upstream: https://github.com/hashicorp/raft/issues/696 reports that a transfer also blocks on the replication
// goroutine, permanently, if the leader steps down in the meantime.
// Test: TestTransferToDeadNodeDoesNotBlockWrites.

const (
	// handoverInterval is how often a handover checks the condition that it is waiting for. It is short because
	// writes are paused meanwhile.
	handoverInterval = 500 * time.Microsecond
	// settleTimeout bounds the wait for the calls that were in progress when the handover began.
	settleTimeout = 100 * time.Millisecond
)

// In these messages, "it" is the successor.
var (
	errHandingOver = errors.New("the leader is handing over")
	errLagging     = errors.New("it has not stored the leader's last entries in time")
	errNotElected  = errors.New("it has not taken over in time")
)

// handover carries out leadership transfers, one at a time.
type handover struct {
	member   *Member
	log      raft.LogStore // for timing writes
	requests chan handoverRequest
	paused   atomic.Bool    // while it is true, the member rejects calls
	pending  sync.WaitGroup // goroutines that make a timing write, or send a message until the transport is closed
}

type handoverRequest struct {
	successors []cluster.Incarnation
	done       chan<- error
}

// Transfer hands leadership to another voter. The argument to selects that voter, and "" stands for the first one
// that has the whole log. Transfer returns when this node is no longer the leader. If the voter does not catch up in
// time, the error is a BadRequest, and this node remains the leader. If the voter was told to campaign but does not
// take over in time, the error is an UnknownOutcome.
func (m *Member) Transfer(ctx context.Context, to cluster.NodeID) error {
	var successors []cluster.Incarnation
	for _, voter := range quorum.VotersOf(Members(m.raft.GetConfiguration().Configuration())) {
		isWanted := to == "" || to == voter.Node
		if isWanted && voter.Node != m.config.Node.Node {
			successors = append(successors, voter)
		}
	}
	if len(successors) == 0 {
		return cluster.NewReplicaError(cluster.BadRequest, noSuccessor(to))
	}

	done := make(chan error, 1)
	select {
	case m.handover.requests <- handoverRequest{successors, done}:
	case <-ctx.Done():
		return outcomeOf(cluster.ErrBusy, "")
	case <-m.stopped:
		return outcomeOf(cluster.ErrStopping, "")
	}

	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return outcomeOf(ctx.Err(), "")
	}
}

func noSuccessor(wanted cluster.NodeID) error {
	if wanted == "" {
		return errors.New("the cluster has no other voting member")
	}
	return fmt.Errorf("node %q is not a voting member of the cluster", wanted)
}

// run carries out the requests until Raft has stopped.
func (h *handover) run() {
	defer h.pending.Wait()

	m := h.member
	for {
		var request handoverRequest
		select {
		case request = <-h.requests:
		case <-m.stopped:
			return
		}

		err := h.handOver(request.successors)
		request.done <- err
		if err == nil || !m.IsLeader() {
			continue
		}

		// After a failure, let writes through for a while, however many requests are waiting.
		select {
		case <-time.After(m.Patience(m.config.HeartbeatTimeout)):
		case <-m.stopped:
		}
	}
}

// handOver makes one attempt to pass leadership to any of successors.
func (h *handover) handOver(successors []cluster.Incarnation) error {
	m := h.member
	term := m.Term()
	h.measureDisk()
	if err := m.MustLead(); err != nil {
		return err
	}

	h.paused.Store(true)
	defer h.paused.Store(false)

	// A call that Raft has accepted may not be in the log yet. If its entry reached other nodes but not the
	// successor, they would not vote for the successor.
	awaitCondition(m.Patience(settleTimeout), func() bool { return m.Calls() == 0 })

	successor, err := h.awaitSuccessor(successors, term)
	if err == nil {
		err = h.depose(successor, term)
	}

	switch {
	case err == nil:
		return nil
	case !h.leadsIn(term):
		return outcomeOf(raft.ErrNotLeader, m.Leader())
	case errors.Is(err, errNotElected):
		// The request to campaign cannot be withdrawn. A successor that was only delayed still deposes this node.
		return cluster.NewReplicaError(cluster.UnknownOutcome, err)
	}
	return cluster.NewReplicaError(cluster.BadRequest, err)
}

// measureDisk makes a timing write if this node is a working leader, because the disks may have turned slow since the
// last write. A handover with the timeouts for fast disks would then give up on a successor that is only writing, and
// the entries that follow would make that successor lose its election. If the disk already counts as slow,
// Member.tryDisk measures it regularly, and another write would only delay the clients' writes.
func (h *handover) measureDisk() {
	m := h.member
	if m.MustLead() != nil || m.SlowDisk() > 0 {
		return
	}

	// If the write hangs, the watchdog has the peers take over.
	ctx, cancel := context.WithTimeout(context.Background(), longestWrite)
	defer cancel()
	h.attempt(ctx, func() bool {
		m.makeTimingWrite(h.log)
		return true
	})
}

// leadsIn reports whether this node is still the leader of term.
func (h *handover) leadsIn(term uint64) bool { return h.member.IsLeader() && h.member.Term() == term }

// awaitSuccessor returns whichever of voters is the first to have the whole log.
func (h *handover) awaitSuccessor(voters []cluster.Incarnation, term uint64) (cluster.Incarnation, error) {
	limit := h.member.Patience(h.member.config.HeartbeatTimeout / 2)
	ctx, cancel := context.WithTimeout(context.Background(), limit+h.member.config.transferTolerance())
	defer cancel()

	catchesUp := func(ctx context.Context, voter cluster.Incarnation) bool {
		for h.leadsIn(term) {
			if h.hasWholeLog(ctx, voter, term) {
				return true
			}
			if !wait.For(ctx, handoverInterval) {
				break
			}
		}
		return false
	}
	for voter, hasCaughtUp := range ask.All(ctx, voters, catchesUp) {
		if hasCaughtUp {
			return voter, nil
		}
	}
	return cluster.Incarnation{}, errLagging
}

// hasWholeLog reports whether follower accepts an empty request that follows this leader's last entry.
func (h *handover) hasWholeLog(ctx context.Context, follower cluster.Incarnation, term uint64) bool {
	m := h.member
	last := lastEntry(m.raft)
	if last.LastTerm != term { // the first entry of the term is still being written, or the term is over
		return false
	}

	request := &raft.AppendEntriesRequest{
		RPCHeader: m.config.header(), Term: term, PrevLogEntry: last.LastIndex, PrevLogTerm: term,
	}
	isAccepted := h.attempt(ctx, func() bool {
		var response raft.AppendEntriesResponse
		err := m.transport.AppendEntries(ServerID(follower), raft.ServerAddress(follower.Node), request, &response)
		return err == nil && response.Success
	})
	return isAccepted && m.LastIndex() == last.LastIndex
}

// depose tells successor to campaign, and waits until this node is no longer the leader of term.
func (h *handover) depose(successor cluster.Incarnation, term uint64) error {
	m := h.member
	isDeposed := func() bool { return !h.leadsIn(term) }
	if isDeposed() { // the message would depose the next leader
		return raft.ErrNotLeader
	}

	h.pending.Go(func() {
		request := &raft.TimeoutNowRequest{RPCHeader: m.config.header()}
		// The response says nothing about the election, and may be lost although the request has arrived.
		_ = m.transport.TimeoutNow(ServerID(successor), raft.ServerAddress(successor.Node), request,
			new(raft.TimeoutNowResponse))
	})

	// The successor writes its term, and perhaps its vote, before it asks for votes. Its disk may be slower than ours.
	writing := commitWrites * max(m.watchdog.slowest(), m.transport.followers.least(ServerID(successor)))
	if !awaitCondition(m.config.HeartbeatTimeout+m.config.transferTolerance()+writing, isDeposed) {
		return errNotElected
	}
	return nil
}

// attempt returns the result of do, or false if ctx ends first. It runs do on another goroutine, because neither Raft's
// transport nor its log takes a context.
func (h *handover) attempt(ctx context.Context, do func() bool) bool {
	result := make(chan bool, 1)
	h.pending.Go(func() { result <- do() })

	select {
	case ok := <-result:
		return ok
	case <-ctx.Done():
		return false
	}
}

// awaitCondition polls holds, and reports whether it returns true within limit.
func awaitCondition(limit time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(limit); !holds(); time.Sleep(handoverInterval) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
