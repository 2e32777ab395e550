package rotation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"dems/client"
)

var errNoCopies = errors.New("contains no backups to prune: this command recognises only the file names that " +
	"snapshot rotate uses, which contain the cluster ID")

// ThinCopies prunes the copies of backups in dir by the retention rule (see rule.go), without contacting a cluster. It
// considers only the backups of the same cluster as the newest one, and those of its ancestors. It returns how many it
// has kept and removed.
//
// A copy may be incomplete, so it checks each one, and calls warn for each that is doubtful (see checkCopy). If all of
// them are damaged, it deletes nothing and fails.
func ThinCopies(dir string, warn func(error)) (kept, removed int, err error) {
	files, err := list(dir, time.Now())
	if err != nil {
		return 0, 0, err
	}
	if len(files) > 0 {
		files = ofCluster(files, files[len(files)-1].cluster)
	}
	if len(files) == 0 {
		return 0, 0, fmt.Errorf("%s %w", dir, errNoCopies)
	}

	isAnyIntact := false
	check := func(f *file) {
		isIntact, doubt := checkCopy(f.path)
		isAnyIntact = isAnyIntact || isIntact
		if doubt != nil {
			f.isDoubtful = true
			warn(fmt.Errorf("%w; no other backup is deleted in its favour", doubt))
		}
	}
	for _, f := range files {
		check(f)
	}
	if !isAnyIntact {
		return 0, 0, fmt.Errorf("all %d backups of the current cluster in %s are damaged or unreadable, so none was "+
			"deleted: check the command that copies them, and this disk", len(files), dir)
	}

	warnOfRollback(withoutDoubtful(files), warn)
	removed, err = removeSurplus(files)
	if err != nil {
		return 0, removed, err
	}

	older, err := thinAncestors(context.Background(), dir, "", soundKept(files), check)
	return len(files) - removed + older.Kept, removed + older.Deleted, err
}

// warnOfRollback calls warn if a recent backup has a lower index than an earlier one. backups are the sound ones of one
// cluster, oldest first. If a server's whole disk was rolled back, only its copies can show that.
func warnOfRollback(backups []*file, warn func(error)) {
	// Servers that share a destination take their backups at the same time, so those may be in any order.
	const simultaneous = time.Minute

	for _, f := range backups {
		earlier := newestBefore(backups, f.at.Add(-simultaneous))
		if time.Since(f.at) < recoverable && earlier != nil && f.index() < earlier.index() {
			warn(fmt.Errorf("%s lacks changes that the earlier %s has: unless a clock was wrong, the cluster was rolled "+
				"back, so follow docs/operating/rolled-back-server.md", f.path, earlier.path))
			return
		}
	}
}

// checkCopy returns why the backup at path cannot be fully relied on, or nil if it is sound. A doubtful backup is still
// intact if it only lacks history, or is too new for this version to verify.
func checkCopy(path string) (isIntact bool, doubt error) {
	err := readFile(path, func(content io.Reader) (err error) {
		isIntact, err = checkContent(content)
		return err
	})
	if err != nil {
		return isIntact, fmt.Errorf("%s: %w", path, err)
	}
	return true, nil
}

// checkContent is like checkCopy, for a backup that is already open.
func checkContent(content io.Reader) (isIntact bool, doubt error) {
	view, err := client.CheckBackupFrom(content)
	switch {
	case err != nil:
		return false, err
	case view.Newer:
		return true, errors.New("it is newer than this demsctl")
	case !view.History.IsWhole():
		return true, errors.New(view.History.Lack())
	}
	return true, nil
}
