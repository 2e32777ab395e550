package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems/cluster"
	"dems/internal/program/memory"
	"dems/internal/program/quote"
	"dems/internal/stored/durable"
	"dems/node"
	"dems/node/storage"
)

// damagePage is the section of the manual on damaged data directories.
const damagePage = `"Recover a damaged data directory" in docs/operating/disaster-recovery.md`

func newRecoverCommand() *cobra.Command {
	var dataDir, to string
	var before uint64
	command := &cobra.Command{
		Use:   "recover",
		Short: "Create a backup from a stopped node's data directory",
		Long: `Create a backup from the data directory of a stopped node. Use this command if a majority of the
nodes have lost their disks, or if a single server's data directory is damaged. It reads the node's
Raft snapshot and the log entries that follow it, without changing anything in the directory. You
can then create a new cluster from the backup with demsd restore.

Unlike a normal backup, this one is not confirmed by a majority of the nodes. It may lack recent
operations, and it may include some that were never acknowledged to clients. If a majority is still
running, use demsctl snapshot save instead.

If a city log or a history segment is missing or damaged, the command reports the file and writes
the backup without it. If entries in the Raft log are damaged, the command lists the affected
operations. It also shows the --before flag that you can pass to save everything up to the first
damaged entry.

You can also use this command when the cluster status reports stuck or broken_state. If a bug has
oversold an event or a seat category, its capacity is increased in the backup. If executing a log
entry causes a panic or a hang, or corrupts the data in some other way, the command identifies that
entry. You can then run it again with --before, which omits that entry and all later ones. Without
--before, no entry is ever omitted.

After a node has been replaced, it keeps its previous data for one day in the replaced/ subdirectory
of its data directory. You can recover from that subdirectory too, even while the node is running.
If the cluster status reports rolled_back, the node keeps the subdirectory for longer than a day,
until you move it elsewhere.

The command needs as much memory as a node. If there is not enough memory, the command fails and
tells you how to free some by stopping DEMS on this machine. The backup file appears only after it
is complete, verified and written to disk, and it never overwrites an existing file.`,
		Example: `  demsd recover --data-dir data/n1 --to survivor.backup
  demsd recover --data-dir data/n1/replaced --to former.backup`,
		PreRunE: required("data-dir", "to"),
		RunE: func(command *cobra.Command, _ []string) error {
			if command.Flag("before").Changed && before == 0 {
				return usageError{errors.New("--before 0 would omit everything: pass the index that recover prints")}
			}
			return runRecover(command.Context(), dataDir, to, before, command.OutOrStdout())
		},
	}

	set := command.Flags()
	set.StringVar(&dataDir, "data-dir", "", "data directory of a stopped node (required)")
	set.StringVar(&to, "to", "",
		"backup file to create; it must not exist, and must be outside the data directory (required)")
	set.Uint64Var(&before, "before", 0, "omit the log entry with this `INDEX` and all later entries")
	return command
}

func runRecover(ctx context.Context, dataDir, to string, before uint64, stdout io.Writer) error {
	if err := checkNameFree(to); err != nil {
		return err
	}
	if liesWithin(filepath.Dir(to), dataDir) {
		return usageError{fmt.Errorf("--to %s is inside the data directory, which must not be changed: specify a "+
			"file outside it", to)}
	}

	recovered, err := recoverToFile(ctx, dataDir, to, before)
	if err != nil && ctx.Err() != nil {
		return errors.New("recover was interrupted, and no backup was written")
	}
	hint := replacedHint(ctx, dataDir)
	if err != nil {
		return fmt.Errorf("recover: %w%s", err, hint)
	}

	_, err = fmt.Fprintln(stdout, describeRecovered(&recovered, to)+hint)
	return err
}

// checkNameFree returns an error if a file, directory or symbolic link already exists at path.
func checkNameFree(path string) error {
	_, err := os.Lstat(path)
	switch {
	case err == nil:
		return fmt.Errorf("--to %s already exists: choose another name for the backup", path)
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("--to: %w", err)
	}
	return nil
}

// liesWithin reports whether the directory inner is outer or one of its descendants, even if either path goes through
// symbolic links.
func liesWithin(inner, outer string) bool {
	wanted, err := os.Stat(outer)
	if err != nil {
		return false
	}

	// Append "/.." and let the kernel resolve it. filepath.Join would just drop the last element, which is wrong if
	// that is a symbolic link.
	var below fs.FileInfo
	for path := inner; ; path += "/.." {
		info, err := os.Stat(path)
		if err != nil || os.SameFile(info, below) { // the root is its own parent
			return false
		}
		if os.SameFile(info, wanted) {
			return true
		}
		below = info
	}
}

