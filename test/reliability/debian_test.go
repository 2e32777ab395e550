//go:build linux

package reliability

import (
	"cmp"
	"crypto/rand"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

// debianRoot returns a folder with a minimal Debian. It is made once, in DEMS_DEBIAN_ROOT or the user's cache.
func debianRoot(t *testing.T) string {
	root := cmp.Or(os.Getenv("DEMS_DEBIAN_ROOT"), inCache(t, "bookworm-postfix"))
	bootstrapOnce(t, root, "--variant=minbase", "--dpkgopt=force-unsafe-io",
		"--include=systemd,systemd-sysv,dbus,ca-certificates,curl,cron,rsync,rclone,openssh-server,sudo,tzdata",
		// Postfix runs only where a test starts it.
		"--include=postfix,sasl2-bin,libsasl2-modules",
		`--essential-hook=echo postfix postfix/main_mailer_type select No configuration | chroot "$1" debconf-set-selections`,
		`--customize-hook=chroot "$1" systemctl mask postfix saslauthd`)
	return root
}

// inCache returns the path of name in the user's cache directory for DEMS.
func inCache(t *testing.T, name string) string {
	cache, err := os.UserCacheDir()
	harness.MustSucceed(t, err)
	return filepath.Join(cache, "dems", name)
}

// bootstrapOnce downloads Debian 12 into root, unless root exists. options are for mmdebstrap.
func bootstrapOnce(t *testing.T, root string, options ...string) {
	if _, err := os.Stat(root); err == nil {
		return
	}

	harness.MustSucceed(t, os.MkdirAll(filepath.Dir(root), 0o755))
	unfinished, err := os.MkdirTemp(filepath.Dir(root), "unfinished-")
	harness.MustSucceed(t, err)
	output, err := exec.Command("mmdebstrap", append(options, "bookworm", unfinished)...).CombinedOutput()
	if err != nil {
		t.Fatalf("mmdebstrap into %s: %v\n%s", unfinished, err, output)
	}
	harness.MustSucceed(t, os.Chmod(unfinished, 0o755))
	harness.MustSucceed(t, os.Rename(unfinished, root))
}

// repeatInPrivateNetwork runs this test again, in a process whose network has only loopback. variable, as NAME=VALUE,
// is added to its environment.
func repeatInPrivateNetwork(t *testing.T, variable string) {
	_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	child := exec.CommandContext(t.Context(), "sh", "-c", `ip link set lo up && exec "$@"`, "sh",
		os.Args[0], "-test.v", "-test.timeout=45m", "-test.run=^"+t.Name()+"$/"+subtests)
	child.Env = append(os.Environ(), variable, "NO_PROXY=*")
	child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	child.Stdout, child.Stderr = t.Output(), t.Output()
	harness.MustSucceed(t, child.Run())
}

// packageOnce lets the tests share one package.
var packageOnce sync.Once

// packageInPrivateNetwork returns the path of the current package if this process has a private network. Otherwise, it
// builds the package and runs the test again in such a process, and the caller must return.
func packageInPrivateNetwork(t *testing.T) (file string, isPrivate bool) {
	const variable = "DEMS_TEST_PACKAGE"
	if file := os.Getenv(variable); file != "" {
		return file, true
	}

	debianRoot(t)         // these steps may need the network
	harness.Demsmirror(t) // builds it, so that make can skip its build (-o build)
	packageOnce.Do(func() { harness.RunTool(t, "../..", "make", "-o", "build", "deb", "PROGRAMS="+harness.Programs) })
	repeatInPrivateNetwork(t, variable+"="+packageIn(t, harness.Programs))
	return "", false
}

// debian is a container with systemd.
type debian struct {
	terminal
	name, root string
	number     int      // the last byte of its IP address; 0 if it shares the test's network, which only one can do at a time
	groups     []string // its control groups
	nspawn     *exec.Cmd
	systemd    int // its process ID outside; 0 while it is off
}

func expectPrivateNetwork(t *testing.T) {
	addresses, err := net.InterfaceAddrs()
	harness.MustSucceed(t, err)
	for _, address := range addresses {
		if ip := address.(*net.IPNet).IP; ip.IsGlobalUnicast() {
			t.Fatalf("the network is not private: it has %s", address)
		}
	}
}

// newDebian boots a new machine, which knows names only from its hosts file. It has these files in /root.
func newDebian(t *testing.T, files ...string) *debian {
	expectPrivateNetwork(t)
	d := copyDebian(t, "dems-test", debianRoot(t))
	harness.RunTool(t, "", "cp", append(files, d.root+"/root")...)
	d.write("/etc/hosts", "127.0.0.1 localhost "+domain+"\n127.0.0.2 elsewhere.test\n")
	d.write("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
	d.write("/etc/resolv.conf", "")
	d.boot()
	return d
}

// copyDebian returns a new machine that is off, with a copy of disk.
func copyDebian(t *testing.T, name, disk string) *debian {
	d := &debian{name: name, root: filepath.Join(t.TempDir(), name)}
	d.terminal = terminal{t: t, environment: rootEnvironment(), prelude: "cd\n"}
	if !testscale.Full {
		d.environment = append(d.environment, "DEMSCTL_TIMEOUT=1m") // other stages of CI keep the machine busy
	}
	harness.RunTool(t, "", "cp", "--archive", disk, d.root)
	d.groups = newControlGroups(t)

	t.Cleanup(func() {
		if t.Failed() && d.systemd != 0 {
			log, _ := d.try("journalctl --lines 60 --unit 'dems-*'")
			t.Log(name, log)
		}
		d.cutPower()
	})
	return d
}

// newControlGroups creates a cgroup below the test's own in each hierarchy that systemd uses to track services: v2 and
// v1. Machines that shared a cgroup would stop each other's services.
func newControlGroups(t *testing.T) (groups []string) {
	own, err := os.ReadFile("/proc/self/cgroup")
	harness.MustSucceed(t, err)
	name := "dems-" + rand.Text()
	mounts := map[string][]string{"": {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"}, "name=systemd": {"/sys/fs/cgroup/systemd"}}

	for line := range strings.Lines(string(own)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
		for _, mount := range mounts[fields[1]] {
			if _, err := os.Stat(mount + "/cgroup.procs"); err != nil {
				continue
			}
			group := filepath.Join(mount, fields[2], name)
			harness.MustSucceed(t, os.Mkdir(group, 0o755))
			t.Cleanup(func() { _ = exec.Command("find", group, "-type", "d", "-delete").Run() }) // a leftover cgroup does no harm
			groups = append(groups, group)
		}
	}
	return groups
}

// copyPackage makes file the only package in /root, and in the home of each user.
func (d *debian) copyPackage(file string) {
	d.run("rm -f dems_*.deb")
	harness.RunTool(d.t, "", "cp", file, d.root+"/root")
	d.run("shopt -s nullglob; for home in /home/*; do rm -f $home/dems_*.deb; cp dems_*.deb $home; done")
}

// install installs the package file, and expects dpkg to print texts.
func (d *debian) install(file string, texts ...string) {
	d.copyPackage(file)
	d.run("dpkg --install dems_*.deb", texts...)
}

func (d *debian) write(path, text string) {
	harness.MustSucceed(d.t, os.MkdirAll(filepath.Dir(d.root+path), 0o755))
	harness.MustSucceed(d.t, os.WriteFile(d.root+path, []byte(text), 0o644))
}

func (d *debian) boot() {
	// The shell moves itself into a new child of each cgroup in $0, and then becomes systemd-nspawn.
	const inGroups = `for group in $0; do mkdir $group/$$; echo $$ > $group/$$/cgroup.procs; done; exec "$@"`
	d.nspawn = exec.Command("sh", "-ec", inGroups, strings.Join(d.groups, " "),
		"systemd-nspawn", "--quiet", "--boot", "--directory", d.root, "--register=no", "--keep-unit",
		"--link-journal=no", "--resolv-conf=off", "--console=read-only")
	if d.number != 0 {
		d.nspawn.Args = append(d.nspawn.Args, "--private-network")
	}
	d.nspawn.Env = append(os.Environ(), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1")
	d.nspawn.Stderr = d.t.Output()
	d.nspawn.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	harness.MustSucceed(d.t, d.nspawn.Start())

	harness.Eventually(d.t, time.Minute, "systemd starts", func() error {
		pid, _ := exec.Command("pgrep", "--parent", fmt.Sprint(d.nspawn.Process.Pid), "--exact", "systemd").Output()
		_, err := fmt.Sscan(string(pid), &d.systemd)
		return err
	})
	d.shell = []string{"nsenter", "--all", "--target", fmt.Sprint(d.systemd), "bash"}
	if d.number != 0 {
		d.plugIn()
	}
	d.await("systemctl is-active multi-user.target")
}

func (d *debian) reboot() {
	_, _ = d.try("systemctl reboot") // it may end the terminal first
	_ = d.nspawn.Wait()              // nspawn exits with an error status to request a reboot
	d.systemd = 0
	d.boot()
}

// cutPower kills all processes of the machine.
func (d *debian) cutPower() {
	if d.systemd != 0 {
		harness.MustSucceed(d.t, syscall.Kill(d.systemd, syscall.SIGKILL))
		_ = d.nspawn.Wait()
		d.systemd = 0
	}
}
