package main

import (
	"os/exec"
	"strings"
	"testing"

	"dems/test/compare/internal/arrivals"
)

func TestEveryArrivalGetsASeat(t *testing.T) {
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("it needs Debian's package nginx-light")
	}
	var table, log strings.Builder
	err := run(t.Context(), []string{"-arrivals", "300", "-silent", "100", "-stalled", "100", "-distance", "50ms",
		"-rounds", "1", "-dir", t.TempDir()}, nil, &table, &log)
	for _, row := range []figure{unseated, interruptions} {
		if err != nil || !strings.Contains(table.String(), string(row)+" |"+strings.Repeat(" 0 (0) |", len(entranceKinds)*len(arrivals.Clients))) {
			t.Fatalf("%v\n%s\n%s", err, &table, &log)
		}
	}
}
