package testcluster

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/internal/contact"
	"dems/node"
)

// BenchmarkSweep books and cancels a seat on a single server, while its node removes an erased contact from its files. Any
// failed request fails it, and so does a write that takes longer than a second. The flag -tickets sets the size of the state.
// Use -benchtime 1x, and a TMPDIR on a real disk.
func BenchmarkSweep(b *testing.B) {
	var ahead atomic.Int64
	swept := make(chan struct{}, 1)
	c := Start(b, Config{Nodes: 1, Change: func(config *node.Config) {
		standard := node.DefaultConfig()
		config.HeartbeatTimeout, config.LeaderLease = standard.HeartbeatTimeout, standard.LeaderLease
		config.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		config.Failpoint = func(step string) {
			if step == "rewrite-synced" {
				swept <- struct{}{}
			}
		}
	}})
	buyer := newConnection(b, c.FrontEnd().Listener.Addr().String())
	sellTickets(b, c, *searchedTickets)
	buyer.ask("PUT", "/v1/events/seminar/TORM010198", "TORM0001", `{"capacity":1}`)
	core := c.Core("eraser")

	var writes []time.Duration
	write := func(method, path, body string) {
		began := time.Now()
		buyer.ask(method, "/v1/customers/TORC0001/bookings"+path, "TORC0001", body)
		writes = append(writes, time.Since(began))
	}

	manager, _ := dems.ParseUserID("TORM0001")
	guest, _ := dems.ParseUserID("TORC0002")
	for b.Loop() {
		for _, change := range []dems.ContactWrite{{Customer: guest, Name: "Zoë"}, {Customer: guest, Erase: true}} {
			command, _ := contact.Command(manager, change, time.Now())
			if reply, err := core.Do(b.Context(), command); err != nil || reply.Result.Code != dems.OK {
				b.Fatal(reply.Result.Code, err)
			}
		}

		runtime.GC()
		stop := watchSweep(b, c.Dir("n1"))
		ahead.Add(int64(4 * 24 * time.Hour))
		// The writes continue for a second after the rename, while the disk frees the previous file.
		for end := (time.Time{}); end.IsZero() || time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
			write("POST", "", `{"eventType":"seminar","eventID":"TORM010198"}`)
			write("DELETE", "/TORM010198", "")
			select {
			case <-swept:
				stop()
				end = time.Now().Add(time.Second)
			default:
			}
		}
	}

	slowest := slices.Max(writes)
	b.ReportMetric(slowest.Seconds()*1e3, "slowest-write-ms")
	if slowest > time.Second {
		b.Errorf("a write took %v, want at most a second", slowest)
	}
}

// watchSweep samples the heap and the data directory dir until stop is called, which reports the figures. The sweep begins
// with its first unfinished snapshot.
func watchSweep(b *testing.B, dir string) (stop func()) {
	heap := func() int64 {
		sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		metrics.Read(sample)
		return int64(sample[0].Value.Uint64())
	}
	disk := func() (total int64) {
		_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { // files come and go
			if info, err := os.Stat(path); err == nil {
				total += info.Size()
			}
			return nil
		})
		return total
	}

	heapBefore, diskBefore := heap(), disk()
	heapPeak, diskPeak := heapBefore, diskBefore
	var began time.Time
	var isDone atomic.Bool
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for ; !isDone.Load() && b.Context().Err() == nil; time.Sleep(5 * time.Millisecond) {
			heapPeak = max(heapPeak, heap())
			diskPeak = max(diskPeak, disk())
			if unfinished, _ := filepath.Glob(filepath.Join(dir, "snapshots", "*.tmp")); unfinished != nil && began.IsZero() {
				began = time.Now()
			}
		}
	})

	return func() {
		isDone.Store(true)
		sampling.Wait()
		if !began.IsZero() {
			b.ReportMetric(time.Since(began).Seconds(), "sweep-s")
		}
		for unit, bytes := range map[string]int64{
			"heap-MiB": heapBefore, "extra-heap-MiB": heapPeak - heapBefore,
			"disk-before-MiB": diskBefore, "extra-disk-MiB": diskPeak - diskBefore, "disk-after-MiB": disk(),
		} {
			b.ReportMetric(float64(bytes)/(1<<20), unit)
		}
	}
}
