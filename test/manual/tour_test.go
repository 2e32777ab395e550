//go:build linux

package manual

import (
	"strings"
	"testing"
)

// TestTourAfterReadme reads on as a newcomer does. The README's cluster keeps its port and its bookings.
//
// The README's events are moved into the past first, which shows that its quick start will still work after their dates.
func TestTourAfterReadme(t *testing.T) {
	t.Parallel()
	const readmeClusterRuns = `prints TORM100501 demsctl --endpoint http://127.0.0.1:8080 --user MTLC0001 schedule`
	const moveFestival = `cp -RL examples past; rm examples; mv past examples; sed -i -E 's/,20[0-9]{2}-/,2001-/' examples/festival.csv`

	readme := strings.ReplaceAll(read(t, "README.md"), "TORM100549", "TORM100501")
	before, after, found := strings.Cut(readme, "### Book a seat")
	if !found || !strings.Contains(after, "festival.csv --add-types --yes") {
		t.Fatal("the quick start must pass --yes, or the import of a past festival would ask on a terminal")
	}
	readme = before + "<!-- test: " + moveFestival + " -->\n" + after

	p, err := parsePage("README.md and docs/tour.md", readme+read(t, "docs/tour.md")+"\n<!-- test: "+readmeClusterRuns+" -->\n")
	if err != nil {
		t.Fatal(err)
	}

	err = runExamples(t, p)
	if err != nil {
		t.Error(err)
	}
}
