package health_test

import (
	"os"
	"path/filepath"
	"testing"

	"dems/node"
)

func TestMembersFileThatCannotBeWrittenIsAProblem(t *testing.T) {
	path := filepath.Join(t.TempDir(), "members", "members.json")
	// A link that leads nowhere takes the place of the directory. Unlike permissions, it stops root, too.
	if err := os.Symlink("absent/disk", filepath.Dir(path)); err != nil {
		t.Fatal(err)
	}

	simulateNodes(t, 1, func(config *node.Config) { config.MembersFile = path }, func(h *harness) {
		h.StartNode("n1")
		h.awaitStates("healthy cannot_restart")
		h.write(1)
		h.wantProblemShown("n1", "cannot_restart", "--members-file")
	})
}
