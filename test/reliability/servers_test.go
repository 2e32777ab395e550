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
	"dems/cluster"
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

// venue is an installation on a test network, with its first server and its customers.
type venue struct {
	*network
	sale    *sale
	first   *debian
	scripts []string // from the manual; the constants above are their indexes
}

// newVenue installs the package file on a first machine, sets it up as going-live.md says, and adds an event to sell.
func newVenue(t *testing.T, file string) *venue {
	v := &venue{network: newNetwork(t), scripts: slices.Concat(
		scriptsOfPage(t, "../../docs/operating/servers.md"), scriptsOfPage(t, "../../docs/operating/server-recovery.md"))}
	v.first, v.sale = v.add("first", file), &sale{t: t, network: v.network}
	v.pointDomainAt(v.first)

	blocks := goingLiveBlocks(t, "../..")
	v.first.run(blocks[setUpStep] + "demsctl --user BRSM:maria event add seminar/BRS:fair --date 2031-07-01 --capacity 1000000")
	v.sale.signIn(v.first)
	return v
}

// follow runs a script of the manual on the operator's terminal, and expects it to print texts.
func (v *venue) follow(script int, texts ...string) {
	v.t.Helper()
	v.t.Log(v.operator().run(v.scripts[script], texts...))
}

// useSudo rewrites the scripts as the manual says for a user with sudo.
func (v *venue) useSudo() {
	asRoot := regexp.MustCompile(`ssh root@(\w+)`)
	for i := range v.scripts {
		v.scripts[i] = asRoot.ReplaceAllString(v.scripts[i], "ssh you@$1 sudo")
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
	v := newVenue(t, files.firstWithSetup)
	v.useSudo()
	first, second, third := v.first, v.add("second", files.current), v.add("third", files.current)
	first.run(`echo "DEMSCTL_COPY='rsync --archive --fsync /var/backups/dems/ /srv/dems/'" >> /etc/dems/backup.conf`)
	first.run(`echo DEMSCTL_COPY_LOG=\''rsync --archive --fsync "$1" /srv/dems-log/'\' >> /etc/dems/backup.conf`)

	v.sale.during("one server becomes three", func() {
		first.install(files.current, "feature level 5", "systemctl enable --now dems-backup-log")
		first.expectFailure("systemctl is-enabled dems-backup-log", "disabled")
		first.run("systemctl enable --now dems-backup-log") // while the previous version is still running
		v.follow(joinTwo, "Join a third", "SSH key", "Servers: 3", "DNS", "sudo systemctl start")
		v.pointDomainAt(first, second, third)
	})
	if orders := v.authority.Orders.Load(); orders != 1 { // the servers share one web certificate
		t.Errorf("three servers have ordered %d certificates", orders)
	}

	v.silenceInTurn(first, second, third)
	v.upgradeInTurn(files.next, first, second, third)
	v.cutPowerAndLoseFolder(first, second, third)

	fourth := v.add("fourth", files.next)
	v.sale.during("the first is lost, and a fourth joins", func() {
		first.cutPower()
		v.pointDomainAt(second, third)
		v.expectRenewalsAndBackups(second)
		v.expectRenewalsAndBackups(third)
		v.follow(replaceFirst, "n4 is a voting member")
		v.expectRenewalsAndBackups(fourth) // before it is in DNS
		v.pointDomainAt(second, third, fourth)
	})
	v.sale.signIn(third)

	second.run("demsctl snapshot save /home/you/tonight.backup")
	v.follow(restoreAll, "Servers: 3", "DNS still points to")
	v.sale.during("after the restore", func() { awaitHealthy(second, third, fourth) })
	v.loseToAThief(third, second, fourth)

	v.sale.during("two servers", func() { second.await("demsctl cluster status -o json | grep two_servers") })
	second.cutPower()
	v.pointDomainAt(fourth)
	v.follow(goAlone, "now runs on its own")
	fourth.reboot()
	v.sale.during("one goes on alone", func() { v.expectRenewalsAndBackups(fourth) })
	v.sale.expectSold(v.sale.sold)
	expectNoKeyLeaks(fourth)
}

// silenceInTurn drops all packets of each machine in turn, while its node is the leader. The outage is much longer than
// longestWait, so customers must switch to another server.
func (v *venue) silenceInTurn(machines ...*debian) {
	for _, d := range machines {
		d.await(fmt.Sprint("demsctl cluster transfer n", d.number))
		longest := v.sale.during(d.name+" is silent", func() {
			d.behindFirewall(dropEverything, func() { time.Sleep(4 * longestWait) })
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
			d.copyPackage(file)
			v.operator().run(strings.ReplaceAll(v.scripts[upgradeFirst], "first", d.name))
			awaitHealthy(machines...)
		}
		v.follow(raiseLevel, fmt.Sprint("at level ", int(cluster.MaxLevel)))
	})

	// All three nodes and three front ends have registered the new version.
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
	v.first.expectFailure(setUp, "cluster replace n1")
	v.first.run("test ! -e /var/lib/dems/topology.json") // it has not bootstrapped a new cluster

	each(machines[1:], (*debian).boot)
	v.first.await("demsctl city list") // the other two are serving
	v.sale.during("a member without its folder", func() {
		v.first.await("demsctl cluster replace n1")
		awaitHealthy(machines...)
	})
	each(machines, expectNoKeyLeaks)
}

// webKey returns the public key of the certificate that d shows for the domain.
func (v *venue) webKey(d *debian) string {
	conn, err := tls.Dial("tcp", d.address()+":443", &tls.Config{RootCAs: v.authority.Roots, ServerName: domain})
	harness.MustSucceed(v.t, err)
	defer conn.Close()
	return string(conn.ConnectionState().PeerCertificates[0].RawSubjectPublicKeyInfo)
}

// expectRenewalsAndBackups has d renew its certificates, and save and copy a backup and the log.
func (v *venue) expectRenewalsAndBackups(d *debian) {
	before := v.webKey(d)
	d.run("touch /var/lib/dems-frontend/renew") // requests a new web certificate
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

// loseToAThief follows the manual for a stolen server. Afterwards, none of the old keys, tokens or the ACME account may
// be in use.
func (v *venue) loseToAThief(stolen *debian, remaining ...*debian) {
	const listKeys = "sha256sum /etc/dems/{authority,pki}/* /var/lib/dems-frontend/{*.key,*.pem} | cut -c -64"
	oldDigests := stolen.run(listKeys) + remaining[0].run(listKeys) + remaining[1].run(listKeys)
	block, _ := pem.Decode([]byte(stolen.run("cat /var/lib/dems-frontend/account.key")))
	account, err := x509.ParseECPrivateKey(block.Bytes)
	harness.MustSucceed(v.t, err)
	stolen.cutPower()
	v.pointDomainAt(remaining[0])
	v.follow(replaceKeys, "Servers: 2")
	if !v.authority.IsDeactivated(v.t, &account.PublicKey) {
		v.t.Error("the stolen ACME account still works")
	}

	for _, d := range remaining {
		for digest := range strings.Lines(d.run(listKeys)) {
			if strings.Contains(oldDigests, digest) {
				v.t.Errorf("%s still has the file with the digest %s", d.name, digest)
			}
		}

		v.pointDomainAt(d)
		api := v.sale.connect()
		if err := v.sale.order(api); dems.CodeOf(err) != dems.Unauthenticated {
			v.t.Errorf("a former link on %s: %v", d.name, err)
		}
		api.Close()
	}
	v.pointDomainAt(remaining...)
	v.sale.signIn(remaining[1])
	remaining[0].await("! demsctl cluster status -o json | grep unreachable")
}

// expectNoKeyLeaks searches the journal, all command lines and all world-readable files for invitations and for the
// first line of each private key. It also checks that the user dems cannot read the keys of /etc/dems/authority. The
// quotes around INVITATION keep the search from finding its own command line.
func expectNoKeyLeaks(d *debian) {
	d.t.Helper()
	d.run(`keys() { sed -sn 2p /etc/dems/{authority,pki}/*.key /var/lib/dems-frontend/*.key; echo BEGIN DEMS 'INVITATION'; }
		# Six patterns: the keys of the CA, the tokens, the node, the front end and the ACME account, and the invitation.
		# A server also has accounts.key, unless an older release has set it up.
		test "$(keys | wc -l)" = $((6 + $(find /etc/dems/pki -name accounts.key | wc -l)))
		readable() { runuser -u $1 -- find /etc /run /tmp /var/{tmp,log,backups} /var/lib/dems* -type f -readable 2>/dev/null || true; }
		leaks() { (journalctl; cat /proc/*/cmdline $(readable nobody) || true) | grep -acFf <(keys); }
		if leaks || grep -qF "$(sed -sn 2p /etc/dems/authority/*.key)" $(readable dems); then exit 1; fi

		# The search does find a key.
		install --mode 644 /etc/dems/authority/ca.key /tmp/leak; leaks; rm /tmp/leak`)
}
