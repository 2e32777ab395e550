package mirror

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"

	"dems"
)

// TestEveryChangeHasARule fails when DEMS gets an operation or a timed change whose effect on the copy nobody has decided.
func TestEveryChangeHasARule(t *testing.T) {
	var names []string
	for _, op := range dems.Ops() {
		if op.Mutates() {
			names = append(names, op.String())
		}
	}

	// The timed changes are constants, which only the source lists.
	source, err := os.ReadFile("../../../../change.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile(`\bTimed += "(\w+)"`).FindAllSubmatch(source, -1) {
		names = append(names, string(match[1]))
	}

	slices.Sort(names)
	if withRule := slices.Sorted(maps.Keys(rules)); !slices.Equal(withRule, names) {
		t.Errorf("there are rules for\n%v, and the changes are\n%v", withRule, names)
	}
}
