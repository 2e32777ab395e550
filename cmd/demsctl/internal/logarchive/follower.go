// Package logarchive implements the continuous backup, demsctl snapshot follow. It saves the cluster's Raft log in
// files, has them copied, and has a full backup taken whenever the log does not continue. It also finds the proof
// of a rollback (proof.go), in the archive (witness.go) and among the copies (copy_check.go).
//
// Follow reads and saves on the caller's goroutine. Copying, checking the copies and full backups each have another, so
// that none can delay the files. They have exited when Follow returns.
package logarchive

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/program/condition"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/internal/wait"
)

const (
	// filePeriod is the shortest time between two files.
	filePeriod = 2 * time.Second
	// readPeriod is shorter, because the nodes keep only seconds of their log during a rush.
	readPeriod = filePeriod / 4
	// readTimeout bounds a request. It leaves the client time to try another front end.
	readTimeout = 15 * time.Second
	// outageGrace keeps a restart of the front end out of the log.
	outageGrace = 10 * time.Second
)

// Config configures Follow.
type Config struct {
	Dir    string
	Source Source
	// Pruner is a *rotation.Log for Dir.
	Pruner interface {
		Prune(id cluster.ID) error
		MakeRoom(id cluster.ID, bytes uint64) error
	}
	// Copy copies the directory of an hour to Destination. It may be nil.
	Copy func(ctx context.Context, dir string) error
	// Destination is any text that changes when Copy does. All hours are then copied again.
	Destination string
	// ListCopies returns the listing of dir at the destination; see list. CopyBack downloads the file from, a path there,
	// to the local path to. The copies are checked for a rollback only if neither is nil.
	ListCopies func(ctx context.Context, dir string) (string, error)
	CopyBack   func(ctx context.Context, from, to string) error
	// TakeBackup saves and copies a full backup. It may be nil.
	TakeBackup func(ctx context.Context) error
	Stamp      string // see package backupjob; may be ""
	Logger     *slog.Logger
}

// position is the last entry that was read. The zero position asks for the oldest entries that the nodes have.
type position struct {
	cluster cluster.ID
	index   uint64
	hash    cluster.Digest // zero if it is unknown
}

func positionOf(saved backupjob.Saved) position {
	return position{saved.Cluster, saved.Index, saved.Hash}
}

// seemsRolledBack reports whether next, the response for the entries after p, comes from a log that doesn't contain p.
func (p position) seemsRolledBack(next *logfile.Range) bool {
	return findingOf(backupjob.Saved{Cluster: p.cluster, Index: p.index, Hash: p.hash}, next) == lost
}

type follower struct {
	config  Config
	copier  *copier
	backups *backupJob
	witness *witness

	position     position
	isCompared   bool          // a read has shown whether the cluster has the entries that earlier processes have saved
	isNewCluster bool          // the last break in the log was a change of the cluster ID
	pending      logfile.Range // read, but not saved yet
	nextFile     time.Time     // no file is written before then
	pruned       string        // the hour of the last pruning

	// Every change before readAt has been read, and every change before savedAt has been saved. Both are zero until the
	// follower has caught up for the first time.
	readAt, savedAt time.Time

	cannotRead, cannotSave, cannotStamp condition.Condition
}

