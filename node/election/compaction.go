package election

import (
	"sync"
	"time"

	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

// Raft decides by the number of entries when to take a snapshot and how much of the log to keep. An entry has between
// a few bytes and half a megabyte, so that bounds neither the size of the log nor the time to replay it. Raft's own
// schedule is therefore turned off, and the type compaction decides by both entries and bytes.

// After a snapshot, the compaction pauses for pauseFactor times the snapshot's duration, to leave most of the
// processor to a burst of requests. awaitDue lists the reasons for a snapshot that cut the pause short.
const pauseFactor = 10

// compactionState is a phase of compaction.run, which schedules snapshots. No other goroutine reads it.
//
//	from            to              when
//	awaitingDue     awaitingTurn    a snapshot is due; see awaitDue
//	awaitingTurn    takingSnapshot  this node's turn begins or the log is urgent, and a snapshot is still needed
//	awaitingTurn    awaitingDue     the same, but another snapshot, such as the leader's, has made it unnecessary
//	takingSnapshot  awaitingDue     the snapshot has succeeded; the pause begins
//	takingSnapshot  awaitingRetry   the snapshot has failed
//	awaitingRetry   awaitingDue     a SnapshotInterval has passed
//	awaiting...     compactionDone  the node is stopping
type compactionState int

const (
	awaitingDue compactionState = iota
	awaitingTurn
	takingSnapshot
	awaitingRetry
	compactionDone
)

// compaction schedules snapshots, and decides how many entries Raft keeps after each.
//
// Besides run, several goroutines use it: Raft's state machine goroutine through meteredMachine, its snapshot
// goroutine through meteredSnapshot, that one and the main loop through soleVoterLog, and the callers of Compact and
// NextSnapshotBytes. Every applied batch takes mu, so nothing that can block is called while it is held.
type compaction struct {
	config    *Config
	raft      *raftHandle
	log       raft.LogStore
	snapshots raft.SnapshotStore
	checked   *checkedSnapshots // wraps snapshots
	restoring *restoringFollowers
	wake      wait.Signal // is set when a snapshot may have become due or urgent
	pauseEnds time.Time   // the end of the pause after the last snapshot; only run uses it

	mu        sync.Mutex
	sizes     sizes
	retention retention
}

func newCompaction(config *Config, handle *raftHandle, log raft.LogStore, snapshots raft.SnapshotStore) *compaction {
	wake := wait.NewSignal()
	newest, _ := newestSnapshot(snapshots) // Raft lists them too, and does not start if that fails
	initial := sizes{growth: usualGrowth}
	initial.setNewest(newest)

	return &compaction{
		config: config, raft: handle, log: log, snapshots: snapshots, wake: wake, sizes: initial,
		checked:   &checkedSnapshots{SnapshotStore: snapshots, config: config, found: wake},
		restoring: &restoringFollowers{byID: make(map[raft.ServerID]restoringFollower)},
	}
}

// run takes snapshots until the node stops. Raft must be running.
func (c *compaction) run() {
	for state := awaitingDue; state != compactionDone; {
		state = c.step(state)
	}
}

// step does the work of state, and returns the next state.
func (c *compaction) step(state compactionState) compactionState {
	switch state {
	case awaitingDue:
		if c.awaitDue() {
			return awaitingTurn
		}

	case awaitingTurn:
		if !c.awaitTurn() {
			return compactionDone
		}
		if c.isNeeded() {
			return takingSnapshot
		}
		return awaitingDue

	case takingSnapshot:
		start := time.Now()
		if err := c.raft.get().Snapshot().Error(); err != nil { // Raft has logged it
			c.noteFailed()
			return awaitingRetry
		}
		c.pauseEnds = time.Now().Add(pauseFactor * time.Since(start))
		return awaitingDue

	case awaitingRetry:
		if wait.For(c.config.Work, c.config.SnapshotInterval) {
			return awaitingDue
		}
	}
	return compactionDone
}

// awaitDue waits until a snapshot is due, and reports false if the node stops first. There are five reasons:
//
//	reason                          is checked                  waits for the end of the pause
//	the newest snapshot is damaged  when the damage is found    no
//	the last snapshot has failed    after awaitingRetry         no
//	many bytes were applied         after each batch            unless the log is overdue
//	many entries were appended      once in a SnapshotInterval  no
//	the disk is nearly full         once in a SnapshotInterval  yes
func (c *compaction) awaitDue() bool {
	nextCheck := time.Now().Add(c.config.SnapshotInterval)
	for c.config.Work.Err() == nil {
		if c.checked.isDamaged() || c.needsRetry() {
			return true
		}

		pauseLeft, current := time.Until(c.pauseEnds), c.currentSizes()
		if current.isDue(&c.config.Settings) && (pauseLeft <= 0 || current.isOverdue(&c.config.Settings)) {
			return true
		}

		if time.Until(nextCheck) <= 0 {
			if c.hasManyEntries() {
				return true
			}
			if pauseLeft <= 0 && c.mayFreeSpace() {
				return true
			}
			nextCheck = time.Now().Add(c.config.SnapshotInterval)
		}

		sleep := time.Until(nextCheck)
		if pauseLeft > 0 {
			sleep = min(sleep, pauseLeft)
		}
		c.wake.Wait(c.config.Work, sleep)
	}
	return false
}

// awaitTurn waits until this node's next turn begins or the log is urgent. It reports false if the node stops first.
func (c *compaction) awaitTurn() bool {
	members := Members(c.raft.get().GetConfiguration().Configuration())
	length := turnLength(c.currentSizes().newestBytes, c.config.SnapshotInterval)

	// turn has a monotonic clock reading, so setting the system clock cannot prolong the wait.
	now := time.Now()
	turn := now.Add(untilTurn(now, length, c.config.Node.Node, members))

	for time.Until(turn) > 0 && !c.currentSizes().isUrgent(&c.config.Settings) {
		if !c.wake.Wait(c.config.Work, time.Until(turn)) {
			return false
		}
	}
	return true
}

// isNeeded reports whether any of the reasons of awaitDue holds, even during the pause after a snapshot.
func (c *compaction) isNeeded() bool {
	return c.currentSizes().isDue(&c.config.Settings) || c.hasManyEntries() || c.checked.isDamaged() || c.needsRetry() ||
		c.mayFreeSpace()
}

// needsRetry reports whether a snapshot has failed, and no other has covered its entries since. The node reports the
// failure until a snapshot succeeds. The original reason may be gone by now: after a snapshot has failed on a full disk,
// freeing space also ends mayFreeSpace.
func (c *compaction) needsRetry() bool {
	current := c.currentSizes()
	return current.hasFailed && current.applied > 0
}

// hasManyEntries reports whether a snapshot is due by the number of entries.
func (c *compaction) hasManyEntries() bool {
	last, covered := c.raft.get().LastIndex(), c.currentSizes().newestIndex
	return last > covered && last-covered >= c.config.SnapshotThreshold
}

// mayFreeSpace reports whether a snapshot could end a shortage of disk space. The node reserves space for the
// estimate of NextSnapshotBytes, and the state may be smaller than that. During a shortage, too few entries arrive
// to make a snapshot due.
func (c *compaction) mayFreeSpace() bool {
	return c.currentSizes().applied > 0 && c.config.isDiskLow()
}
