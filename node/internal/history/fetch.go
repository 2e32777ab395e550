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
	// The pause between two searches for lost segments is at least lostPauseFactor times the search.
	lostPauseFactor = 50
)

// ErrLost means that every node has answered that it lacks a segment.
var ErrLost = errors.New("no node has it any more")

// silentPeers is the peers that have failed during one round. Waiting for them with every segment would
// take hours.
type silentPeers map[cluster.NodeID]bool

// fetchMissing fetches what the node lacks until ctx ends.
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
		case len(gaps.Missing) == 0:
			s.lacking.Wait(ctx, max(fetchPauseMax, lostPauseFactor*min(time.Since(start), fetchTimeout)))
		default:
			failure.Report(s.config.Logger, slog.LevelWarn,
				"missing history cannot be fetched from the other nodes; sales are not affected", "error", err)
			wait.For(ctx, pause)
			pause = min(2*pause, fetchPauseMax)
		}
	}
}

// fetchAll tries each segment once, the last first: consumers want the newest. It returns the last error.
func (s *Store) fetchAll(ctx context.Context, segments []cluster.Segment) (failure error) {
	silent := make(silentPeers)
	for _, wanted := range slices.Backward(segments) {
		start := time.Now()
		_, _, err := s.readLocal(wanted) // somebody may have put a copy back
		if errors.Is(err, errLacks) {
			_, _, err = s.fetch(ctx, wanted, silent)
		}
		if err == nil && s.lacks(wanted) {
			err = fmt.Errorf("segment %d could not be stored", wanted.Number)
		}
		if err != nil {
			failure = err
		}

		// Bookings keep at least half of the disk's time.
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

// fetch asks one peer after another for a segment, and stores the first copy that has its digest.
func (s *Store) fetch(ctx context.Context, seg cluster.Segment, silent silentPeers) (packed, facts []byte, err error) {
	var inconclusive error // why a peer may have the segment after all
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

		// Other bytes prove no loss: the peer's state may be wrong, or this node's.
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

// sources returns the peers, first the one that has supplied a segment last.
func (s *Store) sources() []cluster.NodeID {
	ids, _ := s.config.Peers.Peers()
	first := 0
	if last := s.source.Load(); last != nil {
		first = max(0, slices.Index(ids, *last))
	}
	return slices.Concat(ids[first:], ids[:first])
}

func (s *Store) ask(ctx context.Context, id cluster.NodeID, seg cluster.Segment) (packed, facts []byte, err error) {
	peer := s.config.Peers.Server(id)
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

// storeFetched stores a verified segment if the node still lacks it. After a failure it goes on lacking it.
func (s *Store) storeFetched(seg cluster.Segment, packed []byte) {
	s.writing <- struct{}{}
	defer func() { <-s.writing }()

	select {
	case <-s.done: // the folder may belong to the next incarnation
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
