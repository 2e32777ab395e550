//go:build linux

package manual

import (
	"strings"
	"testing"
)

// TestSlipsOnOneServer makes an organiser's mistakes after Going live.
func TestSlipsOnOneServer(t *testing.T) {
	t.Parallel()
	script := readPage(t, "docs/box-office/going-live.md").script() + read(t, "test/manual/testdata/slips.sh")
	if err := newShell(t).run(script); err != nil {
		t.Error(err)
	}
}

// TestSlipsOfJoining makes an operator's mistakes on the way to three servers.
func TestSlipsOfJoining(t *testing.T) {
	runOnServers(t, "test/manual/testdata/joins.sh")
}

// TestCloudMachines clones servers, puts them back to snapshots, and brings lost ones back.
func TestCloudMachines(t *testing.T) {
	runOnServers(t, "test/manual/testdata/clouds.sh")
}

// runOnServers runs the file script on the machines of servers.md.
func runOnServers(t *testing.T, script string) {
	t.Parallel()
	machines, _, _ := strings.Cut(strings.TrimSpace(readPage(t, "docs/operating/servers.md").script()), "\n")
	if err := newShell(t).run(machines + "\n" + read(t, script)); err != nil {
		t.Error(err)
	}
}
