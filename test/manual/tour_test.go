//go:build linux

package manual

import (
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/pages"
)

// readmeAndTour is the name of the page that TestTourAfterReadme assembles.
const readmeAndTour = "README.md and docs/tour.md"

// TestTourAfterReadme runs the examples of the README and then those of the tour, as a newcomer would. The README's
// cluster must still have its port and its booking afterwards.
//
// The README's event is moved into the past first, which shows that its quick start will still work after that date.
func TestTourAfterReadme(t *testing.T) {
	t.Parallel()
	// "prints PATTERN COMMAND", from testdata/helpers.sh, checks the output of a command.
	const readmeClusterRuns = `prints TORM100501 demsctl --endpoint http://127.0.0.1:8080 --user MTLC0001 schedule`

	readme := strings.ReplaceAll(read(t, "README.md"), "TORM100549", "TORM100501") // from 10 May 2049 to 10 May 2001
	p, err := pages.Parse(readmeAndTour, readme+read(t, "docs/tour.md")+"\n<!-- test: "+readmeClusterRuns+" -->\n")
	if err != nil {
		t.Fatal(err)
	}

	s := newShell(t)
	s.ElectionTimeout = harness.DefaultElectionTimeout // both pages show what happens when a leader fails
	err = s.Follow(p)
	if err != nil {
		t.Error(err)
	}
}
