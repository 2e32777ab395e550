package erasure

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/node/internal/lifecycle"
	"dems/node/storage"
)

const day = 24 * time.Hour

// The longest time for which a trace of a contact remains is hashLifetime + delay + archivePatience, which must be less
// than the 14 days that the manual promises.
const (
	// delay is how long after an erasure the sweep is due. One sweep thus serves the erasures of several days.
	delay = 3 * day
	// hashLifetime bounds how long after an erasure the state may have a hash that could confirm a guess. An idempotency key
	// has that of its request for a day, and a quiet cluster's time advances once a day. A retry can put the request into the
	// log again for as long.
	hashLifetime = 2 * day
	// archivePatience is how long a sweep that is due waits for a continuous backup that lacks entries.
	archivePatience = 7 * day
	// replacedPatience is how long replaced/ keeps its contacts if the node can't delete the whole directory, which it
	// normally does after a day. The erasure may have been waiting for delay before the replacement.
	replacedPatience = 10 * day
)

// These are measured with the monotonic clock.
const (
	// period is the pause between two checks. It is longer than a continuous backup takes to save what it has read.
	period = 5 * time.Second
	// archiveGrace is the shortest wait for a continuous backup. After a long outage, that needs a moment to start, too.
	archiveGrace = time.Minute
	// maxRetryPause bounds the pause after a failed sweep, which doubles each time.
	maxRetryPause = time.Hour
)

var errDiskLow = errors.New("the disk is nearly full")

// Config connects a Sweeper with its node.
type Config struct {
	Dir    string
	Logger *slog.Logger
	Folder *storage.Folder
	Phase  *lifecycle.Phase
	Raft   *lifecycle.Raft
	State  interface {
		Applied() uint64
		View(inspect func(*fsm.Machine))
	}
	Now       func() time.Time  // the majority's time
	ShortOf   func() string     // see node.Hooks.ShortOf
	Failpoint func(step string) // see storage.Folder.RewriteLog; may be nil
}

// Sweeper notes erasures, and sweeps when that is due. Its methods are safe for concurrent use.
type Sweeper struct {
	config    Config
	archives  *archives
	isFailing atomic.Bool
	oldData   atomic.Pointer[cluster.Problem] // see findOldData

	// Only Run uses these, after New has returned.
	kept    storage.Erasures // the content of erasure.json
	planned *sweep           // nil unless a sweep is due

	mu      sync.Mutex
	pending storage.Erasures
	notes   uint64 // counts the erasures that were noted
}

// sweep is a sweep that is due. It waits for the continuous backups, then for the node's turn, and after a failure for its
// next attempt.
type sweep struct {
	cut         uint64    // the entries up to this index are removed
	notes       uint64    // Sweeper.notes before cut was chosen
	keepsHashes bool      // the state at cut may have a hash of an erased contact
	planned     time.Time // by Config.Now
	begun       time.Time // the same moment by the monotonic clock
	retryAt     time.Time // by the monotonic clock
	retryPause  time.Duration
}

// New returns the Sweeper of a node that has loaded its newest snapshot, and has not started Raft.
func New(config Config) *Sweeper {
	s := &Sweeper{config: config, archives: newArchives()}
	s.load()
	s.findOldData(config.Now())
	// A new directory needs the file before its first entry, or the next start would take it for that of an earlier release.
	_ = s.keep() // Run tries again, and reports a failure
	return s
}

// NoteArchive records that the caller name has the Raft log up to the index after, and is asking for more.
func (s *Sweeper) NoteArchive(name string, after uint64) { s.archives.note(name, after) }

// Run sweeps whenever that is due, until ctx ends. Raft must be running.
func (s *Sweeper) Run(ctx context.Context) {
	var cannotKeep condition.Condition
	for wait.For(ctx, period) {
		s.check(ctx)
		if err := s.keep(); err != nil {
			cannotKeep.Report(s.config.Logger, slog.LevelWarn, "this node cannot record which erasures are pending", "error", err)
		} else {
			cannotKeep.Clear(s.config.Logger, "this node can record which erasures are pending again")
		}
	}

	if !s.config.Phase.HasFailed() {
		_ = s.keep() // see Erased for why an outdated file is harmless
	}
}

// check takes the next step towards a sweep, if there is one.
func (s *Sweeper) check(ctx context.Context) {
	now := s.config.Now()
	s.archives.update()
	s.findOldData(now)
	if at, isOverdue := s.overdueReplaced(now); isOverdue && s.planned == nil {
		s.Erased(at)
	}

	// A node that is catching up may have more erasures ahead of it, and no majority would confirm its snapshots.
	oldest := s.oldest(now)
	if oldest.IsZero() || now.Sub(oldest) < delay || !s.config.Phase.Ready.Load() {
		return
	}
	if s.planned == nil {
		s.planned = s.plan(now)
		return
	}

	stalled := s.archives.behind(s.planned.cut)
	mayWait := now.Sub(oldest) < delay+archivePatience || time.Since(s.planned.begun) < archiveGrace
	if len(stalled) > 0 && mayWait || time.Now().Before(s.planned.retryAt) {
		return
	}
	s.attempt(ctx, stalled)
}

