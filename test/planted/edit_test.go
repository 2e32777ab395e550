package planted

import (
	"strings"
	"testing"
)

// Edits plant bugs in a copy of the source, to show that other tests find them. TestBugsFit checks that the text which
// each edit replaces still exists. make lint-rest compiles the result.
func TestBugsFit(t *testing.T) {
	if _, err := Overlay(t.TempDir(), Edits); err != nil {
		t.Fatal(err)
	}
}

func TestEditMustFitOnce(t *testing.T) {
	const line = "module dems\n"
	for want, edits := range map[string][]Edit{
		"occurs 0 times": {{File: "go.mod", Old: "module other\n"}},
		"occurs 2 times": {{File: "go.mod", Old: line, New: line + line}, {File: "go.mod", Old: line}},
		"no such file":   {{File: "gone.go", Old: line}},
	} {
		if _, err := Overlay(t.TempDir(), edits); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", edits, err, want)
		}
	}
}
