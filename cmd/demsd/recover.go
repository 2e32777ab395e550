package main

import (
	"cmp"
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

	"dems/internal/program/commandline"
	"dems/internal/program/memory"
	"dems/internal/program/safetext"
	"dems/internal/stored/durable"
	"dems/node/offline"
	"dems/node/storage"
)

// damagePage is the section of the manual on damaged data directories.
const damagePage = `"Recover a damaged data directory" in docs/operating/disaster-recovery.md`

func newRecoverCommand() *cobra.Command {
	var request offline.Request
	var to, before string
	command := &cobra.Command{
		Use:   "recover",
		Short: "Create a backup from the continuous backup, or from a data directory",
		Long: `Create a backup of the latest moment, or of an earlier one with --before. You can then create a new
cluster from it with demsd restore. The command changes nothing in the directories that it reads.

With --backups and --log, it applies the files of demsctl snapshot follow to the newest usable
backup. It prints the time of the last entry, because it cannot know whether later files are lost.
If a file that it needs is missing or damaged, it stops and shows the --before flag that works. Only
an incomplete last file is left out, with a warning. If the directories contain several histories,
as they do after a restore, it takes the one that continues all others that have events, provided
that they stopped before it began, or that their loss was accepted after a rollback. Otherwise it
lists them, and you choose one with --history.

The backup has the state of that moment unchanged. It also lists the later revocations and erasures,
which demsd restore then applies. They come from the entries that are left out, from later backups,
and from the histories that followed the chosen one. Pass --no-carry-over to omit that list.

If a time for --before is ambiguous, because a clock was wrong or summer time ended, the command
fails and lists the candidates.

With --data-dir, it reads the Raft snapshot of a stopped node, and the log entries that follow it.
Use that if a majority of the nodes have lost their disks, or if a single server's data directory is
damaged.

A backup from a data directory is not confirmed by a majority of the nodes. It may lack recent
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
		Example: `  demsd recover --backups backups --log log --to now.backup
  demsd recover --backups backups --log log --before '2031-03-05 14:05' --to then.backup
  demsd recover --backups backups --log log --check
  demsd recover --data-dir data/n1 --to survivor.backup
  demsd recover --data-dir data/n1/replaced --to former.backup`,
		PreRunE: func(command *cobra.Command, _ []string) error { return checkRecoverFlags(command, &request, to) },
		RunE: func(command *cobra.Command, _ []string) (err error) {
			if command.Flag("before").Changed {
				if request.Before, err = parseCut(before, time.Now()); err != nil {
					return usageError{err}
				}
			}
			if request.FindSpans {
				return runRecoverCheck(command.Context(), request, command.OutOrStdout())
			}
			if to == commandline.Dash {
				return recoverToStdout(command, request)
			}
			return runRecover(command.Context(), request, to, command.OutOrStdout())
		},
	}

	set := command.Flags()
	set.StringVar(&request.DataDir, "data-dir", "", "data directory of a stopped node")
	set.StringVar(&request.Backups, "backups", "", "`directory` with backups; needs --log")
	set.StringVar(&request.Log, "log", "", "`directory` with the files of demsctl snapshot follow; needs --backups")
	set.StringVar(&request.History, "history", "", "the history to recover, if there are several: its `ID`, or the start of it")
	set.BoolVar(&request.FindSpans, "check", false, "replay all of --log, write nothing, and show which times can be recovered")
	set.BoolVar(&request.ForgetsLater, noCarryOverFlag, false,
		"don't list later revocations and erasures in the backup")
	set.StringVar(&to, "to", "",
		"backup file to create, or - for standard output; it must not exist, and must be outside the data directory "+
			"(required without --check)")
	set.StringVar(&before, "before", "",
		"omit the log entries from this `MOMENT` on, which is an index or a time; a time without an offset is in the "+
			"cities' time zone")
	return command
}

// recoveryResult combines the results of offline.RecoverFrom.
type recoveryResult struct {
	offline.Recovered
	details offline.Details
}

func runRecover(ctx context.Context, request offline.Request, to string, stdout io.Writer) error {
	if err := checkNameFree(to); err != nil {
		return err
	}
	if liesWithin(filepath.Dir(to), request.DataDir) {
		return usageError{fmt.Errorf("--to %s is inside the data directory, which must not be changed: specify a "+
			"file outside it", to)}
	}

	recovered, err := recoverToFile(ctx, request, to)
	if err != nil && ctx.Err() != nil {
		return errors.New("recover was interrupted, and no backup was written")
	}
	hint := replacedHint(ctx, request.DataDir)
	if err != nil {
		return fmt.Errorf("%w%s", recovered.explain(err), hint)
	}

	_, err = fmt.Fprintln(stdout, describeRecovered(&recovered, to)+hint)
	return err
}

// recoverToStdout is like runRecover, but prints the backup itself, and describes it on standard error.
func recoverToStdout(command *cobra.Command, request offline.Request) error {
	var report strings.Builder
	var hideTemporary *strings.Replacer

	err := commandline.PrintFile(command.OutOrStdout(), func(path string) error {
		// The temporary file is gone by the time that anybody follows the advice.
		hideTemporary = strings.NewReplacer("into "+path, "into standard output", safetext.ShellWord(path), "FILE")
		if err := runRecover(command.Context(), request, path, &report); err != nil {
			return errors.New(hideTemporary.Replace(err.Error()))
		}
		return nil
	})
	if err == nil {
		_, err = hideTemporary.WriteString(command.ErrOrStderr(), report.String())
	}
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

// recoverToFile writes the backup for request to a temporary file, and verifies it. Only then does the file get its
// final path, which is the parameter to. The result may have findings even if there is an error.
func recoverToFile(ctx context.Context, request offline.Request, to string) (recoveryResult, error) {
	// The file is hidden, because it may be in one of the directories that are about to be searched for backups.
	file, err := os.CreateTemp(filepath.Dir(to), "."+filepath.Base(to)+".*.tmp")
	if err != nil {
		return recoveryResult{}, fmt.Errorf("%s cannot be written: %w", to, errors.Unwrap(err))
	}
	defer os.Remove(file.Name())
	defer file.Close() // no error check: Sync below reports failed writes

	recovered, err := recoverWithinMemory(ctx, request, file)
	if err != nil {
		return recovered, adviseOnRecovery(err, request, to, file.Name())
	}
	if err := file.Sync(); err != nil {
		return recoveryResult{}, err
	}

	contents, err := checkRecovered(ctx, file, checkWhole)
	if err != nil {
		return recoveryResult{}, fmt.Errorf("verify %s: %w", to, err)
	}
	if err := ctx.Err(); err != nil {
		return recoveryResult{}, err
	}

	recovered.Notes = append(recovered.Notes, historyNotes(&contents)...)
	if !contents.Coverage.IsWhole() {
		recovered.Notes = append(recovered.Notes, "to keep that history, see "+damagePage)
	}
	return recovered, publishBackup(file.Name(), to)
}

// recoverWithinMemory calls offline.RecoverFrom, but fails with memory.ErrShort before the machine runs out of memory.
func recoverWithinMemory(ctx context.Context, request offline.Request, to io.Writer) (recoveryResult, error) {
	return memory.Guard(ctx, func(ctx context.Context) (recoveryResult, error) {
		recovered, details, err := offline.RecoverFrom(ctx, request, to)
		return recoveryResult{recovered, details}, err
	})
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
func describeRecovered(recovered *recoveryResult, path string) string {
	source := "the data directory"
	warning := `warning: no majority has confirmed this state: later operations may be missing,
  and the last ones may never have been acknowledged`
	if recovered.details.Base != "" {
		source = "the backups and the log"
		warning = recovered.logWarnings()
	}

	id := recovered.Head.ID
	return fmt.Sprintf("recovered: index %d, digest %s, into %s\n", id.Index, id.Digest, path) + recovered.describe() +
		fmt.Sprintf(`%s
Next: keep %s, and restore the backup for every node of a new cluster, each into a new directory:
  demsd restore --from %[3]s --data-dir DIR
On a single server set up with demsd setup, run this instead:
  demsd restore --in-place --from %[3]s`, warning, source, safetext.ShellWord(path))
}

// describe returns lines about the recovered state, and about what it lacks.
func (r *recoveryResult) describe() string {
	var text strings.Builder
	if moment := r.details.Moment; !moment.IsZero() {
		fmt.Fprintf(&text, "before: %s (time zone %s), which is %s\n", moment.Format(time.RFC3339),
			cmp.Or(moment.Location().String(), moment.Format("-07:00")), moment.UTC().Format(time.RFC3339))
	}
	if r.details.History != "" {
		fmt.Fprintf(&text, "history: %s\n", r.details.History)
	}
	for _, other := range r.details.Others {
		fmt.Fprintf(&text, "not chosen: %s\n", other)
	}
	if r.details.Base != "" {
		fmt.Fprintf(&text, "from backup: %s\nlast entry: %s\n", safetext.OneLine(r.details.Base, safetext.MaxDetailBytes),
			r.details.LastEntry.Format(time.RFC3339))
	}

	last := "none"
	if !r.LastOperation.IsZero() {
		last = r.LastOperation.Format(time.RFC3339)
	}
	fmt.Fprintf(&text, "last operation: %s\nevents: %d\nbookings: %d\nlevel: %d\n", last, r.Events, r.Bookings, r.Level)
	if r.Bookings > 0 { // on a line of its own, because scripts read the line with the number
		text.WriteString("counting: each booked seat is one booking\n")
	}
	text.WriteString(offline.DescribeCarryOver("to carry over", r.Head.Later))
	for _, note := range r.Notes {
		fmt.Fprintf(&text, "note: %s\n", note)
	}
	return text.String() + describeFindings(r.details.Findings)
}

// replacedHint returns additional lines of output that point to the data from before the node was replaced, or "" if
// there is none. After a mistaken replacement, the bookings are in that subdirectory instead of dataDir itself.
func replacedHint(ctx context.Context, dataDir string) string {
	replaced := filepath.Join(dataDir, storage.ReplacedFolder)
	at, found := storage.ReplacedAt(dataDir)
	if dataDir == "" || !found || !storage.HoldsOperations(ctx, replaced) {
		return ""
	}
	return fmt.Sprintf("\n"+
		"This node was replaced at %s. Its previous data was kept, and may contain other operations:\n  demsd "+
		"recover --data-dir %s --to FILE", at.UTC().Format(time.RFC3339), safetext.ShellWord(replaced))
}
