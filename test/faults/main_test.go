//go:build linux

package faults

import (
	"testing"

	"dems/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
