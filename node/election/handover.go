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

const (
	// handoverInterval is how often a handover checks what it waits for. Writes pause meanwhile.
	handoverInterval = 500 * time.Microsecond
	// settleTimeout bounds the wait for the calls that Raft took before a handover.
	settleTimeout = 100 * time.Millisecond
)

var (
	errHandingOver = errors.New("the leader is handing over")
	errLagging     = errors.New("it has not stored the leader's last entries in time")
	errNotElected  = errors.New("it has not taken over in time")
)

// handover passes leadership on. Raft's own transfer is not used: it refuses all writes until the
// goroutine that replicates to the successor responds, and that one waits while the successor is down.
//
// A handover pauses the calls, waits until a successor has the whole log, and tells it to campaign.
// Each wait has a timeout, so the pause ends after one and a half heartbeat timeouts at the latest.
// On a slow disk, each wait also has the time of a commit.
type handover struct {
	member   *Member
	requests chan handoverRequest
	paused   atomic.Bool    // calls are refused
	sending  sync.WaitGroup // messages, which the end of the transport ends
}

type handoverRequest struct {
	successors []cluster.Incarnation
	done       chan<- error
}

// Transfer hands leadership to a voter, "" to the first one that has the whole log. It returns when
// this node leads no more. If the voter does not take over in time, the error is a BadRequest, and
// this node goes on leading.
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

// run carries out one request after the other, until Raft has stopped.
func (h *handover) run() {
	defer h.sending.Wait()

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

		// Writes get their turn, however many requests wait.
		select {
		case <-time.After(m.Patience(m.config.HeartbeatTimeout)):
		case <-m.stopped:
		}
	}
}

// handOver makes one attempt.
func (h *handover) handOver(successors []cluster.Incarnation) error {
	m := h.member
	term := m.Term()
	if err := m.MustLead(); err != nil {
		return err
	}

	h.paused.Store(true)
	defer h.paused.Store(false)

	// A call that Raft has taken may not be in the log yet. Its entry would cost the successor votes.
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
	}
	return cluster.NewReplicaError(cluster.BadRequest, err)
}

// leadsIn reports whether this node is the leader of a term that it has read before.
func (h *handover) leadsIn(term uint64) bool { return h.member.IsLeader() && h.member.Term() == term }

// awaitSuccessor returns the first of some voters that has the whole log.
func (h *handover) awaitSuccessor(voters []cluster.Incarnation, term uint64) (cluster.Incarnation, error) {
	limit := h.member.Patience(h.member.config.HeartbeatTimeout / 2)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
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

// hasWholeLog reports whether a follower accepts a request that continues this leader's last entry.
func (h *handover) hasWholeLog(ctx context.Context, follower cluster.Incarnation, term uint64) bool {
	m := h.member
	last := lastEntry(m.raft)
	if last.LastTerm != term { // the first entry of the term is still being written, or the term is over
		return false
	}

	request := &raft.AppendEntriesRequest{
		RPCHeader: m.config.header(), Term: term, PrevLogEntry: last.LastIndex, PrevLogTerm: term,
	}
	isAccepted := h.send(ctx, func() bool {
		var response raft.AppendEntriesResponse
		err := m.transport.AppendEntries(ServerID(follower), raft.ServerAddress(follower.Node), request, &response)
		return err == nil && response.Success
	})
	return isAccepted && m.LastIndex() == last.LastIndex
}

// depose has a successor campaign, and waits until its request for votes has ended this node's term.
func (h *handover) depose(successor cluster.Incarnation, term uint64) error {
	m := h.member
	isDeposed := func() bool { return !h.leadsIn(term) }
	if isDeposed() { // the message would depose the next leader
		return raft.ErrNotLeader
	}

	h.sending.Go(func() {
		request := &raft.TimeoutNowRequest{RPCHeader: m.config.header()}
		// The answer says nothing about the election, and may be lost although the request has arrived.
		_ = m.transport.TimeoutNow(ServerID(successor), raft.ServerAddress(successor.Node), request,
			new(raft.TimeoutNowResponse))
	})

	// The successor writes its term, and perhaps its vote, before it asks. Its disk may be the slower one.
	writing := commitWrites * max(m.watchdog.slowest(), m.transport.followers.least(ServerID(successor)))
	if !awaitCondition(m.config.HeartbeatTimeout+writing, isDeposed) {
		return errNotElected
	}
	return nil
}

// send returns the result of an exchange, or false when ctx ends. Raft's transport takes no context.
func (h *handover) send(ctx context.Context, exchange func() bool) bool {
	result := make(chan bool, 1)
	h.sending.Go(func() { result <- exchange() })

	select {
	case ok := <-result:
		return ok
	case <-ctx.Done():
		return false
	}
}

// awaitCondition reports whether a condition holds within a time.
func awaitCondition(limit time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(limit); !holds(); time.Sleep(handoverInterval) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
