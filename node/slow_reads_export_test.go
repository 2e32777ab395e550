package node

import (
	"context"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/node/internal/gate"
	"dems/transport"
)

// lateReader is the gate of a node whose reads begin late. That includes the reads that other nodes request for a check.
type lateReader struct {
	*gate.Gate
	delay   time.Duration
	wrongIn cluster.ReadKind // it also returns wrong results for getEvent, the history or exports; 0 for none
}

// LateReader returns a handler for the node's endpoint, which delays its reads.
func (n *Node) LateReader(delay time.Duration, wrongIn cluster.ReadKind) transport.Handler {
	return &lateReader{Gate: n.gate, delay: delay, wrongIn: wrongIn}
}

func (r *lateReader) Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	wait.For(ctx, r.delay)
	reply, err := r.Gate.Query(ctx, batch)
	for i, answer := range reply.Answers {
		if r.wrongIn == cluster.QueryRead && batch.Queries[i].Command.Op != 0 && len(answer.Result) > 0 {
			answer.Result[len(answer.Result)-1]++
		}
	}
	return reply, err
}

func (r *lateReader) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	wait.For(ctx, r.delay)
	reply, err := r.Gate.HistorySince(ctx, request)
	if r.wrongIn == cluster.HistoryRead {
		reply.Tail = append([]byte{0}, reply.Tail...)
	}
	return reply, err
}

func (r *lateReader) Export(ctx context.Context, request cluster.ExportRequest, send func(cluster.ExportProgress) error) error {
	wait.For(ctx, r.delay)
	return r.Gate.Export(ctx, request, func(progress cluster.ExportProgress) error {
		if r.wrongIn == cluster.ExportRead && !progress.Done {
			progress.Part.Digest[0]++
		}
		return send(progress)
	})
}

func (r *lateReader) Sample(ctx context.Context, request cluster.SampleRequest) (cluster.Sample, error) {
	sampler := *r.Sampler
	sampler.Reads = r
	return sampler.Sample(ctx, request)
}
