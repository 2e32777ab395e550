//go:build linux

package target

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// devProcesses are processes that look like those of a demsd dev. They are started again when they
// end.
type devProcesses struct {
	t      *testing.T
	folder string
	ended  context.Context
	group  sync.WaitGroup
}

// startProcesses starts a front end and nodes with their data in a folder.
func startProcesses(t *testing.T, nodes int) *devProcesses {
	t.Helper()
	return startProcessesIn(t, t.TempDir(), nodes)
}

func startProcessesIn(t *testing.T, folder string, nodes int) *devProcesses {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	p := &devProcesses{t: t, folder: folder, ended: ctx}
	t.Cleanup(func() {
		cancel()
		p.group.Wait()
	})
	var ids []string
	for number := range nodes {
		ids = append(ids, "n"+strconv.Itoa(number+1))
	}
	check(t, os.WriteFile(filepath.Join(folder, "dev.nodes"), []byte(strings.Join(ids, "\n")), 0o600))

	for _, id := range append(ids, "fe1") {
		if err := os.Mkdir(filepath.Join(p.folder, id), 0o700); err != nil {
			t.Fatal(err)
		}
		p.group.Go(func() { p.keep(id) })
		p.await(id+" runs", func() bool { return p.pid(id) != 0 })
	}
	return p
}

// keep runs a node again and again.
func (p *devProcesses) keep(id string) {
	for p.ended.Err() == nil {
		data := filepath.Join(p.folder, id)
		arguments := []string{"node", "--id", id, "--data-dir", data}
		if id == "fe1" {
			arguments = []string{"frontend", "--id", id, "--pid-dir", data, "--listen", "127.0.0.1:7000"}
		}
		command := exec.CommandContext(p.ended, os.Args[0], arguments...)
		command.Dir, command.Stderr = p.folder, os.Stderr
		_ = command.Run() // the test decides how it ends
	}
}

