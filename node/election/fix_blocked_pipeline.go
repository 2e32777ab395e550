package election

import (
	"sync"

	"github.com/hashicorp/raft"
)

// Correction: sending on a pipeline never waits for Raft to consume the responses.
//
// Without it:
//  1. A follower rejects a pipelined request. Raft's goroutine that consumes the responses returns.
//  2. The sending goroutine selects between that goroutine's exit and new entries, and may keep picking the entries.
//  3. The pipeline fills up with responses that nobody consumes, and the sender blocks. Only the sender would close
//     the pipeline.
//  4. The follower receives nothing but heartbeats for the rest of the term, and Raft's shutdown never finishes.
//
// Removal: drainedPipeline also reports responses to the pacer of pace_followers.go, and delivers the finalRejection
// that fix_failed_log.go needs.
//
// Library: Raft.pipelineReplicate, Raft.pipelineDecode, netPipeline.AppendEntries.
// Upstream: https://github.com/hashicorp/raft/issues/612 reports the symptom, and
// https://github.com/grafana/pyroscope/pull/5518 describes this cause.
// Test: TestRejectionDoesNotBlockReplication.

// maxUnconsumed is how many responses may wait for Raft. More than one or two wait only if Raft has stopped
// consuming them. Beyond the limit the pipeline closes itself, which the sender handles like a broken connection.
const maxUnconsumed = 64

// drainedPipeline takes each response from the library's pipeline as soon as it arrives, and queues it for Raft.
type drainedPipeline struct {
	raft.AppendPipeline
	observe func(raft.AppendFuture) // is called with each response as it arrives

	answers chan raft.AppendFuture // to Raft; has room for the finalRejection
	closing sync.Once
	closed  chan struct{}
	running sync.WaitGroup // the goroutine of forward
}

func newDrainedPipeline(inner raft.AppendPipeline, observe func(raft.AppendFuture)) *drainedPipeline {
	p := &drainedPipeline{
		AppendPipeline: inner, observe: observe, answers: make(chan raft.AppendFuture, 1), closed: make(chan struct{}),
	}
	p.running.Go(p.forward)
	return p
}

func (p *drainedPipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close closes the pipeline, and leaves a finalRejection as its only response.
func (p *drainedPipeline) Close() error {
	p.closing.Do(func() { close(p.closed) })
	err := p.AppendPipeline.Close()
	p.running.Wait()

	select {
	case <-p.answers:
	default:
	}
	p.answers <- finalRejection{}
	return err
}

// forward passes the responses to Raft in order, until the pipeline is closed.
func (p *drainedPipeline) forward() {
	var waiting []raft.AppendFuture
	for {
		var first raft.AppendFuture
		var consumer chan<- raft.AppendFuture // nil, so never ready, while nothing waits
		if len(waiting) > 0 {
			first, consumer = waiting[0], p.answers
		}
		select {
		case answer := <-p.AppendPipeline.Consumer():
			p.observe(answer)

			waiting = append(waiting, answer)
			if len(waiting) > maxUnconsumed {
				_ = p.AppendPipeline.Close() // p.Close closes it again and returns the error
				return
			}
		case consumer <- first:
			waiting = waiting[1:]
		case <-p.closed:
			return
		}
	}
}
