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
	vaultName = "vault.test"                         // the machine with the copies
	logStamp  = "/var/lib/dems-backup/succeeded.log" // touched when the log has been saved and copied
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
	file, isPrivate := packageInPrivateNetwork(t)
	if !isPrivate {
		return
	}

	t.Run("rsync", func(t *testing.T) { testCopiesOverSSH(t, file) })
	t.Run("rclone", func(t *testing.T) { testEncryptedCopies(t, file) })
}

// testCopiesOverSSH has a shop, a relay and a mirror, and loses the server twice.
func testCopiesOverSSH(t *testing.T, file string) {
	const advisesCopies = "demsctl cluster status --check > status && grep DEMSCTL_COPY status"
	v, vault := newVenueWithVault(t, file)
	v.first.await(advisesCopies)
	for _, script := range goingLiveBlocks(t, "../..")[importStep : trialSaleStep+1] {
		v.first.run(script)
	}
	v.first.run(v.backupScript("DEMSCTL_COPY_LOG='rsync"))

	// After the practice restore, the copies have two histories.
	v.first.run(scriptWith(t, "../box-office/going-live.md", "practice.backup"))
	v.first.expectRecoverable()

	// A truncated local file must not overwrite its good copy. The pattern matches the files that begin at index 1.
	vault.expectUnchanged("cat dems-log/*/*-000000000001-* | cksum", func() {
		v.first.run(`source /etc/dems/backup.conf; mkdir cut; cp -a /var/backups/dems-log/* cut; truncate --size 9 cut/*/*-000000000001-*
			for file in cut/*/*-000000000001-*; do sh -ec "$DEMSCTL_COPY_LOG" sh ${file%/*}; done`)
	})

	shop := startShop(t)
	v.first.run(`echo "whsec_$(openssl rand -base64 32)" > secret; install -g dems-relay -m 0640 secret /etc/dems/relay/
		echo DEMS_ENDPOINTS=https://` + domain + ` | tee -a /etc/dems/{relay,mirror}.conf
		echo DEMSCTL_POST=` + shop.url + ` >> /etc/dems/relay.conf`)
	v.connectShop(shop)
	settings := v.saveSettings()

	for _, name := range []string{"second", "third"} {
		loss := v.sellUntilDestroyed()
		vault.run("grep -rq guest- dems-log")  // plain copies show customer IDs; testEncryptedCopies expects none
		vault.run(v.backupScript("thin dems")) // pruning must keep what the restore needs

		v.setUpReplacement(name, file, settings)
		v.first.run("systemctl start dems-backup") // the timer may copy a backup of the empty cluster at any time
		v.restoreFromCopies("dems-log copies/", loss)
		v.connectShop(shop)
		v.first.await("demsctl cluster status --check > status && ! grep DEMSCTL_COPY status")
	}
	expectAlarmUntilDisabled(v.first)
}

func testEncryptedCopies(t *testing.T, file string) {
	v, vault := newVenueWithVault(t, file)

	// SFTP stands for the storage provider. As with a real one, the credentials are in the configuration.
	v.first.run("rclone config create cloud sftp host=" + vaultName + ` user=theatre key_pem="$(sed -z 's/\n/\\n/g' .ssh/id_ed25519)"`)
	createKey := v.backupScript("vault crypt")
	v.first.run(createKey)
	// Running the step again must keep the key.
	v.first.expectUnchanged("rclone config show vault", func() { v.first.run(createKey) })
	v.first.run(v.backupScript("DEMSCTL_COPY_LOG='rclone") + awaitLog)
	v.first.run(scriptWith(t, "restore.md", "--log /var/backups/dems-log"), "last entry")
	settings := v.saveSettings()

	// A server without the key doesn't create a second one for the same bucket.
	v.first.run("cp .config/rclone/rclone.conf keyless; export RCLONE_CONFIG=/root/keyless; rclone config delete vault\n" +
		createKey + "! grep -F '[vault]' keyless")

	// The next copy repairs files that have lost their last bytes. "harbour" is the bucket in the manual.
	const compare = "rclone check --download --exclude '.*' /var/backups/dems-log vault:dems-log/server-$(cat /etc/machine-id)"
	v.first.run("systemctl stop dems-backup-log")
	vault.run("find harbour -mindepth 4 -type f -exec truncate --size -9 {} +")
	v.first.expectFailure(compare, "differ")
	v.first.run(`source /etc/dems/backup.conf
		for hour in /var/backups/dems-log/*; do sh -ec "$DEMSCTL_COPY_LOG" sh $hour; done`)
	v.first.run(compare + "; systemctl start dems-backup-log")

	loss := v.sellUntilDestroyed()
	vault.run("! grep -r -e guest- -e maria harbour") // the copies reveal no user IDs
	v.setUpReplacement("second", file, settings)

	// Give the new, empty cluster a week of old log files, in the layout that the manual of 0.10.0 produced. Pruning
	// must delete the oldest of those, but nothing that is needed to restore the lost cluster.
	v.first.run(`systemctl start dems-backup; ` + awaitLog + `
		for day in old/2020-01-0{1..7}T00; do
			mkdir -p $day; touch $day/` + clusterID + `-000000000001-000000000001-0000000000000000.demslog
		done
		cp -r /var/backups/dems-log/* old/; rclone copy old vault:dems-log`)
	v.first.run(v.backupScript("thin --rclone"))
	v.first.run("rclone lsf vault:dems-log > hours; grep 2020-01-07 hours; ! grep 2020-01-01 hours")
	v.restoreFromCopies("vault: copies", loss)
}

