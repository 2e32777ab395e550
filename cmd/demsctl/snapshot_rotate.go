package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"

	"github.com/spf13/cobra"

	"dems/cmd/demsctl/internal/cli"
	"dems/cmd/demsctl/internal/rotation"
	"dems/internal/program/commandline"
)

func snapshotRotateCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "rotate FOLDER",
		Short: "Save a backup into a folder, and thin out the older ones",
		Long: `Save and check a backup as save does, and name it by the time in UTC and the cluster's ID.
The timer dems-backup of the Debian package runs this every hour.

Of this cluster's backups in FOLDER, it keeps the newest 48, and the last one of each of 30 days and
12 months. Only days and months with a backup count. It deletes no other file, and none at all if
the new backup fails, lacks history or is newer than this demsctl, or if the cluster is at level 1.
A backup that lacks history is saved and copied, and then the command fails.`,
		Example: `  demsctl snapshot rotate backups
  demsctl snapshot rotate backups --copy 'cp "$1" newest.backup'`,
	}
	script := command.Flags().String("copy", "",
		"a shell `command` that copies the new backup off this machine, such as rsync; $1 is its path")
	commandline.KeepQuotes(command.Flag("copy"))

	command.RunE = func(command *cobra.Command, arguments []string) error {
		api, err := connectForBackup(p, command)
		if err != nil {
			return err
		}
		saved, err := rotation.Save(command.Context(), api, arguments[0])
		if err != nil {
			return err
		}

		if !saved.MayThin() {
			fmt.Fprintf(p.Stderr, "demsctl: warning: older backups are not thinned out; see '%s --help'\n",
				command.CommandPath())
		}
		// A copy that keeps failing must not fill the disk, so the folder is thinned out in any case.
		return errors.Join(emitBackup(p, saved.Path, saved.View), saved.Thin(),
			copyBackup(command.Context(), p, *script, saved.Path), checkHistory(saved))
	}
	return command
}

// checkHistory returns an error if saved lacks history. Nobody reads the warnings of a timer, and the folder would grow
// until the disk is full.
func checkHistory(saved *rotation.Saved) error {
	if saved.View.Newer || saved.View.History.IsWhole() {
		return nil
	}
	return fmt.Errorf("%s is saved, but it lacks history, so older backups are not thinned out: "+
		"demsctl cluster status names the lost file and the cure", saved.Path)
}

// copyBackup runs the value of --copy.
func copyBackup(ctx context.Context, p *cli.Program, script, path string) error {
	if script == "" {
		return nil
	}

	shell := exec.CommandContext(ctx, "/bin/sh", "-ec", script, "sh", path)
	shell.Stdout, shell.Stderr = p.Stderr, p.Stderr
	if err := shell.Run(); err != nil {
		return fmt.Errorf("%s is saved, but the command that copies it has failed: %w", path, err)
	}
	return nil
}
