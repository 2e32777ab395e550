package host

import (
	"context"
	"errors"
	"fmt"
)

// step is one part of a setup or a join, with the title that is printed for it. Both commands must be safe to run again
// after an interruption at any point.
type step struct {
	title string
	do    func(context.Context) error
}

func (h *Host) perform(ctx context.Context, steps []step) error {
	for _, step := range steps {
		fmt.Fprintln(h.Out, "-", step.title)
		if err := step.do(ctx); err != nil {
			return err
		}
	}
	return nil
}

func firstFailure(ctx context.Context, checks ...func(context.Context) error) error {
	for _, check := range checks {
		if err := check(ctx); err != nil {
			return err
		}
	}
	return nil
}

// unchanged wraps cause in an error that tells the operator that the command has not changed anything.
func unchanged(cause error) error { return fmt.Errorf("%w\nNothing was changed", cause) }

var errBackup = errors.New("DEMS is running, but the backup failed")

// backupsTitle is the title of the step that calls startJobs.
const backupsTitle = "save a backup into " + backupDir + ", now and every hour, and every change into " + archiveDir

// startJobs enables the timers for backups and certificate renewal, starts the continuous backup, and takes the first
// backup. That comes last, so that everything else is running even if it fails.
func (h *Host) startJobs(ctx context.Context) error {
	if err := h.systemctl(ctx, "enable", "--now", backupUnit+".timer", renewalUnit+".timer"); err != nil {
		return err
	}
	if err := h.systemctl(ctx, "enable", archiveUnit); err != nil {
		return err
	}
	// If the service is already running, it may have the previous keys, domain or copy command.
	if err := h.systemctl(ctx, "restart", archiveUnit); err != nil {
		return err
	}
	return h.SaveBackup(ctx)
}