// pid returns the process ID in a node's pid file, or 0 if there is none yet.
func (p *devProcesses) pid(id string) int {
	data, err := os.ReadFile(filepath.Join(p.folder, id, "pid"))
	if err != nil {
		return 0
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil {
		p.t.Fatal(err)
	}
	return pid
}

// state returns the state of a process as the kernel calls it, for example T for stopped.
func (p *devProcesses) state(pid int) string {
	data, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil {
		return ""
	}
	after := string(data[strings.LastIndexByte(string(data), ')')+1:])
	return strings.Fields(after)[0]
}

func (p *devProcesses) await(what string, condition func() bool) {
	p.t.Helper()
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(waitTimeout); !condition(); <-ticker.C {
		if time.Now().After(deadline) {
			p.t.Fatalf("not within %v: %s", waitTimeout, what)
		}
	}
}

func (p *devProcesses) open() *Dev {
	p.t.Helper()
	d, err := OpenDev(p.folder)
	if err != nil {
		p.t.Fatal(err)
	}
	return d
}

func TestDevKillsAndStarts(t *testing.T) {
	p := startProcesses(t, 2)
	d, ctx := p.open(), timeoutContext(t)
	before, other := p.pid("n1"), p.pid("n2")
	check(t, d.Do(ctx, Kill, "n1"))
	check(t, d.Do(ctx, Start, "n1"))
	if after := p.pid("n1"); after == before || p.state(after) == "" || p.state(before) != "" {
		t.Errorf("process %d is %q, %d before is %q", after, p.state(after), before, p.state(before))
	}
	if p.pid("n2") != other {
		t.Error("another node was ended, too")
	}
}

func TestDevRestarts(t *testing.T) {
	p := startProcesses(t, 1)
	before := p.pid("n1")
	check(t, p.open().Do(timeoutContext(t), Restart, "n1"))
	if after := p.pid("n1"); after == before {
		t.Error("the same process runs")
	}
}

func TestDevPausesAndResumes(t *testing.T) {
	p := startProcesses(t, 2)
	d, ctx := p.open(), timeoutContext(t)
	check(t, d.Do(ctx, Pause, "n2"))
	p.await("n2 is stopped", func() bool { return p.state(p.pid("n2")) == "T" })
	check(t, d.Do(ctx, Resume, "n1")) // it was not paused
	check(t, d.Do(ctx, Resume, "n2"))
	p.await("n2 goes on", func() bool { return p.state(p.pid("n2")) != "T" })
}

// TestDevHeals shows that Heal resumes paused nodes and waits for killed ones.
func TestDevHeals(t *testing.T) {
	p := startProcesses(t, 3)
	d, ctx := p.open(), timeoutContext(t)
	killed, stopped := p.pid("n1"), p.pid("n3")
	check(t, d.Do(ctx, Pause, "n2"))
	check(t, d.Do(ctx, Pause, "n3"))
	check(t, d.Do(ctx, Kill, "n1"))
	check(t, d.Do(ctx, Kill, "n3")) // after which there is no process to resume
	p.await("n3 is another process", func() bool { return p.pid("n3") != stopped })
	check(t, d.Heal(ctx))
	p.await("all run", func() bool {
		for _, id := range []string{"n1", "n2", "n3"} {
			if state := p.state(p.pid(id)); state == "" || state == "T" {
				return false
			}
		}
		return p.pid("n1") != killed
	})
	check(t, d.Heal(ctx)) // nothing is left to do
}

// TestDevSignalsOnlyItsNodes shows that no action affects a process that a pid file names but that
// is not the node.
func TestDevSignalsOnlyItsNodes(t *testing.T) {
	p := startProcesses(t, 3)
	d, ctx := p.open(), timeoutContext(t)
	other := startProcesses(t, 1) // n1 of another folder
	for name, text := range map[string]string{
		"this process":     strconv.Itoa(os.Getpid()),
		"another node":     strconv.Itoa(p.pid("n2")),
		"another cluster":  strconv.Itoa(other.pid("n1")),
		"nobody":           strconv.Itoa(1 << 22),
		"all processes":    "-1",
		"the first one":    "1",
		"no number":        "n1",
		"too much":         strings.Repeat("1", 100),
		"nothing":          "",
		"one's own group":  "0",
		"more than a line": strconv.Itoa(os.Getpid()) + "\n" + strconv.Itoa(os.Getpid()),
	} {
		if err := os.WriteFile(filepath.Join(p.folder, "n1", "pid"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, action := range []Action{Kill, Pause, Restart, Resume} {
			if err := d.Do(ctx, action, "n1"); err == nil || !strings.Contains(err.Error(), "demsd dev") {
				t.Errorf("%s, %s: %v", name, action, err)
			}
		}
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if err := d.Heal(ended); err == nil || !strings.Contains(err.Error(), "start n1 in time") {
		t.Errorf("healing a node that does not run: %v", err)
	}
	for _, pid := range []int{p.pid("n2"), other.pid("n1")} {
		if state := p.state(pid); state == "" || state == "T" {
			t.Errorf("process %d is %q", pid, state)
		}
	}
	if err := d.Do(ctx, Kill, "n4"); err == nil || !strings.Contains(err.Error(), "no node") {
		t.Errorf("killing an unknown node: %v", err)
	}
}

func TestDevRestartTimesOut(t *testing.T) {
	p := startProcesses(t, 1)
	d := p.open()
	ctx, cancel := context.WithCancel(timeoutContext(t))
	check(t, d.Do(ctx, Pause, "n1")) // so that it does not end when it is asked to
	cancel()
	if err := d.Do(ctx, Restart, "n1"); err == nil || !strings.Contains(err.Error(), "did not stop or start n1") {
		t.Errorf("restart: %v", err)
	}
	check(t, syscall.Kill(p.pid("n1"), syscall.SIGKILL))
}

func TestDevServes(t *testing.T) {
	p := startProcesses(t, 2)
	d := p.open()
	for endpoint, serves := range map[string]bool{
		"http://127.0.0.1:7000": true, "http://localhost:7000/": true, "http://127.0.0.1:7001": false, "http://dems.example:7000": false, "://": false,
	} {
		if err := d.Serves([]string{"http://127.0.0.1:7000", endpoint}); (err == nil) != serves {
			t.Errorf("%s: %v", endpoint, err)
		} else if err != nil && !strings.Contains(err.Error(), "listens on http://127.0.0.1:7000") {
			t.Errorf("%s: the error does not say where it is: %v", endpoint, err)
		}
	}
	if err := os.Remove(filepath.Join(p.folder, "fe1", "pid")); err != nil {
		t.Fatal(err)
	}
	if err := d.Serves(nil); err == nil || !strings.Contains(err.Error(), "fe1 is not running") {
		t.Errorf("without a front end: %v", err)
	}
	if got := d.Description(); !strings.Contains(got, p.folder) {
		t.Error(got)
	}
}

func TestDevFolderWithoutNodes(t *testing.T) {
	if d, err := OpenDev(t.TempDir()); err == nil || !strings.Contains(err.Error(), "--data-dir") {
		t.Errorf("%v, %v", d, err)
	}
}
