package rotation

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/test/fakecluster"
)

// generations returns backups of a cluster that has sold that many tickets, of its restored copy, and of a restored copy
// of that.
func generations(t *testing.T, tickets int, began time.Month) (backups [3][]byte) {
	c, err := fakecluster.NewCluster()
	must(t, err)
	event := dems.EventKey{Type: dems.Seminar, ID: dems.EventID{
		City: dems.City{'T', 'O', 'R'}, Slot: dems.Morning, Date: dems.Date{Year: 19, Month: 5, Day: 10},
	}}
	manager := dems.UserID{City: event.ID.City, Role: dems.Manager, Number: 1}
	commands := []dems.Command{{Op: dems.AddEvent, By: manager, Event: event, Capacity: 9}}
	for i := range tickets {
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: uint16(i)}
		commands = append(commands, dems.Command{Op: dems.BookEvent, By: manager, Customer: customer, Event: event})
	}
	for _, command := range commands {
		command.Time = time.Date(2019, began, 1, 0, 0, 0, 0, time.UTC)
		if reply, err := c.Do(t.Context(), command); err != nil || reply.Result.Code != dems.OK {
			t.Fatal(reply.Result.Code, err)
		}
	}

	for i := range backups {
		var content bytes.Buffer
		must(t, c.Backup(t.Context(), func(frontend.Backup) (io.Writer, error) { return &content, nil }))
		backups[i] = content.Bytes()
		must(t, c.Restore())
	}
	return backups
}

// heir is a cluster that saves the same backup every time.
type heir struct {
	Source
	content []byte
}

var oldID, heirID = cluster.ID{1}, cluster.ID{2}

func (heir) ClusterStatus(context.Context) (*client.ClusterView, error) {
	return &client.ClusterView{Status: cluster.Status{ID: heirID}}, nil
}

func (h heir) SaveBackup(_ context.Context, to string, _ client.SaveOptions) (*client.BackupView, error) {
	return &client.BackupView{}, os.WriteFile(to, h.content, 0o600)
}

