package main

import (
	"slices"
	"testing"
)

func TestDevPassesNoCityLogsOn(t *testing.T) {
	d := &dev{dataDir: t.TempDir(), cityLogs: cityLogFlags{maxSize: 1 << 20, off: true}}
	if args := d.nodeProcess("n1", &layout{}).args(); !slices.Contains(args, "--no-city-logs=true") {
		t.Errorf("a node gets %q", args)
	}
}
