//go:build linux

package manual

import (
	"path"
	"slices"
	"testing"
)

func TestIndexListsEveryDecision(t *testing.T) {
	const index = "docs/internals/decisions/README.md"

	listed := links(readPage(t, index))
	decisions := 0
	for _, name := range pagePaths(t) {
		if path.Dir(name) != path.Dir(index) || name == index {
			continue
		}

		decisions++
		if !slices.Contains(listed, name) {
			t.Errorf("%s has no link to %s", index, path.Base(name))
		}
	}
	if decisions == 0 {
		t.Errorf("there are no decisions beside %s", index)
	}
}
