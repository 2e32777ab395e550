//go:build linux

package machine

import (
	"testing"

	"dems/test/internal/harness"
)

// exitFailed is the exit status of demsd when it fails, and of demsctl when a request is rejected.
const exitFailed = 1

func TestMain(m *testing.M) { harness.Main(m) }
