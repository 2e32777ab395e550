package main

import (
	"slices"
	"strings"
	"testing"
)

func TestLevel1NeedsCityLogs(t *testing.T) {
	t.Chdir(t.TempDir())

	for _, command := range []string{"node --id n1 --peers n1=127.0.0.1:1", "dev"} {
		arguments := strings.Fields(command + " --listen=127.0.0.1:0 --data-dir=data --no-city-logs --level=1")
		status, _, stderr := runDemsd(t, arguments...)
		if status != statusUsage || !strings.Contains(stderr, "the city logs are replicated data") {
			t.Errorf("%q: status %d: %s", arguments, status, stderr)
		}
	}
}

func TestDevPassesNoCityLogsOn(t *testing.T) {
	d := &dev{dataDir: t.TempDir(), cityLogs: cityLogFlags{maxSize: 1 << 20, off: true}}
	if args := d.nodeProcess("n1", &layout{}).args(); !slices.Contains(args, "--no-city-logs=true") {
		t.Errorf("a node gets %q", args)
	}
}
