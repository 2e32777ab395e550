package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// withProfiles has perf record the front end and the nodes during some work, unless folder is empty. Unlike
// Go's profiler, perf sees the kernel, too.
func withProfiles(folder, name string, running service, work func() error) error {
	if folder == "" {
		return work()
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}

	file := filepath.Join(folder, strings.NewReplacer(" ", "-", "/", "-", ",", "").Replace(name))
	return withProfile(file+"-frontend.perf", running.frontEnd, func() error {
		return withProfile(file+"-nodes.perf", running.nodes, work)
	})
}

func withProfile(file string, pids []int, work func() error) error {
	// perf records until cat ends, which is when its input is closed or this program dies.
	list := strings.ReplaceAll(strings.Trim(fmt.Sprint(pids), "[]"), " ", ",")
	perf := exec.Command("perf", "record", "-g", "-F", "999", "-o", file, "-p", list, "--", "cat")
	var output bytes.Buffer
	perf.Stderr = &output
	input, err := perf.StdinPipe()
	if err != nil {
		return err
	}
	if err := perf.Start(); err != nil {
		return fmt.Errorf("-profile needs perf, from Debian's linux-perf: %w", err)
	}

	worked := errors.Join(work(), input.Close())
	if err := perf.Wait(); err != nil {
		return errors.Join(worked, fmt.Errorf("perf: %w: %s", err, &output))
	}
	return worked
}
