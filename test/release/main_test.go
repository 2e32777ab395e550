//go:build linux

package release

import (
	"testing"

	"dems/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
