//go:build !planted

package planted_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"dems/internal/planted"
)

func TestOrdinaryBuildHasNoBug(t *testing.T) {
	for _, bug := range planted.All() {
		if planted.Has(bug) {
			t.Error(bug)
		}
	}
}

// TestProgramContainsNoBug builds demsd as it ships and shows that it contains neither the names of
// the bugs nor code of the package.
func TestProgramContainsNoBug(t *testing.T) {
	program := filepath.Join(t.TempDir(), "demsd")
	if output, err := exec.Command("go", "build", "-o", program, "dems/cmd/demsd").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	data, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(data, []byte("no_majority")) {
		t.Fatal("a text that every program contains is not found, so the test would find no bug either")
	}
	for _, bug := range planted.All() {
		if bytes.Contains(data, []byte(bug)) {
			t.Errorf("the program knows of %s", bug)
		}
	}
	if bytes.Contains(data, []byte("internal/planted.")) {
		t.Error("the program has code of the package")
	}
}
