//go:build linux

package release

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/pages"
)

// exemptPages are the last release's pages whose examples cannot work with this version, each with the reason.
var exemptPages = map[string]string{
	"docs/operating/upgrade.md": "its only example raises a running cluster from level 1, and no cluster serves below the floor",
}

// upgradeSteps make the changes that the changelog asks of a program, in the last release's pages that are affected.
var upgradeSteps = map[string]*strings.Replacer{
	// demsd dev requires tokens for restored data.
	"docs/operating/disaster-recovery.md": strings.NewReplacer(
		"demsctl --endpoint 127.0.0.1:8081", "DEMS_KEY=before/pki/tokens.key demsctl --endpoint 127.0.0.1:8081"),
	// New events with titles get custom IDs by default.
	"docs/coding/spreadsheets.md": strings.NewReplacer("import spring.csv", "import spring.csv --ids auto"),
}

// TestPromisedExamples runs the examples of the last release's pages with the binaries and the Go module of this version,
// and expects the output that they show.
func TestPromisedExamples(t *testing.T) {
	t.Parallel()
	harness.Demsmirror(t) // builds it beside the other binaries
	source := sourceOnThisVersion(t)
	// This comes first, because it compiles the client in that module, which may take longer than a page is allowed to run.
	t.Run("examples/checkout", func(t *testing.T) { expectShopSells(t, source) })
	followPages(t, source, harness.Programs, "")

	t.Run("the shell has this version", func(t *testing.T) {
		const script = `test "$(demsd version)" != "$("$RELEASED" version)"
			prints ' => ' go list -C "$CHECKOUT" -deps -f '{{.Module}}' ./examples/checkout`
		harness.MustSucceed(t, pages.NewShell(t, source, harness.Programs).Run("RELEASED="+lastReleased(t, "demsd")+"\n"+script))
	})
	t.Run("other output is found", func(t *testing.T) {
		const name = "docs/coding/go-client.md"
		p, err := pages.Parse(name, strings.Replace(readReleased(t, name), "\nbooked TORM", "\nsold TORM", 1))
		harness.MustSucceed(t, err)
		if err := pages.NewShell(t, source, harness.Programs).Follow(p); err == nil || !strings.Contains(err.Error(), `no line "sold`) {
			t.Errorf("got %v, want an error about the missing line", err)
		}
	})
}

// TestPromisedExamplesWithReleasedClients is for users who have upgraded only their servers. It runs the pages for
// programmers with the last release's demsctl, demsmirror and Go client, and the demsd of this version.
func TestPromisedExamplesWithReleasedClients(t *testing.T) {
	t.Parallel()
	programs := t.TempDir()
	for _, program := range []string{harness.Demsd(), lastReleased(t, "demsctl"), lastReleased(t, "demsmirror")} {
		harness.MustSucceed(t, os.Symlink(program, filepath.Join(programs, filepath.Base(program))))
	}
	source := harness.SharedSource(t, harness.LastRelease)
	followPages(t, source, programs, "docs/coding/")

	t.Run("examples/checkout", func(t *testing.T) { expectShopSells(t, source) })
}

// followPages starts a parallel subtest for each of the last release's pages that has examples and whose path begins
// with prefix. source and programs are as for pages.NewShell.
func followPages(t *testing.T, source, programs, prefix string) {
	followed := 0
	for _, name := range userPages(t) {
		text := readReleased(t, name)
		if step := upgradeSteps[name]; step != nil {
			text = step.Replace(text)
		}
		p, err := pages.Parse(name, text)
		harness.MustSucceed(t, err)
		if !strings.HasPrefix(name, prefix) || exemptPages[name] != "" || !slices.ContainsFunc(p.Blocks, pages.Block.Runs) {
			continue
		}

		followed++
		t.Run(strings.TrimPrefix(name, "docs/"), func(t *testing.T) {
			t.Parallel()
			harness.MustSucceed(t, pages.NewShell(t, source, programs).Follow(p))
		})
	}
	if followed == 0 {
		t.Errorf("no page that begins with %q has examples", prefix)
	}
}

// sourceOnThisVersion returns a copy of the last release's source that is a user's module. It imports dems from this
// checkout, as docs/coding/installing.md describes. It also has this version's packaging, which an upgrade installs.
func sourceOnThisVersion(t *testing.T) string {
	source := harness.ReleasedSource(t, harness.LastRelease)
	current, err := filepath.Abs(checkout)
	harness.MustSucceed(t, err)

	harness.RunTool(t, current, "cp", "go.mod", "go.sum", source)
	harness.RunTool(t, source, "go", "mod", "edit", "-module", "example.org/tickets", "-require", "dems@v0.0.0", "-replace", "dems="+current)
	harness.MustSucceed(t, os.RemoveAll(filepath.Join(source, "packaging")))
	harness.MustSucceed(t, os.Symlink(filepath.Join(current, "packaging"), filepath.Join(source, "packaging")))
	return source
}

// expectShopSells compiles examples/checkout in the directory source, and has it sell out an event of examples/programme.csv.
func expectShopSells(t *testing.T, source string) {
	shop := filepath.Join(t.TempDir(), "checkout")
	harness.BuildCached(t, source, shop, "./examples/checkout")
	c := harness.StartDevOf(t, 1, t.TempDir())
	c.Demsctl("--user", "TORM0001", "import", filepath.Join(source, "examples/programme.csv"), "--ids", "auto") // the upgrade step

	for _, sale := range []struct {
		arguments string
		status    int
		output    string
	}{
		{"-order 1 -customer TORC0001", exitOK, "ticket sent"},
		{"-order 2 -customer TORC0002 -decline", exitFailed, "the card was declined"},
		{"-order 3 -customer TORC0003", exitOK, "ticket sent"}, // gets the second of two seats, which order 2 has released
		{"-order 4 -customer TORC0004", exitFailed, "no seat: event_full"},
	} {
		got := harness.RunProgram(t, shop, strings.Fields("-endpoint "+c.URL+" -event seminar/TORE040331 "+sale.arguments)...)
		if got.Status != sale.status || !strings.Contains(got.Stdout+got.Stderr, sale.output) {
			t.Fatalf("%s: %v\nwant status %d and %q", sale.arguments, got, sale.status, sale.output)
		}
	}
}
