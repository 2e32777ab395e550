//go:build linux

package reliability

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
)

const (
	// showsStatus, followed by a quoted text, is a script that looks for it in the cluster status, ignoring line
	// breaks.
	showsStatus = "demsctl cluster status 2>&1 | tr -s ' \\n' ' ' | grep -F "
	// sellIndependently sells a seat to BRSC:apart. The tests run it on servers that have split from the cluster.
	sellIndependently = "demsctl --user BRSM:maria order put apart seminar/BRS:fair --customer BRSC:apart"
	// noHairpin keeps the first server from reaching itself at its address, as some routers do.
	noHairpin = "chain in { type filter hook input priority 0; iif lo ip daddr " + subnet + "1 udp dport 7000 drop; }"
)

// testCloudMachines does what a cloud provider makes easy: it clones a server, rolls one back to a disk snapshot,
// changes addresses, and restarts servers that were given up.
func testCloudMachines(t *testing.T, files packages) {
	v := newVenue(t, files.current)
	first := v.first
	beforeJoins := first.snapshot()
	second, third := v.addFrom("second", beforeJoins), v.add("third", files.current)
	second.await(sellIndependently)

	v.sale.during("a clone is refused, and joins as a new server", func() {
		first.behindFirewall(noHairpin, func() {
			v.operator().expectFailure(invite+joinSecond, "copy of the server of n1", "is selling seats independently of")
			v.operator().run(invite+joinSecond+" --set-aside", "n2 is a voting member", "sold independently are")
			v.joinWithPassword(first, third)
		})
		awaitHealthy(first, second, third)
	})
	second.run("grep BRSC:apart /var/lib/dems.before-*/logs/BRS.log") // the sale is in the data that was moved aside
	// Only root can use the configuration of a joined server. The ordinary Unix user "you" must be told so.
	third.expectFailure("runuser -u you demsctl cluster status", "put sudo before")

	v.pointDomainAt(second, third)
	v.sale.during("the first goes back to before the joins", func() {
		first.rollBackTo(beforeJoins)
		first.await(sellIndependently)
		v.operator().expectFailure("ssh root@second demsd invite | ssh root@first demsd join", "rolled back", "is selling seats independently of")
		v.follow(joinAgain, "remove n1", "n4 is a voting member", "Servers: 3")
		awaitHealthy(first, second, third)
	})
	first.run("grep BRSC:apart /var/lib/dems.before-*/logs/BRS.log")

	v.changeAddresses(first, second, third)
	v.bringBackPair(first, second, third)
	v.sale.expectSold(v.sale.sold) // the cluster still has every order that v.sale has placed in any step
}

// snapshot returns a copy of the disk of d, which is off meanwhile.
func (d *debian) snapshot() string {
	disk := filepath.Join(d.t.TempDir(), "snapshot")
	d.cutPower()
	harness.RunTool(d.t, "", "cp", "--archive", d.root, disk)
	d.boot()
	awaitHealthy(d)
	return disk
}

// rollBackTo boots d from a copy of disk.
func (d *debian) rollBackTo(disk string) {
	d.cutPower()
	harness.RunTool(d.t, "", "rm", "-r", d.root)
	harness.RunTool(d.t, "", "cp", "--archive", disk, d.root)
	d.boot()
}

// joinWithPassword joins newcomer as a user whose sudo asks for a password.
func (v *venue) joinWithPassword(member, newcomer *debian) {
	for _, d := range []*debian{member, newcomer} {
		d.run(`echo 'you:se cret' | chpasswd; echo 'you ALL=(ALL) ALL' > /etc/sudoers.d/you`)
	}
	v.operator().expectFailure("ssh you@"+member.name+" sudo demsd invite", "password")
	script := strings.NewReplacer("first", member.name, "second", newcomer.name).Replace(v.scripts[sendPassword])
	v.operator().run("{\n"+script+"} <<< 'se cret'", "Servers: 3")
}

