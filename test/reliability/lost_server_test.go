//go:build linux

package reliability

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

const (
	vaultName = "vault.test" // the machine with the copies
	logStamp  = "/var/lib/dems-backup/succeeded.log"
	// awaitLog is a script that returns once everything that has happened so far is saved and copied.
	awaitLog = "touch /run/now; until test " + logStamp + " -nt /run/now; do sleep 0.2; ((SECONDS < 120)); done"
	// clusterID is a shell word with the ID of the cluster that took the newest backup.
	clusterID = `"$(ls -t /var/backups/dems | sed -En '1s/.*-([0-9a-f]+)\.backup/\1/p')"`

	ordersPerSecond = 50
	// longestLoss is how long before a server's end a ticket may have been sold, and still be lost.
	longestLoss = 5 * time.Second
)

// TestLostServer destroys a server during a sale, and restores it on a new machine from the copies alone. It follows
// each of the manual's recipes, and needs what TestUnderSystemd needs.
func TestLostServer(t *testing.T) {
	const variable = "DEMS_TEST_PACKAGE"
	file := os.Getenv(variable)
	if file == "" { // these steps may need the network
		debianRoot(t)
		harness.Demsmirror(t)
		harness.RunTool(t, "../..", "make", "-o", "build", "deb", "PROGRAMS="+harness.Programs)
		repeatInPrivateNetwork(t, variable+"="+packageIn(t, harness.Programs))
		return
	}

	t.Run("rsync", func(t *testing.T) { testCopiesOverSSH(t, file) })
	t.Run("rclone", func(t *testing.T) { testEncryptedCopies(t, file) })
}

func testCopiesOverSSH(t *testing.T, file string) {
	v, vault := newVenueWithVault(t, file)
	v.first.run(v.recipe("DEMSCTL_COPY_LOG='rsync"))

	// After the practice restore of Going live, the copies have two histories.
	v.first.run("demsctl snapshot save practice.backup; demsd restore --in-place --from practice.backup")
	v.first.expectRecoverable()
	history := strings.TrimSpace(v.first.run("echo " + clusterID))
	loss := v.sellUntilDestroyed()

	vault.run("grep -rq guest- dems-log") // so the same search proves something about encrypted copies
	vault.run("mkdir dems-log/2020-01-{10..19}T{10..19}")
	vault.run(v.recipe("snapshot thin") + `test "$(ls dems-log | wc -l)" = 100`)

	second := v.addReplacement(file)
	letIn(second, vault)
	second.run(v.recipe("dems-log copies/"))
	restore := scriptWith(t, "restore.md", "latest.backup")
	second.fails(restore, "--history", history)
	t.Log(second.run(strings.Replace(restore, "--to", "--history "+history+" --to", 1), "last entry"))
	v.expectAdmitted(second, loss)

	expectAlarmUntilDisabled(second)
}

func testEncryptedCopies(t *testing.T, file string) {
	const config = "/root/.config/rclone/rclone.conf"
	v, vault := newVenueWithVault(t, file)

	// SFTP stands for the storage provider. As with a real one, the credentials are in the configuration.
	v.first.run("rclone config create cloud sftp host=" + vaultName + ` user=theatre key_pem="$(sed -z 's/\n/\\n/g' .ssh/id_ed25519)"`)
	v.first.run(v.recipe("vault crypt"))
	keptElsewhere := v.first.run("cat " + config)
	v.first.run(v.recipe("DEMSCTL_COPY_LOG='rclone") + awaitLog)
	v.first.run(scriptWith(t, "restore.md", "--log /var/backups/dems-log"), "last entry")

	// The next copy repairs a file that was cut off.
	const compare = "rclone check --download --exclude '.*' /var/backups/dems-log vault:dems-log"
	v.first.run("systemctl stop dems-backup-log")
	vault.run("find harbour -mindepth 3 -type f -exec truncate --size -9 {} +")
	v.first.fails(compare, "differ")
	v.first.run(`source /etc/dems/backup.conf
		for hour in /var/backups/dems-log/*; do sh -ec "$DEMSCTL_COPY_LOG" sh $hour; done`)
	v.first.run(compare + "; systemctl start dems-backup-log")

	loss := v.sellUntilDestroyed()
	vault.run("! grep -r -e guest- -e maria harbour")

	second := v.addReplacement(file)
	second.write(config, keptElsewhere)
	second.run(`mkdir -p old/dems old/dems-log/2020-01-{10..19}T{10..19}; touch old/dems/dems-2020-{100..299}
		rclone copy --create-empty-src-dirs --ignore-checksum old vault:`)
	second.run(v.recipe("rclone purge") + `test "$(rclone lsf vault:dems | wc -l) $(rclone lsf vault:dems-log | wc -l)" = "200 100"
		rclone delete vault:dems --include 'dems-2020-*'`)

	second.run(v.recipe("vault: copies"))
	t.Log(second.run(scriptWith(t, "restore.md", "latest.backup"), "last entry"))
	v.expectAdmitted(second, loss)
}

// recipe returns the script of "Back up your data" that contains text.
func (v *venue) recipe(text string) string { return scriptWith(v.t, "backup-and-recovery.md", text) }

