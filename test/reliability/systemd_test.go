//go:build linux

package reliability

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"dems/test/internal/harness"
	"dems/test/internal/release"
	"dems/test/pebble"
)

const (
	domain    = "tickets.test"
	goingLive = "docs/box-office/going-live.md"

	// Scripts.
	setUp       = "demsd setup --domain " + domain + " --city BRS=Bristol --zone Europe/London "
	showsHamlet = "curl --silent --fail https://" + domain + "/v1/events | grep Hamlet"
	listConfig  = "find /etc/dems -type f -exec sha256sum {} + | sort"
	listServers = "systemctl show --property MainPID dems-node dems-frontend"
	lastBackup  = `curl --silent --oauth2-bearer "$(demsctl token)" https://` + domain + "/metrics | grep '^dems_backup.* [1-9]'"
)

// nextVersion is that of a package with today's code, to which servers are upgraded.
const nextVersion = "99.0.0"

// packages are the paths of Debian packages.
type packages struct {
	firstWithSetup string // the first release with demsd setup
	firstWithJoin  string // the first one with demsd join
	lastRelease    string
	current, next  string
}

// TestUnderSystemd follows going-live.md and servers.md of the manual on machines with real systemd and OpenSSH.
// Pebble, an ACME server for tests, stands in for Let's Encrypt. It needs root, and the Debian packages mmdebstrap,
// systemd-container, iproute2, nftables and openssh-client.
func TestUnderSystemd(t *testing.T) {
	const variable = "DEMS_TEST_PACKAGES"
	if os.Getenv(variable) == "" { // these steps may need the network
		debianRoot(t)
		repeatInPrivateNetwork(t, variable+"="+strings.Join(makePackages(t), ":"))
		return
	}

	dirs := filepath.SplitList(os.Getenv(variable))
	source040, source050, source060, lastSource, currentDir, nextDir := dirs[0], dirs[1], dirs[2], dirs[3], dirs[4], dirs[5]
	files := packages{
		firstWithSetup: packageIn(t, source050+"/bin"), firstWithJoin: packageIn(t, source060+"/bin"),
		lastRelease: packageIn(t, lastSource+"/bin"), current: packageIn(t, currentDir), next: packageIn(t, nextDir),
	}
	t.Run("life", func(t *testing.T) { testLifeOfAServer(t, files.current) })
	t.Run("obstacles", func(t *testing.T) { testObstacles(t, files.current) })
	t.Run("upgrade", func(t *testing.T) { testUpgradeOfAServer(t, source040, files.current) })
	t.Run("unmounted", func(t *testing.T) { testMissingFolderAfterUpgrade(t, files) })
	t.Run("three", func(t *testing.T) { testThreeServers(t, files) })
	t.Run("joining", func(t *testing.T) { testObstaclesToJoining(t, files) })
	t.Run("clouds", func(t *testing.T) { testCloudMachines(t, files) })
	t.Run("rolling", func(t *testing.T) { testRollingUpgradeOfThree(t, files) })
	t.Run("stopped", func(t *testing.T) { testUpgradeOfThreeBelowFloor(t, files) })
	t.Run("ca", func(t *testing.T) { testExpiringCA(t, files) })
}

// makePackages returns the sources of 0.4.0 to 0.6.0 and of the last release, with their packages in bin, and the
// folders with the current package and the next one.
func makePackages(t *testing.T) (dirs []string) {
	for _, r := range []release.Release{release.Introducing(4), release.Introducing(5), release.Introducing(6), harness.LastRelease} {
		source := harness.ReleasedSource(t, r)
		harness.RunTool(t, source, "env", r.Toolchain(), "make", "deb")
		dirs = append(dirs, source)
	}

	harness.Demsmirror(t)
	next := t.TempDir()
	harness.RunTool(t, "../..", "go", "build", "-o", next, "-ldflags", "-w -X main.version="+nextVersion, "./cmd/...")
	for _, programs := range []string{harness.Programs, next} {
		harness.RunTool(t, "../..", "make", "-o", "build", "deb", "PROGRAMS="+programs)
		dirs = append(dirs, programs)
	}
	return dirs
}

func packageIn(t *testing.T, dir string) string {
	found, _ := filepath.Glob(filepath.Join(dir, "dems_*.deb"))
	if len(found) != 1 {
		t.Fatalf("%s has the packages %q", dir, found)
	}
	return found[0]
}

// The indexes of the first scripts that goingLiveBlocks returns.
const (
	installStep = iota
	setUpStep
	importStep // adds the event Hamlet
	seatingPlanStep
	staffTokensStep
	trialSaleStep
)

