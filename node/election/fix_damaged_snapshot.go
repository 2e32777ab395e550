package election

import (
	"io"
	"sync/atomic"
	"time"

	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

// Correction: a node replaces its newest snapshot if that cannot be read.
//
// Without it:
//  1. The leader's newest snapshot is damaged on the disk.
//  2. A follower needs entries that are only in the snapshot.
//  3. Raft fails to open the snapshot, and tries the same one again until new entries make another one due. The
//     follower does not catch up, and the leader could not restart from that snapshot either.
//
// The state is still in memory, so the compaction takes another snapshot when isDamaged reports true.
//
// Library: Raft.sendLatestSnapshot.
// Test: TestDamagedSnapshotIsReplaced.

const (
	// scrubInterval is the shortest pause between two verifications of the newest snapshot.
	scrubInterval = 10 * time.Second
	// scrubShare stretches that pause for a large snapshot, to this many times the duration of a verification.
	scrubShare = 200
)

// checkedSnapshots is a store that remembers when its newest snapshot cannot be opened. Opening a snapshot verifies
// its checksum. It is safe for concurrent use.
type checkedSnapshots struct {
	raft.SnapshotStore
	config  *Config
	found   wait.Signal            // is set when damage is found
	damaged atomic.Pointer[string] // the ID of the last snapshot that could not be opened
}

func (s *checkedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, reader, err := s.SnapshotStore.Open(id)
	if err != nil && id == s.newestID() && !s.isDamaged() {
		s.config.Logger.Warn("the newest Raft snapshot cannot be read, so this node is taking another one; check its disk",
			"snapshot", id, "error", err)
		s.damaged.Store(&id)
		s.found.Set()
	}
	return meta, reader, err
}

// scrub opens the newest snapshot periodically until the node stops, to find damage before a follower or a restart
// needs the snapshot.
func (s *checkedSnapshots) scrub() {
	for pause := scrubInterval; wait.For(s.config.Work, pause); {
		start := time.Now()
		if id := s.newestID(); id != "" {
			if _, reader, err := s.Open(id); err == nil {
				_ = reader.Close() // it was only read
			}
		}

		// The pause at most quadruples, so that one read from a hanging disk does not postpone the next for hours.
		pause = min(max(scrubInterval, scrubShare*time.Since(start)), 4*pause)
	}
}

// newestID returns the ID of the newest snapshot, or "" if there is none.
func (s *checkedSnapshots) newestID() string {
	if newest, _ := newestSnapshot(s.SnapshotStore); newest != nil {
		return newest.ID
	}
	return ""
}

// isDamaged reports whether the newest snapshot has failed to open.
func (s *checkedSnapshots) isDamaged() bool {
	id := s.damaged.Load()
	return id != nil && *id == s.newestID()
}
