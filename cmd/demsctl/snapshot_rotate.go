package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"dems/client"
	"dems/cmd/demsctl/internal/logarchive"
	"dems/cmd/demsctl/internal/rotation"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
	"dems/internal/stored/backupjob"
)

func snapshotRotateCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "rotate FOLDER",
		Short: "Save a backup in a directory, and prune the older ones",
		Long: `Save and verify a backup as "snapshot save" does, then prune the older backups in the directory
FOLDER. The file is named after the UTC time and the cluster ID. The Debian package's dems-backup
timer runs this command every hour.

The command keeps this cluster's 48 newest backups. It also keeps one backup per day for 30 days,
and one per month for 12 months, including the current month. Days and months without a backup do
not count towards these limits. If the cluster does not report its ID, nothing is deleted.

If this cluster was restored from another one, that cluster's backups age in the same way, and so
does its log in --log-archive. Its last backup and the log after it are kept for 12 months. The
backups of any other cluster are never deleted.

A backup is considered unreliable if part of the history is missing from it, if it may contain
corrupt data, or if it comes from a newer version of DEMS than this demsctl. The command still saves
an unreliable backup and runs --copy on it, but never deletes a reliable backup to keep an
unreliable one. If the new backup is unreliable, the command exits with an error. However, if the
backup is unreliable only because it comes from a newer version, the command just prints a warning.

The command uses hidden files in FOLDER to remember which backups are reliable. If it finds a backup
that it has no record of, it verifies that backup and records the result.

The command also makes sure that enough disk space stays free, because a node may be using the same
disk. It checks the free space before and after saving, even if saving fails. If space is short, it
deletes hourly backups first, then daily ones, then monthly ones. It deletes none of them if that
would still not free enough space. It always keeps the newest reliable backup, and one backup for
today and for each of the previous seven days.

If the new backup does not fit on the disk, the command downloads it without saving it, to find out
its size. It then frees that much space and tries once more. On a file system with snapshots,
deleting a backup may not free any space. If the command notices this, it does not try to free space
again for 24 hours.

--copy must write its copy to disk before it exits, or a power cut there can leave the copy empty.
For rsync, that takes --fsync, and version 3.2.4 or later on both machines.`,
		Example: `  demsctl snapshot rotate backups
  demsctl snapshot rotate backups --copy 'rsync --archive --fsync --ignore-existing "$1" vault.example.org:dems/'`,
	}
	script := command.Flags().String("copy", "",
		"shell `command` that copies the new backup to another machine, for example with rsync; $1 is the backup's path")
	commandline.KeepQuotes(command.Flag("copy"))
	stamp := command.Flags().String("stamp", "",
		"the --backup-stamp `file` of the front end on this machine, which then raises the alarm if disk space is short or "+
			"--copy is missing, and stops sales if the cluster was rolled back")
	logDir := command.Flags().String("log-archive", "",
		"the `directory` of snapshot follow; if disk space is short, its oldest hours are deleted before any backup")

	command.RunE = func(command *cobra.Command, arguments []string) error {
		api, err := connectForBackup(p, command)
		if err != nil {
			return err
		}

		r := &rotation.Rotation{Source: api, Dir: arguments[0], LogDir: *logDir, Shortage: backupjob.Shortage(*stamp)}
		err = r.Run(command.Context())
		if failure := errors.Join(backupjob.SetShortage(*stamp, r.Shortage), backupjob.SetUncopied(*stamp, *script == "")); failure != nil {
			fmt.Fprintf(p.Stderr, "demsctl: warning: the cluster status will not be able to report a lack of disk "+
				"space or of copies: %v\n", failure)
		}
		if r.Path == "" {
			return err
		}

		if r.Shortage != "" {
			fmt.Fprintf(p.Stderr, "demsctl: warning: %s\n", r.Shortage)
		}
		err = errors.Join(err, reportRollback(command.Context(), p, api, r, *stamp))
		saved := backupjob.Saved{Cluster: r.Cluster(), Index: r.View.ID.Index, At: time.Now()}
		if failure := logarchive.WitnessBackup(command.Context(), api, *stamp, saved); failure != nil {
			fmt.Fprintf(p.Stderr, "demsctl: warning: a rollback that loses this backup's changes may not stop sales: %v\n", failure)
		}
		return errors.Join(err, emitBackup(p, r.Path, r.View, ""), copyBackup(command.Context(), p, *script, r.Path),
			reportDoubt(p, r))
	}
	return command
}

