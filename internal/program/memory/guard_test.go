package memory

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"
)

// server returns the meter of a machine with 1,000 MiB.
func server(others, own, swap int) *Meter { return Find(serverFiles(others, own, swap)) }

func serverFiles(others, own, swap int) fs.FS {
	return fstest.MapFS{
		"proc/meminfo":     {Data: fmt.Appendf(nil, "MemTotal: %d kB\nMemAvailable: %d kB\nSwapFree: %d kB\n", 1000<<10, (1000-others-own)<<10, swap<<10)},
		"proc/self/status": {Data: fmt.Appendf(nil, "Name:\tdemsd\nRssAnon:\t  %d kB\n", own<<10)},
	}
}

func workForASecond(ctx context.Context) (string, error) {
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case <-time.After(time.Second):
		return "done", nil
	}
}

func TestGuard(t *testing.T) {
	for name, test := range map[string]struct {
		meter   *Meter
		isShort bool
	}{
		"no Linux":                            {Find(fstest.MapFS{}), false},
		"room beside a node":                  {server(600, 200, 0), false},
		"the node would stop selling":         {server(600, 220, 0), true},
		"swap, which the node does not count": {server(600, 350, 1000), true},
		"a large state after the stop":        {server(100, 850, 0), false},
		"too large for the machine":           {server(100, 880, 0), true},
		"a small state on a full machine":     {server(900, 20, 0), false},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, err := guard(t.Context(), test.meter, workForASecond)
			isShort := errors.Is(err, ErrShort) && strings.Contains(err.Error(), "systemctl stop")
			if isShort != test.isShort || (got == "done") == test.isShort {
				t.Errorf("%s: %q, %v", name, got, err)
			}
		})
	}
}

func TestGarbageIsCollectedBeforeGuardGivesUp(t *testing.T) {
	if limit := server(600, 10, 0).heapLimit() >> 20; limit != (400-192)/8*7 {
		t.Errorf("the limit is %d MiB", limit)
	}
	if limit := server(900, 5, 0).heapLimit() >> 20; limit != 100/3 {
		t.Errorf("on a full machine, the limit is %d MiB", limit)
	}

	for others := 0; others < 990; others += 10 {
		limit := int(server(others, 5, 0).heapLimit() >> 20)
		if err := server(others, limit, 0).checkRoom(); err != nil {
			t.Errorf("beside %d MiB, the collector allows %d MiB: %v", others, limit, err)
		}
	}
}

func TestLimitLastsUntilAbandonedWorkEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		original := debug.SetMemoryLimit(-1)
		finish := make(chan struct{})
		_, err := guard(t.Context(), server(600, 220, 0), func(context.Context) (int, error) {
			<-finish
			return 0, nil
		})
		if _, later := guard(t.Context(), server(100, 10, 0), workForASecond); !errors.Is(err, ErrShort) || later != nil {
			t.Fatalf("got %v and %v, want only the first work to be abandoned", err, later)
		}
		if debug.SetMemoryLimit(-1) == original {
			t.Error("the limit was lifted while abandoned work runs")
		}

		close(finish)
		synctest.Wait()
		if got := debug.SetMemoryLimit(-1); got != original {
			t.Errorf("after the work, the limit is %d, want %d", got, original)
		}
	})
}

// slowFiles takes a minute to open a file.
type slowFiles struct{ files fs.FS }

func (s slowFiles) Open(name string) (fs.File, error) {
	time.Sleep(time.Minute)
	return s.files.Open(name)
}

func TestWorkReleasesItsMemory(t *testing.T) {
	forcedCollections := func() uint32 {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return stats.NumForcedGC
	}

	for name, test := range map[string]struct {
		files fs.FS
		want  error
	}{
		"finished":                           {serverFiles(600, 200, 0), nil},
		"abandoned":                          {serverFiles(600, 220, 0), ErrShort},
		"finished while Guard finds no room": {slowFiles{serverFiles(600, 220, 0)}, ErrShort},
	} {
		synctest.Test(t, func(t *testing.T) {
			before := forcedCollections()
			_, err := guard(t.Context(), Find(test.files), workForASecond)
			synctest.Wait()

			if after := forcedCollections(); !errors.Is(err, test.want) || after == before {
				t.Errorf("%s: %d collections after %v", name, after-before, err)
			}
		})
	}
}
