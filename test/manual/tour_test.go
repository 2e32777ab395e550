//go:build linux

package manual

import "testing"

// TestTourAfterReadme reads on as a newcomer does. The README's cluster keeps its port and its bookings.
func TestTourAfterReadme(t *testing.T) {
	t.Parallel()
	const readmeClusterRuns = `prints TORM100519 demsctl --endpoint http://127.0.0.1:8080 --user MTLC0001 schedule`

	p, err := parsePage("README.md and docs/tour.md",
		read(t, "README.md")+read(t, "docs/tour.md")+"\n<!-- test: "+readmeClusterRuns+" -->\n")
	if err != nil {
		t.Fatal(err)
	}

	err = runExamples(t, p)
	if err != nil {
		t.Error(err)
	}
}