// goingLiveBlocks returns the scripts of Going live, except the one that needs a mail server.
func goingLiveBlocks(t *testing.T, checkout string) []string {
	needsMail := func(script string) bool { return strings.Contains(script, "--smtp") }
	return slices.DeleteFunc(scriptsOfPage(t, filepath.Join(checkout, goingLive)), needsMail)
}

// scriptsOfPage returns the scripts of a page of the manual, without the indentation of the lists that they are in.
func scriptsOfPage(t *testing.T, path string) (blocks []string) {
	page, err := os.ReadFile(path)
	harness.MustSucceed(t, err)
	text := strings.NewReplacer("tickets.example.org", domain, "vault.example.org", vaultName).Replace(string(page))
	for _, match := range regexp.MustCompile("(?s)( *)```sh[^\n]*(\n.*?)```").FindAllStringSubmatch(text, -1) {
		indentation, script := match[1], match[2] // script begins with a line break
		blocks = append(blocks, strings.ReplaceAll(script, "\n"+indentation, "\n")[1:])
	}
	return blocks
}

// scriptWith returns the first script that contains text in a page of docs/operating.
func scriptWith(t *testing.T, page, text string) string {
	t.Helper()
	for _, script := range scriptsOfPage(t, "../../docs/operating/"+page) {
		if strings.Contains(script, text) {
			return script
		}
	}
	t.Fatalf("%s has no script with %q", page, text)
	return ""
}

// startAuthority starts Pebble, which issues certificates with that lifetime.
func startAuthority(t *testing.T, lifetime time.Duration) *pebble.Authority {
	return pebble.Start(t, pebble.Config{HTTP: "127.0.0.1:80", HTTPS: "127.0.0.1:443", Lifetime: lifetime})
}

// useAuthority makes an authority take the place of Let's Encrypt, with its terms accepted.
func (d *debian) useAuthority(authority *pebble.Authority) {
	harness.RunTool(d.t, "", "install", "--mode=644", authority.CAFile, d.root+"/etc/ssl/certs/ca-certificates.crt")
	d.environment = append(d.environment, "DEMSD_ACME_DIRECTORY="+authority.Directory, "DEMSD_ACME_ACCEPT_TERMS=true")
}

func testLifeOfAServer(t *testing.T, file string) {
	authority, blocks := startAuthority(t, time.Minute), goingLiveBlocks(t, "../..")
	d := newDebian(t, file)
	d.useAuthority(authority)

	d.run(blocks[installStep])
	_, link, _ := strings.Cut(d.run(blocks[setUpStep], "https://"+domain+"/#token="), "#token=")
	d.run(blocks[importStep])
	d.await(showsHamlet)
	d.run("curl --silent --location http://"+domain+"/v1/events", "Hamlet")
	for _, block := range blocks[seatingPlanStep:] {
		d.run(block)
	}

	d.reboot()
	d.await(showsHamlet)
	d.run("systemctl is-active dems-backup.timer; systemctl is-active dems-renew.timer; systemctl start dems-renew")
	d.run("demsctl --user BRSM:maria event add play/BRS:fair --date 2031-07-01 --capacity 1000000")
	d.expectUnchanged(listServers, func() { orderDuringRenewals(t, authority, strings.Fields(link)[0]) })

	// systemd's watchdog must restart both services when they hang.
	d.run("systemctl kill --signal STOP dems-node dems-frontend")
	d.await(`test "$(journalctl --unit 'dems-*' | grep --count 'Watchdog timeout')" = 2`)
	d.await(showsHamlet)

	// The server is lost after the timer's next backup, and only that backup is left. TestLostServer has the log, too.
	d.run("demsctl --user BRSM:maria order put last play/BRS:hamlet/stalls --customer BRSC:2 > ticket.txt")
	events := d.run("demsctl --user BRSM:maria event list")
	d.write("/etc/systemd/system/dems-backup.timer.d/now.conf", "[Timer]\nOnActiveSec=1\nAccuracySec=1\n")
	d.run("systemctl daemon-reload; systemctl restart dems-backup.timer")
	d.await("test /var/lib/dems-backup/succeeded -nt ticket.txt")
	newest := strings.TrimSpace(d.run("ls /var/backups/dems/* | tail -1"))
	d.cutPower()

	d = newDebian(t, file, d.root+newest, d.root+"/root/ticket.txt")
	d.useAuthority(authority)
	d.run(blocks[installStep] + blocks[setUpStep])
	t.Log(d.run("demsd restore --in-place --from dems-*.backup", "is undone"))
	d.run("demsctl --user BRSM:maria event list", events)
	// A ticket code has 26 characters.
	d.run("grep -oE '[A-Z0-9]{26}' ticket.txt | demsctl --user BRSD:front check-in play/BRS:hamlet", "ADMIT")
	d.expectRecoverable()

	// Backups also work after starting over with an empty cluster.
	d.run("systemctl stop dems-frontend dems-node; mv /var/lib/dems /var/lib/dems.old;" + setUp + "--start-over")
	d.expectRecoverable()
}

