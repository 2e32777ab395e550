//go:build linux

package harness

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
)

const (
	growthInterval = 500 * time.Millisecond
	// maxGrowth and growthSlack are by how much, and beyond that by how many bytes, the later half
	// of a measurement may exceed the earlier one and still count as level: garbage collection and
	// reused pages of files make both go up and down.
	maxGrowth   = 1.10
	growthSlack = 8 << 20
)

// growth records the memory and disk space of processes until finish.
type growth struct {
	cluster *ProcessCluster
	ending  sync.Once
	stop    chan struct{}
	running sync.WaitGroup

	mu     sync.Mutex
	Memory map[string][]int64 // private bytes, by process; only of processes that never restart
	disk   map[string][]int64 // bytes of a node's folder, without its history and city logs
	seen   map[string]bool    // snapshots, as NODE/NAME
}

// WatchGrowth begins to record the memory of the steady processes, which never restart, and the
// disk space of all nodes.
func WatchGrowth(c *ProcessCluster, steady ...string) *growth {
	g := &growth{cluster: c, stop: make(chan struct{}), Memory: map[string][]int64{}, disk: map[string][]int64{}, seen: map[string]bool{}}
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
		if bytes, err := OwnMemory(g.cluster.Child(name).Command.Process.Pid); err == nil {
			g.mu.Lock()
			g.Memory[name] = append(g.Memory[name], bytes)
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
			case path == filepath.Join(folder, "replaced"): // appears once, with city logs, and does not grow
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

// OwnMemory returns the bytes of a process's memory that are not backed by files.
func OwnMemory(pid int) (int64, error) {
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

// ExpectLevel checks that nothing grew from the second third of the time to the last one.
func (g *growth) ExpectLevel(t *testing.T) {
	t.Helper()
	for what, all := range map[string]map[string][]int64{"memory": g.Memory, "disk": g.disk} {
		for name, series := range all {
			earlier, later, grows := Trend(series)
			t.Logf("%s of %s: %.1f MiB in the second third of the time, %.1f MiB in the last", what, name, Mebibytes(earlier), Mebibytes(later))
			if grows {
				t.Errorf("the %s of %s grows: %s", what, name, sketch(series))
			}
		}
	}
}

// Trend returns the medians of the second and of the last third of a series, and whether it grows
// from one to the other.
func Trend(series []int64) (earlier, later int64, grows bool) {
	third := len(series) / 3
	if third == 0 {
		return 0, 0, true // nothing was measured, which shows nothing
	}
	median := func(part []int64) int64 { return slices.Sorted(slices.Values(part))[len(part)/2] }
	earlier, later = median(series[third:2*third]), median(series[2*third:])
	return earlier, later, float64(later) > maxGrowth*float64(earlier)+growthSlack
}

func Mebibytes(bytes int64) float64 { return float64(bytes) / (1 << 20) }

// sketch reduces a series to twenty numbers.
func sketch(series []int64) string {
	var text []string
	for i := range 20 {
		if at := i * len(series) / 20; at < len(series) {
			text = append(text, fmt.Sprintf("%.1f", Mebibytes(series[at])))
		}
	}
	return strings.Join(text, " ") + " MiB"
}
