package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const (
	// setUpAllowance is how long a load may take to make its events. Snapshots that begin earlier do not count.
	setUpAllowance = 5 * time.Second
	// snapshotTimeout is how long a load goes on beyond -snapshot-run if a node has taken no snapshot.
	snapshotTimeout = 10 * time.Minute
	snapshotPoll    = 250 * time.Millisecond
)

// snapshotWatch collects the snapshots that the nodes of a development cluster complete. A node keeps only two.
type snapshotWatch struct {
	dataDir string
	begun   map[string]map[time.Time]bool // by node
}

func newSnapshotWatch(dataDir string) *snapshotWatch {
	w := &snapshotWatch{dataDir: dataDir, begun: make(map[string]map[time.Time]bool)}
	for _, node := range nodeNames(members) {
		w.begun[node] = make(map[time.Time]bool)
	}
	return w
}

// look reads the nodes' folders. A snapshot is named TERM-INDEX-MILLISECONDS, with .tmp until it is complete.
func (w *snapshotWatch) look() error {
	for node, begun := range w.begun {
		entries, err := os.ReadDir(filepath.Join(w.dataDir, node, "snapshots"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}

		for _, entry := range entries {
			name := entry.Name()
			if at, err := strconv.ParseInt(name[strings.LastIndex(name, "-")+1:], 10, 64); err == nil {
				begun[time.UnixMilli(at)] = true
			}
		}
	}
	return nil
}

// fewest returns how many complete snapshots have begun since a time, on the node that has fewest.
func (w *snapshotWatch) fewest(since time.Time) int {
	fewest := -1
	for _, begun := range w.begun {
		count := 0
		for at := range begun {
			if at.After(since) {
				count++
			}
		}

		if fewest < 0 || count < fewest {
			fewest = count
		}
	}
	return fewest
}

// await returns once it is past end and every node has taken a snapshot since a time.
func (w *snapshotWatch) await(ctx context.Context, since, end time.Time) error {
	for {
		if err := w.look(); err != nil {
			return err
		}
		if time.Now().After(end) && w.fewest(since) > 0 {
			return nil
		}

		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(snapshotPoll):
		}
	}
}

// benchSnapshots measures bookings for -snapshot-run, and beyond it until each node has begun and completed a
// snapshot under the load. It returns how many the node with fewest has taken.
func (p *programs) benchSnapshots(ctx context.Context, dataDir, url string) (got benched, snapshots int, err error) {
	watch, since := newSnapshotWatch(dataDir), time.Now().Add(setUpAllowance)
	loading, stop := context.WithCancel(ctx)
	var stopped time.Time
	watched := make(chan error)
	go func() {
		err := watch.await(loading, since, time.Now().Add(p.snapshotRun))
		stopped = time.Now()
		stop()
		watched <- err
	}()

	got, err = p.bench(loading, url, "--keep", "--events", strconv.Itoa(p.events),
		"--customers", strconv.Itoa(allCustomers), "--duration", (p.snapshotRun + snapshotTimeout).String())
	stop()
	watchErr := <-watched
	if err = errors.Join(err, ctx.Err()); err != nil {
		return got, 0, err
	}
	if watchErr != nil && !errors.Is(watchErr, context.Canceled) {
		return got, 0, watchErr
	}

	measuredSince := stopped.Add(-time.Duration(got.Seconds * float64(time.Second)))
	if snapshots = watch.fewest(measuredSince); snapshots == 0 {
		return got, 0, fmt.Errorf("a node took no snapshot during %.0f s of load", got.Seconds)
	}
	return got, snapshots, nil
}