// recoverToFile writes a backup of dataDir to a temporary file, and verifies it. Only then does the file get its final
// path, which is the parameter to. before is the value of --before, or 0.
func recoverToFile(ctx context.Context, dataDir, to string, before uint64) (node.Recovered, error) {
	file, err := os.CreateTemp(filepath.Dir(to), filepath.Base(to)+".*.tmp")
	if err != nil {
		return node.Recovered{}, fmt.Errorf("%s cannot be written: %w", to, errors.Unwrap(err))
	}
	defer os.Remove(file.Name())
	defer file.Close() // no error check: Sync below reports failed writes

	recovered, err := recoverWithinMemory(ctx, dataDir, before, file)
	if obstacle, found := errors.AsType[*node.Obstacle](err); found {
		return node.Recovered{}, adviseOnBug(obstacle, dataDir, to)
	}
	if err != nil {
		return node.Recovered{}, adviseOnDamage(err, dataDir, file.Name())
	}
	if err := file.Sync(); err != nil {
		return node.Recovered{}, err
	}

	contents, err := checkRecovered(ctx, file, checkWhole)
	if err != nil {
		return node.Recovered{}, fmt.Errorf("verify %s: %w", to, err)
	}
	if err := ctx.Err(); err != nil {
		return node.Recovered{}, err
	}

	recovered.Notes = append(recovered.Notes, historyNotes(&contents)...)
	if !contents.Coverage.IsWhole() {
		recovered.Notes = append(recovered.Notes, "to keep that history, see "+damagePage)
	}
	return recovered, publishBackup(file.Name(), to)
}

// recoverWithinMemory calls node.RecoverBefore, but fails with memory.ErrShort before the machine runs out of memory.
func recoverWithinMemory(ctx context.Context, dataDir string, before uint64, to io.Writer) (node.Recovered, error) {
	return memory.Guard(ctx, func(ctx context.Context) (node.Recovered, error) {
		return node.RecoverBefore(ctx, dataDir, before, to)
	})
}

// adviseOnBug returns the error for obstacle, which has stopped the recovery. If a backup can end before the log entry
// that failed, the error lists the operations that would be lost, and the command that creates such a backup.
func adviseOnBug(obstacle *node.Obstacle, dataDir, to string) error {
	if obstacle.Before == 0 {
		return fmt.Errorf("%w\n"+
			"Next: keep the data directory, and try the other nodes' directories, or restore the last backup", obstacle)
	}

	leftOut := "no write"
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
	page := "docs/operating/bugs.md"
	switch {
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
Next: keep the data directory, and see %[7]s. To leave these entries out:
  demsd recover --data-dir %[5]s --to %[6]s --before %[2]d`,
		obstacle, obstacle.Before, leftOut, warning, quote.Shell(dataDir), quote.Shell(to), page)
}

// adviseOnDamage adds advice on repairing dataDir to err, an error from node.RecoverBefore. It returns err unchanged if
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

// publishBackup gives a finished backup its final path, without overwriting an existing file. It uses a hard link,
// which fails if the name has been taken in the meantime. On file systems without hard links, as on many USB drives, it
// checks the name and then renames the file.
func publishBackup(from, to string) error {
	if err := os.Link(from, to); err == nil {
		return durable.SyncFolder(filepath.Dir(to))
	}
	if err := checkNameFree(to); err != nil {
		return err
	}
	return durable.Rename(from, to)
}

// describeRecovered returns the lines for the operator, without the last line feed.
func describeRecovered(recovered *node.Recovered, path string) string {
	last := "none"
	if !recovered.LastOperation.IsZero() {
		last = recovered.LastOperation.Format(time.RFC3339)
	}

	var text strings.Builder
	id := recovered.Head.ID
	fmt.Fprintf(&text, "recovered: index %d, digest %s, into %s\n", id.Index, id.Digest, path)
	fmt.Fprintf(&text, "last operation: %s\nevents: %d\nbookings: %d\n", last, recovered.Events, recovered.Bookings)
	fmt.Fprintf(&text, "level: %d\n", recovered.Level)
	for _, note := range recovered.Notes {
		fmt.Fprintf(&text, "note: %s\n", note)
	}
	fmt.Fprintf(&text, `warning: no majority has confirmed this state: later operations may be missing,
  and the last ones may never have been acknowledged
Next: keep the data directory, and restore the backup for every node of a new cluster, each into a new directory:
  demsd restore --from %[1]s --data-dir DIR
On a single server set up with demsd setup, run this instead:
  demsd restore --in-place --from %[1]s`, quote.Shell(path))
	return text.String()
}

// replacedHint returns additional lines of output that point to the data from before the node was replaced, or "" if
// there is none. After a mistaken replacement, the bookings are in that subdirectory instead of dataDir itself.
func replacedHint(ctx context.Context, dataDir string) string {
	replaced := filepath.Join(dataDir, storage.ReplacedFolder)
	at, found := storage.ReplacedAt(dataDir)
	if !found || !storage.HoldsOperations(ctx, replaced) {
		return ""
	}
	return fmt.Sprintf("\n"+
		"This node was replaced at %s. Its previous data was kept, and may contain other operations:\n  demsd "+
		"recover --data-dir %s --to FILE", at.UTC().Format(time.RFC3339), quote.Shell(replaced))
}
