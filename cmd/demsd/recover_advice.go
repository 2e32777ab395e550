package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dems/cluster"
	"dems/internal/program/memory"
	"dems/internal/program/safetext"
	"dems/node/offline"
	"dems/node/storage"
)

// adviseOnRecovery adds the next step to err, the error of request. The backup was to be called to, and was being
// written to the path output.
func adviseOnRecovery(err error, request offline.Request, to, output string) error {
	if obstacle, found := errors.AsType[*offline.Obstacle](err); found {
		return adviseOnBug(obstacle, request, to)
	}
	if request.DataDir == "" || errors.Is(err, offline.ErrNoZone) || errors.Is(err, offline.ErrAmbiguous) {
		return err
	}
	return adviseOnDamage(err, request.DataDir, output)
}

// adviseOnBug returns the error for obstacle, which has stopped the recovery. If a backup can end before the log entry
// that failed, the error lists the operations that would be lost, and the command that creates such a backup.
func adviseOnBug(obstacle *offline.Obstacle, request offline.Request, to string) error {
	if obstacle.Before == 0 {
		return fmt.Errorf("%w\n"+
			"Next: keep the data directory, and try the other nodes' directories, or restore the last backup", obstacle)
	}

	leftOut := "no write"
	if request.DataDir == "" {
		leftOut = "any writes that are not in these files"
	}
	if len(obstacle.LeftOut) > 0 {
		leftOut = strings.Join(obstacle.LeftOut, "\n  ")
	}

	warning := `assume that these entries were acknowledged to clients, because nothing in this directory shows otherwise.
  Their tickets would not be valid, and their seats would be on sale again.`
	if obstacle.IsUnanswered {
		warning = "this node returned no result for these entries, but a majority of any other nodes may have " +
			"acknowledged them."
	}
	warning += `
  If this started after an upgrade, do not omit anything: start the nodes with the previous version instead`
	if obstacle.IsHang {
		warning += `
warning: a slow machine can look like a hang. First start the nodes, which keep retrying with a longer time limit,
  or run this command on a faster machine`
	}
	page, source := "docs/operating/bugs.md", "the data directory"
	switch {
	case request.DataDir == "":
		page = "docs/operating/restore.md"
		source = "the backups and the log"
		warning = `these entries were acknowledged. Their tickets would not be valid, and their seats would be on sale again.
  If another machine has copies of the log or a later backup, add those files, and try again`
	case obstacle.IsDamage:
		page = damagePage
		warning = `these entries may have been acknowledged, and their seats will be on sale again.
  If you have a backup with a higher sequence number, or another node's data directory, use that instead`
	case obstacle.IsBreach:
		warning = `these entries were acknowledged. Their tickets will not be valid, so tell their customers.
  If you have a version with the bug fixed, start the nodes with it first: it starts only if it computes the same state`
	case obstacle.MayRecur:
		warning += `
warning: what failed was not a request but background work, such as expiring a hold. A restored cluster may stop at the same point.
  If it does, start the nodes with a version that has the bug fixed`
	}

	return fmt.Errorf(`%w
No backup was written. A backup that ends before entry %[2]d would leave out:
  %[3]s
warning: %[4]s
Next: keep %[8]s, and see %[7]s. To leave these entries out:
  demsd recover %[5]s --to %[6]s --before %[2]d`,
		obstacle, obstacle.Before, leftOut, warning, sourceFlags(request), safetext.ShellWord(to), page, source)
}

// adviseOnDamage adds advice on repairing dataDir to err, an error from offline.RecoverFrom. It returns err unchanged if
// the cause is not damage, for example a wrong path, missing permissions, or a failure to write the backup. output is
// the path that the backup was being written to.
func adviseOnDamage(err error, dataDir, output string) error {
	others := []error{
		storage.ErrNoData, storage.ErrAboveNodes, storage.ErrInUse, cluster.ErrNewer, fs.ErrPermission, memory.ErrShort,
	}
	for _, other := range others {
		if errors.Is(err, other) {
			return err
		}
	}

	failed, hasPath := errors.AsType[*fs.PathError](err)
	folder, missing := os.Stat(dataDir)
	if hasPath && failed.Path == output || missing != nil || !folder.IsDir() {
		return err
	}
	return fmt.Errorf("%w\n"+
		"Next: keep the directory, and repair a copy of it: see %s.\n"+
		"If that fails, restore the last backup with demsd restore; the city logs in %s list what happened since",
		err, damagePage, filepath.Join(dataDir, storage.CityLogFolder))
}
