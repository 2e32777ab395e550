package election

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

const pooledConnections = 2

// startPipeline opens a pipeline to a fake follower. That follower returns each request's PrevLogEntry as LastLog, so
// tests can match responses to requests.
func startPipeline(t *testing.T) raft.AppendPipeline {
	t.Helper()
	open := func() *raft.NetworkTransport {
		transport, err := raft.NewTCPTransport("127.0.0.1:0", nil, pooledConnections, 10*time.Second, nil)
		if err != nil {
			t.Fatal(err)
		}
		return transport
	}
	leader, follower := open(), open()
	stop := make(chan struct{})
	var answering sync.WaitGroup
	answering.Go(func() {
		for {
			select {
			case request := <-follower.Consumer():
				index := request.Command.(*raft.AppendEntriesRequest).PrevLogEntry
				request.Respond(&raft.AppendEntriesResponse{LastLog: index, Success: index != refusedIndex}, nil)
			case <-stop:
				return
			}
		}
	})
	pipeline, err := newRaftTransport(leader, neverStalled).AppendEntriesPipeline("n2.1", follower.LocalAddr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(pipeline.Close(), leader.Close(), follower.Close()); err != nil {
			t.Error(err)
		}
		close(stop)
		answering.Wait()
	})
	return pipeline
}

// refusedIndex is the only PrevLogEntry that the follower of startPipeline rejects.
const refusedIndex = 1000

func appendMessage(p raft.AppendPipeline, index uint64) error {
	_, err := p.AppendEntries(&raft.AppendEntriesRequest{PrevLogEntry: index}, new(raft.AppendEntriesResponse))
	return err
}

// TestPipelineNeverBlocksItsSender goes on sending while nobody consumes answers, as Raft may after
// a refusal. The pipeline of hashicorp/raft blocks forever at the third message.
func TestPipelineNeverBlocksItsSender(t *testing.T) {
	p := startPipeline(t)
	sent := make(chan int, 1)
	go func() { // ends at the first error, received below
		count := 0
		// The pipeline closes itself beyond maxUnconsumed responses. The sender notices that a little later, so the
		// upper limit is generous.
		for count <= 10*maxUnconsumed && appendMessage(p, refusedIndex) == nil {
			count++
		}
		sent <- count
	}()
	select {
	case count := <-sent:
		if count < maxUnconsumed || count > 10*maxUnconsumed {
			t.Errorf("the pipeline took %d messages, want at least %d and an error soon after", count, maxUnconsumed)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("the sender is blocked")
	}
}

// TestPipelineKeepsOrder consumes answers late. All are there, in the order of the messages.
func TestPipelineKeepsOrder(t *testing.T) {
	p := startPipeline(t)
	for round := range uint64(5) {
		for index := range uint64(maxUnconsumed / 2) {
			if err := appendMessage(p, round*100+index); err != nil { // unique across the rounds
				t.Fatal(err)
			}
		}
		for index := range uint64(maxUnconsumed / 2) {
			answer := <-p.Consumer()
			if got := answer.Response().LastLog; got != round*100+index || !answer.Response().Success {
				t.Fatalf("answer %d is %+v", round*100+index, answer.Response())
			}
		}
	}
}

// TestPipelineCloses closes a pipeline with unconsumed answers, twice.
func TestPipelineCloses(t *testing.T) {
	p := startPipeline(t)
	if err := appendMessage(p, 1); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	}
	if err := appendMessage(p, 2); err == nil {
		t.Error("a closed pipeline takes a message")
	}
}

// TestVotesSurviveDeadConnections fills the pool of connections to a follower, and breaks them all, as its restart
// would. Requests for votes still reach it.
func TestVotesSurviveDeadConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := newNetwork(t)
		candidate := newRaftTransport(network.transport("n1"), neverStalled)
		network.puppet("n2").intercept(func(any) error {
			time.Sleep(time.Millisecond) // so that concurrent requests overlap, and each needs its own connection
			return nil
		})
		expectVote := func() {
			var response raft.RequestVoteResponse
			if err := candidate.RequestVote("n2.1", "n2", &raft.RequestVoteRequest{}, &response); err != nil || !response.Granted {
				t.Errorf("the vote is not granted: %v", err)
			}
		}
		expectPreVote := func() {
			var response raft.RequestPreVoteResponse
			if err := candidate.RequestPreVote("n2.1", "n2", &raft.RequestPreVoteRequest{}, &response); err != nil || !response.Granted {
				t.Errorf("the pre-vote is not granted: %v", err)
			}
		}

		for _, expectGranted := range []func(){expectVote, expectPreVote} {
			var filling sync.WaitGroup
			for range raftConnections {
				filling.Go(expectGranted)
			}
			filling.Wait()
			network.breakStreams("n2")
			expectGranted()
		}

		// A request that always fails is tried once for each pooled connection, and once for a new one.
		tries := 0
		err := retryOnDeadConnections(func() error { tries++; return errStalled })
		if !errors.Is(err, errStalled) || tries != raftConnections+1 {
			t.Errorf("%v after %d tries", err, tries)
		}
	})
}

// TestStalledLeaderSendsNothing opens a pipeline and then has the disk hang.
func TestStalledLeaderSendsNothing(t *testing.T) {
	t.Parallel()
	inner, err := raft.NewTCPTransport("127.0.0.1:0", nil, pooledConnections, 10*time.Second, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer inner.Close()
	stalled := false
	transport := newRaftTransport(inner, func() bool { return stalled })
	pipeline, err := transport.AppendEntriesPipeline("n2.1", inner.LocalAddr()) // to itself: nobody answers
	if err != nil {
		t.Fatal(err)
	}
	defer pipeline.Close()
	if err := appendMessage(pipeline, 1); err != nil {
		t.Fatal(err)
	}
	stalled = true
	if err := appendMessage(pipeline, 2); !errors.Is(err, errStalled) {
		t.Errorf("an open pipeline: %v", err)
	}
	if _, err := transport.AppendEntriesPipeline("n2.1", inner.LocalAddr()); !errors.Is(err, errStalled) {
		t.Errorf("a new pipeline: %v", err)
	}
	if err := transport.AppendEntries("n2.1", inner.LocalAddr(), nil, nil); !errors.Is(err, errStalled) {
		t.Errorf("heartbeats and entries: %v", err)
	}
	if err := transport.InstallSnapshot("n2.1", inner.LocalAddr(), nil, nil, nil); !errors.Is(err, errStalled) {
		t.Errorf("snapshots: %v", err)
	}
}
