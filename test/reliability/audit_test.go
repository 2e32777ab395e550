//go:build linux

package reliability

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/planted"
)

// BenchmarkAuditStall stores a million tickets, and reports the slowest booking of one customer and the most memory of a
// node. It compares nodes that never audit with nodes that pause only five seconds between audits, instead of minutes.
//
//	go test ./test/reliability -run '^$' -bench 'AuditStall|IdleCluster' -benchtime 1x
func BenchmarkAuditStall(b *testing.B) {
	const pause = "return min(max(interval, auditShare*took), 2*last)" // the line that chooses the pause
	demsd := harness.DemsdWith(b, planted.Import("node/internal/state/audit.go", "os"), planted.Edit{
		File: "node/internal/state/audit.go", Old: pause, New: `fixed, _ := time.ParseDuration(os.Getenv("AUDIT_PAUSE")); return fixed`,
	})
	b.Setenv("DEMSD_SNAPSHOT_INTERVAL", "1h") // a Raft snapshot has its own cost

	for _, between := range []string{"1h", "5s"} {
		b.Run("pause="+between, func(b *testing.B) {
			b.Setenv("AUDIT_PAUSE", between)
			c := newBenchClusterWith(b, demsd)
			c.store(1_000_000)
			other := c.addEvent("other", 1)
			c.takePeakMemory() // resets the peak

			var slowest time.Duration
			for b.Loop() {
				stop := c.keepBooking(other)
				time.Sleep(30 * time.Second)
				slowest = max(slowest, stop())
			}
			b.ReportMetric(slowest.Seconds()*1000, "slowest-ms")
			b.ReportMetric(c.takePeakMemory(), "MiB")
		})
	}
}

// BenchmarkIdleCluster reports the cores that three nodes with a million tickets and a front end use together.
func BenchmarkIdleCluster(b *testing.B) {
	c := newBenchCluster(b)
	c.store(1_000_000)
	time.Sleep(3 * time.Minute) // the pause between audits adapts to the size of the state

	before := c.processorTime()
	for b.Loop() {
		time.Sleep(5 * time.Minute)
	}
	b.ReportMetric((c.processorTime()-before).Seconds()/b.Elapsed().Seconds(), "cores")
}

// processorTime returns how much the nodes and the front end have used so far.
func (c *benchCluster) processorTime() (total time.Duration) {
	const tick = 10 * time.Millisecond // the unit of times in /proc
	for _, id := range append(harness.NodeNames(3), "fe1") {
		pid, err := os.ReadFile(filepath.Join(c.folder, id, "pid"))
		harness.MustSucceed(c.b, err)
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%s/stat", strings.TrimSpace(string(pid))))
		harness.MustSucceed(c.b, err)

		for _, field := range strings.Fields(string(stat))[13:15] { // utime and stime
			ticks, err := strconv.Atoi(field)
			harness.MustSucceed(c.b, err)
			total += time.Duration(ticks) * tick
		}
	}
	return total
}
