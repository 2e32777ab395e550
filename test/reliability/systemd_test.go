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
	setUpBy       string // the first release with demsd setup
	joinedBy      string // the first one with demsd join
	current, next string
}

// TestUnderSystemd follows Going live and From one server to three on machines with real systemd and OpenSSH, with
// Pebble as the authority. It needs root, and the Debian packages mmdebstrap, systemd-container, iproute2, nftables and
// openssh-client.
func TestUnderSystemd(t *testing.T) {
	const variable = "DEMS_TEST_PACKAGES"
	if os.Getenv(variable) == "" { // these steps may need the network
		debianRoot(t)
		repeatInPrivateNetwork(t, variable+"="+strings.Join(makePackages(t), ":"))
		return
	}

	dirs := filepath.SplitList(os.Getenv(variable))
	files := packages{
		setUpBy: packageIn(t, dirs[1]+"/bin"), joinedBy: packageIn(t, dirs[2]+"/bin"),
		current: packageIn(t, dirs[3]), next: packageIn(t, dirs[4]),
	}
	t.Run("life", func(t *testing.T) { testLifeOfAServer(t, files.current) })
	t.Run("obstacles", func(t *testing.T) { testObstacles(t, files.current) })
	t.Run("upgrade", func(t *testing.T) { testUpgradeOfAServer(t, dirs[0], files.current) })
	t.Run("unmounted", func(t *testing.T) { testMissingFolderAfterUpgrade(t, files) })
	t.Run("three", func(t *testing.T) { testThreeServers(t, files) })
	t.Run("joining", func(t *testing.T) { testObstaclesToJoining(t, files) })
	t.Run("clouds", func(t *testing.T) { testCloudMachines(t, files) })
	t.Run("rolling", func(t *testing.T) { testUpgradeOfThree(t, files) })
	t.Run("ca", func(t *testing.T) { testExpiringCA(t, files) })
}

