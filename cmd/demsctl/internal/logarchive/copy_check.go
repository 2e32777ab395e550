package logarchive

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/durable"
	"dems/internal/stored/logfile"
	"dems/internal/wait"
)

const (
	// checkFile holds a checkState.
	checkFile = ".copy-check"
	// sampleFiles is the most files that are downloaded from one end of an hour.
	sampleFiles = 8
	// maxDownloadPause replaces maxCopyPause if the destination responds, but a download fails. That file may never work.
	maxDownloadPause = 10 * time.Minute
)

// checkState carries a check across restarts. It is rolled back with the disk, and then describes that earlier moment.
type checkState struct {
	// The archive ended at Index of Cluster, in the directory Hour, when the check became due. Any lost file follows that.
	Cluster cluster.ID `json:"cluster"`
	Index   uint64     `json:"index"`
	Hour    string     `json:"hour"`
	IsDone  bool       `json:"done"`
	// Seen has the Name.Hash of the files that the last complete check has covered. Otherwise the files of a loss that
	// the operator has accepted could hide those of a later one.
	Seen []uint64 `json:"seen,omitempty"`
}

// copyCheck looks for the proof of a rollback among the copies, once after each start. If a server's whole disk was
// rolled back, only they still have the lost entries.
//
// It lists the hours since the archive's last file, and downloads a few of the files that the archive lacks. A single
// server that was not rolled back has no such files.
type copyCheck struct {
	config Config
	state  checkState

	// These belong to one attempt.
	cluster  cluster.ID
	local    []archived // the files of cluster in the archive; nil until they are needed
	isProven bool
	failure  error // of the last download that failed
}

// archived is a file in the archive or at the destination.
type archived struct {
	dir  string
	name logfile.Name
}

// openCopyCheck must be called before any new file is saved. The archive ends with newest, in the directory hour.
//
// It notes that a check is due even if the commands are missing, because the operator may add them after the rollback.
func openCopyCheck(config Config, newest backupjob.Saved, hour string) *copyCheck {
	if hour > logfile.HourOf(time.Now()) { // the clock was set back, so any hour may have newer files
		hour = ""
	}
	state := checkState{Cluster: newest.Cluster, Index: newest.Index, Hour: hour}

	var earlier checkState
	stored, _ := os.ReadFile(filepath.Join(config.Dir, checkFile))
	if json.Unmarshal(stored, &earlier) == nil {
		state.Seen = earlier.Seen
		if !earlier.IsDone {
			state.Hour = min(state.Hour, earlier.Hour)
			state.Index = min(state.Index, earlier.indexIn(state.Cluster))
		}
	}

	c := &copyCheck{config: config, state: state}
	c.store()
	return c
}

// indexIn returns the index after which the files of the cluster id have to be checked.
func (s *checkState) indexIn(id cluster.ID) uint64 {
	if id != s.Cluster {
		return 0
	}
	return s.Index
}

// store saves c.state. The check continues without that, because it matters only after a restart.
func (c *copyCheck) store() {
	data, _ := json.Marshal(c.state) // every value can be encoded
	_ = durable.Write(filepath.Join(c.config.Dir, checkFile), 0o600, data)
}

// run returns when the check is complete, or ctx is done.
func (c *copyCheck) run(ctx context.Context) {
	if c.config.ListCopies == nil || c.config.CopyBack == nil {
		return
	}

	failing := condition.Condition{Grace: outageGrace} // a new destination has no directory until the first copy
	for pause := filePeriod; c.awaitCluster(ctx); {
		err := c.attempt(ctx)
		longest := maxCopyPause
		if err == nil && !c.isProven {
			err = c.failure
			longest = maxDownloadPause
		}
		if err == nil {
			c.config.Logger.Info("the copies were checked for a rollback", "found", c.isProven)
			return
		}

		if ctx.Err() == nil {
			failing.Report(c.config.Logger, slog.LevelWarn, "the copies cannot be checked for a rollback; retrying", "error", err)
		}
		pause = min(pause, longest)
		wait.For(ctx, pause)
		pause *= 2
	}
}

// awaitCluster sets c.cluster. It reports false if ctx is done first. The follower logs why the log cannot be read.
func (c *copyCheck) awaitCluster(ctx context.Context) bool {
	for ctx.Err() == nil {
		if next, err := readAfter(ctx, c.config.Source, c.state.Index); err == nil {
			c.cluster = next.Cluster
			return true
		}
		wait.For(ctx, readPeriod)
	}
	return false
}

