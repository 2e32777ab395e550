package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/program/commandline"
	"dems/internal/program/memory"
	"dems/internal/program/safetext"
	"dems/node/offline"
)

// noCarryOverFlag is a flag of both demsd recover and demsd restore.
const noCarryOverFlag = "no-carry-over"

// restoreFlags are the flags of demsd restore.
type restoreFlags struct {
	from, dataDir, cities                           string
	inPlace, othersStopped, allowEmpty, noCarryOver bool

	stdin io.Reader // for --from -
}

func newRestoreCommand() *cobra.Command {
	var f restoreFlags
	command := &cobra.Command{
		Use:   "restore",
		Short: "Restore a backup, creating a new cluster",
		Long: `Restore a backup that was created by demsctl snapshot save or demsd recover. The result is a new
cluster with the same events, bookings, holds, waiting lists, idempotency keys, incidents and
history as the backup. Any history that is missing from the backup is also missing from the new
cluster. The new cluster has a new ID, and no record of the previous nodes and front ends. It keeps
the backup's feature level, or raises it to the lowest level that this version serves.

Later revocations and erasures are carried over: the command applies those that demsd recover has
listed in the backup. With --in-place, it also takes them from the data that it replaces. To undo
them instead, pass --no-carry-over.

On a server set up with demsd setup, pass --in-place. The command verifies and unpacks the backup,
stops the services, moves the existing data aside, and starts the services again. If the backup
fails verification or the restored node does not start, the server keeps its existing data. A backup
without events is rejected, unless you pass --allow-empty.

If the cluster has several servers, first stop the others and remove them from DNS. Then pass
--others-stopped as well as --in-place. The restored server then runs on its own until you add the
others again with demsd join.

For a manually deployed cluster, run the command once for each node, with the same backup and a
separate --data-dir. You can do this on the node's machine or elsewhere. Then start the nodes as you
would for any new cluster. The number of nodes and their IDs can differ from those of the old
cluster. A node is rejected if its data directory was not restored from the same backup, with the
same choice of --no-carry-over.

The data directory must be empty or not exist yet. The whole backup is verified before anything is
written. If the command is interrupted, run it again.

With --data-dir, the command needs as much memory as a running node, on top of what DEMS is already
using on this machine. If there is not enough, it fails and tells you how to free some by stopping
DEMS. With --in-place, the command does not need this extra memory, because the machine only has to
hold one copy of the data at a time.`,
		Example: `  demsd restore --from tonight.backup --in-place
  demsd restore --from tonight.backup --data-dir data/n1
  for n in n1 n2 n3; do demsd restore --from tonight.backup --data-dir dems-data/$n; done && demsd dev`,
		PreRunE: func(command *cobra.Command, args []string) error {
			switch {
			case f.from != "" && f.dataDir == "" && !f.inPlace:
				return usageError{errors.New("--data-dir is required, or --in-place on a server set up with demsd setup")}
			case !f.inPlace:
				return required("from", "data-dir")(command, args)
			case f.dataDir != "" || command.Flags().Changed("dev"):
				return usageError{errors.New("--in-place uses the data directory of the node on this machine: " +
					"omit --data-dir")}
			}
			return required("from")(command, args)
		},
		RunE: func(command *cobra.Command, _ []string) error {
			f.stdin = command.InOrStdin()
			if f.inPlace {
				return restoreInPlace(command, f)
			}
			return restore(command.Context(), f, command.OutOrStdout())
		},
	}
	set := command.Flags()
	set.StringVar(&f.from, "from", "", "backup file to restore, or - for standard input (required)")
	set.StringVar(&f.dataDir, "data-dir", "", "data directory to create (required unless you pass --in-place)")
	set.BoolVar(&f.inPlace, "in-place", false,
		"restore the node that the Debian package runs on this machine, and move its existing data aside")
	set.BoolVar(&f.othersStopped, "others-stopped", false, "with --in-place: "+othersStoppedUsage)
	set.BoolVar(&f.allowEmpty, "allow-empty", false, "with --in-place: restore the backup even if it has no events")
	set.BoolVar(&f.noCarryOver, noCarryOverFlag, false,
		"undo later revocations and erasures too, so that revoked tokens work again and erased contacts are back")
	set.StringVar(&f.cities, "cities", "",
		"fail unless the backup has exactly these cities (default: accept the backup's cities)")
	commandline.Accumulate(set, "cities")
	return command
}

// open parses --cities, and opens the backup that is to be restored into dir. The caller must close file.
func (f *restoreFlags) open(ctx context.Context, dir string) (file *os.File, cities dems.Cities, err error) {
	if f.cities != "" {
		if cities, err = parseCities(f.cities); err != nil {
			return nil, nil, usageError{fmt.Errorf("--cities: %w", err)}
		}
	}
	if f.from == commandline.Dash {
		file, err = spool(interruptible(ctx, f.stdin), dir)
	} else {
		file, err = os.Open(f.from)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("backup: %w", err)
	}
	return file, cities, nil
}

