package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStoredRow(t *testing.T) {
	f := storedFigures{
		size: 1_000_000, fill: benched{Rate: 81_234}, load: benched{Rate: 8_765},
		node: footprint{resident: 250 << 20, peak: 1300 << 20, history: 9 << 20, folder: 400 << 20},
	}
	f.load.Latency.P50, f.load.Latency.P99, f.single.Latency.P50 = 7.12, 15.6, 2.04

	var row strings.Builder
	// The columns are the size, the rate and latencies under load, the latency of a single client, the rate of filling,
	// and the node's memory and disk space. Rates and latencies are rounded.
	want := "| 1,000,000 | 8,770 | 7.1 ms | 16 ms | 2.0 ms | 81,200/s | 250 MiB | 1,300 MiB | 9 MiB | 400 MiB |\n"
	if err := f.write(&row); err != nil || row.String() != want {
		t.Errorf("%v:\n got %swant %s", err, &row, want)
	}
}

func TestStatusBytes(t *testing.T) {
	// This is the format of /proc/PID/status.
	const status = "Name:\tdemsd\nVmHWM:\t    2048 kB\nVmRSS:\t    1024 kB\n"

	if got, err := statusBytes(status, "VmRSS"); err != nil || got != 1<<20 {
		t.Errorf("got %d, %v", got, err)
	}
	if got, err := statusBytes(status, "VmSwap"); err == nil {
		t.Errorf("a missing size is %d", got)
	}
}

func TestFolderBytes(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "below"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"a", "below/b"} {
		if err := os.WriteFile(filepath.Join(dir, name), make([]byte, 100), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	if got, err := folderBytes(dir); err != nil || got != 200 {
		t.Errorf("got %d, %v", got, err)
	}
}
