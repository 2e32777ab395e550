package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"dems/client"
)

const (
	// backupTimeout is the default of --timeout for a backup: nodes check their whole state before
	// they send it.
	backupTimeout = time.Minute
	// progressInterval is the time between two updates of the progress on a terminal.
	progressInterval = 200 * time.Millisecond
)

func (p *program) snapshotCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "snapshot",
		Short: "Save a backup, or check one",
		Example: `  demsctl snapshot save tonight.backup
  demsctl snapshot verify tonight.backup`,
	}
	command.AddCommand(p.snapshotSaveCommand(), p.snapshotVerifyCommand())
	return command
}

func (p *program) snapshotSaveCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "save FILE",
		Short: "Save a backup whose digest a majority of the nodes confirms",
		Long: `Save a backup: events, bookings, idempotency keys, incidents and city logs, as of one
moment, with everything that was acknowledged before. The cluster goes on meanwhile. FILE appears
when the backup is complete, has the digest that a majority of the nodes has confirmed, and is on the
disk; if anything fails before, or it is interrupted, nothing is left. demsd restore makes a new
cluster from it. --timeout (default here 1m) is how long nothing may come.`,
		Example: `  demsctl snapshot save tonight.backup
  demsctl snapshot save --force latest.backup -o json`,
	}
	force := command.Flags().Bool("force", false, "replace FILE if it is there, once the new backup is whole")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if !command.Flags().Changed("timeout") {
			p.timeout = backupTimeout
		}
		api, err := p.connect()
		if err != nil {
			return err
		}
		var printed time.Time
		progress := func(bytes int64) {
			if p.chatty && time.Since(printed) >= progressInterval {
				printed = time.Now()
				fmt.Fprintf(p.stderr, "\rdemsctl: %.1f MiB", float64(bytes)/(1<<20))
			}
		}
		view, err := api.SaveBackup(command.Context(), arguments[0],
			client.SaveOptions{Overwrite: *force, Progress: progress})
		if !printed.IsZero() {
			fmt.Fprintln(p.stderr)
		}
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s is there already: choose another name, or replace it with --force", arguments[0])
		}
		if err != nil {
			return err
		}
		return p.emitBackup(arguments[0], view)
	}
	return command
}

func (p *program) snapshotVerifyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "verify FILE",
		Short: "Check a backup, without a cluster",
		Long: `Check all of a backup: every checksum, that the digest formed from its records is the
one that it carries, and that the city logs are the ones that its state knows of. It asks no front
end: saving the backup made sure that a majority of the nodes had that state. It ends with status 2
where the file is damaged or is no backup.`,
		Example: `  demsctl snapshot verify tonight.backup
  demsctl snapshot verify tonight.backup -o json`,
		RunE: func(_ *cobra.Command, arguments []string) error {
			view, err := client.VerifyBackup(arguments[0])
			if err != nil {
				return err
			}

			p.noteConversion(arguments[0])
			return p.emitBackup(arguments[0], view)
		},
	}
}

// emitBackup prints the description of a backup.
func (p *program) emitBackup(path string, view *client.BackupView) error {
	records := make(map[string]uint64, len(view.Cities))
	for i, named := range view.Cities {
		records[named.City.String()] = view.Records[i]
	}
	votes := ""
	if view.Asked > 0 {
		votes = fmt.Sprintf("%d/%d", view.Agreeing, view.Asked)
	}
	saved := struct {
		File     string            `json:"file"`
		Sequence uint64            `json:"sequence"`
		Digest   string            `json:"digest"`
		Bytes    int64             `json:"bytes"`
		Votes    string            `json:"votes,omitempty"`
		Cities   string            `json:"cities"`
		Records  map[string]uint64 `json:"records"` // of the city logs
	}{path, view.ID.Index, view.ID.Digest.String(), view.Bytes, votes, view.Cities.String(), records}
	return p.emitValue(saved, func(page io.Writer) {
		fmt.Fprintf(page, "FILE\t%s\nSEQUENCE\t%d\nDIGEST\t%s\nBYTES\t%d\n", path, view.ID.Index,
			view.ID.Digest, view.Bytes)
		if votes != "" {
			fmt.Fprintf(page, "VOTES\t%s\n", votes)
		}
	})
}
