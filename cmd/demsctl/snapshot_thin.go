package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dems/cmd/demsctl/internal/rotation"
	"dems/cmd/internal/cli"
)

func snapshotThinCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "thin FOLDER",
		Short: "Prune copies of backups, without contacting a cluster",
		Long: `Prune the backup copies created by "snapshot rotate". Run this command on the machine that stores
the copies. It keeps the 48 newest copies, plus one per day for 30 days and one per month for 12
months. It does not contact a front end, and needs no token.

Restoring a cluster changes its ID. The backups from before a restore age together with the new ones,
but the last of them, and the log after it, are kept for 12 months. This applies only if the backups
show that one cluster was restored from the other, and if the older cluster has stopped adding files.

Without --log, the command deletes only backups of the same cluster as the newest one, and those from
before its restores. Each of them is verified first. If a backup is damaged or is missing part of the
history, the command prints a warning, and keeps intact backups in preference to it. If all the
backups are damaged, the command fails without deleting anything.

With --log, the command prunes the backups and the log of every cluster separately, including those
in subdirectories. Apart from the log that has been kept for 12 months after a restore, it deletes a
log file only if it is at least 74 hours old and a backup covers it. It verifies each cluster's latest
backup, and those that it keeps in place of others.`,
		Example: `  demsctl snapshot thin backups`,
	}
	logDir := command.Flags().String("log", "", "the `directory` with the copies of the log, which are then pruned too")
	usesRclone := command.Flags().Bool("rclone", false, "FOLDER and --log are paths for rclone, such as vault:dems")

	command.RunE = func(command *cobra.Command, arguments []string) error {
		dir := arguments[0]
		warn := func(err error) { fmt.Fprintf(p.Stderr, "demsctl: warning: %v\n", err) }
		switch {
		case *usesRclone && *logDir == "":
			return errors.New("--rclone needs --log, such as --log vault:dems-log")
		case *usesRclone:
			vault := rotation.Vault{Backups: rotation.Rclone(dir), Log: rotation.Rclone(*logDir), Warn: warn}
			return thinVault(command.Context(), p, vault)
		case *logDir != "":
			vault := rotation.Vault{Backups: rotation.Directory(dir), Log: rotation.Directory(*logDir), Warn: warn}
			return thinVault(command.Context(), p, vault)
		}

		kept, deleted, err := rotation.ThinCopies(dir, warn)
		if err != nil {
			return err
		}
		return p.EmitValue(map[string]int{"kept": kept, "deleted": deleted}, func(page io.Writer) {
			fmt.Fprintf(page, "KEPT\t%d\nDELETED\t%d\n", kept, deleted)
		})
	}
	return command
}

func thinVault(ctx context.Context, p *cli.Program, vault rotation.Vault) error {
	done, err := vault.Thin(ctx)
	if err != nil {
		return err
	}
	counts := map[string]int{"kept": done.Kept, "deleted": done.Deleted, "deletedLogFiles": done.DeletedLog}
	return p.EmitValue(counts, func(page io.Writer) {
		fmt.Fprintf(page, "KEPT\t%d\nDELETED\t%d\nDELETED LOG FILES\t%d\n", done.Kept, done.Deleted, done.DeletedLog)
	})
}
