//go:build linux

package reliability

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/test/internal/harness"
)

const (
	growthInterval = 500 * time.Millisecond
	// A series counts as growing if its later median exceeds maxGrowth times the earlier one, plus growthSlack bytes.
	// Garbage collection and reused file pages cause that much noise.
	maxGrowth   = 1.10
	growthSlack = 8 << 20
)

// growth records the memory and disk space of processes until finish.
type growth struct {
	cluster *harness.ProcessCluster
	ending  sync.Once
	stop    chan struct{}
	running sync.WaitGroup

	mu     sync.Mutex
	memory map[string][]int64 // private bytes, by process; only of processes that never restart
	disk   map[string][]int64 // bytes of a node's folder, without its history and city logs
	seen   map[string]bool    // snapshots, as NODE/NAME
}

// watchGrowth begins to record the memory of the steady processes, which never restart, and the
// disk space of all nodes.
func watchGrowth(c *harness.ProcessCluster, steady ...string) *growth {
	g := &growth{cluster: c, stop: make(chan struct{}), memory: map[string][]int64{}, disk: map[string][]int64{}, seen: map[string]bool{}}
	c.T.Cleanup(func() { g.Finish() })
	g.running.Go(func() {
		ticker := time.NewTicker(growthInterval)
		defer ticker.Stop()
		for {
			g.measure(steady)
			select {
			case <-ticker.C:
			case <-g.stop:
				return
			}
		}
	})
	return g
}

func (g *growth) measure(steady []string) {
	for _, name := range steady {
		if bytes, err := ownMemory(g.cluster.Child(name).Command.Process.Pid); err == nil {
			g.mu.Lock()
			g.memory[name] = append(g.memory[name], bytes)
			g.mu.Unlock()
		}
	}
	for _, name := range g.cluster.Nodes {
		bytes := int64(0)
		folder := filepath.Join(g.cluster.DataDir, name)
		err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case errors.Is(err, fs.ErrNotExist): // gone since it was listed
				return nil
			case err != nil:
				return err
			case entry.IsDir() && filepath.Dir(path) == folder && (entry.Name() == "logs" || entry.Name() == "history"):
				return fs.SkipDir
			case path == filepath.Join(folder, "replaced"): // the data that a replacement has moved aside
				return fs.SkipDir
			case entry.IsDir() && filepath.Base(filepath.Dir(path)) == "snapshots" && !strings.HasSuffix(path, ".tmp"):
				g.mu.Lock()
				g.seen[filepath.Join(name, entry.Name())] = true
				g.mu.Unlock()
			case path == filepath.Join(folder, "log"): // operators limit the log of a process
				return nil
			}
			if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
				bytes += info.Size()
			}
			return nil
		})
		if err == nil {
			g.mu.Lock()
			g.disk[name] = append(g.disk[name], bytes)
			g.mu.Unlock()
		}
	}
}

// ownMemory returns the bytes of a process's memory that are not backed by files.
func ownMemory(pid int) (int64, error) {
	data, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "status"))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(data)) {
		if value, found := strings.CutPrefix(line, "RssAnon:"); found {
			kilobytes, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(value), "kB")), 10, 64)
			return kilobytes << 10, err
		}
	}
	return 0, errors.New("no RssAnon")
}

// Finish stops recording and returns how many snapshots were seen.
func (g *growth) Finish() (snapshots int) {
	g.ending.Do(func() { close(g.stop) })
	g.running.Wait()
	return g.Snapshots()
}

// Snapshots returns how many were seen so far.
func (g *growth) Snapshots() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.seen)
}

// expectNoGrowth checks that nothing grew from the second third of the time to the last one.
func (g *growth) expectNoGrowth(t *testing.T) {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()

	for what, all := range map[string]map[string][]int64{"memory": g.memory, "disk": g.disk} {
		for name, series := range all {
			earlier, later, grows := trend(series)
			t.Logf("%s of %s: %.1f MiB in the second third of the time, %.1f MiB in the last", what, name, mebibytes(earlier), mebibytes(later))
			if grows {
				t.Errorf("the %s of %s grows: %s", what, name, sketch(series))
			}
		}
	}
}

// trend returns the medians of the second and of the last third of a series, and whether it grows
// from one to the other.
func trend(series []int64) (earlier, later int64, grows bool) {
	third := len(series) / 3
	if third == 0 {
		return 0, 0, true // too few measurements must not pass
	}
	median := func(part []int64) int64 { return slices.Sorted(slices.Values(part))[len(part)/2] }
	earlier, later = median(series[third:2*third]), median(series[2*third:])
	return earlier, later, float64(later) > maxGrowth*float64(earlier)+growthSlack
}

func mebibytes(bytes int64) float64 { return float64(bytes) / (1 << 20) }

// sketch returns twenty evenly spaced values of a series, for an error message.
func sketch(series []int64) string {
	var text []string
	for i := range 20 {
		if at := i * len(series) / 20; at < len(series) {
			text = append(text, fmt.Sprintf("%.1f", mebibytes(series[at])))
		}
	}
	return strings.Join(text, " ") + " MiB"
}

// TestTrend checks which series count as growing.
func TestTrend(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	flat, leaking, sawtooth := []int64{}, []int64{}, []int64{}
	for i := range int64(300) {
		flat = append(flat, 100*mib+(i%7)*mib)         // noise of 6 MiB
		leaking = append(leaking, 100*mib+i*mib/4)     // 25 MiB more in each third
		sawtooth = append(sawtooth, 60*mib+(i%30)*mib) // as with garbage collection
	}
	for name, test := range map[string]struct {
		series []int64
		grows  bool
	}{
		"flat":     {series: flat, grows: false},
		"leaking":  {series: leaking, grows: true},
		"sawtooth": {series: sawtooth, grows: false},
		"nothing":  {series: nil, grows: true},
	} {
		if _, _, grows := trend(test.series); grows != test.grows {
			t.Errorf("%s grows: %t", name, grows)
		}
	}
}
