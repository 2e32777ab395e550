//go:build linux

package harness

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// StepDeadline bounds the time until a replacement reaches a step, and the time until it is
// finished after the killed process is back.
const StepDeadline = 30 * time.Second

// Failpoints is the folder with the files that stop nodes at steps of a replacement.
type Failpoints struct{ Dir string }

// Arm stops every node that reaches a step, until Disarm is called.
func (f Failpoints) Arm(t *testing.T, step string) {
	t.Helper()
	MustSucceed(t, os.WriteFile(filepath.Join(f.Dir, step), nil, 0o644))
}

// WaitReached waits until a node is stopped at an armed step, and returns its name.
func (f Failpoints) WaitReached(t *testing.T, step string) (name string) {
	t.Helper()
	Eventually(t, StepDeadline, "a node at the step "+step, func() error {
		found, err := filepath.Glob(filepath.Join(f.Dir, step+".reached-*"))
		if err == nil && len(found) == 0 {
			return fmt.Errorf("no node has reached the step")
		}
		if err == nil {
			_, name, _ = strings.Cut(filepath.Base(found[0]), ".reached-")
		}
		return err
	})
	return name
}

// Disarm lets all nodes continue.
func (f Failpoints) Disarm(t *testing.T) {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(f.Dir, "*"))
	MustSucceed(t, err)
	for _, file := range found {
		if err := os.Remove(file); err != nil {
			t.Error(err)
		}
	}
}

// replacementTimes are the times at which the test first saw the steps of a replacement. The times
// in incidents are log times, which stand still between entries.
type replacementTimes map[string]time.Time

// WaitReplaced waits until node was convicted, has left, and is a voting member again as another incarnation. It polls
// a front end for incidents (every 10 ms at the full scale), and times each step by when its incident first appears.
func (c *Cluster) WaitReplaced(node string, after uint64, within time.Duration) replacementTimes {
	c.T.Helper()
	seen := replacementTimes{}
	var kinds []string
	Eventually(c.T, within, node+" is replaced", func() error {
		all, err := c.Incidents(after + 1)
		for _, i := range all {
			if _, known := seen[i.Kind]; i.Node == node && !known {
				seen[i.Kind] = time.Now()
				kinds = append(kinds, i.Kind)
			}
		}
		if _, done := seen["readdition"]; !done {
			err = errors.Join(err, fmt.Errorf("incidents %v", all))
		}
		return err
	})
	kinds = slices.DeleteFunc(kinds, func(kind string) bool {
		return !slices.Contains([]string{"conviction", "removal", "readdition"}, kind)
	})
	if got := strings.Join(kinds, ", "); got != "conviction, removal, readdition" {
		c.T.Errorf("%s was replaced in the order: %s", node, got)
	}
	return seen
}

// ExpectOnlyReplaced checks that only one node was accused.
func (c *Cluster) ExpectOnlyReplaced(node string, after uint64) {
	c.T.Helper()
	all, err := c.Incidents(after + 1)
	if err != nil {
		c.T.Error(err)
	}
	for _, i := range Accusations(all) {
		if i.Node != node {
			c.T.Errorf("%s is the only wrong node, but: %v", node, i)
		}
	}
}

// WaitStrikes waits until the front end has counted that many wrong answers of a node in a row. It
// counts them after it has answered the client.
func (c *Cluster) WaitStrikes(node string, want int) {
	c.T.Helper()
	c.waitStatus(20*time.Second, fmt.Sprintf("%s has %d strikes", node, want), func(status ClusterStatus) bool {
		return slices.ContainsFunc(status.Nodes, func(n nodeStatus) bool { return n.ID == node && n.Strikes == want })
	})
}
