package election

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// countingPipeline counts the requests that it is given.
type countingPipeline struct {
	raft.AppendPipeline
	sent int
}

func (p *countingPipeline) AppendEntries(
	*raft.AppendEntriesRequest, *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	p.sent++
	return nil, nil
}

// Raft sends a request after every CommitTimeout, even if it has nothing new. The pipeline drops such repetitions,
// except for one in each repeatInterval; see repetitionFilter.
func TestPipelineSeldomRepeatsItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := startCompactingLeader(t, &sizedMachine{})
		pause := leader.config.CommitTimeout
		sending := &replication{
			raftTransport: leader.transport, raft: leader.compaction.raft, restoring: leader.compaction.restoring,
			commitTimeout: pause,
		}
		wire := &countingPipeline{}
		p := &replicationPipeline{AppendPipeline: wire, of: sending, to: "n2.1"}

		const dropped, sent = 0, 1 // how many requests reach the wire
		type indexes struct{ previous, committed uint64 }
		expect := func(what string, want int, at indexes, entries ...*raft.Log) {
			t.Helper()
			time.Sleep(pause)
			wire.sent = 0
			_, err := p.AppendEntries(&raft.AppendEntriesRequest{
				Term: leader.Term(), PrevLogEntry: at.previous, LeaderCommitIndex: at.committed, Entries: entries,
			}, new(raft.AppendEntriesResponse))
			if err != nil || wire.sent != want {
				t.Errorf("%s: %d requests sent, want %d; %v", what, wire.sent, want, err)
			}
		}

		expect("the first request", sent, indexes{previous: 5, committed: 5})
		expect("a repetition", dropped, indexes{previous: 5, committed: 5})
		expect("an entry", sent, indexes{previous: 5, committed: 5}, &raft.Log{Index: 6})
		expect("the entry is not committed yet", dropped, indexes{previous: 6, committed: 5})
		expect("its commit", sent, indexes{previous: 6, committed: 6})

		time.Sleep(repeatInterval - pause - time.Millisecond) // expect sleeps for another pause
		expect("before the interval", dropped, indexes{previous: 6, committed: 6})
		expect("after the interval", sent, indexes{previous: 6, committed: 6})

		// After a failure, the follower may have restarted and forgotten the commit index.
		heartbeat := &raft.AppendEntriesRequest{Term: leader.Term()}
		if sending.AppendEntries("n2.1", "n2", heartbeat, new(raft.AppendEntriesResponse)) == nil {
			t.Fatal("a heartbeat without a network has succeeded")
		}
		expect("after a failed heartbeat", sent, indexes{previous: 6, committed: 6})
		expect("once more", dropped, indexes{previous: 6, committed: 6})

		// A request that comes sooner is not from Raft's timer, and Raft may be waiting for its response.
		pause = 0
		expect("without a pause, as before a handover", sent, indexes{previous: 6, committed: 6})
	})
}