// saveSettings returns the content of dems-settings.tgz.
func (v *venue) saveSettings() string {
	v.first.run(v.backupScript("dems-settings.tgz"))
	return v.first.run("cat dems-settings.tgz")
}

// lostServerScript returns the script of "If the server is lost" that contains text.
func (v *venue) lostServerScript(text string) string { return scriptWith(v.t, "lost-server.md", text) }

// restoreFromCopies fetches the copies with the step that contains fetch, restores them, and checks the printed tickets.
func (v *venue) restoreFromCopies(fetch string, loss serverLoss) {
	v.first.run(v.lostServerScript(fetch))
	v.t.Log(v.first.run(v.lostServerScript("latest.backup"), "history: ", "last entry", "Tokens:", "Copies:", "Relay:", "Mirror:", "Settings:"))
	v.expectAdmitted(v.first, loss)
	v.sale.tickets = nil // they are checked in now, so a later call must not scan them
}

// connectShop issues the tokens, and starts the relay and the mirror. Both must get an order that the shop has placed
// before they start.
func (v *venue) connectShop(s *shop) {
	customer := "BRSC:online-" + v.first.name
	v.first.run(v.lostServerScript("> shop.token"))
	v.first.run("DEMS_TOKEN_FILE=shop.token demsctl --user BRSS:shop order put web seminar/BRS:fair --customer " + customer)
	v.first.run(v.lostServerScript("dems-relay") + v.lostServerScript("dems-mirror"))
	s.awaitOrder(customer)
	v.first.await("journalctl -u dems-relay | grep -e --after") // its advice on sending the changes from before the restore
	v.first.await("grep -rq " + customer + " /var/lib/dems-mirror/")
	v.sale.signIn(v.first)
}

// backupScript returns the script of "Back up your data" that contains text.
func (v *venue) backupScript(text string) string {
	return scriptWith(v.t, "backup-and-recovery.md", text)
}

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
	authorizeSSH(v.first, &account)
	v.first.run(awaitLog)
	return v, &account
}

// authorizeSSH lets root on d log in to the account of vault, as ssh-copy-id does.
func authorizeSSH(d *debian, vault *terminal) {
	d.run("ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519")
	d.await("ssh-keyscan -t ed25519 " + vaultName + " > .ssh/known_hosts")
	vault.run("mkdir -p .ssh; echo '" + d.run("cat .ssh/id_ed25519.pub") + "' >> .ssh/authorized_keys")
}

// setUpReplacement sets up a new server under the venue's domain, which takes the place of v.first.
func (v *venue) setUpReplacement(name, file, settings string) {
	v.first = v.addFrom(name, debianRoot(v.t))
	v.pointDomainAt(v.first)
	v.first.copyPackage(file)
	v.first.write("/root/dems-settings.tgz", settings)
	v.first.run(v.lostServerScript("demsd setup"))
	v.first.run("systemctl stop dems-backup.timer") // only the log may have the next sale

	// The log archive starts a backup of its own, perhaps before the settings are unpacked. While that runs, systemctl
	// start would only wait for it, and nothing would be copied.
	v.first.run(awaitLog)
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
	// demsctl exits with 1 if it rejects a ticket.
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

// expectAlarmUntilDisabled expects backup_overdue while the continuous backup is stopped, but not once it is disabled.
func expectAlarmUntilDisabled(d *debian) {
	const status = "demsctl cluster status -o json > status.json && "
	d.run(awaitLog + "; systemctl stop dems-backup-log; touch --date '6 minutes ago' " + logStamp) // the limit is five
	d.await(status + "grep -q backup_overdue status.json")
	d.run("systemctl disable --now dems-backup-log")
	d.await(status + "! grep -q backup_overdue status.json")
}
