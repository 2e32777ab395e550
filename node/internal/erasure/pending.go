package erasure

import (
	"slices"
	"time"

	"dems/fsm"
	"dems/node/storage"
)

// This file tracks the erasures that have not reached the files yet. A sweep removes all bytes up to an index, so only
// their times matter.

// load reads erasure.json, and compares it with the snapshot that the node has started with.
func (s *Sweeper) load() {
	stored, found := s.config.Folder.Erasures()
	s.kept = stored
	s.archives.add(stored.Archives)

	now := s.config.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending = stored
	if !found {
		s.pending.SeenAt = now
	}
	// Without the file, the data comes from a release that didn't sweep, so any of its entries may have an erased name.
	if !found && !s.config.Folder.Fresh() {
		s.noteLocked(now)
	}
	s.config.State.View(func(machine *fsm.Machine) { s.noteSnapshotLocked(machine, !s.config.Folder.Fresh()) })
}

// Erased notes an entry that has discarded a name or an address. appended is when the leader appended it, which counts
// even if this node was down at the time. It doesn't touch the disk: if the node crashes before Run has written
// erasure.json, it applies the entry again, or finds a snapshot that is ahead of the file.
func (s *Sweeper) Erased(appended time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteLocked(appended)
}

// Installing notes that machine, a snapshot from the leader, is about to replace the state.
func (s *Sweeper) Installing(machine *fsm.Machine) {
	applied := s.config.State.Applied()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending.Seen = max(s.pending.Seen, applied)
	s.noteSnapshotLocked(machine, applied > 0 || !s.config.Folder.Fresh())
}

// noteSnapshotLocked accounts for the entries that machine includes, and that this node has not seen. hadData says
// whether the node has older entries or snapshots.
func (s *Sweeper) noteSnapshotLocked(machine *fsm.Machine, hadData bool) {
	// A snapshot doesn't show whether a contact was only added, or has replaced one that is in the older files. It can
	// itself have the hash of an address that was erased shortly before it was taken.
	if machine.ContactsChanged() > s.pending.Seen && (hadData || machine.HasLostAddress()) {
		s.noteLocked(s.pending.SeenAt)
	}
	s.pending.Seen = max(s.pending.Seen, machine.Index())
}

// noteLocked notes an erasure at the time at.
func (s *Sweeper) noteLocked(at time.Time) {
	at = at.UTC()
	s.notes++
	if s.pending.Oldest.IsZero() || at.Before(s.pending.Oldest) {
		s.pending.Oldest = at
	}
	if at.After(s.pending.Newest) {
		s.pending.Newest = at
	}
}

// oldest returns the time of the oldest pending erasure, or the zero time.
func (s *Sweeper) oldest(now time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()

	// A clock that was ahead must not postpone the sweep.
	for _, at := range []*time.Time{&s.pending.Oldest, &s.pending.Newest} {
		if at.After(now) {
			*at = now
		}
	}
	return s.pending.Oldest
}

// settle forgets the erasures that done has completely removed.
func (s *Sweeper) settle(done *sweep) {
	s.mu.Lock()
	defer s.mu.Unlock()

	// An erasure since the sweep was planned may follow its cut. One shortly before may have left hashes in the snapshots.
	if s.notes != done.notes || done.keepsHashes {
		s.pending.Oldest = done.planned
		return
	}
	s.pending.Oldest = time.Time{}
	s.pending.Newest = time.Time{}
}

// keep writes erasure.json if the next start would otherwise draw another conclusion.
func (s *Sweeper) keep() error {
	// Erased has been called for every entry up to the applied index, so that is read before s.pending.
	applied := s.config.State.Applied()
	var changed uint64
	s.config.State.View(func(machine *fsm.Machine) { changed = machine.ContactsChanged() })

	s.mu.Lock()
	s.pending.Seen = max(s.pending.Seen, applied)
	if changed > s.kept.Seen {
		s.pending.SeenAt = s.config.Now()
	}
	s.pending.Archives = s.archives.names()
	next := s.pending
	s.mu.Unlock()

	if changed <= s.kept.Seen && isSame(&next, &s.kept) {
		return nil
	}
	if err := s.config.Folder.KeepErasures(next); err != nil {
		return err
	}
	s.kept = next
	return nil
}

// isSame reports whether a and b differ at most in Seen, which advances with every entry.
func isSame(a, b *storage.Erasures) bool {
	return a.SeenAt.Equal(b.SeenAt) && a.Oldest.Equal(b.Oldest) && a.Newest.Equal(b.Newest) &&
		slices.Equal(a.Archives, b.Archives)
}