// newVenueWithVault is like newVenue, but also boots the machine for the copies. It returns a terminal of the account
// "theatre" there, to which the first server can log in.
func newVenueWithVault(t *testing.T, file string) (*venue, *terminal) {
	v := newVenue(t, file)
	v.first.run("systemctl stop dems-backup.timer") // only the log may have the sale
	d := v.add("vault", file)
	v.names.Set(vaultName, d.address())
	d.run("useradd --create-home theatre")

	account := d.terminal
	account.shell = []string{"nsenter", "--all", "--target", fmt.Sprint(d.systemd), "runuser", "-u", "theatre", "--", "bash"}
	letIn(v.first, &account)
	v.first.run(awaitLog)
	return v, &account
}

// letIn lets root on d log in to the account of vault, as ssh-copy-id does.
func letIn(d *debian, vault *terminal) {
	d.run("ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519")
	d.await("ssh-keyscan -t ed25519 " + vaultName + " > .ssh/known_hosts")
	vault.run("mkdir -p .ssh; echo '" + d.run("cat .ssh/id_ed25519.pub") + "' >> .ssh/authorized_keys")
}

// addReplacement sets up a new server under the venue's domain.
func (v *venue) addReplacement(file string) *debian {
	d := v.add("second", file)
	v.publish(d)
	d.run(goingLiveBlocks(v.t, "../..")[1])
	return d
}

// serverLoss has the times of a server's destruction.
type serverLoss struct {
	at     time.Time
	copied time.Time // the server claimed to have copied everything before this
}

// sellUntilDestroyed sells tickets that no backup has. During the sale, it cuts the first server's power, and then
// deletes its disk.
func (v *venue) sellUntilDestroyed() serverLoss {
	api := v.sale.connect()
	defer api.Close()
	harness.MustSucceed(v.t, v.sale.order(api))

	var buyers sync.WaitGroup
	defer buyers.Wait()
	selling, stop := context.WithCancel(v.t.Context())
	defer stop()
	buyers.Go(func() {
		for pace := time.Tick(time.Second / ordersPerSecond); selling.Err() == nil; <-pace {
			buyers.Go(func() { _ = v.sale.orderUntil(selling, api) }) // the last ones fail, and print no ticket
		}
	})

	v.first.run(awaitLog)
	time.Sleep(testscale.Of(longestLoss, 30*time.Second) + rand.N(2*time.Second)) // at any point between two copies
	at := time.Now()
	v.first.cutPower()

	stamp, err := os.Stat(v.first.root + logStamp)
	harness.MustSucceed(v.t, err)
	harness.MustSucceed(v.t, os.RemoveAll(v.first.root))
	return serverLoss{at: at, copied: stamp.ModTime()}
}

// expectAdmitted scans every printed ticket on d. Only those of the last moments may be rejected.
func (v *venue) expectAdmitted(d *debian, loss serverLoss) {
	tickets := v.sale.tickets
	var codes strings.Builder
	for _, ticket := range tickets {
		fmt.Fprintln(&codes, ticket.code)
	}
	d.write("/root/codes", codes.String())
	output := d.run("demsctl --timeout 1m --user BRSD:front check-in seminar/BRS:fair < codes || test $? = 1")
	results := regexp.MustCompile("ADMIT |REFUSE ").FindAllString(output, -1)
	if len(results) != len(tickets) {
		v.t.Fatalf("%d results for %d tickets:\n%s", len(results), len(tickets), output)
	}

	firstLost := loss.at
	if i := slices.Index(results, "REFUSE "); i >= 0 {
		firstLost = tickets[i].at
	}
	lost := loss.at.Sub(firstLost)
	v.t.Logf("%d tickets were sold in %v, and %d of the last %v are lost", len(tickets), loss.at.Sub(tickets[0].at),
		strings.Count(output, "REFUSE "), lost)
	if firstLost.Before(loss.copied) {
		v.t.Errorf("a ticket of %v is lost, although everything before %v was reported as copied", firstLost, loss.copied)
	}
	if testscale.Full && lost > longestLoss {
		v.t.Errorf("the sales of %v are lost, want at most %v", lost, longestLoss)
	}
}

// expectRecoverable makes a change, and expects that it can soon be recovered from the backups and the log of d,
// without anybody taking a backup.
func (d *debian) expectRecoverable() {
	d.t.Helper()
	title := fmt.Sprint("probe-", time.Now().UnixNano())
	d.run("demsctl --wait --timeout 1m --user BRSM:maria event add seminar/BRS:probe --date 2081-01-01 --capacity 1 --title " + title)
	d.run(awaitLog)
	d.run("grep -rq " + title + " /var/backups/dems-log")
	d.await("rm -f probe.backup; demsd recover --backups /var/backups/dems --log /var/backups/dems-log --to probe.backup " +
		"--history " + clusterID + " && grep -q " + title + " probe.backup")
}

// expectAlarmUntilDisabled expects a stopped service to raise the alarm, and a disabled one not to.
func expectAlarmUntilDisabled(d *debian) {
	const status = "demsctl cluster status -o json > status.json && "
	d.run(awaitLog + "; systemctl stop dems-backup-log; touch --date '6 minutes ago' " + logStamp)
	d.await(status + "grep -q backup_overdue status.json")
	d.run("systemctl disable --now dems-backup-log")
	d.await(status + "! grep -q backup_overdue status.json")
}
