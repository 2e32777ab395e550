//go:build linux

package reliability

import (
	"fmt"
	"testing"

	"dems/test/internal/harness"
)

const (
	invite     = "ssh root@first demsd invite"
	joinSecond = " | ssh root@second demsd join"
	joinThird  = " | ssh root@third demsd join"

	// fromTomorrow is a filter that unpacks an invitation (gzipped JSON in base64, between a BEGIN and an END line),
	// dates it a day later, and packs it again. That simulates a wrong clock, which a container cannot have.
	fromTomorrow = ` | { read -r begin; echo "$begin"; sed '$d' | base64 -d | gunzip |
		sed -E "s/(\"made\":\")[^\"]*/\1$(date -Iseconds -d tomorrow)/" | gzip | base64; echo "${begin/BEGIN/END}"; }`
)

// testObstaclesToJoining makes demsd join fail in many ways during a sale. Each failure must say what to do, and do no
// harm. The second server starts with another version than the first.
func testObstaclesToJoining(t *testing.T, files packages) {
	v := newVenue(t, files.current)
	first, second, third := v.first, v.add("second", files.next), v.add("third", files.current)
	operator := v.operator()

	// Give the first server a second address, which the others cannot reach. No machine has the address that ends in
	// 99.
	first.inNetwork("ip address add 192.168.65.1/32 dev lo")
	v.sale.during("wrong addresses", func() {
		operator.expectFailure(invite+joinThird, "add --address")
		operator.expectFailure(invite+" --address "+domain+joinThird, "will point to all servers")
		v.withoutRetries(third, func() {
			operator.expectFailure(invite+" --address "+subnet+"99"+joinThird, "pass the correct one to demsd invite with")
			operator.expectFailure(invite+" --address 192.168.65.1"+joinThird, "pass the correct one to demsd invite with")
		})
		first.inNetwork("ip address delete 192.168.65.1/32 dev lo")
		operator.expectFailure(invite+" --address "+first.address()+joinThird+" --address "+subnet+"99", "pass the correct address to demsd join with")
	})

	v.sale.during("refused joins", func() {
		operator.expectFailure(invite+joinSecond, "install the same package")
		second.install(files.current)
		first.expectUnchanged("demsctl incidents", func() {
			second.expectUnchanged(listConfig, func() {
				first.behindFirewall(closedUDP, func() { operator.expectFailure(invite+joinSecond, "UDP port 7000 in its firewall") })
				second.behindFirewall(closedUDP, func() { operator.expectFailure(invite+joinSecond, "UDP port 7000 in this server's") })
				operator.expectFailure(invite+fromTomorrow+joinSecond, "clock is")
				operator.expectFailure(invite+" | head -c 1000"+joinSecond, "is incomplete")
			})
		})

		v.names.Set("other.test", third.address())
		third.run(setUp + "--domain other.test")
		third.expectUnchanged(listServers+";"+listConfig, func() { operator.expectFailure(invite+joinThird, "data of another cluster") })
	})

	// The second server's data directory is a mount point. It passes all checks, but then its node listens only on
	// loopback.
	v.sale.during("a withdrawn join", func() {
		const loopbackOnly = "/etc/systemd/system/dems-node.service.d/deaf.conf"
		second.write(loopbackOnly, "[Service]\nExecStart=\nExecStart=/usr/bin/demsd node --listen 127.0.0.1:7000\n")
		second.run("systemctl daemon-reload; mkdir /var/lib/dems; mount --bind /var/lib/dems /var/lib/dems")
		first.expectUnchanged("demsctl cluster status | grep -oE '^n[0-9]+'", func() {
			operator.expectFailure(invite+joinSecond+" --timeout 5s", "The request to join was withdrawn")
		})
		second.expectFailure(setUp, "has started to join")
		second.run("rm " + loopbackOnly + "; systemctl daemon-reload")
		operator.run(invite+joinSecond, "n2 is a voting member")
	})

	v.sale.during("killed joins", func() { v.killJoins(second) })

	v.sale.during("two joins at once", func() {
		// Remove all nodes but n1. Of two simultaneous joins, at least one succeeds, and running both again completes
		// the other.
		first.run("demsctl cluster remove $(demsctl cluster status | grep -oE '^n[0-9]+' | grep -vx n1 | sort -u) --yes")
		lines := []any{invite + joinSecond + " --set-aside", invite + joinThird + " --set-aside"}
		t.Log(operator.run(fmt.Sprintf("%s & %s & wait", lines...), "joined"))
		operator.run(fmt.Sprintf("%s; %s", lines...), "Servers: 3")
		awaitHealthy(first, second, third)
	})

	v.pointDomainAt(first, second, third)
	v.sale.during("a purge", func() {
		third.run("apt purge --yes dems")
		third.install(files.current)
		third.run(setUp, "is using its previous data and keys again")
		awaitHealthy(first, second, third)
	})
	v.sale.expectSold(v.sale.sold)
	expectNoKeyLeaks(second)
}

// withoutRetries keeps ordering with curl on d while work runs. Unlike the Go client, curl does not retry, so even a
// brief outage fails the test. More than ten orders must have been sent.
func (v *venue) withoutRetries(d *debian, work func()) {
	ended := make(chan error, 1)
	go func() {
		_, err := d.try(`until test -e enough; do
			curl --silent --show-error --fail-with-body --request PUT --oauth2-bearer ` + v.sale.token + ` \
				--json '{"items":[{"eventType":"seminar","eventID":"BRS:fair","seats":1}]}' \
				https://` + domain + `/v1/customers/BRSC:plain-$((++count))/orders/fair
		done; ((count > 10))`)
		ended <- err
	}()

	work()
	d.run("touch enough")
	harness.MustSucceed(v.t, <-ended)
}

// killJoins kills a join on d at the beginning of each step, and within each. The next one has to succeed.
func (v *venue) killJoins(d *debian) {
	const steps = 6
	operator := v.operator()

	// demsd join prints a line that begins with "-" for each step. The script reads $1 of them, waits $2 seconds, and
	// kills it.
	d.write("/root/killed.sh", `exec 3< <(exec demsd join --set-aside)
		for _ in $(seq $1); do while read -ru 3 line || exit; [[ $line != -* ]]; do :; done; done
		sleep $2; kill -KILL $!; cat <&3`)

	for step := 1; step <= steps; step++ {
		for _, delay := range []string{"0", "0.3"} {
			d.run(`if systemctl is-active dems-node; then . /etc/dems/node.conf; demsctl cluster remove $DEMSD_ID --yes; fi`)
			operator.run(fmt.Sprintf("%s | ssh root@%s bash killed.sh %d %s", invite, d.name, step, delay))
			operator.run(fmt.Sprintf("%s | ssh root@%s demsd join --set-aside", invite, d.name), "Servers: 2")
		}
	}
}

// testMissingFolderAfterUpgrade starts an upgraded binary for the first time while the disk with the data is not
// mounted. It must ask for the disk instead of creating an empty cluster.
func testMissingFolderAfterUpgrade(t *testing.T, files packages) {
	v := newVenue(t, files.firstWithSetup)
	v.sale.during("the package's upgrade", func() { v.first.install(files.current) })
	v.first.run("systemctl stop dems-node; mv /var/lib/dems /var/lib/disk")
	v.first.reboot()
	v.first.await("journalctl --unit dems-node | grep 'mount its disk'")
	v.first.expectFailure(setUp, "mount its disk")

	v.first.run("mount --bind /var/lib/disk /var/lib/dems")
	awaitHealthy(v.first)
	v.sale.expectSold(v.sale.sold)
}
