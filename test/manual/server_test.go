//go:build linux

package manual

import (
	"strings"
	"testing"

	"dems/test/internal/pages"
	"dems/test/testmail"
)

// TestMistakesOnOneServer follows the page going-live.md, and then makes an organiser's typical mistakes. The script
// checks how DEMS responds to each.
func TestMistakesOnOneServer(t *testing.T) {
	t.Parallel()
	script := readPage(t, "docs/box-office/going-live.md").Script() + read(t, "test/manual/testdata/slips.sh")
	if err := newShell(t).Run(script); err != nil {
		t.Error(err)
	}
}

// TestGoingLiveEndsWithWorkingMail follows going-live.md with email turned on, which its practice restore pauses.
func TestGoingLiveEndsWithWorkingMail(t *testing.T) {
	t.Parallel()
	const heading = "\n## Restore a backup\n"
	const turnOn = `<!-- test: demsd setup --smtp "$SMTP" --mail-from tickets@example.org; eventually sends_mail -->`
	const sendsMail = `sends_mail() { prints '"state": ?"on"' demsctl mail status -o json; }` + "\n"

	before, after, found := strings.Cut(read(t, "docs/box-office/going-live.md"), heading)
	if !found {
		t.Fatalf("the page has no heading %q", heading)
	}
	s := newShell(t)
	script := setMailServer(s, testmail.Start(t, testmail.Config{})) + sendsMail + scriptOf(t, before, turnOn, heading, after)
	if err := s.Run(script + "\nsends_mail"); err != nil {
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

// TestSettingsForAccounts checks which servers get --no-paid-holds, --sign-in-budget and --languages from demsd setup and
// demsd join.
func TestSettingsForAccounts(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	server := testmail.Start(t, testmail.Config{})
	if err := s.Run(setUpMachines(t) + setMailServer(s, server) + read(t, "test/manual/testdata/accounts.sh")); err != nil {
		t.Error(err)
	}
}

// setMailServer returns a command for s that sets $SMTP to the URL of server.
func setMailServer(s *pages.Shell, server *testmail.Server) string {
	port := server.URL[strings.LastIndexByte(server.URL, ':')+1:]
	s.KeepPort(port)
	return "SMTP=" + server.URL + "\n"
}

// runOnServers runs the file script on the machines of servers.md.
func runOnServers(t *testing.T, script string) {
	t.Parallel()
	if err := newShell(t).Run(setUpMachines(t) + read(t, script)); err != nil {
		t.Error(err)
	}
}

// setUpMachines returns the first command of servers.md, a hidden step that simulates machines; see testdata/servers.sh.
func setUpMachines(t *testing.T) string {
	command, _, _ := strings.Cut(strings.TrimSpace(readPage(t, "docs/operating/servers.md").Script()), "\n")
	return command + "\n"
}
