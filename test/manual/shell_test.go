//go:build linux

package manual

import (
	"log"
	"os"
	"sync"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/pages"
)

// programs is the folder that buildPrograms fills.
var programs string

func TestMain(m *testing.M) {
	var err error
	programs, err = os.MkdirTemp("", "dems-manual-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(programs)

	m.Run()
}

var buildPrograms = sync.OnceValue(func() error {
	return harness.Build(programs, "dems/cmd/demsd", "dems/cmd/demsctl", "dems/cmd/demsmirror")
})

func needPrograms(t *testing.T) {
	t.Helper()
	harness.MustSucceed(t, buildPrograms())
}

func newShell(t *testing.T) *pages.Shell {
	needPrograms(t)
	return pages.NewShell(t, root, programs)
}