// spool copies from to an unlinked file, because a backup is read more than once. The file is in the new data directory
// dir, which is the only writable one in a container.
func spool(from io.Reader, dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	file, err := createUnlinked(dir)
	if err != nil {
		return nil, err
	}
	if _, err := io.Copy(file, from); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// createUnlinked creates a file in dir that has no name, and so is not left behind even if the process is killed.
func createUnlinked(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, "")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// restoreResult describes a data directory that was filled from a backup.
type restoreResult struct {
	backup.Contents
	offline.Amended
}

// restoreFolder verifies the backup of f, and restores it into f.dataDir.
func restoreFolder(ctx context.Context, f restoreFlags) (restoreResult, error) {
	file, cities, err := f.open(ctx, f.dataDir)
	if err != nil {
		return restoreResult{}, err
	}
	defer file.Close() // no error check: the file was only read

	restored, err := restoreFile(ctx, file, cities, f.dataDir, f.noCarryOver)
	if err != nil {
		return restoreResult{}, fmt.Errorf("restore %s: %w", f.from, err)
	}
	return restored, nil
}

// restoreFile checks the backup in file before it writes anything to dataDir.
func restoreFile(ctx context.Context, file *os.File, cities dems.Cities, dataDir string, noCarryOver bool) (restoreResult, error) {
	contents, err := checkWhole(ctx, file)
	if err != nil {
		return restoreResult{}, err
	}
	unpacked, err := offline.Unpack(ctx, file, contents, cities, dataDir)
	if err != nil {
		return restoreResult{}, err
	}

	var amendment offline.Amendment
	if !noCarryOver {
		amendment.Later = contents.Head.Later
	}
	return finishRestore(ctx, unpacked, amendment)
}

// finishRestore applies amendment to unpacked, and finishes or aborts it.
func finishRestore(ctx context.Context, unpacked *offline.Unpacked, amendment offline.Amendment) (restoreResult, error) {
	amended, err := memory.Guard(ctx, func(ctx context.Context) (offline.Amended, error) { return unpacked.Amend(ctx, amendment) })
	if err != nil {
		return restoreResult{}, errors.Join(err, unpacked.Abort())
	}
	return restoreResult{unpacked.Contents, amended}, unpacked.Finish()
}

// checklistCondition precedes restoreChecklist when the live cluster may still be using its relay and its mirror.
const checklistCondition = "Follow this checklist only if you are replacing the live cluster, not for a rehearsal or a side copy.\n"

func restore(ctx context.Context, f restoreFlags, stdout io.Writer) error {
	restored, err := restoreFolder(ctx, f)
	if err != nil {
		return err
	}

	// From feature level 2 on, a node reads its cities from its data directory. At level 1, it needs --cities unless
	// they are the default ones.
	flags := "--data-dir " + safetext.ShellWord(f.dataDir)
	if !feature.Has(restored.Level, feature.Topology) && restored.Head.Cities.String() != dems.DefaultCities().String() {
		flags += " --cities " + safetext.ShellWord(restored.Head.Cities.String())
	}

	_, err = fmt.Fprintf(stdout, `%sNext: restore the same backup for every other node of the new cluster, each into its own directory. Then start them all:
  demsd node %s --id ID --listen HOST:PORT --peers ID=HOST:PORT,…
`, describeRestored(&f, f.dataDir, &restored)+checklistCondition+restoreChecklist, flags)
	return err
}

// describeRestored returns the result line of a restore, followed by warnings about the changes since the backup that
// are now undone.
func describeRestored(f *restoreFlags, dataDir string, restored *restoreResult) string {
	revocations := "Revocations and erasures that the backup doesn't list are undone: tokens are valid again, and contacts are back. Repeat them."
	switch {
	case f.noCarryOver:
		revocations = "Revoked tokens are valid again, unless the keys are new, and erased contacts are back. Revoke and erase them again."
	case f.inPlace:
		revocations = "Revocations and erasures are kept only if the backup or the data that was just replaced had them. Repeat any others."
	}

	return fmt.Sprintf(`restored: index %d, digest %s, into %s%s
%sEverything else after this backup is undone:
  %s
  Tickets that were refunded, replaced or transferred since then are valid again. Cancel, replace or transfer them again.
  Tickets that were sold since then are invalid, and their seats are on sale. Book them again, and send the new tickets.
  Guests who have checked in since then can be admitted a second time. Tell the door staff.
If DEMS was sending email, it now sends only sign-in codes, until you run demsctl mail start. Don't run that in a rehearsal.
`, restored.Head.ID.Index, restored.Head.ID.Digest, dataDir, restoreNotes(f.from, &restored.Contents),
		offline.DescribeCarryOver("carried over", restored.Carried), revocations)
}

// restoreNotes returns additional lines of output about the restored backup at path, or "".
func restoreNotes(path string, restored *backup.Contents) string {
	notes := conversionNote(path)
	for _, note := range historyNotes(restored) {
		notes += "\nnote: " + note
	}
	if restored.Level < cluster.Floor {
		notes += fmt.Sprintf("\nnote: the backup has feature level %d; the cluster raises itself to level %d when it starts",
			restored.Level, cluster.Floor)
	}
	return notes
}

// historyNotes returns notes on the history that is missing from a backup, and on what that means for a cluster
// restored from it. It returns nil if nothing is missing.
func historyNotes(contents *backup.Contents) []string {
	coverage := &contents.Coverage
	switch {
	case coverage.IsWhole():
		return nil
	case !feature.Has(contents.Level, feature.History):
		return []string{coverage.Lack()}
	}

	beginning := cluster.DescribeBeginning(coverage.After, coverage.Oldest)
	return []string{coverage.Lack(), "the history of the restored cluster " + beginning}
}