// reportRollback stops sales if the cluster has lost the previous backup's changes, and clears that record after a restore.
func reportRollback(ctx context.Context, p *cli.Program, source logarchive.Source, r *rotation.Rotation, stamp string) error {
	if !r.IsRolledBack {
		return backupjob.ClearRollback(stamp, r.Cluster())
	}

	// A lower index is no proof. The new backup may come from a node that lags, and the previous one may be damaged.
	const unconfirmed = "demsctl: warning: the new backup seems to be behind the previous one, but a rollback could not be confirmed: %v\n"
	previous, err := previousBackup(r.Path)
	if err != nil {
		fmt.Fprintf(p.Stderr, unconfirmed, err)
		return nil
	}

	switch isLost, err := logarchive.IsLost(ctx, source, previous); {
	case err != nil: // the next run compares with the new backup, so this is the last chance to raise the alarm
		fmt.Fprintf(p.Stderr, unconfirmed, err)
		return logarchive.RecordLoss(stamp, backupjob.Saved{Cluster: previous.Cluster, At: previous.At})
	case !isLost:
		fmt.Fprintln(p.Stderr, "demsctl: warning: the new backup is behind the previous one, but the nodes do not confirm a rollback")
		return nil
	}

	fmt.Fprintln(p.Stderr, "demsctl: warning: the cluster was rolled back, and has lost changes that the previous backup "+
		"has: follow docs/operating/rolled-back-server.md")
	return logarchive.RecordLoss(stamp, previous)
}

// previousBackup checks and describes the backup of the same cluster that precedes the one at path in its directory.
func previousBackup(path string) (backupjob.Saved, error) {
	dir, newest := filepath.Split(path)
	_, wanted, _ := backupjob.ParseFileName(newest)
	entries, err := os.ReadDir(filepath.Clean(dir))
	if err != nil {
		return backupjob.Saved{}, err
	}

	for _, entry := range slices.Backward(entries) { // the names sort by time
		at, id, isBackup := backupjob.ParseFileName(entry.Name())
		if !isBackup || id != wanted || entry.Name() >= newest {
			continue
		}
		view, err := client.CheckBackup(filepath.Join(dir, entry.Name()))
		if err != nil {
			return backupjob.Saved{}, err
		}
		saved := backupjob.Saved{Index: view.ID.Index, At: at}
		err = saved.Cluster.UnmarshalText([]byte(id))
		return saved, err
	}
	return backupjob.Saved{}, errors.New("the previous backup is missing")
}

// reportDoubt returns an error if the new backup is unreliable. The command usually runs from a timer, where a
// warning would go unnoticed. A backup from a newer version of DEMS is the exception, and only causes a warning.
func reportDoubt(p *cli.Program, r *rotation.Rotation) error {
	if r.Doubt == "" {
		return nil
	}

	text := fmt.Sprintf("%s was saved, but %s, so older backups were not pruned", r.Path, r.Doubt)
	if r.View.Newer {
		fmt.Fprintf(p.Stderr, "demsctl: warning: %s\n", text)
		return nil
	}
	return fmt.Errorf("%s: see demsctl cluster status for the cause and how to fix it", text)
}

// copyBackup runs script, the value of --copy, with path as $1. Its output goes to standard error, so that it cannot
// mix with the result.
func copyBackup(ctx context.Context, p *cli.Program, script, path string) error {
	if script == "" {
		return nil
	}

	shell := exec.CommandContext(ctx, "/bin/sh", "-ec", script, "sh", path)
	shell.Stdout, shell.Stderr = p.Stderr, p.Stderr
	if err := shell.Run(); err != nil {
		return fmt.Errorf("%s was saved, but the command that copies it failed: %w", path, err)
	}
	return nil
}
