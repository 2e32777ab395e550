//go:build linux

package test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/release"
)

// statusTwin is the exit status of a node whose original answers.
const statusTwin = 6

// copyOf copies the folders of a cluster, and gives the copies addresses of their own. It starts nothing.
func copyOf(c *processCluster) *processCluster {
	c.t.Helper()
	copied := &processCluster{
		members:  newCluster(c.t, filepath.Join(c.t.TempDir(), "copy"), len(c.nodes)),
		children: map[string]*child{}, addresses: map[string]string{},
	}

	var resumes []func()
	for _, name := range c.nodes { // as a snapshot of the disks would
		resumes = append(resumes, c.suspend(name))
		copied.addresses[name] = freeAddress(c.t)
	}
	runTool(c.t, "", "cp", "-a", c.dataDir, copied.dataDir)
	for _, resume := range resumes {
		resume()
	}

	for _, name := range c.processes() {
		mustSucceed(c.t, os.Remove(filepath.Join(copied.dataDir, name, "log")))
	}
	copied.url = "http://" + freeAddress(c.t)
	c.t.Cleanup(copied.close)
	return copied
}

// TestRehearsalBesideProduction starts copies of all folders, and a front end for them. One original is
// down at first. The originals run a release, which knows nothing of copies.
func TestRehearsalBesideProduction(t *testing.T) { eachRelease(t, rehearseBeside) }

func rehearseBeside(t *testing.T, r release.Release) {
	c := &processCluster{members: newCluster(t, t.TempDir(), 3), programs: map[string]string{}}
	for _, name := range c.processes() {
		c.programs[name] = filepath.Join(releasedPrograms(t, r), "demsd")
	}
	c.startAll()
	for _, name := range c.nodes { // at level 1, that is how a folder learns its address
		c.waitSaid(name, "msg=registered")
	}
	c.waitEqual(readyDeadline)

	copied := copyOf(c)
	copied.start("fe1")

	expectRefusal(t, copied.runToEnd("n1"), statusTwin, c.addresses["n1"], "demsd recover", "demsd restore")
	mustSucceed(t, c.child("n2").end(syscall.SIGTERM))
	copied.start("n2")
	copied.waitSaid("n2", "may be a copy")
	expectRefusal(t, copied.runToEnd("n3"), statusTwin, c.addresses["n3"])

	c.start("n2")
	select {
	case <-copied.child("n2").ended:
	case <-time.After(readyDeadline):
		t.Fatal("the copy of n2 still runs")
	}
	if state := copied.child("n2").command.ProcessState; state.ExitCode() != statusTwin {
		t.Errorf("the copy of n2 ended with %v", state)
	}

	c.waitHealthy(readyDeadline)
	log := tail(filepath.Join(copied.dataDir, "fe1", "log"))
	for name, address := range c.addresses {
		if strings.Contains(log, "node="+address) {
			t.Errorf("the front end of the copies has found the original %s:\n%s", name, log)
		}
	}
}

// TestDevRefusesACopyAtLevel1 has no topology to show the addresses: dev starts the nodes, and they end.
func TestDevRefusesACopyAtLevel1(t *testing.T) {
	t.Parallel()
	c := startDevOf(t, 1, t.TempDir(), "DEMSD_LEVEL=1")
	copied := filepath.Join(t.TempDir(), "copy")
	c.signal("n1", syscall.SIGSTOP)
	runTool(t, "", "cp", "-a", c.dataDir, copied)
	c.signal("n1", syscall.SIGCONT)

	got := runProgram(t, demsd(), "dev", "--nodes", "1", "--data-dir", copied, "--listen", "127.0.0.1:0")
	expectRefusal(t, got, 1, "n1 is not started again", "demsd recover", "demsd restore")
}
