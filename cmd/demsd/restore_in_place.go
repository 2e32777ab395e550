package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems/backup"
	"dems/cmd/demsd/internal/host"
	"dems/internal/program/commandline"
	"dems/internal/program/safetext"
)

// restoreTimeout is how long a node may take to load restored data, or to receive the data when it joins. It is long
// enough for the largest states.
const restoreTimeout = 5 * time.Minute

// restoreChecklist lists what no backup contains.
const restoreChecklist = `Checklist (the commands are in /usr/share/doc/dems/docs/operating/lost-server.md):
  Tokens:   A new server has new keys. Give your staff, doors, online shop and monitors new tokens.
  Copies:   On a new server, set up copying and pruning of the backups again, with the same encryption key.
  Relay:    Delete its cursor (/var/lib/dems-relay/cursor), remove any DEMSCTL_AFTER from /etc/dems/relay.conf,
            and restart dems-relay. It starts at this restore.
  Mirror:   Move its old copy aside, because that shows the lost sales, and restart dems-mirror.
  Settings: On a new server, repeat your flags for demsd setup, and your changes to the files in /etc/dems.
`

// restoreInPlace implements demsd restore --in-place: it replaces the data of this server's node with a backup. The
// parameters are the values of --from, --cities and --others-stopped.
func restoreInPlace(command *cobra.Command, from, cities string, othersStopped bool) error {
	ctx, stop := commandline.UntilHangup(command.Context())
	defer stop()

	var contents backup.Contents
	restored, err := newHost(command, restoreTimeout).Restore(ctx, othersStopped, func(dir string) (err error) {
		contents, err = restoreFolder(ctx, from, dir, cities, checkBesideNode)
		return err
	})
	if restored == nil {
		return err
	}
	if err != nil {
		err = fmt.Errorf("the data is restored, but the front end cannot be reached: %w", err)
	}

	_, writeErr := fmt.Fprint(command.OutOrStdout(), describeRestored(from, restored.Dir, &contents),
		describeContents(&contents), describeFormer(restored), describeOthers(restored), restoreChecklist)
	return errors.Join(err, writeErr)
}

// describeContents summarises the restored data, so that the operator notices if it was the wrong backup.
func describeContents(contents *backup.Contents) string {
	text := fmt.Sprintf("The server now has the data from %s. Events: %d. Bookings: %d.\n",
		contents.Head.Cities, contents.Events, contents.Bookings)
	if contents.Events == 0 {
		text += "warning: this backup is empty, like the first backups of a new server. Did you mean an earlier one?\n"
	}
	return text
}

// describeFormer describes what the server had before the restore: revocations that were undone, and directories with
// previous data.
func describeFormer(restored *host.Restored) string {
	var text strings.Builder
	if len(restored.Revived) > 0 {
		text.WriteString("This server had revocations that are not in the backup. Apply them again now:\n")
	}
	for _, subject := range restored.Revived {
		fmt.Fprintf(&text, "  demsctl revoke %s\n", safetext.ShellWord(subject))
	}

	if restored.Former != "" {
		fmt.Fprintf(&text, `The previous data is kept in %[1]s, and its logs/ directory lists what happened. To switch back to it:
  demsd recover --data-dir %[1]s --to former.backup && demsd restore --in-place --from former.backup
`, safetext.ShellWord(restored.Former))
	}
	if len(restored.Leftovers) > 0 {
		fmt.Fprintf(&text, "Earlier runs left these directories. If one of those runs was interrupted, its "+
			"directory contains the later sales:\n  %s\n",
			strings.Join(restored.Leftovers, "\n  "))
	}
	return text.String()
}
