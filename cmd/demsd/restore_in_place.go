package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems/backup"
	"dems/cluster"
	"dems/cmd/demsd/internal/host"
	"dems/internal/program/commandline"
	"dems/internal/program/memory"
	"dems/internal/program/safetext"
	"dems/node/offline"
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

// errEmptyBackup protects a server's sales from the first backups of a replacement server, which are the newest files.
var errEmptyBackup = errors.New("this backup is empty, like the first backups of a new server: choose an earlier " +
	"one, or pass --allow-empty to restore a backup without events")

// restoreInPlace implements demsd restore --in-place: it replaces the data of this server's node with a backup.
func restoreInPlace(command *cobra.Command, f restoreFlags) error {
	ctx, stop := commandline.UntilHangup(command.Context())
	defer stop()

	server := newHost(command, restoreTimeout)
	filler := &backupFiller{ctx: ctx, flags: f}
	defer filler.close()
	restored, err := server.Restore(ctx, f.othersStopped, filler)
	if restored == nil {
		return err
	}
	if err != nil {
		err = fmt.Errorf("the data is restored, but the front end cannot be reached: %w", err)
	}

	// No backup has the amended state yet, so the new cluster's log archive would be useless until the next hourly one.
	if err == nil && filler.result.IsChanged {
		if err := server.SaveBackup(ctx); err != nil {
			filler.warnings = append(filler.warnings, err.Error())
		}
	}

	_, writeErr := fmt.Fprint(command.OutOrStdout(), describeRestored(&f, restored.Dir, &filler.result),
		describeFindings(filler.warnings), describeContents(&filler.result.Contents), describeFormer(restored),
		describeOthers(restored), restoreChecklist)
	return errors.Join(err, writeErr)
}

// backupFiller is the host.Filler of demsd restore --in-place. It has at most one state in memory, and only while the
// node is stopped, unless there is clearly room for two.
type backupFiller struct {
	ctx   context.Context
	flags restoreFlags

	file     *os.File
	unpacked *offline.Unpacked
	result   restoreResult
	warnings []string
}

// Fill implements host.Filler.
func (b *backupFiller) Fill(dir string) error {
	file, cities, err := b.flags.open(b.ctx, dir)
	if err != nil {
		return err
	}
	b.file = file

	contents, err := checkBesideNode(b.ctx, file)
	if err == nil && contents.Events == 0 && !b.flags.allowEmpty {
		err = errEmptyBackup
	}
	if err == nil {
		b.unpacked, err = offline.Unpack(b.ctx, file, contents, cities, dir)
	}
	if err != nil {
		return fmt.Errorf("restore %s: %w", b.flags.from, err)
	}
	return nil
}

// Finish implements host.Filler.
func (b *backupFiller) Finish(former string, revoked []cluster.Revocation) (err error) {
	var amendment offline.Amendment
	_, _ = rand.Read(amendment.Seed[:]) // never fails; this node is the only initial one

	if !b.flags.noCarryOver {
		amendment.Replaced, err = memory.Guard(b.ctx, func(ctx context.Context) (offline.Replaced, error) {
			return offline.ReadReplaced(ctx, former, revoked), ctx.Err()
		})
		if err != nil {
			return fmt.Errorf("read the revocations and erasures in %s (--%s skips that): %w", former, noCarryOverFlag, err)
		}
		amendment.Replaced = b.addSetAside(amendment.Replaced, former)
		b.warnings = amendment.Replaced.Doubts
		amendment.Later = b.unpacked.Contents.Head.Later
	}

	if b.result, err = finishRestore(b.ctx, b.unpacked, amendment); err != nil {
		return fmt.Errorf("restore %s: %w", b.flags.from, err)
	}
	return nil
}

// addSetAside adds the erasures from before earlier restores to replaced. Their data may be far larger than the backup,
// which must be restored even so.
func (b *backupFiller) addSetAside(replaced offline.Replaced, dir string) offline.Replaced {
	whole, err := memory.Guard(b.ctx, func(ctx context.Context) (offline.Replaced, error) {
		return replaced.ReadSetAside(ctx, dir, b.unpacked.Contents.Clock), ctx.Err()
	})
	if err != nil {
		doubt := fmt.Sprintf("the erasures in %s.before-* cannot be read, so repeat any that are missing: %v", dir, err)
		whole = replaced
		whole.Doubts = slices.Concat(replaced.Doubts, []string{doubt})
	}
	return whole
}

func (b *backupFiller) close() {
	if b.file != nil {
		_ = b.file.Close() // only read
	}
}

// describeContents summarises the restored data, so that the operator notices if it was the wrong backup.
func describeContents(contents *backup.Contents) string {
	return fmt.Sprintf("The server now has the data from %s. Events: %d. Bookings: %d.\n",
		contents.Head.Cities, contents.Events, contents.Bookings)
}

// describeFormer describes the directories with the data that the server had before the restore.
func describeFormer(restored *host.Restored) string {
	var text strings.Builder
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
