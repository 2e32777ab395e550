package main

import (
	"context"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"dems/cmd/demsctl/internal/logarchive"
	"dems/cmd/demsctl/internal/rotation"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
)

func snapshotFollowCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "follow DIRECTORY",
		Short: "Save the cluster's log continuously",
		Long: `Save new Raft log entries in DIRECTORY until you stop the command. With these files and an earlier
backup, demsd recover can recreate any moment of the last 48 hours. The command needs an auditor
or operator token. Keep the files as secret as backups.

A majority of the nodes confirms every entry. The command writes at most one file every 2 seconds,
into a subdirectory for each hour. It waits while the cluster is down, and continues where it
stopped. If the nodes no longer have the entries that it needs, it continues at the newest entry,
and you need a new full backup.

A file is deleted once it is at least 74 hours old and a backup in --backups covers it. Files from
before a restore are pruned by "snapshot rotate --log-archive". If disk space is short, the command
deletes the oldest hours, and then pauses, so that a node on the same disk can keep selling.

--copy-log runs after new files were saved: one call at a time, oldest hour first. A call is killed
after a minute, and retried until it succeeds, so it should skip files that it has already copied.
Damaged files are first moved to the subdirectory damaged, so that they cannot replace good copies.
The command must write its copies to disk before it exits, or a power cut there can leave them empty.
For rsync, that takes --fsync, and version 3.2.4 or later on both machines.

The command also notices if the cluster was rolled back: a majority of the nodes then lacks or
contradicts a saved entry. With --stamp, that stops sales on this server. If the whole disk was
rolled back, only the copies still have such entries, so set --copy-list and --copy-back as well.
After each start, the command then lists the latest hours at the destination, and downloads a few of
the files that DIRECTORY lacks. It retries until that works, and delays nothing meanwhile.

--copy-list must print one line for each file or directory, with the name as its last word. If each
server has its own subdirectory at the destination, the names of those must end in a slash.`,
		Example: `  demsctl snapshot follow log
  demsctl snapshot follow log --copy-log 'rsync --archive --fsync --ignore-existing "$1" vault.example.org:dems-log/'`,
	}

	// Don't name this flag --copy. It would then default to DEMSCTL_COPY, which is meant for snapshot rotate, and that
	// command could overwrite the copy of a backup with the log.
	set := command.Flags()
	copyLog := set.String("copy-log", "", "shell `command` that copies the log to another machine; $1 is an hour's directory")
	copyList := set.String("copy-list", "",
		"shell `command` that lists a directory at the destination of --copy-log; $1 is its path there, and is empty or "+
			"ends in a slash")
	copyBack := set.String("copy-back", "",
		"shell `command` that downloads a file from the destination of --copy-log; $1 is its path there, and $2 the local file")
	takeBackup := set.String("backup-command", "",
		"shell `command` that saves and copies a full backup; it runs for a new cluster, and at most every 15 minutes "+
			"after a gap in the log")
	backups := set.String("backups", "",
		"the `directory` of snapshot rotate; without it, files are deleted only if disk space is short")
	stamp := set.String("stamp", "",
		"the --backup-stamp `file` of the front end on this machine, which then raises the alarm if the log is 5 "+
			"minutes behind, and stops sales if the cluster was rolled back")
	for _, name := range []string{"copy-log", "copy-list", "copy-back", "backup-command"} {
		commandline.KeepQuotes(command.Flag(name))
	}

	command.RunE = func(command *cobra.Command, arguments []string) error {
		api, err := connectForBackup(p, command)
		if err != nil {
			return err
		}

		logger := slog.New(slog.NewTextHandler(p.Stderr, nil))
		pruner := &rotation.Log{Dir: arguments[0], Backups: *backups, Shortened: func(hour string) {
			logger.Warn("the disk is short of space, so the oldest hour of the log is deleted", "hour", hour)
		}}
		config := logarchive.Config{
			Dir: arguments[0], Source: api, Pruner: pruner, Destination: *copyLog, Stamp: *stamp, Logger: logger,
		}
		if *copyLog != "" && !strings.Contains(*copyLog, "$") {
			logger.Warn("--copy-log does not use $1, so it may copy nothing; in a shell, put the command in single quotes")
		}
		if *copyLog != "" {
			config.Copy = func(ctx context.Context, dir string) error { return logarchive.RunScript(ctx, *copyLog, dir) }
		}
		switch {
		case *copyList != "" && *copyBack != "":
			config.ListCopies = func(ctx context.Context, dir string) (string, error) {
				return logarchive.ReadScript(ctx, *copyList, dir)
			}
			config.CopyBack = func(ctx context.Context, from, to string) error {
				return logarchive.RunScript(ctx, *copyBack, from, to)
			}
		case *copyLog+*copyList+*copyBack != "":
			logger.Warn("without both --copy-list and --copy-back, a rollback of this server's whole disk goes unnoticed; " +
				"see docs/operating/backup-and-recovery.md")
		}
		if *takeBackup != "" {
			config.TakeBackup = func(ctx context.Context) error { return logarchive.RunScript(ctx, *takeBackup) }
		}
		return logarchive.Follow(command.Context(), config)
	}
	return command
}
