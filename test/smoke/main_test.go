//go:build linux

package smoke

import (
	"testing"

	"dems/test/internal/harness"
)

// The exit statuses of demsd and demsctl.
const (
	exitOK          = 0
	exitFailed      = 1 // a request was rejected, a check did not pass, or a server could not start
	exitUsage       = 2
	exitUnavailable = 3
)

func TestMain(m *testing.M) { harness.Main(m) }
