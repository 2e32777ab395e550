//go:build linux

package sweep

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dems/internal/wait"
	"dems/test/internal/harness"
	"dems/test/sweep/instrument/tripwire"
)

const (
	// restartDelay is RestartSec in packaging/dems-node.service.
	restartDelay = time.Second
	// electedMessage is what a node logs when it becomes the leader. The cluster status would reveal a new leader too late,
	// because it waits for a node that hangs.
	electedMessage = "has won the election"
	// secondFrontEnd is restarted during each case. All other requests go to fe1.
	secondFrontEnd = "fe2"
	// timeFormat is the format of times in case.log.
	timeFormat = "15:04:05.000"
)

// finalStatuses is RestartPreventExitStatus in packaging/dems-node.service.
var finalStatuses = []int{2, 5, 6}

// cluster is the servers of one case. It arms their faults, and restarts nodes as a service manager does.
type cluster struct {
	*harness.ProcessCluster
	secondURL string
	switchDir string // see tripwire.Variable

	supervising context.Context
	cancel      context.CancelFunc
	supervisors sync.WaitGroup

	mu       sync.Mutex
	faulty   []string
	restarts int
	failures []string
	journal  []string
}

func startCluster(t *testing.T, program string, nodes int) *cluster {
	c := &cluster{switchDir: t.TempDir()}
	c.ProcessCluster = &harness.ProcessCluster{
		Cluster:     harness.NewCluster(t, t.TempDir(), nodes),
		Environment: []string{harness.DefaultElectionTimeout, tripwire.Variable + "=" + c.switchDir},
	}
	c.Use(program)
	c.StartAll()
	c.secondURL = c.AddFrontEnd(secondFrontEnd).URL

	c.supervising, c.cancel = context.WithCancel(t.Context())
	for _, name := range c.Nodes {
		c.supervisors.Go(func() { c.supervise(name) })
	}
	t.Cleanup(func() {
		c.stopSupervising()
		for _, name := range c.Started() {
			c.Kill(name) // a faulty node may never stop in an orderly way
		}
	})
	return c
}

func (c *cluster) logOf(name string) string { return filepath.Join(c.DataDir, name, "log") }

// note adds a line to the journal. The caller holds mu.
func (c *cluster) note(format string, arguments ...any) {
	c.journal = append(c.journal, time.Now().Format(timeFormat)+" "+fmt.Sprintf(format, arguments...))
}

// supervise restarts the node name whenever it exits, until stopSupervising is called.
func (c *cluster) supervise(name string) {
	for {
		child := c.Child(name)
		select {
		case <-c.supervising.Done():
			return
		case <-child.Ended:
		}

		c.mu.Lock()
		c.note("%s exited: %v", name, child.Status)
		if slices.Contains(c.faulty, name) {
			c.restarts++
		} else {
			c.failures = append(c.failures, fmt.Sprintf("%s is correct, but exited: %v", name, child.Status))
		}
		c.mu.Unlock()

		if slices.Contains(finalStatuses, child.Command.ProcessState.ExitCode()) || !wait.For(c.supervising, restartDelay) {
			return
		}
		c.Start(name)
	}
}

// stopSupervising stops restarting nodes and arming faults. Afterwards, no other goroutine uses the fields of c.
func (c *cluster) stopSupervising() {
	c.cancel()
	c.supervisors.Wait()
}

// breakNodes starts the fault of the case. If more leaders may be faulty, each gets the fault when it is elected.
func (c *cluster) breakNodes(of sweepCase, leading string) {
	elected := map[string]int{}
	for _, name := range c.Nodes {
		elected[name] = c.Logged([]string{name}, electedMessage)
	}
	if elected[leading] == 0 {
		c.T.Fatalf("%s leads, but has not logged %q", leading, electedMessage)
	}

	first := of.firstFaulty(c.Nodes, leading)
	for _, name := range first {
		c.arm(name, of)
		delete(elected, name)
	}
	harness.Eventually(c.T, harness.ReadyDeadline, "the nodes read their faults", func() error {
		if slices.ContainsFunc(first, func(name string) bool { return !tripwire.HasLoaded(c.switchDir, name) }) {
			return fmt.Errorf("one of %v has not", first)
		}
		return nil
	})

	c.supervisors.Go(func() {
		for remaining := of.tolerated() - len(first); remaining > 0 && wait.For(c.supervising, 20*time.Millisecond); {
			for name, before := range elected {
				if c.Logged([]string{name}, electedMessage) > before {
					c.arm(name, of)
					delete(elected, name)
					remaining--
					break
				}
			}
		}
	})
}

