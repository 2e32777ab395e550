package planted

import (
	"strings"
	"testing"
)

// TestBugsFit finds the text of every edit. make lint-rest compiles the result.
func TestBugsFit(t *testing.T) {
	if _, err := Overlay(t.TempDir(), Edits); err != nil {
		t.Fatal(err)
	}
}

func TestEditMustFitOnce(t *testing.T) {
	const line = "module dems\n"
	for want, edits := range map[string][]Edit{
		"occurs 0 times": {{"go.mod", "module other\n", ""}},
		"occurs 2 times": {{"go.mod", line, line + line}, {"go.mod", line, ""}},
		"no such file":   {{"gone.go", line, ""}},
	} {
		if _, err := Overlay(t.TempDir(), edits); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", edits, err, want)
		}
	}
}
