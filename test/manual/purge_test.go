//go:build linux

package manual

import (
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/pages"
	"dems/test/testmail"
)

// section returns the text below a heading of the page name, up to the next heading of that level.
func section(t *testing.T, name, heading string) string {
	_, rest, found := strings.Cut(read(t, name), "\n"+heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", name, heading)
	}
	text, _, _ := strings.Cut(rest, "\n## ")
	return text
}

// scriptOf returns the script of a page that consists of parts.
func scriptOf(t *testing.T, parts ...string) string {
	p, err := pages.Parse(t.Name(), strings.Join(parts, "\n"))
	harness.MustSucceed(t, err)
	return p.Script()
}

// TestPurgeOfOneServer follows purge.md on a single server that sends email. TestExamples follows it on three.
func TestPurgeOfOneServer(t *testing.T) {
	t.Parallel()
	const name = "docs/operating/purge.md"
	introduction, _, _ := strings.Cut(read(t, name), "\n## ") // its hidden step sets up the machines
	script := scriptOf(t,
		introduction,
		`<!-- test: demsd setup --smtp "$SMTP" --mail-from tickets@example.org; erase_guest first -->`,
		strings.ReplaceAll(section(t, name, "## Purge the server"), " tested-by="+t.Name(), ""),
		`<!-- test: expect_purged first; prints '"state": ?"on"' demsctl mail status -o json -->`)

	s := newShell(t)
	harness.MustSucceed(t, s.Run(setMailServer(s, testmail.Start(t, testmail.Config{}))+script))
}

// TestPurgeOfManualCluster follows the restore to which purge.md refers for a manually deployed cluster.
func TestPurgeOfManualCluster(t *testing.T) {
	t.Parallel()
	const before = `start_cluster
as_manager() { DEMS_TOKEN=$(demsd pki token --user TORM:1) demsctl "$@"; }
as_manager contact put TORC:erased --name Qzerased
as_manager contact put TORC:kept --name Qzkept
as_manager contact erase TORC:erased
curl --silent --header @header --output served http://127.0.0.1:8080/v1/snapshot/log
for file in served data/n?/raft.db; do eventually grep Qzerased $file; done
`
	const after = `
start_cluster
rm -r data/n?.*
curl --silent --header @header --output served http://127.0.0.1:8080/v1/snapshot/log
for dir in data/n?; do grep --recursive Qzkept $dir; done
diff /dev/null <(grep --recursive --files-with-matches Qzerased .)
`
	restore := section(t, "docs/operating/restore.md", "## Restore a manually deployed cluster")
	harness.MustSucceed(t, newShell(t).Run(before+scriptOf(t, strings.Replace(restore, "start_cluster; ", "", 1))+after))
}