// The old cluster has taken backups from 20:00 to 23:00 on 30 January. Its log has one file that they cover, and one that
// they don't. The heir begins on the next day.
func TestAncestorsAge(t *testing.T) {
	// All fake clusters begin with the same key, so sold and stranger differ only from their first restore on.
	sold, unsold := generations(t, 1, time.January), generations(t, 0, time.January)
	stranger := generations(t, 1, time.February)
	end := time.Date(2031, 1, 30, 23, 0, 0, 0, time.UTC)
	const all, last = "20 21 22 23", "23"

	for name, test := range map[string]struct {
		old, heir   []byte
		lastBackup  []byte        // of the old cluster, if it differs from old
		lateLog     time.Duration // after end, the old cluster has written its last log file
		lateBackup  time.Duration // likewise, another backup
		days        int           // for which the heir has taken backups
		jump        int           // days by which the clock then jumps ahead
		wantBackups string        // the hours of those that are left
		wantLog     int           // files
	}{
		"on the first day":         {old: sold[0], heir: sold[1], days: 1, wantBackups: all, wantLog: 2},
		"after two months":         {old: sold[0], heir: sold[1], days: 60, wantBackups: last, wantLog: 1},
		"within the twelfth month": {old: sold[0], heir: sold[1], days: 360, wantBackups: last, wantLog: 1},
		"after twelve months":      {old: sold[0], heir: sold[1], days: 370},
		"after two restores":       {old: sold[0], heir: sold[2], days: 370},
		"before the first sale":    {old: unsold[0], heir: unsold[1], days: 370},
		"the clock jumps ahead":    {old: sold[0], heir: sold[1], days: 60, jump: 800, wantBackups: last, wantLog: 1},
		"the last one is cut off": {
			old: sold[0], heir: sold[1], lastBackup: sold[0][:len(sold[0])/2], days: 60, wantBackups: "22 23", wantLog: 1,
		},

		"a new, empty server":         {old: sold[0], heir: unsold[0], days: 370, wantBackups: all, wantLog: 2},
		"a stranger without sales":    {old: unsold[0], heir: stranger[1], days: 370, wantBackups: all, wantLog: 2},
		"a stranger's restored copy":  {old: sold[1], heir: stranger[2], days: 370, wantBackups: all, wantLog: 2},
		"the old one is the restored": {old: sold[1], heir: sold[0], days: 370, wantBackups: all, wantLog: 2},
		"its log still arrives":       {old: sold[0], heir: sold[1], lateLog: 59 * day, days: 60, wantBackups: all, wantLog: 2},
		"its clock is ahead":          {old: sold[0], heir: sold[1], lateBackup: 900 * day, days: 60, wantBackups: all + " 23", wantLog: 2},
	} {
		for _, command := range []string{"rotate", "thin", "thin --log"} {
			if command == "thin" && test.lateLog != 0 { // the command doesn't see the log
				continue
			}
			t.Run(name+"/"+command, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					vault := vaultOnDisk(t)
					putBackup := func(at time.Time, id cluster.ID, content []byte) {
						put(t, vault.Backups, backupjob.FileName(at, id), content)
					}
					putLog := func(at time.Time, index uint64) {
						put(t, vault.Log, path.Join(logfile.HourOf(at), logfile.Name{Cluster: oldID, First: index, Last: index}.String()), nil)
					}

					for hours := range time.Duration(4) {
						putBackup(end.Add(-hours*time.Hour), oldID, test.old)
					}
					if test.lastBackup != nil {
						putBackup(end, oldID, test.lastBackup)
					}
					if test.lateBackup != 0 {
						putBackup(end.Add(test.lateBackup), oldID, test.old)
					}
					putLog(end.Add(-2*time.Hour), 1)
					putLog(end.Add(test.lateLog), 1_000)

					for days := 1; days <= test.days; days++ {
						if days%20 == 1 || days > test.days-keptNewest { // the rule would delete most others
							putBackup(end.AddDate(0, 0, days), heirID, test.heir)
						}
					}
					time.Sleep(time.Until(end.AddDate(0, 0, test.days+test.jump).Add(time.Minute)))

					dir, wantLog := fmt.Sprint(vault.Backups), test.wantLog
					var err error
					switch command {
					case "rotate":
						r := Rotation{Source: heir{content: test.heir}, Dir: dir, LogDir: fmt.Sprint(vault.Log)}
						r.space = func(string) space { return space{} }
						err = r.Run(t.Context())
					case "thin":
						putBackup(time.Now(), heirID, test.heir)
						_, _, err = ThinCopies(dir, func(error) {})
						wantLog = 2
					default:
						putBackup(time.Now(), heirID, test.heir)
						_, err = vault.Thin(t.Context())
					}
					must(t, err)

					names, _ := vault.Backups.List(t.Context())
					var hours []string
					for _, name := range slices.Sorted(slices.Values(names)) {
						if at, id, isBackup := backupjob.ParseFileName(name); isBackup && id == oldID.String() {
							hours = append(hours, at.Format("15"))
						}
					}
					log, _ := vault.Log.List(t.Context())
					if got := strings.Join(hours, " "); got != test.wantBackups || len(log) != wantLog {
						t.Errorf("the backups of %q and the log %q are left, want %q and %d files", got, log, test.wantBackups, wantLog)
					}
				})
			})
		}
	}
}

func TestRemoveKeepsALinkToTheBackupDirectory(t *testing.T) {
	disk, link := t.TempDir(), filepath.Join(t.TempDir(), "backups")
	must(t, os.Symlink(disk, link))
	for _, name := range []string{"surplus", "kept"} {
		must(t, os.WriteFile(filepath.Join(disk, name), nil, 0o600))
	}

	must(t, Directory("").Remove(t.Context(), []string{filepath.Join(link, "surplus")}))
	if _, err := os.Stat(filepath.Join(link, "kept")); err != nil {
		t.Error(err)
	}
}