// orderDuringRenewals orders until the first certificate has expired. Half of the buyers connect anew for each order,
// and none retries.
func orderDuringRenewals(t *testing.T, authority *pebble.Authority, token string) {
	secure := &tls.Config{RootCAs: authority.Roots, ServerName: domain}
	first, err := tls.Dial("tcp", "127.0.0.1:443", secure)
	harness.MustSucceed(t, err)
	end := first.ConnectionState().PeerCertificates[0].NotAfter.Add(5 * time.Second)
	first.Close()

	var orders atomic.Int64
	buyers, ctx := errgroup.WithContext(t.Context())
	for i := range 8 {
		web := &http.Client{Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: i%2 == 0}}
		buyers.Go(func() (err error) {
			for pace := time.Tick(25 * time.Millisecond); err == nil && (<-pace).Before(end); {
				err = orderASeat(ctx, web, token, orders.Add(1))
			}
			return err
		})
	}
	harness.MustSucceed(t, buyers.Wait())
	t.Logf("%d orders beside a renewal, and none has failed", orders.Load())
}

func orderASeat(ctx context.Context, web *http.Client, token string, customer int64) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPut,
		fmt.Sprintf("https://127.0.0.1/v1/customers/BRSC:guest-%d/orders/fair", customer),
		strings.NewReader(`{"items":[{"eventType":"play","eventID":"BRS:fair","seats":1}]}`))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	response, err := web.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusCreated {
		return fmt.Errorf("order %d: %s: %s", customer, response.Status, body)
	}
	return err
}

func testObstacles(t *testing.T, file string) {
	blocks := goingLiveBlocks(t, "../..")
	d := newDebian(t, file)
	d.useAuthority(startAuthority(t, time.Hour))
	d.run(blocks[installStep])

	// One small disk has the data and the backups.
	d.run("mount -t tmpfs -o size=600m,mode=755 disk /var/lib; mkdir /var/lib/b; mount --bind /var/lib/b /var/backups")
	onAFullDisk := func(work func()) {
		d.run("! cat /dev/zero > /var/lib/filler")
		work()
		d.run("rm /var/lib/filler")
	}

	d.expectUnchanged(listConfig, func() {
		for _, port := range []string{":80", ":443"} {
			other, err := net.Listen("tcp", "127.0.0.1"+port)
			harness.MustSucceed(t, err)
			d.expectFailure(setUp, port+": bind: address already in use")
			other.Close()
		}
		d.expectFailure(setUp+"--listen 127.0.0.1:443 --domain elsewhere.test", "elsewhere.test points to 127.0.0.2")
		d.expectFailure(setUp+"--domain mistyped.test", "mistyped.test has no address")
		onAFullDisk(func() { d.expectFailure(setUp, "too full") })
	})

	// On these ports, the setup's own checks pass, but the CA cannot reach the server. Later attempts are killed at
	// each step, and must keep the keys of the first.
	d.expectFailure(setUp+"--listen :8443 --redirect-listen :8080 --timeout 20s", "the certificate authority cannot reach this server")
	d.run("systemctl stop dems-frontend")
	d.expectUnchanged("cat /etc/dems/{authority,pki}/* | sha256sum", func() {
		const steps = 5 // the script kills the setup once it has printed a line for each step so far
		for step := 1; step <= steps; step++ {
			d.run(fmt.Sprintf(`exec 3< <(exec %s --listen :443 --redirect-listen :80)
				for _ in {1..%d}; do read -u 3; done; kill -KILL $!; cat <&3`, setUp, step))
		}
		d.run(setUp + `--site-name 'Zoë "$5" \ 100%'`) // characters that need quoting
	})
	d.run("cat /proc/$(systemctl show --value --property MainPID dems-frontend)/environ", `NAME=Zoë "$5" \ 100%`+"\x00")
	d.run("demsctl city list; demsctl settings", "Europe/London", "limit: none")
	d.run("systemctl disable --now dems-backup-log; systemctl start dems-backup") // no backup may begin unasked from here on
	d.run("systemctl stop dems-backup.timer; demsctl snapshot save empty.backup; head -c -1 empty.backup > cut.backup")
	d.run(blocks[importStep])

	const backUp = "systemctl start dems-backup || systemctl status dems-backup"
	d.expectUnchanged("ls -Ai /var/lib /var/backups/dems;"+lastBackup, func() {
		d.expectFailure("demsd restore --in-place --from mistyped.backup", "no such file")
		d.expectFailure("demsd restore --in-place --from cut.backup", "truncated")
		onAFullDisk(func() {
			d.expectFailure("demsd restore --in-place --allow-empty --from empty.backup", "no space left on device\nNothing was changed")
			d.expectFailure(backUp, "no space left")
		})

		// Without its key, the node keeps crashing. The restore must notice that early: its own timeout is longer than
		// the test allows a script.
		d.run("chmod g-r /etc/dems/pki/n1.key")
		d.expectFailure("demsd restore --in-place --allow-empty --from empty.backup", "permission denied")
		d.run("chmod g+r /etc/dems/pki/n1.key")
		d.await(showsHamlet)

		d.run("mount --bind /var/lib/dems /var/lib/dems")
		d.expectUnchanged(listServers, func() { d.expectFailure("demsd restore --in-place --allow-empty --from empty.backup", "mount point") })
	})
	d.run(scriptWith(t, "restore.md", "/var/lib/dems/data")) // moves the data into a subdirectory of the mount point
	d.await(showsHamlet)
	d.expectUnchanged(lastBackup, func() {
		d.expectFailure("echo DEMSCTL_COPY=false >> /etc/dems/backup.conf;"+backUp, "the command that copies it failed")
	})
	d.await("demsctl cluster status -o json | grep backup_failing")
	d.run("sed -i /=false/d /etc/dems/backup.conf")

	// Add a second domain.
	d.run("echo 127.0.0.1 www." + domain + " >> /etc/hosts; systemctl stop dems-frontend")
	d.run(setUp + "--domain " + domain + ",www." + domain)
	d.await("curl --silent --fail https://www." + domain + "/v1/events")

	// Backups and restores work even if the domain no longer resolves.
	d.write("/etc/hosts", "")
	d.run(backUp)
	d.run("demsd restore --in-place --from $(ls /var/backups/dems/* | tail -1); demsctl --user BRSM:a event list", "Hamlet")
	d.expectFailure("runuser -u dems ls /var/lib/dems/data.before-*", "Permission denied")
}