func (c *cluster) arm(name string, of sweepCase) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faulty = append(c.faulty, name)
	c.note("%s gets the fault", name)
	if err := tripwire.Arm(c.switchDir, name, of.fault, of.function); err != nil {
		c.T.Error(err)
	}
	_ = c.Child(name).Command.Process.Signal(tripwire.Signal) // if it has exited, it reads its fault when it restarts
}

// hits returns the armed functions that each node has called. It omits nodes that have called none.
func (c *cluster) hits() map[string][]string {
	hits := map[string][]string{}
	for _, name := range c.Nodes {
		hits[name] = tripwire.Hits(c.switchDir, name)
	}
	maps.DeleteFunc(hits, func(_ string, functions []string) bool { return len(functions) == 0 })
	return hits
}

// status is the part of GET /v1/cluster that a case reports.
type status struct {
	Leader string
	Term   int
	Nodes  []struct {
		ID, State, Suffrage string
		Incarnation         int
		Problems            []problem
	}
}

type problem struct{ Code string }

// mustStatus returns the status of a cluster that has no fault yet, once it has a leader.
func (c *cluster) mustStatus() (s status) {
	harness.Eventually(c.T, harness.ReadyDeadline, "a leader", func() error {
		if err := c.Decode("/v1/cluster", &s); err != nil || s.Leader != "" {
			return err
		}
		return fmt.Errorf("the status is %+v", s)
	})
	return s
}

// inspect records in o what became of the nodes since before. It returns a failure for each correct node that was
// blamed, convicted or replaced, and for a node that leads although it has proved faulty.
func (c *cluster) inspect(o *outcome, before status) (failures []string) {
	o.faulty = c.faulty
	o.restarts = c.restarts

	var after status
	if err := c.Decode("/v1/cluster", &after); err != nil {
		return []string{fmt.Sprint("the cluster status: ", err)}
	}
	o.lastLeader = after.Leader
	o.elections = max(0, after.Term-before.Term)

	var descriptions []string
	for _, n := range after.Nodes {
		cannotLead := slices.Contains(n.Problems, problem{Code: "cannot_lead"})
		if cannotLead && n.ID == after.Leader {
			failures = append(failures, n.ID+" has won leadership back")
		}
		if !slices.Contains(c.faulty, n.ID) {
			if cannotLead {
				failures = append(failures, n.ID+" is correct, but has the problem cannot_lead")
			}
			if n.Incarnation > 1 {
				failures = append(failures, fmt.Sprintf("%s is correct, but has incarnation %d", n.ID, n.Incarnation))
			}
			continue
		}
		words := []string{n.ID, n.State}
		if n.Suffrage != "voter" || n.Incarnation > 1 {
			words = append(words, fmt.Sprintf("%s/%d", n.Suffrage, n.Incarnation))
		}
		for _, problem := range n.Problems {
			words = append(words, problem.Code)
		}
		descriptions = append(descriptions, strings.Join(words, " "))
	}
	o.status = strings.Join(descriptions, ", ")

	incidents, err := c.Incidents(0)
	if err != nil {
		return append(failures, fmt.Sprint("the incidents: ", err))
	}
	for _, incident := range incidents {
		c.note("incident %v", incident)
		isPenalty := slices.Contains([]string{"conviction", "removal", "readdition", "quarantine"}, incident.Kind)
		if isPenalty && !slices.Contains(c.faulty, incident.Node) {
			failures = append(failures, fmt.Sprintf("%s is correct, but: %v", incident.Node, incident))
		}
	}
	return failures
}

// dumpGoroutines makes every server write its goroutines to its log and exit.
func (c *cluster) dumpGoroutines() {
	var dumping sync.WaitGroup
	for _, name := range c.Started() {
		dumping.Go(func() { _ = c.Child(name).End(syscall.SIGQUIT) }) // End kills a process that doesn't exit
	}
	dumping.Wait()
}
