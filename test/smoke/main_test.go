//go:build linux

package smoke

import (
	"testing"

	"dems/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