// makePackages returns the sources of 0.4.0 to 0.6.0 with their packages in bin, and the folders with the current
// package and the next one.
func makePackages(t *testing.T) (dirs []string) {
	for _, level := range []int{4, 5, 6} {
		source := harness.ReleasedSource(t, release.Introducing(level))
		harness.RunTool(t, source, "make", "deb")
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

func goingLiveBlocks(t *testing.T, checkout string) []string {
	return scriptsOfPage(t, filepath.Join(checkout, goingLive))
}

// scriptsOfPage returns the scripts of a page of the manual, without the indentation of the lists that they are in.
func scriptsOfPage(t *testing.T, path string) (blocks []string) {
	page, err := os.ReadFile(path)
	harness.MustSucceed(t, err)
	text := strings.NewReplacer("tickets.example.org", domain, "vault.example.org", vaultName).Replace(string(page))
	for _, match := range regexp.MustCompile("(?s)( *)```sh[^\n]*(\n.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, strings.ReplaceAll(match[2], "\n"+match[1], "\n")[1:])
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

func startAuthority(t *testing.T, lifetime time.Duration) *pebble.Authority {
	return pebble.Start(t, pebble.Config{HTTP: "127.0.0.1:80", HTTPS: "127.0.0.1:443", Lifetime: lifetime})
}

// use makes an authority take the place of Let's Encrypt, with its terms accepted.
func (d *debian) use(authority *pebble.Authority) {
	harness.RunTool(d.t, "", "install", "--mode=644", authority.CAFile, d.root+"/etc/ssl/certs/ca-certificates.crt")
	d.environment = append(d.environment, "DEMSD_ACME_DIRECTORY="+authority.Directory, "DEMSD_ACME_ACCEPT_TERMS=true")
}

func testLifeOfAServer(t *testing.T, file string) {
	authority, blocks := startAuthority(t, time.Minute), goingLiveBlocks(t, "../..")
	d := newDebian(t, file)
	d.use(authority)

	d.run(blocks[0])
	_, link, _ := strings.Cut(d.run(blocks[1], "https://"+domain+"/#token="), "#token=")
	d.run(blocks[2])
	d.await(showsHamlet)
	d.run("curl --silent --location http://"+domain+"/v1/events", "Hamlet")
	for _, block := range blocks[3:] {
		d.run(block)
	}

	d.reboot()
	d.await(showsHamlet)
	d.run("systemctl is-active dems-backup.timer; systemctl is-active dems-renew.timer; systemctl start dems-renew")
	d.run("demsctl --user BRSM:maria event add play/BRS:fair --date 2031-07-01 --capacity 1000000")
	d.keeps(listServers, func() { orderDuringRenewals(t, authority, strings.Fields(link)[0]) })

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
	d.use(authority)
	d.run(blocks[0] + blocks[1])
	t.Log(d.run("demsd restore --in-place --from dems-*.backup", "valid again"))
	d.run("demsctl --user BRSM:maria event list", events)
	d.run("grep -oE '[A-Z0-9]{26}' ticket.txt | demsctl --user BRSD:front check-in play/BRS:hamlet", "ADMIT")
	d.expectRecoverable()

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
	d.use(startAuthority(t, time.Hour))
	d.run(blocks[0])

	// One small disk has the data and the backups.
	d.run("mount -t tmpfs -o size=600m,mode=755 disk /var/lib; mkdir /var/lib/b; mount --bind /var/lib/b /var/backups")
	onAFullDisk := func(work func()) {
		d.run("! cat /dev/zero > /var/lib/filler")
		work()
		d.run("rm /var/lib/filler")
	}

	d.keeps(listConfig, func() {
		for _, port := range []string{":80", ":443"} {
			other, err := net.Listen("tcp", "127.0.0.1"+port)
			harness.MustSucceed(t, err)
			d.fails(setUp, port+": bind: address already in use")
			other.Close()
		}
		d.fails(setUp+"--listen 127.0.0.1:443 --domain elsewhere.test", "elsewhere.test points to 127.0.0.2")
		d.fails(setUp+"--domain mistyped.test", "mistyped.test has no address")
		onAFullDisk(func() { d.fails(setUp, "too full") })
	})

	// Only the authority fails to reach the server. Then the setup is killed at each step.
	d.fails(setUp+"--listen :8443 --redirect-listen :8080 --timeout 20s", "the certificate authority cannot reach this server")
	d.run("systemctl stop dems-frontend")
	d.keeps("cat /etc/dems/{authority,pki}/* | sha256sum", func() {
		for step := 1; step <= 5; step++ {
			d.run(fmt.Sprintf(`exec 3< <(exec %s --listen :443 --redirect-listen :80)
				for _ in {1..%d}; do read -u 3; done; kill -KILL $!; cat <&3`, setUp, step))
		}
		d.run(setUp + `--site-name 'Zoë "$5" \ 100%'`)
	})
	d.run("cat /proc/$(systemctl show --value --property MainPID dems-frontend)/environ", `NAME=Zoë "$5" \ 100%`+"\x00")
	d.run("demsctl city list; demsctl settings", "Europe/London", "limit: none")
	d.run("systemctl disable --now dems-backup-log; systemctl start dems-backup") // no backup may begin unasked from here on
	d.run("systemctl stop dems-backup.timer; demsctl snapshot save empty.backup; head -c -1 empty.backup > cut.backup")
	d.run(blocks[2])

	const backUp = "systemctl start dems-backup || systemctl status dems-backup"
	d.keeps("ls -Ai /var/lib /var/backups/dems;"+lastBackup, func() {
		d.fails("demsd restore --in-place --from mistyped.backup", "no such file")
		d.fails("demsd restore --in-place --from cut.backup", "truncated")
		onAFullDisk(func() {
			d.fails("demsd restore --in-place --from empty.backup", "no space left on device\nNothing was changed")
			d.fails(backUp, "no space left")
		})

		// A node that keeps crashing is given up long before the restore's timeout, which is longer than a script's.
		d.run("chmod g-r /etc/dems/pki/n1.key")
		d.fails("demsd restore --in-place --from empty.backup", "permission denied")
		d.run("chmod g+r /etc/dems/pki/n1.key")
		d.await(showsHamlet)

		d.run("mount --bind /var/lib/dems /var/lib/dems")
		d.keeps(listServers, func() { d.fails("demsd restore --in-place --from empty.backup", "mount point") })
	})
	d.run(scriptWith(t, "restore.md", "/var/lib/dems/data"))
	d.await(showsHamlet)
	d.keeps(lastBackup, func() {
		d.fails("echo DEMSCTL_COPY=false >> /etc/dems/backup.conf;"+backUp, "the command that copies it failed")
	})
	d.await("demsctl cluster status -o json | grep backup_failing")
	d.run("sed -i /=false/d /etc/dems/backup.conf")

	d.run("echo 127.0.0.1 www." + domain + " >> /etc/hosts; systemctl stop dems-frontend")
	d.run(setUp + "--domain " + domain + ",www." + domain)
	d.await("curl --silent --fail https://www." + domain + "/v1/events")

	// The domain is gone.
	d.write("/etc/hosts", "")
	d.run(backUp)
	d.run("demsd restore --in-place --from $(ls /var/backups/dems/* | tail -1); demsctl --user BRSM:a event list", "Hamlet")
	d.fails("runuser -u dems ls /var/lib/dems/data.before-*", "Permission denied")
}

// offline replaces the commands of the former page that need the internet.
const offline = `
apt() { if [ "$1" = install ]; then command apt install --yes ./dems_*.deb; fi; }
certbot() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$domain \
		-addext subjectAltName=DNS:$domain -keyout privkey.pem -out fullchain.pem
	cat fullchain.pem >> /etc/ssl/certs/ca-certificates.crt
	RENEWED_LINEAGE=$PWD sh -c "${*: -1}"
}
`

func testUpgradeOfAServer(t *testing.T, formerSource, file string) {
	d := newDebian(t, packageIn(t, formerSource+"/bin"))
	d.run(offline + strings.Join(goingLiveBlocks(t, formerSource), ""))
	harness.RunTool(t, "", "cp", file, d.root+"/root/new.deb")

	d.keeps(listConfig+" | grep -vE '(backup|demsctl|mirror).conf|members'", func() {
		// The former programs run on under the new units, and send nothing to the watchdog.
		d.keeps(listServers, func() { d.run("apt install --yes ./new.deb; sleep 65") })
		d.run("systemctl try-restart dems-node dems-frontend")
		d.await(showsHamlet)
		d.keeps(listServers, func() { d.run("sleep 65") })

		d.reboot()
		d.await(showsHamlet)
		d.run("/etc/cron.hourly/dems; demsd restore --in-place --from $(ls -t /var/backups/dems-* | head -1)")
		d.run(setUp + "; ls /var/backups/dems/*.backup")
		d.fails(setUp+"--tls-cert fullchain.pem --tls-key privkey.pem", "cannot read /root/fullchain.pem")
		d.run(setUp + "--tls-cert /etc/dems/fullchain.pem --tls-key /etc/dems/privkey.pem")
		d.await(showsHamlet)
	})

	d.use(startAuthority(t, time.Hour))
	d.run("systemctl stop dems-frontend;" + setUp)
	d.await(showsHamlet)
	d.run("apt remove --yes dems; ls /var/lib/dems/node.json /var/backups/dems/*.backup /etc/dems/authority/tokens.key")
	d.fails("ls /etc/systemd/system/*.wants/dems-* || systemctl is-active dems-backup-log", "inactive")
}
