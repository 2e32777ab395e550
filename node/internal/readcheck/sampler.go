package readcheck

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"

	"dems/cluster"
	"dems/internal/program/crash"
	"dems/internal/program/pace"
	"dems/internal/stored/logfile"
	"dems/internal/stored/segment"
	"dems/node/internal/state"

	"github.com/hashicorp/raft"
)

// errNoResult means that the node can't execute a read, for a reason that may rightly differ between nodes.
var errNoResult = cluster.NewReplicaError(cluster.NotReady, errors.New("the node has no result for the read"))

// Reads has the calls with which a node serves reads to front ends. The gate implements it, so that a check finds a
// drill's faults like a bug.
type Reads interface {
	cluster.FeedSource
	cluster.SegmentServer
	EntriesForSample(ctx context.Context, request cluster.EntriesRequest) (logfile.Reply, error)
	Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error)
}

// Sampler repeats reads on its own node.
type Sampler struct {
	Self    cluster.Incarnation
	Program cluster.Program
	Reads   Reads
	Applied func() uint64
}

// Sample implements cluster.ReadChecker.
func (s *Sampler) Sample(ctx context.Context, request cluster.SampleRequest) (cluster.Sample, error) {
	sampling := &state.Sampling{Period: request.Period}
	ctx = state.WithSampling(ctx, sampling)

	var result []byte
	var err error
	switch read := &request.Read; read.Kind {
	case cluster.QueryRead:
		result, err = s.query(ctx, read.Query, request.MinIndex)
	case cluster.HistoryRead:
		result, err = s.history(ctx, read.Known, request.MinIndex)
	case cluster.ExportRead:
		result, err = s.export(ctx, read, request.MinIndex)
	case cluster.SegmentRead: // a sealed segment never changes, so the index stays 0
		result, err = s.segment(ctx, read.Segment)
	case cluster.EntriesRead:
		result, sampling.Index, err = s.entries(ctx, read.Entries)
	default:
		err = errNoResult
	}
	if err != nil {
		return cluster.Sample{}, err
	}
	return cluster.Sample{Voter: s.Self, Program: s.Program, Index: sampling.Index, Digest: cluster.DigestOf(result)}, nil
}

// query returns what identifies the answer to query. A panic counts as an answer, because a correct node would have
// the same one.
func (s *Sampler) query(ctx context.Context, query cluster.Query, minIndex uint64) ([]byte, error) {
	query.Log = false   // no user has asked
	query.Brief = false // the result may have become long since
	reply, err := s.Reads.Query(ctx, cluster.QueryBatch{MinIndex: minIndex, Queries: []cluster.Query{query}})
	if err != nil {
		return nil, err
	}

	answer := &reply.Answers[0]
	if answer.Declined != 0 {
		return nil, errNoResult
	}
	return fmt.Appendln(nil, reply.Applied, answer.Version, cluster.DigestOf(answer.Result)), nil
}

func (s *Sampler) history(ctx context.Context, known cluster.HistoryMark, minIndex uint64) ([]byte, error) {
	reply, err := s.Reads.HistorySince(ctx, cluster.HistoryRequest{MinIndex: minIndex, Known: known})
	reply.Witness = cluster.Witness{}
	return cluster.Append(nil, &reply, cluster.HistoryReplyFields), err
}

// export returns the digests that the node announces for an export, and those of the parts that it then delivers.
func (s *Sampler) export(ctx context.Context, read *cluster.Read, minIndex uint64) (result []byte, err error) {
	errComplete := errors.New("the export is complete") // makes Export return, which otherwise keeps the export
	request := cluster.ExportRequest{Ticket: rand.Uint64(), City: read.Export.City, MinIndex: minIndex, Index: math.MaxUint64}

	var parts uint64
	err = s.Reads.Export(ctx, request, func(progress cluster.ExportProgress) error {
		result = fmt.Appendln(result, progress.Part, progress.Position)
		if !progress.Done {
			parts++
			return nil
		}

		pacer := pace.New(s.Applied)
		for number := range min(parts, read.Parts) {
			lines, err := s.Reads.ExportPart(ctx, request.Ticket, number)
			if err != nil {
				return err
			}
			result = fmt.Appendln(result, cluster.DigestOf(lines))
			pacer.Pause()
		}
		return errComplete
	})
	if errors.Is(err, errComplete) || errors.Is(err, crash.ErrPanic) { // after a panic, result lacks the end of the export
		return result, nil
	}
	return nil, err
}

// segment returns the facts of a sealed segment, because their compression may differ. It returns none if the node
// delivers something else. A damaged file doesn't cause that, because the node notices it, and returns an error.
func (s *Sampler) segment(ctx context.Context, described cluster.Segment) ([]byte, error) {
	packed, err := s.Reads.Segment(ctx, described.Number)
	if err != nil {
		return nil, err
	}
	facts, _ := segment.Unpack(packed, described)
	return facts, nil
}

// entries returns what identifies a range of the Raft log, and the index at which this node's range ends. It leaves out
// what a node records by itself: its refusals, and the time and configuration with which it has started a new log.
func (s *Sampler) entries(ctx context.Context, request cluster.EntriesRequest) (result []byte, last uint64, err error) {
	request.OnlyHash = false
	reply, err := s.Reads.EntriesForSample(ctx, request)
	if err != nil {
		return nil, 0, err
	}
	if reply.IsEmpty() { // it has compacted its log
		return nil, 0, errNoResult
	}

	result = fmt.Appendln(nil, reply.Hash == cluster.DigestOf(reply.Encoded))
	for entry := range reply.Entries() {
		if raft.LogType(entry.Type) == raft.LogCommand {
			result = fmt.Appendln(result, entry.Index, entry.Term, cluster.DigestOf(entry.Data))
		}
	}
	return result, reply.Last, nil
}
