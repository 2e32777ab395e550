//go:build linux

package browser

import (
	"testing"

	"dems/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