// offline defines shell functions that replace the commands in the going-live.md of 0.4.0 that need the internet. The
// fake certbot creates a self-signed certificate, and runs its last argument, the deploy hook.
const offline = `
apt() { if [ "$1" = install ]; then command apt install --yes ./dems_*.deb; fi; }
certbot() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$domain \
		-addext subjectAltName=DNS:$domain -keyout privkey.pem -out fullchain.pem
	cat fullchain.pem >> /etc/ssl/certs/ca-certificates.crt
	RENEWED_LINEAGE=$PWD sh -c "${*: -1}"
}
`

// testUpgradeOfAServer sets a server up by the manual in formerSource, from before demsd setup, and upgrades it to the
// package file.
func testUpgradeOfAServer(t *testing.T, formerSource, file string) {
	d := newDebian(t, packageIn(t, formerSource+"/bin"))
	d.run(offline + strings.Join(goingLiveBlocks(t, formerSource), ""))
	harness.RunTool(t, "", "cp", file, d.root+"/root/new.deb")

	d.expectUnchanged(listConfig+" | grep -vE '(backup|demsctl|mirror).conf|members|accounts.key'", func() {
		// The old binaries keep running under the new units, and send nothing to the watchdog. Neither they nor the new
		// ones may be killed by it, so each sleep outlasts WatchdogSec=60.
		d.expectUnchanged(listServers, func() { d.run("apt install --yes ./new.deb; sleep 65") })
		d.run("systemctl try-restart dems-node dems-frontend")
		d.await(showsHamlet)
		d.expectUnchanged(listServers, func() { d.run("sleep 65") })

		d.reboot()
		d.await(showsHamlet)
		d.run("/etc/cron.hourly/dems; demsd restore --in-place --from $(ls -t /var/backups/dems-* | head -1)")
		d.run(setUp + "; ls /var/backups/dems/*.backup")
		d.expectFailure(setUp+"--tls-cert fullchain.pem --tls-key privkey.pem", "cannot read /root/fullchain.pem")
		d.run(setUp + "--tls-cert /etc/dems/fullchain.pem --tls-key /etc/dems/privkey.pem")
		d.await(showsHamlet)
	})

	d.useAuthority(startAuthority(t, time.Hour))
	d.run("systemctl stop dems-frontend;" + setUp)
	d.await(showsHamlet)

	// Removing the package keeps the data, backups and keys, but leaves no service enabled or running.
	d.run("apt remove --yes dems; ls /var/lib/dems/node.json /var/backups/dems/*.backup /etc/dems/authority/tokens.key")
	d.expectFailure("ls /etc/systemd/system/*.wants/dems-* || systemctl is-active dems-backup-log", "inactive")
}
