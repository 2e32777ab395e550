package gate

import (
	"encoding/json/v2"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/stored/durable"
)

const (
	// permanentFile records when the node last heard from each permanent front end. A permanent front end is one whose
	// absence is a problem, unlike one in a short-lived container. Without the file, a dead one would vanish from the
	// cluster status once the other servers had restarted.
	permanentFile = "frontends.json"
	// refreshInterval is how outdated the saved time of a running front end may be. It is long so that an idle node
	// rarely writes to its disk.
	refreshInterval = time.Hour
	// silenceThreshold is how long a front end has to be silent before the exact time of its last bulletin is saved.
	// The cluster status compares that time with the time of a revocation, to tell whether the front end itself was
	// retired, or only an earlier certificate of it was revoked.
	silenceThreshold = 15 * time.Second
)

// lastHeard maps the ID of each permanent front end to the time of its last bulletin.
type lastHeard map[string]time.Time

// permanentRecord keeps permanentFile up to date.
type permanentRecord struct {
	path     string // "" if RememberFrontEnds was not called; nothing is saved then
	logger   *slog.Logger
	deletion Deletion

	mu       sync.Mutex
	saved    lastHeard
	failedAt time.Time
	failing  condition.Condition
}

// load reads the file in dir. A file that cannot be read is ignored, because only the status depends on it.
func (r *permanentRecord) load(dir string, logger *slog.Logger) lastHeard {
	r.path = filepath.Join(dir, permanentFile)
	r.logger = logger

	var heard lastHeard
	data, err := os.ReadFile(r.path)
	if err == nil {
		err = json.Unmarshal(data, &heard)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			logger.Warn("cannot read the list of permanent front ends; one that is already down may be missing from the "+
				"cluster status", "file", r.path, "error", err)
		}
		return nil
	}

	maps.DeleteFunc(heard, func(id string, _ time.Time) bool { return !cluster.ValidName(id) })

	r.mu.Lock()
	defer r.mu.Unlock()
	r.saved = heard
	return heard
}

// update saves heard if the file is out of date. isBack forces a save: a permanent front end has just returned after a
// silence, and the file must no longer show the start of that silence as its last bulletin.
func (r *permanentRecord) update(heard lastHeard, isBack bool) {
	// Skip the update if another is running, so that a slow disk delays only one bulletin. The next bulletin arrives
	// within seconds, and tries again.
	if r.path == "" || !r.mu.TryLock() {
		return
	}
	defer r.mu.Unlock()

	if !isBack && !r.isOutOfDateLocked(heard) || time.Since(r.failedAt) < condition.Interval {
		return
	}
	// Do not put a file into a data directory that has been emptied: a backup can be restored only into an empty one.
	if r.deletion.IsDeleted() {
		return
	}

	data, err := json.Marshal(heard, json.Deterministic(true))
	if err == nil {
		err = durable.Write(r.path, 0o600, data)
	}
	if err != nil {
		r.failedAt = time.Now()
		r.failing.Report(r.logger, slog.LevelWarn, "cannot save the list of permanent front ends; sales are not affected",
			"file", r.path, "error", err)
		return
	}
	r.saved = heard
	r.failing.Clear(r.logger, "the list of permanent front ends can be saved again")
}

// isOutOfDateLocked reports whether heard has to be saved: the set of front ends has changed, a saved time is off by
// more than refreshInterval, or a front end has fallen silent and its exact time is not saved yet.
func (r *permanentRecord) isOutOfDateLocked(heard lastHeard) bool {
	for id, at := range heard {
		saved, isSaved := r.saved[id]
		if !isSaved || at.Sub(saved).Abs() > refreshInterval || time.Since(at) > silenceThreshold && !at.Equal(saved) {
			return true
		}
	}
	return len(heard) != len(r.saved)
}
