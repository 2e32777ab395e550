// Package killer kills a node at a step of the raise to the floor. stored_kill_test.go compiles calls of it into demsd.
package killer

import (
	"os"
	"syscall"

	"dems/cluster"
)

// At kills the process if $KILL_AT is step. It first creates the file $KILL_MARK, and does nothing if that exists. Of the
// nodes that share a file, only the first one to reach the step is killed.
func At(step string) {
	if os.Getenv("KILL_AT") != step {
		return
	}
	if _, err := os.OpenFile(os.Getenv("KILL_MARK"), os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return
	}
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

// AtLevel calls At if level has reached the floor.
func AtLevel(step string, level cluster.Level) {
	if level >= cluster.Floor {
		At(step)
	}
}

// AtRaise calls At if entry raises the level to the floor.
func AtRaise(step string, entry []byte) {
	if decoded, err := cluster.DecodeEntry(entry); err == nil && decoded.Kind == cluster.ChangeEntry && decoded.Change.Kind == cluster.Raise {
		AtLevel(step, decoded.Change.Level)
	}
}
