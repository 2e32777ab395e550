package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/feature"
	"dems/internal/program/commandline"
	"dems/internal/program/memory"
)

// backupTimeout is the default --timeout for a backup. It is long because nodes check their whole state before they
// send it.
const backupTimeout = time.Minute

// backupGarbagePercent is the GOGC value while a backup is saved. It is low to leave memory for a node on the same
// machine. The data in memory has few pointers, so frequent collections are cheap.
const backupGarbagePercent = 40

// connectForBackup connects to the cluster. It applies backupTimeout and backupGarbagePercent, unless the user has
// set --timeout or GOGC respectively.
func connectForBackup(p *cli.Program, command *cobra.Command) (*client.Client, error) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(backupGarbagePercent)
	}
	if !command.Flags().Changed("timeout") {
		p.Timeout = backupTimeout
	}
	p.Unattended = command.Name() != "save" // the other commands run as services
	return p.Connect()
}

func snapshotCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "snapshot",
		Short: "Save, verify and prune backups",
		Example: `  demsctl snapshot save tonight.backup
  demsctl snapshot verify tonight.backup`,
	}
	command.AddCommand(snapshotSaveCommand(p), withEvery(p, snapshotRotateCommand(p)), snapshotFollowCommand(p),
		snapshotThinCommand(p), snapshotVerifyCommand(p))
	return command
}

func snapshotSaveCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "save FILE",
		Short: "Save a backup, verified by a majority of the nodes",
		Long: `Save a backup of the cluster while it keeps running. The backup contains the events, bookings,
holds, waiting lists, idempotency keys, incidents and history at a single point in time, including
every operation acknowledged before then. To create a new cluster from it, use demsd restore.

FILE is created only when the whole backup has been written to disk, and its digest matches the one
that a majority of the nodes have confirmed. If the command fails or is interrupted, it leaves no
file behind. It gives up if no data arrives within --timeout, which defaults to 1m for this command.
With several endpoints, it then tries the next one.

If FILE is -, the backup is checked in a temporary file in TMPDIR, and then written to standard
output. Its description goes to standard error.

If no node can supply part of the history, the command saves the backup without that part, and then
fails. You can still restore such a backup. If the backup comes from a newer version of DEMS than
this demsctl, only its checksum is checked, and the command prints a warning.`,
		Example: `  demsctl snapshot save tonight.backup
  demsctl snapshot save --no-history small.backup
  demsctl snapshot save --force latest.backup -o json`,
	}
	force := command.Flags().Bool("force", false, "overwrite FILE if it exists, once the new backup is complete")
	noHistory := command.Flags().Bool("no-history", false,
		"omit the history, except for its newest records")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		api, err := connectForBackup(p, command)
		if err != nil {
			return err
		}
		var printed time.Time
		progress := func(bytes int64) {
			if p.Chatty && time.Since(printed) >= cli.ProgressInterval {
				printed = time.Now()
				fmt.Fprintf(p.Stderr, "\rdemsctl: %.1f MiB", float64(bytes)/(1<<20))
			}
		}
		view, err := saveBackup(command.Context(), p, api, arguments[0],
			client.SaveOptions{Overwrite: *force, Progress: progress, NoHistory: *noHistory})
		if !printed.IsZero() {
			fmt.Fprintln(p.Stderr)
		}
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s already exists: choose another name, or pass --force to overwrite it", arguments[0])
		}
		if err != nil {
			return err
		}

		if view.Newer {
			fmt.Fprintf(p.Stderr, "demsctl: warning: %s\n", describeNewer(view))
		}
		if err := emitBackup(p.ReportingOn(arguments[0]), arguments[0], view, ""); err != nil {
			return err
		}
		if !*noHistory && !view.History.IsWhole() {
			return fmt.Errorf("%s. It was saved, and can be restored, but no node supplied that history; check "+
				"demsctl cluster status", view.History.Lack())
		}
		return nil
	}
	return command
}

// saveBackup is like api.SaveBackup, but path may be a dash.
func saveBackup(ctx context.Context, p *cli.Program, api *client.Client, path string,
	options client.SaveOptions) (view *client.BackupView, err error) {
	if path != commandline.Dash {
		return api.SaveBackup(ctx, path, options)
	}

	err = commandline.PrintFile(p.Stdout, func(temporary string) (err error) {
		view, err = api.SaveBackup(ctx, temporary, options)
		return err
	})
	return view, err
}

func snapshotVerifyCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify a backup file, without contacting a cluster",
		Long: `Verify a backup file. The command checks all checksums and the digest of the data, and makes sure
that the history matches the data. It also reports any history that is missing from the backup. If
the file is damaged or is not a backup, the exit status is 2.

No cluster is needed, because a majority of the nodes already confirmed the data when the backup was
saved. Verifying takes as much memory as running a node. If there is not enough memory, the command
fails and tells you how to free some by stopping DEMS on this machine.`,
		Example: `  demsctl snapshot verify tonight.backup
  demsctl snapshot verify tonight.backup -o json`,
		RunE: func(command *cobra.Command, arguments []string) error {
			view, err := memory.Guard(command.Context(), func(context.Context) (*client.BackupView, error) {
				return client.VerifyBackup(arguments[0])
			})
			if err != nil {
				return err
			}

			noteConversion(p, arguments[0])
			return emitBackup(p, arguments[0], view, describeVerified(view))
		},
	}
}

// describeVerified returns the closing line for a backup that has passed verification, or "" if it was only partly checked.
func describeVerified(view *client.BackupView) string {
	switch {
	case view.Newer:
		return ""
	case !view.History.IsWhole():
		return "Verified: the file is intact, but some history is missing from it (see NOTE)."
	}
	return "Verified: the backup is intact."
}

// emitBackup prints the description of a backup. The table, but not the JSON, is followed by closing unless it is empty.
func emitBackup(p *cli.Program, path string, view *client.BackupView, closing string) error {
	records := make(map[string]uint64, len(view.Cities))
	for i, count := range view.Records {
		records[view.Cities[i].City.String()] = count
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
		Records  map[string]uint64 `json:"records"` // the number of records in each city log
		History  *backupHistory    `json:"history,omitzero"`
		Newer    bool              `json:"newer,omitzero"` // newer than this demsctl, so only partly checked
	}{
		path, view.ID.Index, view.ID.Digest.String(), view.Bytes, votes, view.Cities.String(), records,
		historyOf(view), view.Newer,
	}

	return p.EmitValue(saved, func(page io.Writer) {
		fmt.Fprintf(page, "FILE\t%s\nSEQUENCE\t%d\nDIGEST\t%s\nBYTES\t%d\n", path, view.ID.Index,
			view.ID.Digest, view.Bytes)
		if votes != "" {
			fmt.Fprintf(page, "VOTES\t%s\n", votes)
		}
		writeCoverage(page, view)
		if closing != "" {
			fmt.Fprintln(page, closing)
		}
	})
}

// describeNewer returns the warning for a backup whose format or feature level is too new for this demsctl to verify.
func describeNewer(view *client.BackupView) string {
	what := "the backup's format"
	if view.Level != 0 {
		what = fmt.Sprintf("the backup's level, %d,", view.Level)
	}
	return what + " is newer than this demsctl. The file's checksum is correct, but its data and history were not " +
		"verified: run snapshot verify with the same version of demsctl as the cluster"
}

// backupHistory describes how much history a backup contains, in the output of -o json.
type backupHistory struct {
	Whole    bool          `json:"whole"`
	Segments uint64        `json:"segments"`
	Missing  uint64        `json:"missing"`
	LostLogs []dems.City   `json:"lostLogs"`
	After    dems.Position `json:"after"`
	Oldest   time.Time     `json:"oldest,omitzero"`
}

// historyOf returns the history field of the JSON output. It returns nil if the backup is too new to read, or if it
// is from feature level 1 and nothing is missing.
func historyOf(view *client.BackupView) *backupHistory {
	c := &view.History
	if view.Newer {
		return nil
	}
	if !feature.Has(view.Level, feature.History) && c.IsWhole() {
		return nil
	}
	return &backupHistory{c.IsWhole(), c.Segments, c.Missing, c.LostLogs, c.After, c.Oldest.UTC()}
}

// writeCoverage writes the table rows that say where the backup's history begins, and what is missing from it.
func writeCoverage(page io.Writer, view *client.BackupView) {
	if view.Newer {
		fmt.Fprintln(page, "NOTE\tnewer than this demsctl; only the checksum was verified")
		return
	}

	coverage := &view.History
	if feature.Has(view.Level, feature.History) {
		fmt.Fprintf(page, "HISTORY\t%s\n", cluster.DescribeBeginning(coverage.After, coverage.Oldest))
	}
	if !coverage.IsWhole() {
		fmt.Fprintf(page, "NOTE\t%s\n", coverage.Lack())
	}
}
