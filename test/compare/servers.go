package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// quietCost is the percentage of a core below which a cluster has finished its background work.
	quietCost     = 25
	quietInterval = 500 * time.Millisecond
	quietTimeout  = 5 * time.Minute
)

// awaitQuiet waits until the servers of a development cluster have written their snapshots and logs.
func awaitQuiet(ctx context.Context, dataDir string) error {
	ctx, cancel := context.WithTimeout(ctx, quietTimeout)
	defer cancel()

	for {
		cost, err := idleCost(ctx, dataDir, quietInterval)
		if err != nil {
			return fmt.Errorf("wait for the cluster to become idle: %w", err)
		}
		if cost < quietCost {
			return nil
		}
	}
}

// idleCost returns the percentage of one core that the servers of a development cluster use.
func idleCost(ctx context.Context, dataDir string, duration time.Duration) (float64, error) {
	before, err := processorTime(dataDir)
	if err != nil {
		return 0, err
	}
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(duration):
	}
	after, err := processorTime(dataDir)
	return 100 * float64(after-before) / float64(duration), err
}

// processorTime returns the time that the servers of a development cluster have run.
func processorTime(dataDir string) (time.Duration, error) {
	servers, err := serverIDs(dataDir, "*")
	if err != nil {
		return 0, err
	}
	return runTime(servers)
}

// serverIDs returns the process IDs of those servers of a development cluster whose names match a pattern.
func serverIDs(dataDir, pattern string) (pids []int, err error) {
	files, _ := filepath.Glob(filepath.Join(dataDir, pattern, "pid"))
	for _, file := range files {
		pid, err := firstNumber(file)
		if err != nil {
			return nil, err
		}
		pids = append(pids, int(pid))
	}
	return pids, nil
}

// runTime returns the time that some processes have run. It needs Linux.
func runTime(pids []int) (sum time.Duration, err error) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
		for _, thread := range threads {
			nanoseconds, err := firstNumber(thread)
			if err != nil {
				return 0, err
			}
			sum += time.Duration(nanoseconds)
		}
	}
	if sum == 0 {
		return 0, fmt.Errorf("/proc has no processor time of the processes %v; measure on Linux", pids)
	}
	return sum, nil
}

// firstNumber returns the number with which a file begins.
func firstNumber(path string) (number int64, err error) {
	data, err := os.ReadFile(path)
	if err == nil {
		_, err = fmt.Sscan(string(data), &number)
	}
	return number, err
}

// footprint is what a node takes, in bytes.
type footprint struct {
	resident, peak  int64 // memory, with the mapped Raft log: now, and the most since the start
	history, folder int64 // files
}

// largestFootprint returns the largest of each figure among the nodes of a development cluster.
func largestFootprint(dataDir string) (largest footprint, err error) {
	for _, node := range nodeNames(members) {
		f, err := nodeFootprint(filepath.Join(dataDir, node))
		if err != nil {
			return largest, fmt.Errorf("%s: %w", node, err)
		}

		largest = footprint{
			resident: max(largest.resident, f.resident), peak: max(largest.peak, f.peak),
			history: max(largest.history, f.history), folder: max(largest.folder, f.folder),
		}
	}
	return largest, nil
}

// nodeFootprint needs Linux.
func nodeFootprint(dir string) (f footprint, err error) {
	pid, err := firstNumber(filepath.Join(dir, "pid"))
	if err != nil {
		return f, err
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return f, err
	}

	var errs [4]error
	f.resident, errs[0] = statusBytes(string(status), "VmRSS")
	f.peak, errs[1] = statusBytes(string(status), "VmHWM")
	f.history, errs[2] = folderBytes(filepath.Join(dir, "history"))
	f.folder, errs[3] = folderBytes(dir)
	return f, errors.Join(errs[:]...)
}

// statusBytes returns a size from the text of /proc/PID/status.
func statusBytes(status, name string) (int64, error) {
	_, rest, _ := strings.Cut(status, "\n"+name+":")

	var kibibytes int64
	if _, err := fmt.Sscanf(rest, "%d kB", &kibibytes); err != nil {
		return 0, fmt.Errorf("%s of the process: %w", name, err)
	}
	return kibibytes << 10, nil
}

// folderBytes adds up the sizes of the files below a folder. A running node may delete some meanwhile.
func folderBytes(dir string) (sum int64, err error) {
	err = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil && info.Mode().IsRegular() {
			sum += info.Size()
		}
		return err
	})
	return sum, err
}