// attempt checks the copies. It continues after a failed download, and leaves that error in c.failure.
func (c *copyCheck) attempt(ctx context.Context) error {
	c.local = nil
	c.failure = nil
	dirs, err := listHours(ctx, c.config, c.state.Hour)
	if err != nil {
		return err
	}

	wasSeen := make(map[uint64]bool)
	for _, hash := range c.state.Seen {
		wasSeen[hash] = true
	}

	var seen []uint64
	var oldest []archived
	for _, dir := range slices.Backward(dirs) {
		files, err := c.listForeign(ctx, dir)
		if err != nil {
			return err
		}
		for _, file := range files {
			seen = append(seen, file.name.Hash)
		}

		files = slices.DeleteFunc(files, func(file archived) bool { return wasSeen[file.name.Hash] })
		if err := c.checkLast(ctx, files); err != nil {
			return err
		}
		if len(files) > 0 {
			oldest = files
		}
	}

	// The last file may be from after the rollback, if another server has copied it. Or nothing may be left to compare it
	// with. The first files are the closest to where the two histories part.
	for _, file := range oldest[:min(sampleFiles, max(len(oldest)-1, 0))] {
		if _, err := c.check(ctx, file); err != nil {
			return err
		}
	}

	if c.isProven || c.failure == nil {
		c.state.IsDone = true
		c.state.Seen = seen
		c.store()
	}
	return nil
}

// listForeign returns the files in dir, an hour at the destination, that follow c.state.Index and are not in the archive.
// They are ordered by their last index.
func (c *copyCheck) listForeign(ctx context.Context, dir string) (files []archived, err error) {
	listed, err := list(ctx, c.config, dir+"/")
	if err != nil {
		return nil, err
	}

	for _, text := range listed {
		name, isLog := logfile.ParseName(text)
		if !isLog || name.Cluster != c.cluster || name.Last <= c.state.indexIn(c.cluster) {
			continue
		}
		if _, err := os.Stat(filepath.Join(c.config.Dir, path.Base(dir), text)); err != nil {
			files = append(files, archived{dir, name})
		}
	}
	slices.SortFunc(files, func(a, b archived) int { return cmp.Compare(a.name.Last, b.name.Last) })
	return files, nil
}

// checkLast checks the last intact one of files. If the cluster has an entry, it also has all earlier ones of that history.
func (c *copyCheck) checkLast(ctx context.Context, files []archived) error {
	for _, file := range slices.Backward(files[max(len(files)-sampleFiles, 0):]) {
		if isChecked, err := c.check(ctx, file); isChecked || err != nil {
			return err
		}
	}
	return nil
}

// check downloads file, and records a loss if it proves one. isChecked is false if the file cannot be used.
func (c *copyCheck) check(ctx context.Context, file archived) (isChecked bool, err error) {
	if c.isProven {
		return true, nil
	}

	entries, err := download(ctx, c.config, file)
	switch {
	case ctx.Err() != nil:
		return false, ctx.Err()
	case errors.Is(err, errUnusable):
		c.config.Logger.Warn("a copy cannot be used, so it is not checked for a rollback", "error", err)
		return false, nil
	case err != nil:
		c.failure = err
		return false, nil
	}

	saved := lastOf(entries)
	found, err := examine(ctx, c.config.Source, saved)
	if err == nil && found == undecided {
		saved, found = c.compareWithArchive(entries)
	}
	if found != lost {
		return true, err
	}

	c.config.Logger.Error(rollbackMessage, "index", saved.Index, "copy", path.Join(file.dir, file.name.String()))
	if err := RecordLoss(c.config.Stamp, saved); err != nil {
		return true, fmt.Errorf("the rollback cannot be recorded: %w", err)
	}
	c.isProven = true
	return true, nil
}

// compareWithArchive is for copied entries that the nodes have compacted. The archive stands in for the nodes, because a
// majority has confirmed its entries, too. If the finding is lost, saved is the entry that the archive contradicts.
func (c *copyCheck) compareWithArchive(copied *logfile.Range) (saved backupjob.Saved, found finding) {
	if c.local == nil {
		c.local = filesSince(c.config.Dir, c.state.Hour, c.cluster)
	}

	for _, file := range c.local {
		if file.name.Last <= copied.After || file.name.First > copied.Last {
			continue
		}
		own, err := logfile.Read(filepath.Join(file.dir, file.name.String()))
		if err != nil {
			continue
		}

		index := min(own.Last, copied.Last)
		inArchive := entryAt(own, index)
		inCopy := entryAt(copied, index)
		if inArchive.Hash == inCopy.Hash {
			if index == copied.Last {
				return backupjob.Saved{}, kept
			}
			continue
		}

		// The archive's entry may be the lost one, and the copy may be another server's, from after the operator has
		// accepted that loss. The earlier time is right in both cases.
		if inArchive.At.Before(inCopy.At) {
			inCopy.At = inArchive.At
		}
		saved = inCopy
		found = lost
	}
	return saved, found
}

// entryAt describes the entry at index, which entries must have.
func entryAt(entries *logfile.Range, index uint64) backupjob.Saved {
	for entry := range entries.Entries() {
		if entry.Index == index {
			return identify(entries.Cluster, entry)
		}
	}
	return backupjob.Saved{}
}
