//go:build linux

package faults

import (
	"testing"

	"dems/test/internal/harness"
)

// The exit statuses of demsctl and demsd.
const (
	exitOK          = 0
	exitFailed      = 1 // a request was rejected, a check did not pass, or demsd failed
	exitUsage       = 2
	exitUnavailable = 3 // demsctl only: the cluster cannot do it now
	exitDamaged     = 3 // demsd only: the data directory cannot be used
)

func TestMain(m *testing.M) { harness.Main(m) }
