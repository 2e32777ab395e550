//go:build planted

package planted

import (
	"fmt"
	"os"
	"slices"
)

// bug is the name of the bug that this process has, "" for none.
var bug = os.Getenv("DEMS_BUG")

func init() {
	all := All()
	switch {
	case bug == "":
	case slices.Contains(all, Bug(bug)):
		fmt.Fprintf(os.Stderr, "This program has a bug on purpose: %s. Never use it where data matters.\n", bug)
	default:
		panic(fmt.Sprintf("DEMS_BUG is %q; there are %v", bug, all))
	}
}

// Has reports whether this process has a bug.
func Has(which Bug) bool { return bug == string(which) }

// Plant gives this process a bug, in place of any other, for a test. remove restores the previous
// one. No other goroutine may call Has meanwhile.
func Plant(which Bug) (remove func()) {
	before := bug
	bug = string(which)
	return func() { bug = before }
}
