package importer

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// A check that is new to the state machine would not come up in the random tables that compare a dry run with its run.
func TestLedgerHasTheChecksOfTheStateMachine(t *testing.T) {
	ours, theirs := seatChecksIn(t, "."), seatChecksIn(t, "../../fsm")
	if at := slices.Index(ours, theirs[0]); at < 0 || !slices.Equal(ours[at:], theirs) {
		t.Errorf("the ledger checks %v, which must end with %v", ours, theirs)
	}
}

func seatChecksIn(t *testing.T, folder string) []string {
	list := regexp.MustCompile(`(?m)^var seatChecks = \S+\{([^}]+)`)
	paths, _ := filepath.Glob(filepath.Join(folder, "*.go")) // the pattern is valid
	for _, path := range paths {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if match := list.FindSubmatch(source); match != nil {
			return regexp.MustCompile(`dems\.\w+`).FindAllString(string(match[1]), -1)
		}
	}
	t.Fatalf("%s has no seatChecks", folder)
	return nil
}