// plan chooses the cut of a sweep. It is the applied index, and not that of the snapshots, which may include Raft's own
// entries. A continuous backup gets those only together with the next command, and would find a gap.
func (s *Sweeper) plan(now time.Time) *sweep {
	s.mu.Lock()
	next := &sweep{notes: s.notes, keepsHashes: now.Sub(s.pending.Newest) < hashLifetime, planned: now, begun: time.Now()}
	s.mu.Unlock()

	// The state's own index, unlike State.Applied, is never behind an entry that Erased has noted.
	s.config.State.View(func(machine *fsm.Machine) {
		next.cut = machine.Index()
		// This hash expires by the time in the log, which stands still while the cluster is down.
		next.keepsHashes = next.keepsHashes || machine.HasLostAddress()
	})
	return next
}

// attempt carries out the planned sweep. stalled lists the continuous backups that get a gap from it.
func (s *Sweeper) attempt(ctx context.Context, stalled []string) {
	logger, planned := s.config.Logger, s.planned
	if !s.config.Raft.Member().AwaitLongTurn() {
		return
	}

	start := time.Now()
	err := s.sweep(ctx, planned.cut)
	if err != nil && ctx.Err() != nil {
		return
	}
	s.isFailing.Store(err != nil)
	if err != nil {
		planned.retryPause = min(max(period, 2*planned.retryPause), maxRetryPause)
		planned.retryAt = time.Now().Add(planned.retryPause)
		logger.Warn("erased contacts could not be removed from this node's files; sales continue, and the node tries again",
			"error", err, "in", planned.retryPause)
		return
	}

	if len(stalled) > 0 {
		logger.Warn("a continuous backup has stalled for too long, and needs a new full backup when it continues", "by", stalled)
		s.archives.forget(stalled)
	}
	s.settle(planned)
	s.planned = nil
	logger.Info("erased contacts were removed from this node's files", "index", planned.cut, "took", time.Since(start))
}

// sweep removes the entries up to cut, and the states before it, from the node's files.
func (s *Sweeper) sweep(ctx context.Context, cut uint64) error {
	member, folder := s.config.Raft.Member(), s.config.Folder
	if short := s.config.ShortOf(); short == "disk" || short == cluster.LogDisk {
		return errDiskLow
	}

	if err := folder.Snapshots.Renew(member.Snapshot); err != nil {
		return err
	}
	if err := folder.RewriteLog(ctx, cut, s.config.Failpoint); err != nil {
		return err
	}
	member.ClearLogCache()

	// A majority has just confirmed the node's current state, so it no longer needs that of its previous incarnation.
	if _, isOverdue := s.overdueReplaced(s.config.Now()); isOverdue {
		return storage.DeleteReplacedState(ctx, s.config.Dir)
	}
	return nil
}

// overdueReplaced returns the time of the last replacement, and reports whether replaced/ has kept its contacts too long.
func (s *Sweeper) overdueReplaced(now time.Time) (at time.Time, isOverdue bool) {
	at, found := storage.ReplacedStateAt(s.config.Dir)
	return at, found && now.Sub(at) >= replacedPatience
}

// findOldData looks for directories whose contacts no sweep removes. Rolled-back data has a problem of its own.
func (s *Sweeper) findOldData(now time.Time) {
	inside := storage.Displaced(s.config.Dir)
	if at, isOverdue := s.overdueReplaced(now); isOverdue && now.Sub(at) >= replacedPatience+day {
		inside = slices.Insert(inside, 0, storage.ReplacedFolder) // the node can't sweep, as in quarantine
	}

	// Anybody can read a node's problems, so they have no full paths.
	var places []string
	if beside := storage.MovedAside(s.config.Dir); len(beside) > 0 {
		places = append(places, list(beside)+" beside its data directory")
	}
	if len(inside) > 0 {
		places = append(places, list(inside)+" in its data directory")
	}
	if len(places) == 0 {
		s.oldData.Store(nil)
		return
	}
	s.oldData.Store(new(cluster.Problemf(cluster.OldDataKept, "Its previous data is kept in %s. Erased names and addresses "+
		"remain there, and it may be the only copy of some sales. Once you no longer need it, delete it as "+
		"docs/operating/purge.md describes.", strings.Join(places, ", and in "))))
}

// maxListed keeps the detail of a problem within safetext.MaxDetailBytes.
const maxListed = 5

// list returns the last elements of paths.
func list(paths []string) string {
	var names []string
	for _, path := range paths {
		names = append(names, filepath.Base(path))
	}
	if len(names) > maxListed {
		return strings.Join(names[:maxListed], ", ") + " and more"
	}
	return strings.Join(names, ", ")
}

// Problems returns the node's problems that concern erasure.
func (s *Sweeper) Problems() (problems []cluster.Problem) {
	if s.isFailing.Load() {
		problems = append(problems, cluster.Problemf(cluster.ErasureFailing, "It could not remove erased names and addresses "+
			"from its files, and keeps trying. Sales are not affected. See the node's log for the cause."))
	}
	if old := s.oldData.Load(); old != nil {
		problems = append(problems, *old)
	}
	return problems
}
