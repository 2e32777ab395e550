package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"

	"github.com/spf13/cobra"

	"dems/cmd/demsctl/internal/cli"
	"dems/cmd/demsctl/internal/rotation"
	"dems/internal/program/commandline"
	"dems/internal/stored/shortage"
)

func snapshotRotateCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "rotate FOLDER",
		Short: "Save a backup into a folder, and thin out the older ones",
		Long: `Save and check a backup as save does, and name it by the time in UTC and the cluster's ID.
The timer dems-backup of the Debian package runs this every hour.

Of this cluster's backups in FOLDER, it keeps the newest 48, one a day for 30 days, and one a month
for 12 months, including the current one. Days and months without a backup are not counted.
It never deletes other files, and deletes nothing if the cluster is at level 1 or does not tell its ID.

A backup is sound unless it lacks history, may have a broken state, or comes from a newer version of
DEMS than this demsctl. An unsound backup is saved and copied, but never displaces a sound one. The
command then fails, or only warns if the cause is the newer version. Hidden files in FOLDER note which
backups are sound; a backup without such a note is checked once.

The command also leaves room for a node on the same disk, before and after saving, even if saving fails.
For that it deletes hourly backups first, then daily and then monthly ones, but only if that makes
enough room. It always keeps the newest sound backup, and one for today and each of the seven days before.
If the new backup does not fit, the command measures it by downloading it without storing it. Then it
makes room, and tries once more. If deleting a backup frees no space, as on a file system with
snapshots, it deletes no more for room during the next 24 hours.`,
		Example: `  demsctl snapshot rotate backups
  demsctl snapshot rotate backups --copy 'cp "$1" newest.backup'`,
	}
	script := command.Flags().String("copy", "",
		"a shell `command` that copies the new backup off this machine, such as rsync; $1 is its path")
	commandline.KeepQuotes(command.Flag("copy"))
	stamp := command.Flags().String("stamp", "",
		"the `file` that a front end on this machine has as --backup-stamp; its status then shows a lack of room")

	command.RunE = func(command *cobra.Command, arguments []string) error {
		api, err := connectForBackup(p, command)
		if err != nil {
			return err
		}

		r := &rotation.Rotation{Source: api, Dir: arguments[0], Shortage: shortage.Read(*stamp)}
		err = r.Run(command.Context())
		if failure := shortage.Write(*stamp, r.Shortage); failure != nil {
			fmt.Fprintf(p.Stderr, "demsctl: warning: the status cannot show a lack of room: %v\n", failure)
		}
		if r.Path == "" {
			return err
		}

		if r.Shortage != "" {
			fmt.Fprintf(p.Stderr, "demsctl: warning: %s\n", r.Shortage)
		}
		return errors.Join(err, emitBackup(p, r.Path, r.View), copyBackup(command.Context(), p, *script, r.Path),
			reportDoubt(p, r))
	}
	return command
}

// reportDoubt returns an error if the cluster has given a doubtful backup. Nobody reads the warnings of a timer.
func reportDoubt(p *cli.Program, r *rotation.Rotation) error {
	if r.Doubt == "" {
		return nil
	}

	text := fmt.Sprintf("%s is saved, but %s, so older backups are not thinned out", r.Path, r.Doubt)
	if r.View.Newer {
		fmt.Fprintf(p.Stderr, "demsctl: warning: %s\n", text)
		return nil
	}
	return fmt.Errorf("%s: demsctl cluster status names the cause and the cure", text)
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

func snapshotThinCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "thin FOLDER",
		Short: "Thin out copies of backups, without a cluster",
		Long: `Thin out the copies that rotate has made, on the machine that keeps them. It keeps the newest 48,
one a day for 30 days, and one a month for 12 months. It asks no front end, and needs no token.

A restore gives the cluster a new ID. The command deletes only backups with the same ID as the newest
one, so those from before a restore stay. It first checks each backup with that ID. One that is damaged
or lacks history gets a warning, and never displaces an intact one. If all of them are damaged, the
command deletes nothing and fails.`,
		Example: `  demsctl snapshot thin backups`,
		RunE: func(_ *cobra.Command, arguments []string) error {
			warn := func(err error) { fmt.Fprintf(p.Stderr, "demsctl: warning: %v\n", err) }
			kept, deleted, err := rotation.ThinCopies(arguments[0], warn)
			if err != nil {
				return err
			}

			return p.EmitValue(map[string]int{"kept": kept, "deleted": deleted}, func(page io.Writer) {
				fmt.Fprintf(page, "KEPT\t%d\nDELETED\t%d\n", kept, deleted)
			})
		},
	}
}
