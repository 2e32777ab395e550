package history

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"dems/cluster"
	"dems/internal/stored/owner"
	"dems/internal/stored/segment"
)

// errLacks means that this node has no intact copy of a segment.
var errLacks = errors.New("this node has no intact copy")

// Segment implements cluster.SegmentServer. It sends only a copy that matches the digest in this node's state. A
// BadRequest error means that the node should have the segment but lacks it. NotReady means that it cannot tell.
func (s *Store) Segment(_ context.Context, number uint64) ([]byte, error) {
	view := s.View()
	described, isKept := view.Segment(number)
	if !isKept {
		return nil, cluster.NewReplicaError(cluster.NotReady, fmt.Errorf("this node knows no segment %d", number))
	}

	packed, facts, err := s.readLocal(described)
	switch {
	case errors.Is(err, errLacks):
		return nil, cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf("segment %d: %w", number, errLacks))
	case err != nil:
		return nil, cluster.NewReplicaError(cluster.NotReady, err)
	case packed == nil:
		return segment.Pack(facts), nil
	}
	return packed, nil
}

// Packed returns the verified, compressed content of seg, from a peer if this node lacks it. The error wraps ErrLost if
// no node has it.
func (s *Store) Packed(ctx context.Context, seg cluster.Segment) ([]byte, error) {
	packed, facts, err := s.readOrFetch(ctx, seg)
	if err == nil && packed == nil {
		packed = segment.Pack(facts)
	}
	return packed, err
}

// Facts is like Packed, but returns the uncompressed bytes. The caller must not change them.
func (s *Store) Facts(ctx context.Context, seg cluster.Segment) ([]byte, error) {
	s.mu.Lock()
	fresh := factsAmong(s.fresh, seg)
	s.mu.Unlock()
	if fresh != nil {
		return fresh, nil
	}

	_, facts, err := s.readOrFetch(ctx, seg)
	return facts, err
}

// Verify returns an error unless this node has an intact copy of every sealed segment in state.
func (s *Store) Verify(ctx context.Context, state cluster.History) error {
	for _, kept := range state.Sealed {
		_, _, err := s.readLocal(kept)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) readOrFetch(ctx context.Context, seg cluster.Segment) (packed, facts []byte, err error) {
	packed, facts, err = s.readLocal(seg)
	if errors.Is(err, errLacks) {
		return s.fetch(ctx, seg, make(silentPeers))
	}
	return packed, facts, err
}

// readLocal returns this node's copy of seg, and updates the set of missing segments with what it finds. packed is nil
// if the segment has not been written to disk yet.
func (s *Store) readLocal(seg cluster.Segment) (packed, facts []byte, err error) {
	s.mu.Lock()
	facts = s.unwrittenLocked(seg)
	s.mu.Unlock()
	if facts != nil {
		return nil, facts, nil
	}

	packed, facts, err = ReadFile(s.config.DataDir, seg)
	switch {
	case err == nil:
		s.notePresent(seg)
		return packed, facts, nil
	case errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOMEM):
		return nil, nil, err // the process is short of resources, and the file may be intact
	}

	switch isNew := s.noteMissing(seg); {
	case !isNew || errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, fs.ErrPermission):
		s.config.Logger.Error("the node is not allowed to read a history segment; check the file's owner and mode",
			"error", owner.Explain(err))
	default:
		s.config.Logger.Error("a history segment is damaged, and will be fetched from a peer if one has it", "error", err)
	}
	return nil, nil, fmt.Errorf("%w: %w", errLacks, err)
}

// noteMissing marks seg as missing and wakes fetchMissing. It returns false, and does nothing, if seg was already
// marked or the state does not list it.
func (s *Store) noteMissing(seg cluster.Segment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	_, isKnown := s.missing[seg.Number]
	if isKnown || !s.keepsLocked(seg) {
		return false
	}

	s.missing[seg.Number] = false
	s.lacking.Set()
	return true
}

func (s *Store) notePresent(seg cluster.Segment) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if _, wasMissing := s.missing[seg.Number]; wasMissing && s.keepsLocked(seg) {
		delete(s.missing, seg.Number)
		s.changed.Set()
	}
}

// keepsLocked reports whether the current state lists seg, with the same digest.
func (s *Store) keepsLocked(seg cluster.Segment) bool {
	kept, found := s.view.Segment(seg.Number)
	return found && kept.Digest == seg.Digest
}
