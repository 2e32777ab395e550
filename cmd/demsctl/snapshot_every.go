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

const (
	// backupRetryPause is the time until the next attempt of --every if the cluster has sent no backup.
	backupRetryPause = time.Minute
	// clusterIDTimeout is how long the first backup of --every waits for a new cluster to get its ID.
	clusterIDTimeout = time.Minute
)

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
		awaitClusterID(command.Context(), p.Shared.ClusterStatus)
		repeatBackup(command.Context(), p, *every, command.Flag("stamp").Value.String(),
			func() error { return rotate(command, arguments) })
		return nil
	}
	return command
}

// awaitClusterID waits for a new or restored cluster that has started together with this command. No log can continue a
// backup without the ID, so nothing later could be recovered until the second backup.
func awaitClusterID(ctx context.Context, status func(context.Context) (*client.ClusterView, error)) {
	ctx, cancel := context.WithTimeout(ctx, clusterIDTimeout)
	defer cancel()
	for ctx.Err() == nil {
		view, err := status(ctx)
		if err == nil && !view.ID.IsZero() || err != nil && !cli.Passes(err) { // the backup reports that error
			return
		}
		wait.For(ctx, time.Second)
	}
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
