package election

import (
	"errors"
	"math"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// maxAppendEntries is how many entries Raft sends or appends together.
	maxAppendEntries = 256
	// logCacheEntries is how many of the last entries stay in memory, for followers and for
	// applying. It matches the node's default limit of proposals in flight, and is no larger because the batch
	// of a streaming client can exceed 100 KiB.
	logCacheEntries = 128
	// messageTimeout bounds one message between members. Raft allows a large snapshot more time.
	messageTimeout = 5 * time.Second
	// raftConnections is how many idle streams are kept to each peer.
	raftConnections = 4
	// messagesInFlight is how many requests the leader sends to a follower before it waits for a response. It is
	// enough for the batches of two distant front ends. With more, a follower with a slow disk would sync even more
	// small requests. It must stay well below maxUnconsumed.
	messagesInFlight = 8
)

// Settings are Raft's timeouts and limits. They are the same on every node.
type Settings struct {
	// HeartbeatTimeout, times 1 to 3, is how long a follower waits for the leader before it
	// campaigns. The leader sends up to ten heartbeats in it. Default 500 ms. Danger: if the
	// machine ever pauses for longer (disk, scheduling, garbage collection), leaders are replaced
	// without need. It is also the election timeout, unless the disks need more.
	HeartbeatTimeout time.Duration
	// LeaderLease is how long a leader continues without hearing from a majority. At most
	// HeartbeatTimeout. Default 400 ms.
	LeaderLease time.Duration
	// CommitTimeout, times 1 to 2, is how soon an idle leader sends a commit that was not announced or
	// that a follower has missed. Default 50 ms.
	CommitTimeout time.Duration
	// StallTimeout is how long one write to the Raft log may take. After it the disk counts as
	// hanging, and the node stops behaving as a leader. The limit is three times the slowest recent
	// write if that is more. Default 1 s. Danger: if a working disk ever pauses for longer, its leader is
	// replaced without need.
	StallTimeout time.Duration
	// PauseTolerance is added to every timeout after which a leader is replaced: HeartbeatTimeout, LeaderLease,
	// StallTimeout, and the timeouts of the followers' probes. A pause of this length then causes no election.
	// Default 0. Danger: writes wait at least that much longer when a leader really fails.
	PauseTolerance time.Duration

	// SnapshotInterval is how often the node checks whether enough entries make a snapshot due. The
	// node then waits for its turn. Default 30 s.
	SnapshotInterval time.Duration
	// SnapshotThreshold is how many entries since the last snapshot make one due. Default 16,384.
	SnapshotThreshold uint64
	// TrailingLogs is how many entries stay in the log behind a snapshot. A follower that is
	// further behind is sent the snapshot. Default 16,384.
	TrailingLogs uint64
	// SnapshotBytes is how many bytes of entries since the last snapshot make one due. The limit is
	// an eighth of that snapshot's size if that is more. Default 8 MiB; 0: only entries count.
	SnapshotBytes uint64
	// TrailingBytes bounds the bytes of the TrailingLogs. More stay for a follower that was sent a
	// snapshot, until it has caught up. Default 8 MiB. Danger: with 0 only entries count, and a
	// follower never catches up if more than TrailingLogs arrive while it restores a snapshot.
	TrailingBytes uint64
}

// DefaultSettings returns the defaults.
func DefaultSettings() Settings {
	return Settings{
		HeartbeatTimeout:  500 * time.Millisecond,
		LeaderLease:       400 * time.Millisecond,
		CommitTimeout:     50 * time.Millisecond,
		StallTimeout:      time.Second,
		SnapshotInterval:  30 * time.Second,
		SnapshotThreshold: 16384,
		TrailingLogs:      16384,
		SnapshotBytes:     8 << 20,
		TrailingBytes:     8 << 20,
	}
}

// Validate returns an error if a setting is out of range.
func (s *Settings) Validate() error {
	switch {
	case s.LeaderLease > s.HeartbeatTimeout || s.LeaderLease < 5*time.Millisecond:
		return errors.New("the leader's lease is at least 5 ms and at most the heartbeat timeout")
	case min(s.CommitTimeout, s.StallTimeout, s.SnapshotInterval) <= 0:
		return errors.New("every timeout and interval must be positive")
	case s.PauseTolerance < 0:
		return errors.New("the pause tolerance must not be negative")
	case s.SnapshotInterval < 5*time.Millisecond:
		return errors.New("the snapshot interval is at least 5 ms")
	case s.SnapshotThreshold == 0:
		return errors.New("every limit must be positive")
	}
	return nil
}

// raftConfig returns Raft's configuration.
func (c *Config) raftConfig() *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID = ServerID(c.Node)
	config.HeartbeatTimeout = c.tolerant(c.HeartbeatTimeout)
	config.ElectionTimeout = config.HeartbeatTimeout
	config.LeaderLeaseTimeout = c.tolerant(c.LeaderLease)
	config.CommitTimeout = c.CommitTimeout
	config.MaxAppendEntries = maxAppendEntries
	config.SnapshotThreshold = math.MaxUint64 // compaction takes every snapshot, in this node's turn
	config.TrailingLogs = c.TrailingLogs
	config.ShutdownOnRemove = false // it works only on a leader; package repair detects a removal on every node
	// The node restores the newest snapshot itself. If that failed, Raft would fall back on an older one.
	config.NoSnapshotRestoreOnStart = true
	config.NoLegacyTelemetry = true
	config.Logger = newLogger(c.Logger, c.Work.Done())
	return config
}
