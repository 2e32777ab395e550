package election

import (
	"context"
	"time"

	"dems/cluster"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// enqueueTimeout bounds how long a call waits for Raft to accept it, on fast disks. If it expires, the entry is
// certainly not in the log.
const enqueueTimeout = time.Second

// Response is the state machine's result for an entry.
type Response interface {
	// Entry returns the index and the term of the entry.
	Entry() (index, term uint64)
}

// Calls returns how many proposals, barriers and changes are waiting for Raft.
func (m *Member) Calls() int {
	if m == nil {
		return 0
	}
	return len(m.calls)
}

// MustLead returns an error unless this node is the leader and can write.
func (m *Member) MustLead() error {
	if !m.IsLeader() {
		return outcomeOf(raft.ErrNotLeader, m.Leader())
	}
	if err := m.Stalled(); err != nil {
		return outcomeOf(err, "")
	}
	if executor := m.config.Executor; executor != nil && executor.Stuck() != nil {
		return outcomeOf(errStuck, "")
	}
	return nil
}

// asLeader calls do if this node is the leader. It uses another goroutine, because do waits for one of Raft's
// futures, which take no context. If ctx ends first, do continues and the outcome is unknown.
func (m *Member) asLeader(ctx context.Context, do func() error) error {
	if err := m.MustLead(); err != nil {
		return err
	}
	select {
	case m.calls <- struct{}{}:
	default:
		m.noteOutcome(cluster.ErrBusy)
		return outcomeOf(cluster.ErrBusy, "")
	}
	done := make(chan error, 1)
	go func() {
		defer func() { <-m.calls }()

		// The token is taken before paused is read. So either a handover sees the token and waits for this call,
		// or this call sees the handover.
		err := errHandingOver
		if !m.handover.paused.Load() {
			err = do()
		}
		m.noteOutcome(err)
		done <- err
	}()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return outcomeOf(err, m.Leader())
	}
	return nil
}

// Propose appends entry to the log, and returns the result of this node's state machine.
func (m *Member) Propose(ctx context.Context, entry []byte) (Response, error) {
	var response Response
	err := m.asLeader(ctx, func() error {
		var committed notice
		m.announcer.begin()
		defer func() { m.announcer.end(committed) }()
		future := m.raft.Apply(entry, m.Patience(enqueueTimeout))
		if err := future.Error(); err != nil {
			return err
		}
		applied, ok := future.Response().(Response)
		if !ok {
			return cluster.ErrFailed
		}
		committed.index, committed.term = applied.Entry()
		response = applied
		return nil
	})
	if err != nil {
		return nil, err
	}
	return response, nil
}

// Barrier returns when this node has applied everything that was committed before the call. It fails unless this
// node is the leader, because a barrier is an entry that has to be committed.
func (m *Member) Barrier(ctx context.Context) error {
	return m.asLeader(ctx, func() error { return m.raft.Barrier(m.Patience(enqueueTimeout)).Error() })
}

// Change removes or adds a member, as step says. It fails unless configuration is still the index of the latest
// configuration.
func (m *Member) Change(ctx context.Context, step *quorum.Step, configuration uint64) error {
	server := ServerID(cluster.Incarnation{Node: step.Node, Number: step.Incarnation})
	address := raft.ServerAddress(step.Node)
	return m.asLeader(ctx, func() error {
		switch step.Action {
		case quorum.Remove:
			return m.raft.RemoveServer(server, configuration, m.Patience(enqueueTimeout)).Error()
		case quorum.AddNonvoter:
			return m.raft.AddNonvoter(server, address, configuration, m.Patience(enqueueTimeout)).Error()
		}
		return m.raft.AddVoter(server, address, configuration, m.Patience(enqueueTimeout)).Error()
	})
}
