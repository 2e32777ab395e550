package gate

import (
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/stored/durable"
)

const (
	// permanentFile says when the node last heard from each permanent front end. Without it, a front end that is dead
	// would vanish from the status once the other servers have restarted.
	permanentFile = "frontends.json"
	// refreshInterval is how far the file may lag behind a front end that is running. It keeps an idle disk idle.
	refreshInterval = time.Hour
	// silenceThreshold is how long a front end has to be silent before the exact time of its last bulletin is saved. That time
	// decides whether a revocation has retired the front end, or only an earlier certificate of it.
	silenceThreshold = 15 * time.Second
)

// lastHeard maps the ID of each permanent front end to the time of its last bulletin.
type lastHeard map[string]time.Time

// permanentRecord keeps permanentFile up to date.
type permanentRecord struct {
	path     string // "" if there is no file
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

// update saves heard if the file is out of date. isBack says that a front end has just ended a silence.
func (r *permanentRecord) update(heard lastHeard, isBack bool) {
	// A slow disk delays only the one bulletin that is being saved. Another follows within seconds.
	if r.path == "" || !r.mu.TryLock() {
		return
	}
	defer r.mu.Unlock()

	if !isBack && !r.isOutOfDateLocked(heard) || time.Since(r.failedAt) < condition.Interval {
		return
	}
	if r.deletion.IsDeleted() { // a backup can be restored only into an empty directory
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

func (r *permanentRecord) isOutOfDateLocked(heard lastHeard) bool {
	for id, at := range heard {
		saved, isSaved := r.saved[id]
		if !isSaved || at.Sub(saved).Abs() > refreshInterval || time.Since(at) > silenceThreshold && !at.Equal(saved) {
			return true
		}
	}
	return len(heard) != len(r.saved)
}
