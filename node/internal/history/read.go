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

// Segment implements cluster.SegmentServer. It sends only what matches this node's digest.
func (s *Store) Segment(_ context.Context, number uint64) ([]byte, error) {
	view := s.View()
	described, isKept := view.Segment(number)
	if !isKept {
		return nil, cluster.NewReplicaError(cluster.NotReady, fmt.Errorf("this node knows no segment %d", number))
	}

	packed, facts, err := s.own(described)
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

// Packed returns a verified segment, from a peer if this node lacks it. The error is ErrLost if no
// node has it.
func (s *Store) Packed(ctx context.Context, of cluster.Segment) ([]byte, error) {
	packed, facts, err := s.any(ctx, of)
	if err == nil && packed == nil {
		packed = segment.Pack(facts)
	}
	return packed, err
}

// Facts is Packed for the uncompressed bytes. The caller must not change them.
func (s *Store) Facts(ctx context.Context, of cluster.Segment) ([]byte, error) {
	s.mu.Lock()
	fresh := factsAmong(s.fresh, of)
	s.mu.Unlock()
	if fresh != nil {
		return fresh, nil
	}

	_, facts, err := s.any(ctx, of)
	return facts, err
}

// Verify returns an error unless this node has intact files of all sealed segments of a history.
func (s *Store) Verify(ctx context.Context, state cluster.History) error {
	for _, kept := range state.Sealed {
		_, _, err := s.own(kept)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) any(ctx context.Context, of cluster.Segment) (packed, facts []byte, err error) {
	packed, facts, err = s.own(of)
	if errors.Is(err, errLacks) {
		return s.fetch(ctx, of, make(silence))
	}
	return packed, facts, err
}

// own returns this node's copy of a segment, and notes whether it has one. Packed is nil for a segment
// that is still in memory.
func (s *Store) own(of cluster.Segment) (packed, facts []byte, err error) {
	s.mu.Lock()
	facts = s.unwrittenLocked(of)
	s.mu.Unlock()
	if facts != nil {
		return nil, facts, nil
	}

	packed, facts, err = ReadFile(s.config.DataDir, of)
	switch {
	case err == nil:
		s.notePresent(of)
		return packed, facts, nil
	case errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOMEM):
		return nil, nil, err // the file may be intact
	}

	switch isNews := s.noteMissing(of); {
	case !isNews || errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, fs.ErrPermission):
		s.config.Logger.Error("the node is not allowed to read a history segment; check the file's owner and mode",
			"error", owner.Explain(err))
	default:
		s.config.Logger.Error("a history segment is damaged, and will be fetched from a peer if one has it", "error", err)
	}
	return nil, nil, fmt.Errorf("%w: %w", errLacks, err)
}

// noteMissing has a kept segment fetched. It reports whether that is news.
func (s *Store) noteMissing(of cluster.Segment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	_, isKnown := s.missing[of.Number]
	if isKnown || !s.keepsLocked(of) {
		return false
	}

	s.missing[of.Number] = false
	s.lacking.Set()
	return true
}

func (s *Store) notePresent(of cluster.Segment) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if _, wasMissing := s.missing[of.Number]; wasMissing && s.keepsLocked(of) {
		delete(s.missing, of.Number)
		s.changed.Set()
	}
}

// keepsLocked reports whether the state has a segment.
func (s *Store) keepsLocked(of cluster.Segment) bool {
	kept, found := s.view.Segment(of.Number)
	return found && kept.Digest == of.Digest
}
