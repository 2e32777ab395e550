package main

import (
	"os"
	"path/filepath"
	"time"
)

const (
	// failpointsVariable is the environment variable with the directory in which tests create failpoint files. It is
	// read only with --enable-faults.
	failpointsVariable = "DEMSD_FAILPOINTS"
	// failpointTimeout is the longest that a node pauses at a failpoint.
	failpointTimeout = 10 * time.Second
	// failpointInterval is how often a paused node checks whether it can continue.
	failpointInterval = time.Millisecond
)

// failpoint returns the function for node.Config.Failpoint, or nil if dir is "". With it, a test can pause node id at a
// step of a replacement, for example to kill it there.
//
// If dir contains a file that is named after the step, the function creates STEP.reached-ID beside it. It then waits
// until the test deletes the step's file, or failpointTimeout has passed.
func failpoint(dir, id string) func(step string) {
	if dir == "" {
		return nil
	}
	return func(step string) {
		file := filepath.Join(dir, step)
		if _, err := os.Stat(file); err != nil {
			return
		}
		if err := os.WriteFile(file+".reached-"+id, nil, 0o644); err != nil {
			return // the test will fail, because it waits for this file
		}
		for deadline := time.Now().Add(failpointTimeout); time.Now().Before(deadline); time.Sleep(failpointInterval) {
			if _, err := os.Stat(file); err != nil {
				return
			}
		}
	}
}
