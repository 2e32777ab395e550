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

func TestPipelineSeldomRepeatsItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := startCompacted(t, &sized{})
		pause := leader.config.CommitTimeout
		sending := &replication{
			raftTransport: leader.transport, raft: leader.compaction.raft, restoring: leader.compaction.restoring,
			commitTimeout: pause,
		}
		wire := &countingPipeline{}
		p := &replicationPipeline{AppendPipeline: wire, of: sending, to: "n2.1"}

		expect := func(what string, want int, previous, committed uint64, entries ...*raft.Log) {
			t.Helper()
			time.Sleep(pause)
			wire.sent = 0
			_, err := p.AppendEntries(&raft.AppendEntriesRequest{
				Term: leader.Term(), PrevLogEntry: previous, LeaderCommitIndex: committed, Entries: entries,
			}, new(raft.AppendEntriesResponse))
			if err != nil || wire.sent != want {
				t.Errorf("%s: %d requests sent, want %d; %v", what, wire.sent, want, err)
			}
		}

		expect("the first request", 1, 5, 5)
		expect("a repetition", 0, 5, 5)
		expect("an entry", 1, 5, 5, &raft.Log{Index: 6})
		expect("the entry is not committed yet", 0, 6, 5)
		expect("its commit", 1, 6, 6)

		time.Sleep(repeatInterval - pause - time.Millisecond)
		expect("before the interval", 0, 6, 6)
		expect("after the interval", 1, 6, 6)

		heartbeat := &raft.AppendEntriesRequest{Term: leader.Term()}
		if sending.AppendEntries("n2.1", "n2", heartbeat, new(raft.AppendEntriesResponse)) == nil {
			t.Fatal("a heartbeat without a network has succeeded")
		}
		expect("after a failed heartbeat", 1, 6, 6)
		expect("once more", 0, 6, 6)

		pause = 0
		expect("without a pause, as before a handover", 1, 6, 6)
	})
}
