//go:build linux

package machine

import (
	"testing"

	"dems/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
