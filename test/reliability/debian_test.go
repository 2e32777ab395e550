//go:build linux

package reliability

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// debianRoot returns a folder with a minimal Debian. It is made once, in DEMS_DEBIAN_ROOT or the user's cache.
func debianRoot(t *testing.T) string {
	cache, err := os.UserCacheDir()
	harness.MustSucceed(t, err)
	root := cmp.Or(os.Getenv("DEMS_DEBIAN_ROOT"), filepath.Join(cache, "dems", "bookworm"))
	if _, err := os.Stat(root); err == nil {
		return root
	}

	harness.MustSucceed(t, os.MkdirAll(filepath.Dir(root), 0o755))
	unfinished, err := os.MkdirTemp(filepath.Dir(root), "unfinished-")
	harness.MustSucceed(t, err)
	output, err := exec.Command("debootstrap", "--variant=minbase",
		"--include=systemd,systemd-sysv,dbus,ca-certificates,curl,cron,rsync", "bookworm", unfinished).CombinedOutput()
	if err != nil {
		t.Fatalf("debootstrap into %s: %v\n%s", unfinished, err, output)
	}
	harness.MustSucceed(t, os.Chmod(unfinished, 0o755))
	harness.MustSucceed(t, os.Rename(unfinished, root))
	return root
}

// repeatInPrivateNetwork runs this test again, in a process whose network has only loopback.
func repeatInPrivateNetwork(t *testing.T, variable string) {
	_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	child := exec.CommandContext(t.Context(), "sh", "-c", `ip link set lo up && exec "$@"`, "sh",
		os.Args[0], "-test.v", "-test.timeout=20m", "-test.run=^"+t.Name()+"$/"+subtests)
	child.Env = append(os.Environ(), variable)
	child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	child.Stdout, child.Stderr = t.Output(), t.Output()
	harness.MustSucceed(t, child.Run())
}

// debian is a container with systemd. It shares the test's private network, so only one runs at a time.
type debian struct {
	t           *testing.T
	root        string
	environment []string // of its terminals
	nspawn      *exec.Cmd
	systemd     int // its process ID outside; 0 while it is off
}

// newDebian boots a new machine, which knows names only from its hosts file. It has these files in /root.
func newDebian(t *testing.T, files ...string) *debian {
	addresses, err := net.InterfaceAddrs()
	harness.MustSucceed(t, err)
	for _, address := range addresses {
		if !address.(*net.IPNet).IP.IsLoopback() {
			t.Fatalf("the network is not private: it has %s", address)
		}
	}

	d := &debian{t: t, root: filepath.Join(t.TempDir(), "dems-test")}
	d.environment = []string{"PATH=/usr/sbin:/usr/bin", "HOME=/root", "USER=root"}
	harness.RunTool(t, "", "cp", "--archive", debianRoot(t), d.root)
	harness.RunTool(t, "", "cp", append(files, d.root+"/root")...)
	d.write("/etc/hosts", "127.0.0.1 localhost "+domain+"\n127.0.0.2 elsewhere.test\n")
	d.write("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
	d.write("/etc/resolv.conf", "")

	t.Cleanup(func() {
		if t.Failed() && d.systemd != 0 {
			log, _ := d.try("journalctl --lines 60 --unit 'dems-*'")
			t.Log(log)
		}
		d.cutPower()
	})
	d.boot()
	return d
}

func (d *debian) write(path, text string) {
	harness.MustSucceed(d.t, os.MkdirAll(filepath.Dir(d.root+path), 0o755))
	harness.MustSucceed(d.t, os.WriteFile(d.root+path, []byte(text), 0o644))
}

func (d *debian) boot() {
	d.nspawn = exec.Command("systemd-nspawn", "--quiet", "--boot", "--directory", d.root, "--register=no", "--keep-unit",
		"--link-journal=no", "--resolv-conf=off", "--console=read-only")
	d.nspawn.Stderr = d.t.Output()
	d.nspawn.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	harness.MustSucceed(d.t, d.nspawn.Start())

	harness.Eventually(d.t, time.Minute, "systemd starts", func() error {
		pid, _ := exec.Command("pgrep", "--parent", fmt.Sprint(d.nspawn.Process.Pid), "--exact", "systemd").Output()
		_, err := fmt.Sscan(string(pid), &d.systemd)
		return err
	})
	d.await("systemctl is-active multi-user.target")
}

func (d *debian) reboot() {
	_, _ = d.try("systemctl reboot") // it may end the terminal first
	_ = d.nspawn.Wait()              // its status asks for the next boot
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

// try runs a script in a new terminal of root, up to its first failure.
func (d *debian) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "nsenter", "--all", "--target", fmt.Sprint(d.systemd),
		"bash", "-e", "-o", "pipefail", "-c", "cd\n"+script)
	shell.Env, shell.WaitDelay = d.environment, time.Second

	output, err := shell.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s\n%w\n%s", script, errors.Join(err, ctx.Err()), output)
	}
	return string(output), err
}

// run expects a script to succeed, and to print some texts.
func (d *debian) run(script string, texts ...string) string {
	d.t.Helper()
	output, err := d.try(script)
	harness.MustSucceed(d.t, err)
	for _, text := range texts {
		if !strings.Contains(output, text) {
			d.t.Fatalf("%s\nprints no %q:\n%s", script, text, output)
		}
	}
	return output
}

// fails expects a script to fail, and to name the cause.
func (d *debian) fails(script, cause string) {
	d.t.Helper()
	output, err := d.try(script)
	if err == nil || !strings.Contains(output, cause) {
		d.t.Fatalf("%s\nshould fail with %q:\n%s", script, cause, output)
	}
	d.t.Log(output)
}

// await repeats a script until it succeeds.
func (d *debian) await(script string) {
	d.t.Helper()
	d.run("until " + script + "; do sleep 0.5; ((SECONDS < 120)); done")
}

// keeps expects a script to print the same before and after some work.
func (d *debian) keeps(script string, work func()) {
	d.t.Helper()
	before := d.run(script)
	work()
	if after := d.run(script); after != before {
		d.t.Fatalf("%s\nprinted:\n%s\nand now:\n%s", script, before, after)
	}
}
