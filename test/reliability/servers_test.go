//go:build linux

package reliability

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/test/internal/harness"
)

// The scripts of docs/operating/servers.md and then of server-recovery.md, in their order.
const (
	joinTwo = iota
	upgradeFirst
	raiseLevel
	moveAll
	sendPassword
	replaceFirst
	restoreAll
	replaceKeys
	goAlone
	stopPair
	joinAgain
)

// venue is a box office whose servers come and go.
type venue struct {
	*network
	sale  *sale
	first *debian
	page  []string
}

// newVenue follows Going live on a first machine, with the package file.
func newVenue(t *testing.T, file string) *venue {
	v := &venue{network: newNetwork(t), page: slices.Concat(
		scriptsOfPage(t, "../../docs/operating/servers.md"), scriptsOfPage(t, "../../docs/operating/server-recovery.md"))}
	v.first, v.sale = v.add("first", file), &sale{t: t, network: v.network}
	v.publish(v.first)

	blocks := goingLiveBlocks(t, "../..")
	v.first.run(blocks[1] + "demsctl --user BRSM:maria event add seminar/BRS:fair --date 2031-07-01 --capacity 1000000")
	v.sale.signIn(v.first)
	return v
}

// follow runs a script of the page.
func (v *venue) follow(script int, texts ...string) {
	v.t.Helper()
	v.t.Log(v.operator().run(v.page[script], texts...))
}

// useSudo rewrites the page as it says for a user with sudo.
func (v *venue) useSudo() {
	asRoot := regexp.MustCompile(`ssh root@(\w+)`)
	for i := range v.page {
		v.page[i] = asRoot.ReplaceAllString(v.page[i], "ssh you@$1 sudo")
	}
}

// awaitHealthy waits until the front end of each machine sees them all as healthy voters.
func awaitHealthy(machines ...*debian) {
	for _, d := range machines {
		d.t.Helper()
		d.await(fmt.Sprintf(`test "$(demsctl cluster status | grep -cE 'healthy +voter')" = %d`, len(machines)))
	}
}

// testThreeServers begins with a server that 0.5.0 has set up, and follows the page as a user with sudo.
func testThreeServers(t *testing.T, files packages) {
	v := newVenue(t, files.setUpBy)
	v.useSudo()
	first, second, third := v.first, v.add("second", files.current), v.add("third", files.current)
	first.run(`echo "DEMSCTL_COPY='rsync --archive /var/backups/dems/ /srv/dems/'" >> /etc/dems/backup.conf`)
	first.run(`echo DEMSCTL_COPY_LOG=\''rsync --archive "$1" /srv/dems-log/'\' >> /etc/dems/backup.conf`)

	v.sale.during("one server becomes three", func() {
		first.install(files.current, "systemctl try-restart", "systemctl enable --now dems-backup-log")
		first.fails("systemctl is-enabled dems-backup-log", "disabled")
		first.run("systemctl enable --now dems-backup-log") // while the previous version is still running
		v.follow(joinTwo, "Join a third", "SSH key", "Servers: 3", "DNS", "sudo systemctl start")
		v.publish(first, second, third)
	})
	if orders := v.authority.Orders.Load(); orders != 1 {
		t.Errorf("three servers have ordered %d certificates", orders)
	}

	v.silenceInTurn(first, second, third)
	v.upgradeInTurn(files.next, first, second, third)
	v.cutPowerAndLoseFolder(first, second, third)

	fourth := v.add("fourth", files.next)
	v.sale.during("the first is lost, and a fourth joins", func() {
		first.cutPower()
		v.publish(second, third)
		v.expectChores(second)
		v.expectChores(third)
		v.follow(replaceFirst, "n4 is a voting member")
		v.expectChores(fourth) // before it is in DNS
		v.publish(second, third, fourth)
	})
	v.sale.signIn(third)

	second.run("demsctl snapshot save /home/you/tonight.backup")
	v.follow(restoreAll, "Servers: 3", "DNS still points to")
	v.sale.during("after the restore", func() { awaitHealthy(second, third, fourth) })
	v.loseToAThief(third, second, fourth)

	v.sale.during("two servers", func() { second.await("demsctl cluster status -o json | grep two_servers") })
	second.cutPower()
	v.publish(fourth)
	v.follow(goAlone, "now runs on its own")
	fourth.reboot()
	v.sale.during("one goes on alone", func() { v.expectChores(fourth) })
	v.sale.expectSold(v.sale.sold)
	expectSecrecy(fourth)
}

// silenceInTurn takes the network from each machine while its node leads.
func (v *venue) silenceInTurn(machines ...*debian) {
	for _, d := range machines {
		d.await(fmt.Sprint("demsctl cluster transfer n", d.number))
		longest := v.sale.during(d.name+" is silent", func() {
			d.behindFirewall(silence, func() { time.Sleep(4 * longestWait) })
			awaitHealthy(machines...)
		})
		if longest > longestWait {
			v.t.Errorf("an order has waited %v while %s was silent", longest, d.name)
		}
	}
}

