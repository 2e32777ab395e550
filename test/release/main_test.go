//go:build linux

package release

import (
	"testing"

	"dems/test/internal/harness"
)

// The exit statuses of demsctl. demsd also exits with exitFailed.
const (
	exitOK     = iota
	exitFailed // for example, a request was rejected
	exitUsage
	exitUnavailable
)

func TestMain(m *testing.M) { harness.Main(m) }
