package logarchive

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dems/internal/stored/durable"
	"dems/internal/wait"
)

const (
	// backupPause is the shortest time between two full backups for gaps. Gaps come during a rush, when the nodes have
	// little to spare.
	backupPause = 15 * time.Minute
	// backupTimeout ends a command that hangs.
	backupTimeout = time.Hour

	// These empty files carry the job's state across restarts.
	neededMark = ".backup-needed"
	triedMark  = ".backup-tried" // its time is that of the last attempt
)

// backupJob has a full backup taken when the log does not continue.
type backupJob struct {
	config Config
	wake   wait.Signal

	// The last attempt, if it has failed: how many requests it was for, and when it ended. Only run uses them.
	failed   int
	failedAt time.Time

	mu sync.Mutex
	// requests has an element for each break in the log that no backup covers yet. It is a time before which no change
	// is missing.
	requests     []time.Time
	isNewCluster bool // the next attempt is the first for its cluster, and is exempt from backupPause
	isUnbacked   bool // this process has found a new cluster, and has not taken a backup of it yet
}

func openBackupJob(config Config) *backupJob {
	j := &backupJob{config: config, wake: wait.NewSignal()}
	if _, err := os.Stat(j.path(neededMark)); err == nil {
		j.request(time.Time{}, false)
	}
	return j
}

func (j *backupJob) path(mark string) string { return filepath.Join(j.config.Dir, mark) }

// request asks for a backup, because the log lacks changes that happened after since.
func (j *backupJob) request(since time.Time, isNewCluster bool) {
	// Without a command, only the stamp of the scheduled backups can show that a gap is covered. A new log usually
	// reaches back to an existing backup, so waiting for the next one would raise a false alarm.
	if j.config.TakeBackup == nil && (j.config.Stamp == "" || isNewCluster) {
		return
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	j.requests = append(j.requests, since)
	if isNewCluster {
		j.isNewCluster, j.isUnbacked = true, true
		// If a restart interrupts the cluster's first backup, the next process must not wait for the previous cluster's pause.
		_ = os.Remove(j.path(triedMark))
	}
	j.mark(neededMark, time.Now())
	j.wake.Set()
}

// mark creates a mark with the time at. The job continues without it, because it matters only after a restart.
func (j *backupJob) mark(name string, at time.Time) {
	if durable.Write(j.path(name), 0o600) == nil {
		_ = os.Chtimes(j.path(name), time.Time{}, at) // a network file system has a clock of its own
	}
}

// markTried makes the pause outlast a restart, except before a cluster's first backup: a shutdown makes attempts fail, and
// nothing can be recovered until one succeeds. The next process does mark its attempt, so a crash loop starts only one.
func (j *backupJob) markTried(at time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.isUnbacked {
		j.mark(triedMark, at)
	}
}

// unsafeSince returns the time after which changes are missing until a backup succeeds, or nothing.
func (j *backupJob) unsafeSince() []time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.requests) == 0 {
		return nil
	}
	return []time.Time{j.requests[0]}
}

func (j *backupJob) run(ctx context.Context) {
	var tried time.Time
	if info, err := os.Stat(j.path(triedMark)); err == nil && !info.ModTime().After(time.Now()) {
		tried = time.Now().Add(-time.Since(info.ModTime())) // monotonic, so that setting the clock back delays nothing
	}

	for ctx.Err() == nil {
		requests, isExempt := j.next()
		switch left := time.Until(tried.Add(backupPause)); {
		case requests == 0:
			j.wake.Wait(ctx, time.Hour)
		case isExempt || j.config.TakeBackup == nil:
			j.attempt(ctx, requests)
		// Somebody has repaired the backup job and run it, so the alarm needn't last until the next attempt.
		case j.failed > 0 && j.hasBackupSince(j.failedAt):
			j.settle(j.failed)
		case left > 0:
			j.wake.Wait(ctx, min(left, filePeriod))
		default:
			tried = time.Now()
			j.markTried(tried)
			j.attempt(ctx, requests)
		}
	}
}

// next returns the number of open requests, and uses up the exemption from backupPause if there is one.
func (j *backupJob) next() (requests int, isExempt bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	isExempt = j.isNewCluster
	j.isNewCluster = false
	return len(j.requests), isExempt
}

// attempt takes a backup, which settles the first count requests. Those that arrive meanwhile need another one.
func (j *backupJob) attempt(ctx context.Context, count int) {
	if err := j.take(ctx); err != nil {
		j.failed = count
		j.failedAt = time.Now()
		if ctx.Err() == nil {
			j.config.Logger.Error("the full backup failed; retrying within 15 minutes", "error", err)
		}
		return
	}
	j.settle(count)
}

// settle closes the first count requests.
func (j *backupJob) settle(count int) {
	j.failed = 0
	j.config.Logger.Info("a full backup was taken")

	j.mu.Lock()
	defer j.mu.Unlock()
	j.requests = j.requests[count:]
	if len(j.requests) == 0 {
		j.isUnbacked = false
		_ = os.Remove(j.path(neededMark)) // at worst, the next process takes a needless backup
	}
}

// take takes a backup, or waits for the next scheduled one if there is no command.
func (j *backupJob) take(ctx context.Context) error {
	if j.config.TakeBackup != nil {
		ctx, cancel := context.WithTimeout(ctx, backupTimeout)
		defer cancel()
		return j.config.TakeBackup(ctx)
	}

	for began := time.Now(); wait.For(ctx, filePeriod); {
		if j.hasBackupSince(began) {
			return nil
		}
	}
	return ctx.Err()
}

// hasBackupSince reports whether the stamp shows a successful backup after moment. A stamp in the future is left from a
// wrong clock, and shows nothing.
func (j *backupJob) hasBackupSince(moment time.Time) bool {
	info, err := os.Stat(j.config.Stamp)
	return err == nil && info.ModTime().After(moment) && !info.ModTime().After(time.Now())
}
