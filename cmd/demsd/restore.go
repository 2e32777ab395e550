package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/internal/quote"
	"dems/node"
	"dems/node/storage"
)

func newRestoreCommand() *cobra.Command {
	var from, dataDir, cities string
	command := &cobra.Command{
		Use:   "restore",
		Short: "Make a data folder of a new cluster from a backup",
		Long: `restore makes a data folder from a backup of demsctl snapshot save or demsd recover. Run
it for every node of the new cluster, on its machine or elsewhere, each time with the same backup
and a folder of its own; then start the nodes as those of any new cluster. They may be more or fewer
than those of the old one, with any IDs. A node whose folder comes from another backup, or from
none, is refused.

Everything in the backup is checked before anything is written. The folder must be empty or not
exist; if this is interrupted, run it again.

Events, bookings, idempotency keys, incidents and city logs are as they were. The new cluster has
the level of the backup, and its own ID, nodes, front ends and sessions. A backup of DEMS 0efb4f2 is
converted to level 1.`,
		Example: `  demsd restore --from tonight.backup --data-dir data/n1
  for n in n1 n2 n3; do demsd restore --from tonight.backup --data-dir dems-data/$n; done && demsd dev`,
		PreRunE: required("from", "data-dir"),
		RunE: func(command *cobra.Command, _ []string) error {
			return restore(command.Context(), from, dataDir, cities, command.OutOrStdout())
		},
	}
	set := command.Flags()
	set.StringVar(&from, "from", "", "the backup (required)")
	set.StringVar(&dataDir, "data-dir", "", "the folder to make (required)")
	set.StringVar(&cities, "cities", "",
		"refuse a backup of a cluster with other cities (default: take those of the backup)")
	return command
}

// restoreFolder makes one data folder. Wanted is the value of --cities.
func restoreFolder(ctx context.Context, from, dataDir, wanted string) (backup.Head, error) {
	var cities dems.Cities
	var err error
	if wanted != "" {
		if cities, err = parseCities(wanted); err != nil {
			return backup.Head{}, usageError{fmt.Errorf("--cities: %w", err)}
		}
	}

	file, err := os.Open(from)
	if err != nil {
		return backup.Head{}, fmt.Errorf("backup: %w", err)
	}
	defer file.Close() // only read

	restored, err := node.Restore(ctx, file, cities, dataDir)
	if err != nil {
		return backup.Head{}, fmt.Errorf("restore %s: %w", from, err)
	}
	return restored, nil
}

func restore(ctx context.Context, from, dataDir, wanted string, stdout io.Writer) error {
	restored, err := restoreFolder(ctx, from, dataDir, wanted)
	if err != nil {
		return err
	}

	level, err := storage.StoredLevel(dataDir) // from level 2 on, a node takes the cities from its folder
	if err != nil {
		return err
	}

	flags := "--data-dir " + quote.Shell(dataDir)
	if level == cluster.Level1 && restored.Cities.String() != dems.DefaultCities().String() {
		flags += " --cities " + quote.Shell(restored.Cities.String())
	}
	_, err = fmt.Fprintf(stdout, `restored: index %d, digest %s, into %s%s
Next: restore the same backup for every other node of the new cluster, into a folder of its own. Then start them all:
  demsd node %s --id ID --listen HOST:PORT --peers ID=HOST:PORT,…
`, restored.ID.Index, restored.ID.Digest, dataDir, conversionNote(from), flags)
	return err
}
