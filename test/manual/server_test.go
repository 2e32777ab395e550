//go:build linux

package manual

import (
	"strings"
	"testing"
)

// TestMistakesOnOneServer follows the page going-live.md, and then makes an organiser's typical mistakes. The script
// checks how DEMS responds to each.
func TestMistakesOnOneServer(t *testing.T) {
	t.Parallel()
	script := readPage(t, "docs/box-office/going-live.md").script() + read(t, "test/manual/testdata/slips.sh")
	if err := newShell(t).run(script); err != nil {
		t.Error(err)
	}
}

// TestMistakesWhileJoining makes an operator's typical mistakes while growing a cluster from one server to three.
func TestMistakesWhileJoining(t *testing.T) {
	runOnServers(t, "test/manual/testdata/joins.sh")
}

// TestCloudMachines clones servers, rolls them back to disk snapshots, and brings lost ones back.
func TestCloudMachines(t *testing.T) {
	runOnServers(t, "test/manual/testdata/clouds.sh")
}

// runOnServers runs the file script on the machines of servers.md.
func runOnServers(t *testing.T, script string) {
	t.Parallel()
	// The page's first command is a hidden step that sets up simulated machines; see testdata/servers.sh.
	setUpMachines, _, _ := strings.Cut(strings.TrimSpace(readPage(t, "docs/operating/servers.md").script()), "\n")
	if err := newShell(t).run(setUpMachines + "\n" + read(t, script)); err != nil {
		t.Error(err)
	}
}
