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
	"dems/internal/program/safetext"
	"dems/node/offline"
)

func newRestoreCommand() *cobra.Command {
	var from, dataDir, cities string
	var inPlace, othersStopped bool
	command := &cobra.Command{
		Use:   "restore",
		Short: "Restore a backup, creating a new cluster",
		Long: `Restore a backup that was created by demsctl snapshot save or demsd recover. The result is a new
cluster with the same events, bookings, holds, waiting lists, idempotency keys, incidents and
history as the backup. Any history that is missing from the backup is also missing from the new
cluster. The new cluster has a new ID, and no record of the previous nodes and front ends. It keeps
the backup's feature level, or raises it to the lowest level that this version serves.

On a server set up with demsd setup, pass --in-place. The command verifies and unpacks the backup,
stops the services, moves the existing data aside, and starts the services again. If the backup
fails verification or the restored node does not start, the server keeps its existing data.

If the cluster has several servers, first stop the others and remove them from DNS. Then pass
--others-stopped as well as --in-place. The restored server then runs on its own until you add the
others again with demsd join.

For a manually deployed cluster, run the command once for each node, with the same backup and a
separate --data-dir. You can do this on the node's machine or elsewhere. Then start the nodes as you
would for any new cluster. The number of nodes and their IDs can differ from those of the old
cluster. A node is rejected if its data directory was not restored from the same backup.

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
			if from != "" && dataDir == "" && !inPlace {
				return usageError{errors.New("--data-dir is required, or --in-place on a server set up with demsd setup")}
			}
			if !inPlace {
				return required("from", "data-dir")(command, args)
			}
			if dataDir != "" || command.Flags().Changed("dev") {
				return usageError{errors.New("--in-place uses the data directory of the node on this machine: " +
					"omit --data-dir")}
			}
			return required("from")(command, args)
		},
		RunE: func(command *cobra.Command, _ []string) error {
			if inPlace {
				return restoreInPlace(command, from, cities, othersStopped)
			}
			return restore(command.Context(), from, dataDir, cities, command.OutOrStdout())
		},
	}
	set := command.Flags()
	set.StringVar(&from, "from", "", "backup file to restore (required)")
	set.StringVar(&dataDir, "data-dir", "", "data directory to create (required unless you pass --in-place)")
	set.BoolVar(&inPlace, "in-place", false,
		"restore the node that the Debian package runs on this machine, and move its existing data aside")
	set.BoolVar(&othersStopped, "others-stopped", false, "with --in-place: "+othersStoppedUsage)
	set.StringVar(&cities, "cities", "",
		"fail unless the backup has exactly these cities (default: accept the backup's cities)")
	commandline.Accumulate(set, "cities")
	return command
}

// restoreFolder verifies a backup with check, and restores it into dataDir. from is the path of the backup. wanted is
// the value of --cities. Unless it is "", the backup must have exactly those cities.
func restoreFolder(ctx context.Context, from, dataDir, wanted string, check backupCheck) (backup.Contents, error) {
	var cities dems.Cities
	var err error
	if wanted != "" {
		if cities, err = parseCities(wanted); err != nil {
			return backup.Contents{}, usageError{fmt.Errorf("--cities: %w", err)}
		}
	}

	file, err := os.Open(from)
	if err != nil {
		return backup.Contents{}, fmt.Errorf("backup: %w", err)
	}
	defer file.Close() // no error check: the file was only read

	restored, err := restoreFile(ctx, file, cities, dataDir, check)
	if err != nil {
		return backup.Contents{}, fmt.Errorf("restore %s: %w", from, err)
	}
	return restored, nil
}

// restoreFile checks the backup in file before it writes anything to dataDir.
func restoreFile(ctx context.Context, file *os.File, cities dems.Cities, dataDir string, check backupCheck) (backup.Contents, error) {
	contents, err := check(ctx, file)
	if err != nil {
		return backup.Contents{}, err
	}
	return offline.RestoreInspected(ctx, file, contents, cities, dataDir)
}

// checklistCondition precedes restoreChecklist when the live cluster may still be using its relay and its mirror.
const checklistCondition = "Follow this checklist only if you are replacing the live cluster, not for a rehearsal or a side copy.\n"

func restore(ctx context.Context, from, dataDir, wanted string, stdout io.Writer) error {
	restored, err := restoreFolder(ctx, from, dataDir, wanted, checkWhole)
	if err != nil {
		return err
	}

	// From feature level 2 on, a node reads its cities from its data directory. At level 1, it needs --cities unless
	// they are the default ones.
	flags := "--data-dir " + safetext.ShellWord(dataDir)
	if !feature.Has(restored.Level, feature.Topology) && restored.Head.Cities.String() != dems.DefaultCities().String() {
		flags += " --cities " + safetext.ShellWord(restored.Head.Cities.String())
	}

	_, err = fmt.Fprintf(stdout, `%sNext: restore the same backup for every other node of the new cluster, each into its own directory. Then start them all:
  demsd node %s --id ID --listen HOST:PORT --peers ID=HOST:PORT,…
`, describeRestored(from, dataDir, &restored)+checklistCondition+restoreChecklist, flags)
	return err
}

// describeRestored returns the result line of a restore, followed by warnings about the changes since the backup that
// are now undone.
func describeRestored(from, dataDir string, restored *backup.Contents) string {
	return fmt.Sprintf(`restored: index %d, digest %s, into %s%s
Everything after this backup is undone:
  Tokens that were revoked since then are valid again, unless the keys are new. Run demsctl revoke again.
  Tickets that were refunded, replaced or transferred since then are valid again. Cancel, replace or transfer them again.
  Tickets that were sold since then are invalid, and their seats are on sale. Book them again, and send the new tickets.
  Guests who have checked in since then can be admitted a second time. Tell the door staff.
If DEMS was sending email, it now sends only sign-in codes, until you run demsctl mail start. Don't run that in a rehearsal.
`, restored.Head.ID.Index, restored.Head.ID.Digest, dataDir, restoreNotes(from, restored))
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
	if feature.Has(restored.Level, feature.Orders) && !feature.Has(restored.Level, feature.SkippedNumbers) {
		notes += "\nnote: a backup of this level reuses the numbers, but not the codes, of tickets that were sold after it: " +
			"stop your shop from refunding those tickets by number"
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
