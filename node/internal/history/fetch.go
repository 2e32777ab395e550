package history

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/stored/segment"
	"dems/internal/wait"
)

const (
	fetchTimeout  = 5 * time.Second // for one segment from one peer
	fetchPauseMin = 100 * time.Millisecond
	fetchPauseMax = 5 * time.Second
	// The pause between two searches for lost segments is lostPauseFactor times the duration of the search. It is at
	// least fetchPauseMax, and a search counts as at most fetchTimeout.
	lostPauseFactor = 50
)

// ErrLost means that this node lacks a segment, and every peer has responded that it lacks it, too.
var ErrLost = errors.New("no node has it any more")

// silentPeers is the set of peers that have failed to respond during one round of fetching. They are skipped for the
// rest of the round, because a timeout for every segment could add up to hours.
type silentPeers map[cluster.NodeID]bool

// fetchMissing fetches the segments that the node lacks, until ctx ends.
func (s *Store) fetchMissing(ctx context.Context) {
	failure := condition.Condition{Grace: fetchPauseMax} // the peers may just be starting
	for pause := fetchPauseMin; ctx.Err() == nil; {
		gaps := s.Gaps()
		if len(gaps.Missing)+len(gaps.Lost) == 0 {
			failure.Clear(s.config.Logger, "no history is missing any more")
			pause = fetchPauseMin
			s.lacking.Wait(ctx, time.Hour)
			continue
		}
		if !s.config.Ready() {
			wait.For(ctx, fetchPauseMin)
			continue
		}

		start := time.Now()
		err := s.fetchAll(ctx, slices.Concat(gaps.Lost, gaps.Missing))
		switch {
		case err == nil:
			const fetched = "the missing history was fetched from the other nodes"
			if segments := len(gaps.Missing) + len(gaps.Lost); !failure.Clear(s.config.Logger, fetched, "segments", segments) {
				s.config.Logger.Info(fetched, "segments", segments)
			}
		case len(gaps.Missing) == 0: // only lost segments remain; keep checking, since an operator may restore a copy
			s.lacking.Wait(ctx, max(fetchPauseMax, lostPauseFactor*min(time.Since(start), fetchTimeout)))
		default:
			failure.Report(s.config.Logger, slog.LevelWarn,
				"missing history cannot be fetched from the other nodes; sales are not affected", "error", err)
			wait.For(ctx, pause)
			pause = min(2*pause, fetchPauseMax)
		}
	}
}

// fetchAll makes one attempt to get each of segments, and returns the last error. It goes backwards, because consumers
// of the change feed mostly need the newest segments.
func (s *Store) fetchAll(ctx context.Context, segments []cluster.Segment) (failure error) {
	silent := make(silentPeers)
	for _, wanted := range slices.Backward(segments) {
		start := time.Now()
		_, _, err := s.readLocal(wanted) // an operator may have restored the file
		if errors.Is(err, errLacks) {
			_, _, err = s.fetch(ctx, wanted, silent)
		}
		if err == nil && s.lacks(wanted) {
			err = fmt.Errorf("segment %d could not be stored", wanted.Number)
		}
		if err != nil {
			failure = err
		}

		// Pause for as long as the segment took, up to a limit, to leave the disk to bookings about half of the time.
		if !wait.For(ctx, min(time.Since(start), fetchPauseMin)) {
			return ctx.Err()
		}
	}
	return failure
}

func (s *Store) lacks(seg cluster.Segment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	_, isMissing := s.missing[seg.Number]
	return isMissing
}

// fetch asks one peer after another for seg, and stores and returns the first copy with the right digest. It skips the
// peers in silent, and adds those that do not respond.
func (s *Store) fetch(ctx context.Context, seg cluster.Segment, silent silentPeers) (packed, facts []byte, err error) {
	var inconclusive error // why some peer may still have the segment, which is then not lost
	for _, id := range s.sources() {
		if silent[id] {
			inconclusive = fmt.Errorf("segment %d: node %s does not respond", seg.Number, id)
			continue
		}

		packed, facts, err := s.ask(ctx, id, seg)
		if err == nil {
			s.source.Store(&id)
			s.storeFetched(seg, packed)
			return packed, facts, nil
		}

		// Only BadRequest means that the peer lacks the segment (see Store.Segment). A copy with a different digest
		// does not prove a loss, because either the peer's state or this node's may be wrong.
		if kind := cluster.KindOf(err); kind != cluster.BadRequest {
			inconclusive = fmt.Errorf("segment %d from node %s: %w", seg.Number, id, err)
			silent[id] = kind != cluster.NotReady && !errors.Is(err, segment.ErrDamaged)
		}
	}

	if inconclusive != nil {
		return nil, nil, inconclusive
	}
	s.noteLost(seg)
	return nil, nil, fmt.Errorf("segment %d: %w", seg.Number, ErrLost)
}

// sources returns the peers in the order in which to ask them, beginning with the one that last supplied a segment.
func (s *Store) sources() []cluster.NodeID {
	ids, _ := s.config.Peers.Peers()
	first := 0
	if last := s.source.Load(); last != nil {
		first = max(0, slices.Index(ids, *last))
	}
	return slices.Concat(ids[first:], ids[:first])
}

func (s *Store) ask(ctx context.Context, id cluster.NodeID, seg cluster.Segment) (packed, facts []byte, err error) {
	peer := s.config.Peers.Peer(id)
	if peer == nil {
		return nil, nil, errors.New("it is no longer a peer")
	}

	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	if packed, err = peer.Segment(ctx, seg.Number); err != nil {
		return nil, nil, err
	}

	facts, err = segment.Unpack(packed, seg)
	return packed, facts, err
}

// storeFetched writes packed, a verified copy of seg, if the node still lacks that segment. If the write fails, the
// segment stays missing and is fetched again.
func (s *Store) storeFetched(seg cluster.Segment, packed []byte) {
	s.writing <- struct{}{}
	defer func() { <-s.writing }()

	select {
	case <-s.done: // the store has stopped, and the directory may already belong to the node's next incarnation
		return
	default:
	}
	if !s.lacks(seg) {
		return
	}

	if err := WriteFile(s.config.DataDir, seg, packed); err != nil {
		s.config.Logger.Debug("a fetched segment cannot be stored", "error", err)
		return
	}
	s.repaired.Add(1)
	s.notePresent(seg)
}

func (s *Store) noteLost(seg cluster.Segment) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if _, isMissing := s.missing[seg.Number]; isMissing {
		s.missing[seg.Number] = true
	}
}
