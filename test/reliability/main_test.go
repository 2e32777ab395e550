//go:build linux

package reliability

import (
	"testing"

	"dems/test/internal/harness"
)

func TestMain(m *testing.M) { harness.MainWith(m, harness.DefaultElectionTimeout) }
