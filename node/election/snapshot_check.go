package election

import (
	"io"
	"time"

	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

// Raft offers a follower the same unreadable snapshot for ever, and the node could not start from it either. The
// state is still in memory, so this file has the node take another one.

const (
	// scrubInterval is the least time between two readings of the newest snapshot.
	scrubInterval = 10 * time.Second
	// Those readings take at most one part in scrubShare of the time.
	scrubShare = 200
)

// checkedSnapshots makes a snapshot due when the newest one cannot be opened. Opening verifies it.
type checkedSnapshots struct {
	raft.SnapshotStore
	of *compaction
}

func (s checkedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, reader, err := s.SnapshotStore.Open(id)
	if err != nil && id == s.of.newestID() && !s.of.isDamaged() {
		s.of.config.Logger.Warn("the newest Raft snapshot cannot be read, so this node is taking another one; check its disk",

			"snapshot", id, "error", err)
		s.of.damaged.Store(&id)
		s.of.grown.Set()
	}
	return meta, reader, err
}

// scrub finds damage before a follower or a start needs the snapshot, until the node stops.
func (s checkedSnapshots) scrub() {
	for pause := scrubInterval; wait.For(s.of.config.Work, pause); {
		start := time.Now()
		if id := s.of.newestID(); id != "" {
			if _, reader, err := s.Open(id); err == nil {
				_ = reader.Close() // it was only read
			}
		}
		pause = min(max(scrubInterval, scrubShare*time.Since(start)), 4*pause) // a stall delays nothing for long
	}
}

// newestID returns the name of the newest snapshot, "" if there is none.
func (c *compaction) newestID() string {
	if all, err := c.snapshots.List(); err == nil && len(all) > 0 {
		return all[0].ID
	}
	return ""
}

// isDamaged reports whether the newest snapshot was found unreadable.
func (c *compaction) isDamaged() bool {
	id := c.damaged.Load()
	return id != nil && *id == c.newestID()
}
