package dems

import "testing"

// ChangeDescription changes the description of an operation until the test ends. The test must not
// be parallel.
func ChangeDescription(t *testing.T, op Op, change func(*Description)) {
	before := descriptions[op]
	t.Cleanup(func() { descriptions[op] = before })

	change(&descriptions[op])
}
