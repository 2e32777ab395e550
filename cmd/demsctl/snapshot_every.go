package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/wait"
)

// backupRetryPause is the time until the next attempt of --every if the cluster has sent no backup.
const backupRetryPause = time.Minute

// withEvery adds the flag --every to snapshot rotate. It does the work of the dems-backup timer in a container, which has
// neither a scheduler nor a shell.
func withEvery(p *cli.Program, command *cobra.Command) *cobra.Command {
	every := command.Flags().Duration("every", 0,
		"keep running, repeat the backup at this interval, such as 1h, and record each success or failure at --stamp")

	rotate := command.RunE
	command.RunE = func(command *cobra.Command, arguments []string) (err error) {
		switch {
		case *every == 0:
			return rotate(command, arguments)
		case *every < time.Second:
			return fmt.Errorf("--every %v: use at least 1s", *every)
		}

		if p.Shared, err = connectForBackup(p, command); err != nil {
			return err
		}
		repeatBackup(command.Context(), p, *every, command.Flag("stamp").Value.String(),
			func() error { return rotate(command, arguments) })
		return nil
	}
	return command
}

// repeatBackup calls rotate at the interval every, until ctx is done.
func repeatBackup(ctx context.Context, p *cli.Program, every time.Duration, stamp string, rotate func() error) {
	for next := time.Now(); wait.For(ctx, time.Until(next)); {
		next = time.Now().Add(every)
		err := rotate()
		if ctx.Err() != nil { // being stopped is no failure of the backups
			return
		}

		if _, isOfCluster := errors.AsType[*client.Error](err); isOfCluster {
			next = time.Now().Add(min(every, backupRetryPause))
		}
		if err := errors.Join(err, recordOutcome(stamp, err)); err != nil {
			fmt.Fprintf(p.Stderr, "demsctl: %v\n", err)
		}
	}
}

// recordOutcome touches the file that tells the front end of a success or of failure; see its flag --backup-stamp.
func recordOutcome(stamp string, failure error) error {
	if stamp == "" {
		return nil
	}

	failed := stamp + ".failed"
	if failure != nil {
		return os.WriteFile(failed, nil, 0o644)
	}
	_ = os.Remove(failed) // if it stays, it is older than the stamp
	return os.WriteFile(stamp, nil, 0o644)
}