// Follow saves the log until ctx is done, and then returns nil. It waits out outages, a full disk and failing
// commands. It returns an error only for a problem that needs a person, such as a rejected token.
func Follow(ctx context.Context, config Config) error {
	lock, err := lockDirectory(config.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()

	f := &follower{config: config, backups: openBackupJob(config), cannotRead: condition.Condition{Grace: outageGrace}}
	// Pages that are never written take no memory, whereas growing the buffer would need it twice.
	f.pending.Encoded = make([]byte, 0, logfile.MaxEntriesBytes)
	newest, hour, err := lastSaved(config.Dir, cluster.ID{}, config.Logger)
	if err != nil {
		return err
	}
	f.position = positionOf(newest)
	f.witness = newWitness(config, newest)
	check := openCopyCheck(config, newest, hour)
	if f.copier, err = openCopier(config); err != nil {
		return err
	}

	defer f.copier.close()

	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	background.Go(func() { f.copier.run(ctx) })
	background.Go(func() { check.run(ctx) })
	background.Go(func() { f.backups.run(ctx) })

	config.Logger.Info("saving the log", "directory", config.Dir, "after", f.position.index)
	defer f.save()
	return f.run(ctx)
}

func (f *follower) run(ctx context.Context) error {
	for ctx.Err() == nil {
		hasMore, err := f.read(ctx)
		if ctx.Err() == nil && !f.tolerates(err) {
			return err
		}
		if !time.Now().Before(f.nextFile) {
			f.save()
		}
		f.publish()
		f.updateStamp()

		if !hasMore {
			wait.For(ctx, f.pause())
		}
	}
	return nil
}

// pause returns the time until the next read. One read directly precedes each file, so that the file is up to date.
func (f *follower) pause() time.Duration {
	if untilFile := time.Until(f.nextFile); untilFile > 0 {
		return min(readPeriod, untilFile)
	}
	return readPeriod
}

// tolerates logs err, the result of a read, and reports whether the follower continues.
func (f *follower) tolerates(err error) bool {
	logger := f.config.Logger
	switch {
	case err == nil:
		f.cannotRead.Clear(logger, "the log can be read again")
	case cli.Passes(err), dems.CodeOf(err) == dems.UpgradeRequired: // data of level 1 has no log to save until the raise
		f.cannotRead.Report(logger, slog.LevelWarn, "the log cannot be read; retrying", "error", err)
	default:
		return false
	}
	return true
}

// read adds the next entries to f.pending. It reports whether another read should follow immediately.
func (f *follower) read(ctx context.Context) (hasMore bool, err error) {
	if len(f.pending.Encoded)+logfile.MaxReplyBytes > logfile.MaxEntriesBytes {
		return false, nil
	}

	if err := f.witness.checkInherited(ctx); err != nil {
		return false, err
	}

	asked := time.Now()
	view, err := f.fetch(ctx)
	if err != nil {
		return false, err
	}
	next, err := logfile.Decode(view.File)
	if err != nil {
		return false, err
	}

	at := f.position
	if next.Cluster != at.cluster || at.index != 0 && (next.After > at.index || at.seemsRolledBack(next)) {
		// A file has only consecutive entries. The next read finds the break again, when those before it are saved.
		if !f.pending.IsEmpty() {
			return false, nil
		}
		return false, f.handleBreak(ctx, next)
	}
	f.isCompared = true

	// The backup is requested only now that the new beginning of the log is known. An earlier one might end before it.
	if at.index == 0 && next.Last > 0 {
		f.position.index = next.After
		f.backups.request(f.savedAt, f.isNewCluster)
	}
	if !next.IsEmpty() {
		f.pending.Extend(next)
		f.position = positionOf(lastOf(next))
	}
	// Entries beyond the newest one mean that a node has understated how far it is, so there may be more of them.
	if next.Last < view.Newest || next.Last > view.Newest && !next.IsEmpty() {
		return !next.IsEmpty(), nil
	}
	f.readAt = asked
	return false, nil
}

// fetch asks for the entries after f.position. While the front end is silent, it still saves what was read before.
func (f *follower) fetch(ctx context.Context) (view *client.BackupLogView, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	done := make(chan struct{})
	go func() {
		defer close(done)
		view, err = f.config.Source.BackupLog(ctx, f.position.index)
	}()

	select {
	case <-done:
	case <-time.After(max(time.Until(f.nextFile), 0) + readPeriod):
		f.save()
		<-done
	}
	return view, err
}

// handleBreak handles next, which does not continue the saved log. Later entries are useful only with a new backup. After an
// error, the next read finds the break again.
func (f *follower) handleBreak(ctx context.Context, next *logfile.Range) error {
	at := f.position
	switch {
	case next.Cluster != at.cluster:
		return f.changeCluster(ctx, next.Cluster)
	case at.seemsRolledBack(next):
		return f.handleRollback(ctx)
	}

	f.config.Logger.Warn("the log has a gap, because the nodes have compacted entries before they were saved; later entries "+
		"need a new full backup", "first", at.index+1, "last", next.After)
	f.isNewCluster = false
	f.position = position{cluster: at.cluster, index: next.After}
	f.backups.request(f.savedAt, false)
	return nil
}

// changeCluster begins the log of the cluster id.
func (f *follower) changeCluster(ctx context.Context, id cluster.ID) error {
	hasReturned, err := f.witness.checkOtherCluster(ctx, id)
	if err != nil {
		return err
	}

	logger := f.config.Logger
	switch previous := f.position.cluster; {
	case previous.IsZero():
		logger.Info("beginning a new log; recovery also needs a full backup", "cluster", id)
	case hasReturned:
		logger.Warn("an earlier cluster has returned, so the changes since a restore are missing; unless you have undone that "+
			"restore, follow docs/operating/rolled-back-server.md", "cluster", id, "previous", previous)
	default:
		logger.Warn("the cluster has another ID, as after a restore; its log needs a new full backup",
			"cluster", id, "previous", previous)
	}

	// An earlier ID may come from a front end that is out of date, and must not clear the current cluster's record.
	if !hasReturned {
		f.noteStampError(backupjob.ClearRollback(f.config.Stamp, id))
	}
	f.isNewCluster = true
	f.position = position{cluster: id}
	return nil
}

// handleRollback is called when one read has lacked or contradicted the entry at f.position.
func (f *follower) handleRollback(ctx context.Context) error {
	newest := f.witness.newest
	isLost, err := f.witness.check(ctx, newest)
	if err != nil {
		return err
	}

	if !isLost {
		f.config.Logger.Warn("the log seemed to be rolled back, but no saved entry proves that", "index", f.position.index)
		// That read was wrong, or the next one finds a gap. Directly after a gap, however, the position is no saved entry,
		// and the log may really end before it.
		if f.position == positionOf(newest) {
			return nil
		}
	}
	f.isNewCluster = false
	f.position = position{cluster: f.position.cluster}
	return nil
}

// save writes f.pending to a file. If that fails, the entries stay in memory for the next attempt.
func (f *follower) save() {
	if f.pending.IsEmpty() {
		f.savedAt = f.readAt
		return
	}

	logger, hour := f.config.Logger, logfile.HourOf(time.Now())
	f.nextFile = time.Now().Add(filePeriod)
	err := f.config.Pruner.MakeRoom(f.pending.Cluster, uint64(len(f.pending.Encoded)))
	if err == nil {
		err = writeFile(f.config.Dir, hour, &f.pending)
	}
	if err != nil {
		f.cannotSave.Report(logger, slog.LevelError, "the log cannot be saved; pausing", "error", err)
		return
	}
	f.cannotSave.Clear(logger, "the log can be saved again")
	f.copier.add(hour, f.savedAt)
	f.witness.newest = lastOf(&f.pending)
	f.publish()
	f.noteStampError(backupjob.BeginProgress(f.config.Stamp))

	if hour != f.pruned {
		f.pruned = hour
		if err := f.config.Pruner.Prune(f.pending.Cluster); err != nil {
			logger.Warn("old files could not be deleted", "error", err)
		}
	}
	f.savedAt = f.readAt
	f.pending = logfile.Range{Encoded: f.pending.Encoded[:0]}
}

// publish updates the witness's records. Until the first comparison, the record of an earlier process has to stay.
func (f *follower) publish() {
	if f.isCompared || len(f.witness.unrecorded) > 0 {
		f.noteStampError(f.witness.publish())
	}
}

// updateStamp records the time before which every change is saved and copied.
func (f *follower) updateStamp() {
	limits := slices.Concat([]time.Time{f.savedAt}, f.copier.unsafeSince(), f.backups.unsafeSince())
	// A zero time stands for work that an earlier process has left. The stamp then stays where that process put it.
	if safeAt := slices.MinFunc(limits, time.Time.Compare); !safeAt.IsZero() {
		f.noteStampError(backupjob.SetProgress(f.config.Stamp, safeAt))
	}
}

func (f *follower) noteStampError(err error) {
	if err != nil {
		f.cannotStamp.Occur(f.config.Logger, slog.LevelWarn,
			"the stamp cannot be written, so the cluster status may be wrong about this backup", "error", err)
	}
}