func (v *venue) upgradeInTurn(file string, machines ...*debian) {
	v.sale.during("an upgrade", func() {
		for _, d := range machines {
			d.fetch(file)
			v.operator().run(strings.ReplaceAll(v.page[upgradeFirst], "first", d.name))
			awaitHealthy(machines...)
		}
		v.follow(raiseLevel, "Upgraded")
	})
	v.first.await(`test "$(demsctl registry | grep -cF "$(demsd version | cut -d ' ' -f 2)")" = 6`)
}

// cutPowerAndLoseFolder cuts the power of all twice. The second time, the founder returns first, and without its data.
func (v *venue) cutPowerAndLoseFolder(machines ...*debian) {
	each := func(machines []*debian, do func(*debian)) {
		for _, d := range machines {
			do(d)
		}
	}
	each(machines, (*debian).cutPower)
	each(machines, (*debian).boot)
	awaitHealthy(machines...)
	v.sale.expectSold(v.sale.sold)
	v.first.run(lacksTwoClusters)

	each(machines, (*debian).cutPower)
	harness.RunTool(v.t, "", "rm", "-r", v.first.root+"/var/lib/dems")
	v.first.boot()
	v.first.await("journalctl --unit dems-node | grep 'waiting for peers'")
	v.first.fails(setUp, "cluster replace n1")
	v.first.run("test ! -e /var/lib/dems/topology.json")

	each(machines[1:], (*debian).boot)
	v.first.await("demsctl city list")
	v.sale.during("a member without its folder", func() {
		v.first.await("demsctl cluster replace n1")
		awaitHealthy(machines...)
	})
	each(machines, expectSecrecy)
}

// webKey returns the public key of the certificate that d shows for the domain.
func (v *venue) webKey(d *debian) string {
	conn, err := tls.Dial("tcp", d.address()+":443", &tls.Config{RootCAs: v.authority.Roots, ServerName: domain})
	harness.MustSucceed(v.t, err)
	defer conn.Close()
	return string(conn.ConnectionState().PeerCertificates[0].RawSubjectPublicKeyInfo)
}

// expectChores has d renew its certificates, and save and copy a backup and the log.
func (v *venue) expectChores(d *debian) {
	before := v.webKey(d)
	d.run("touch /var/lib/dems-frontend/renew")
	harness.Eventually(v.t, 2*time.Minute, d.name+" renews its certificate", func() error {
		if v.webKey(d) == before {
			return errors.New("it shows the former one")
		}
		return nil
	})
	d.expectRecoverable()
	d.run("ls /srv/dems-log/*/*.demslog")
	d.run("rm -r /srv/dems; systemctl start dems-renew dems-backup; demsctl snapshot verify $(ls /srv/dems/* | tail -1)")
}

// loseToAThief expects that no key of the stolen machine's time stays in use.
func (v *venue) loseToAThief(stolen *debian, remaining ...*debian) {
	const listKeys = "sha256sum /etc/dems/{authority,pki}/* /var/lib/dems-frontend/{*.key,*.pem} | cut -c -64"
	former := stolen.run(listKeys) + remaining[0].run(listKeys) + remaining[1].run(listKeys)
	block, _ := pem.Decode([]byte(stolen.run("cat /var/lib/dems-frontend/account.key")))
	account, err := x509.ParseECPrivateKey(block.Bytes)
	harness.MustSucceed(v.t, err)
	stolen.cutPower()
	v.publish(remaining[0])
	v.follow(replaceKeys, "Servers: 2")
	if !v.authority.IsDeactivated(v.t, &account.PublicKey) {
		v.t.Error("the stolen ACME account still works")
	}

	for _, d := range remaining {
		for digest := range strings.Lines(d.run(listKeys)) {
			if strings.Contains(former, digest) {
				v.t.Errorf("%s still has the file with the digest %s", d.name, digest)
			}
		}

		v.publish(d)
		api := v.sale.connect()
		if err := v.sale.order(api); dems.CodeOf(err) != dems.Unauthenticated {
			v.t.Errorf("a former link on %s: %v", d.name, err)
		}
		api.Close()
	}
	v.publish(remaining...)
	v.sale.signIn(remaining[1])
	remaining[0].await("! demsctl cluster status -o json | grep unreachable")
}

// expectSecrecy looks for the machine's keys in its log, in command lines, and in the files that others can read.
func expectSecrecy(d *debian) {
	d.t.Helper()
	d.run(`keys() { sed -sn 2p /etc/dems/{authority,pki}/*.key /var/lib/dems-frontend/*.key; echo BEGIN DEMS 'INVITATION'; }
		test "$(keys | wc -l)" = 6
		readable() { runuser -u $1 -- find /etc /run /tmp /var/{tmp,log,backups} /var/lib/dems* -type f -readable 2>/dev/null || true; }
		leaks() { (journalctl; cat /proc/*/cmdline $(readable nobody) || true) | grep -acFf <(keys); }
		if leaks || grep -qF "$(sed -sn 2p /etc/dems/authority/*.key)" $(readable dems); then exit 1; fi

		# The search does find a key.
		install --mode 644 /etc/dems/authority/ca.key /tmp/leak; leaks; rm /tmp/leak`)
}
