//go:build linux

package reliability

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dems/client"
	benchload "dems/drill/load"
	"dems/test/internal/harness"
)

// startForBenchmark starts demsd dev, and returns the URL and the process ID of its front end.
func startForBenchmark(b *testing.B) (url string, pid int) {
	b.Helper()
	return startIn(b, harness.Demsd(), b.TempDir())
}

func startIn(b *testing.B, demsd, folder string) (url string, pid int) {
	b.Helper()
	dev := exec.Command(demsd, "dev", "--listen", "127.0.0.1:0", "--data-dir", folder)
	output, err := dev.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := dev.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = dev.Process.Signal(syscall.SIGTERM)
		_ = dev.Wait()
	})

	ready, _ := bufio.NewReader(output).ReadString('\n')
	url, isReady := strings.CutPrefix(strings.TrimSpace(ready), "ready: ")
	text, _ := os.ReadFile(filepath.Join(folder, "fe1", "pid"))
	pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
	if !isReady || err != nil {
		b.Fatalf("demsd dev says %q: %v", ready, err)
	}
	return url, pid
}

// BenchmarkStreamMemory reports the most memory of a new front end during one stream.
//
//	go test ./test/reliability -run '^$' -bench StreamMemory -benchtime 1x
func BenchmarkStreamMemory(b *testing.B) {
	for _, lines := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint("lines=", lines), func(b *testing.B) {
			url, pid := startForBenchmark(b)

			var most int64
			for b.Loop() {
				// One more line adds the event, which the others book and cancel in turns.
				const eventDay, linesPerSample = 1, 2000
				harness.StreamTurns(b, client.Config{Endpoints: []string{url}}, eventDay, lines+1, func(line int) {
					if line%linesPerSample != 0 {
						return
					}
					bytes, err := ownMemory(pid)
					if err != nil {
						b.Fatal(err)
					}
					most = max(most, bytes)
				})
			}
			b.ReportMetric(float64(most)/(1<<20), "MiB")
			b.ReportMetric(float64(lines*b.N)/b.Elapsed().Seconds(), "lines/s")
		})
	}
}

// BenchmarkBookingsBesideStream compares, in turns, single bookings over 64 connections, one stream,
// and single bookings over 1 and over 64 connections beside a stream.
//
//	go test ./test/reliability -run '^$' -bench BookingsBesideStream -benchtime 1x
func BenchmarkBookingsBesideStream(b *testing.B) {
	url, _ := startForBenchmark(b)
	const asStream, asSingles = true, false
	run := func(connections int, batch bool, duration time.Duration) benchload.Report {
		config := benchload.Defaults
		config.Endpoints, config.Events, config.Duration = []string{url}, 200, duration
		config.Connections, config.Batch = connections, batch

		report, err := benchload.Run(b.Context(), config)
		if err != nil || len(report.Failures) > 0 {
			b.Errorf("%+v, %v", report, err)
			return benchload.Report{}
		}
		return *report
	}
	beside := func(connections int) (singles, stream benchload.Report) {
		var streaming sync.WaitGroup
		streaming.Go(func() { stream = run(1, asStream, 9*time.Second) }) // 2 s before and after the single bookings
		// Wait until the stream has added its events, so that the second load picks other dates.
		time.Sleep(2 * time.Second)
		singles = run(connections, asSingles, 5*time.Second)
		streaming.Wait()
		return singles, stream
	}

	for b.Loop() {
		singles, stream := run(64, asSingles, 5*time.Second), run(1, asStream, 5*time.Second)
		one, shared := beside(1)
		many, _ := beside(64)

		b.ReportMetric(singles.PerSecond, "singles/s")
		b.ReportMetric(singles.Latency.P99, "singles-p99-ms")
		b.ReportMetric(stream.PerSecond, "stream/s")
		b.ReportMetric(shared.PerSecond, "stream-beside-1/s")
		b.ReportMetric(one.Latency.P99, "1-beside-p99-ms")
		b.ReportMetric(many.Latency.P99, "64-beside-p99-ms")
	}
}