// changeAddresses gives the last of machines a new address, and then all, while they run.
func (v *venue) changeAddresses(machines ...*debian) {
	readdress := func(d *debian) {
		d.number += 10 // an unused address
		d.inNetwork("ip address flush dev eth0; ip address add " + d.address() + "/24 dev eth0")
	}

	one, others := machines[len(machines)-1], machines[:len(machines)-1]
	v.pointDomainAt(others...)
	v.sale.during("one address changes", func() {
		readdress(one)
		others[0].await(showsStatus + "'demsctl cluster move'")
		others[0].run("demsctl cluster move n3 " + one.address() + ":7000")
		awaitHealthy(machines...)
	})

	script := v.scripts[moveAll]
	for i, d := range machines {
		readdress(d)
		script = strings.Replace(script, fmt.Sprint("10.0.1.", i+1), d.address(), 1) // the examples in the manual
	}
	v.pointDomainAt(machines...)
	one.await(showsStatus + "'demsd move'")
	v.operator().run(script, "moved: n3 is at "+one.address())
	awaitHealthy(machines...)
	v.sale.during("after all addresses have changed", func() {}) // just checks that sales work
	one.expectRecoverable()
}

// bringBackPair runs demsd go-alone on sole while the other two servers are off. When they return, they form a second
// cluster. All must report two_clusters, and the advice in that message must reunite them.
func (v *venue) bringBackPair(sole *debian, pair ...*debian) {
	v.pointDomainAt(sole)
	for _, d := range pair {
		d.cutPower()
	}
	sole.run("demsd go-alone --others-stopped; for n in 2 3; do demsctl revoke node/n$n; demsctl revoke frontend/fe$n; done")
	sole.run("demsctl cluster status", sole.address())

	v.sale.during("a pair returns", func() {
		returned := time.Now()
		for _, d := range pair {
			d.boot()
		}
		var alarm string
		for _, d := range append(pair, sole) {
			d.await(showsStatus + "'two_clusters: The servers at " +
				pair[0].address() + ":7000 and " + pair[1].address() + ":7000 were given up'")
			alarm = d.run("demsctl cluster status")
			v.t.Logf("%s, after %v: %s", d.name, time.Since(returned).Round(time.Second), alarm)
		}
		if took := time.Since(returned); took > time.Minute {
			v.t.Errorf("the alarm has taken %v", took)
		}
		pair[1].run(sellIndependently)

		advice := regexp.MustCompile(`(?s)two_clusters.*?"([^"\n]+)".*seq\s+above\s+(\d+).*?"([^"\n]+)"`).FindStringSubmatch(alarm)
		if advice == nil {
			v.t.Fatal("the alarm has no advice")
		}
		stopCommand, lastSharedSeq, joinCommand := advice[1], advice[2], advice[3]
		for _, d := range pair {
			d.run(stopCommand)
		}
		const seqInManual = "812"
		sold := v.operator().run(strings.ReplaceAll(v.scripts[stopPair], seqInManual, lastSharedSeq), "BRSC:apart")
		if lines := strings.Count(sold, `"seq"`); lines != 1 {
			v.t.Errorf("the pair has sold one order, and the list has %d", lines)
		}
		sole.await(lacksTwoClusters)

		for _, d := range pair {
			v.operator().run("ssh root@"+sole.name+" demsd invite | ssh root@"+d.name+" "+joinCommand, "joined")
		}
		awaitHealthy(append(pair, sole)...)
	})
}

// joinThree sets up three servers with the package file.
func joinThree(t *testing.T, file string) (*venue, []*debian) {
	v := newVenue(t, file)
	machines := []*debian{v.first, v.add("second", file), v.add("third", file)}
	v.follow(joinTwo, "Servers: 3")
	v.pointDomainAt(machines...)
	return v, machines
}

// testRollingUpgradeOfThree upgrades three servers of the last release, one at a time.
func testRollingUpgradeOfThree(t *testing.T, files packages) {
	v, machines := joinThree(t, files.lastRelease)
	v.upgradeInTurn(files.current, machines...)
	v.sale.expectSold(v.sale.sold)
}

// testUpgradeOfThreeBelowFloor upgrades three servers that 0.6.0 has joined. They have to stop together.
func testUpgradeOfThreeBelowFloor(t *testing.T, files packages) {
	v, machines := joinThree(t, files.firstWithJoin)
	v.sale.during("the old version sells", func() {})

	for _, d := range machines {
		d.run("systemctl stop dems-frontend dems-node")
		d.install(files.current)
	}
	for _, d := range machines {
		d.run("systemctl start --no-block dems-node dems-frontend")
	}
	awaitHealthy(machines...)

	v.sale.during("the new version sells", func() {})
	v.sale.expectSold(v.sale.sold)
	v.operator().run(invite+joinSecond, "already a member")
}

// lacksTwoClusters is a command that succeeds if the status answers, and does not have that problem.
const lacksTwoClusters = `shown=$(demsctl cluster status) && test -z "$(echo "$shown" | grep two_clusters)"`
