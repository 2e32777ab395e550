// Package entries provides the applied entries of a node's Raft log for the continuous backup. It only reads the log,
// and never delays its compaction. It starts no goroutine.
package entries

import (
	"context"
	"errors"
	"sort"

	"dems/cluster"
	"dems/internal/stored/logfile"
	"dems/node/internal/refusals"
	"dems/node/internal/votes"

	"github.com/hashicorp/raft"
)

// Server implements logfile.Source.
type Server struct {
	Version string
	Log     raft.LogStore
	Past    *votes.PastStates
	State   interface {
		Applied() uint64
		WaitToAnswer(ctx context.Context, index uint64) error
	}
	Refusals  func() refusals.Notes
	MayAnswer func() error // returns nil if front ends may read the node's state
}

// Entries implements logfile.Source.
func (s *Server) Entries(ctx context.Context, request cluster.EntriesRequest) (logfile.Reply, error) {
	if err := s.MayAnswer(); err != nil {
		return logfile.Reply{}, err
	}
	if err := s.State.WaitToAnswer(ctx, request.Last); err != nil {
		return logfile.Reply{}, err
	}

	reply := logfile.Reply{Applied: s.State.Applied()}
	reply.Head = logfile.Head{After: request.After, Last: request.After, Version: s.Version}
	// An entry beyond the applied index may never be committed, so its hash would prove nothing.
	if previous, err := s.read(request.After); err == nil && request.After <= reply.Applied {
		reply.Previous = previous.Hash()
	}

	err := s.fill(&reply.Range, request.Last)
	if err == nil {
		reply.Compacted, err = s.compacted(request.After, reply.Applied)
	}
	if err != nil {
		return logfile.Reply{}, cluster.NewReplicaError(cluster.NotReady, err)
	}

	reply.Hash = cluster.DigestOf(reply.Encoded)
	if request.OnlyHash {
		reply.Encoded = nil
	}
	return reply, nil
}

// HashAt returns the hash of the entry at index, or zero if the log doesn't have it.
func (s *Server) HashAt(index uint64) cluster.Digest {
	entry, err := s.read(index)
	if err != nil {
		return cluster.Digest{}
	}
	return entry.Hash()
}

// End returns the index of the newest entry that the node has, in its log or in its state.
func (s *Server) End() uint64 {
	last, _ := s.Log.LastIndex() // a log that cannot be read stops the node
	return max(last, s.State.Applied())
}

// fill adds the entries up to last to r, as far as they fit and the log has them.
func (s *Server) fill(r *logfile.Range, last uint64) error {
	for r.Last < last && len(r.Encoded) < logfile.ReplyBytes {
		entry, err := s.read(r.Last + 1)
		if errors.Is(err, raft.ErrLogNotFound) {
			return nil
		}
		if err != nil {
			return err
		}

		r.Add(&entry)
		// The other types never reach the state machine, so they leave the digest as it is.
		if kind := raft.LogType(entry.Type); kind == raft.LogCommand || kind == raft.LogConfiguration {
			r.State, _ = s.Past.At(entry.Index)
		}
	}
	return nil
}

func (s *Server) read(index uint64) (logfile.Entry, error) {
	var stored raft.Log
	if err := s.Log.GetLog(index, &stored); err != nil {
		return logfile.Entry{}, err
	}

	entry := logfile.Entry{
		Index: index, Term: stored.Term, Type: uint8(stored.Type), AppendedAt: stored.AppendedAt, Data: stored.Data,
	}
	if refusal, isRefused := s.Refusals().Of(&stored); isRefused {
		entry.Refused = refusal.Position + 1
	}
	return entry, nil
}

// compacted returns logfile.Reply.Compacted for a reader that has the entries up to after.
func (s *Server) compacted(after, applied uint64) (uint64, error) {
	first, err := s.Log.FirstIndex()
	if err != nil || first == 0 { // 0 means that the log is empty
		return applied, err
	}

	has := func(index uint64) bool { return s.Log.GetLog(index, new(raft.Log)) == nil }
	if after < first || after >= applied || has(after+1) {
		return first - 1, nil
	}

	// The log has a hole, where a snapshot from the leader stands in for the entries.
	missing := sort.Search(int(applied-after), func(i int) bool { return has(after + 1 + uint64(i)) })
	return after + uint64(missing), nil
}
