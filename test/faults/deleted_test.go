//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/test/conformance"
	"dems/test/internal/harness"
)

// deleteWhileRunning deletes a file or the whole data directory of a running node.
func deleteWhileRunning(c *harness.ProcessCluster, node, file string) {
	// The node may create a file meanwhile, which keeps the directory from being deleted. Only raft.db must be gone.
	_ = os.RemoveAll(filepath.Join(c.DataDir, node, file))
	if _, err := os.Stat(filepath.Join(c.DataDir, node, "raft.db")); err == nil {
		c.T.Fatalf("%s still has its Raft log", node)
	}
}

// awaitAdvice returns the detail of the problem data_deleted, once all nodes report it.
func awaitAdvice(c *harness.ProcessCluster) (advice string) {
	harness.Eventually(c.T, harness.ReadyDeadline, "all nodes report data_deleted", func() error {
		var status struct {
			Nodes []struct{ Problems []cluster.Problem }
		}
		err := c.Decode("/v1/cluster", &status)

		reporting := 0
		for _, node := range status.Nodes {
			for _, problem := range node.Problems {
				if problem.Code == cluster.DataDeleted {
					reporting, advice = reporting+1, problem.Detail
				}
			}
		}
		if reporting != len(c.Nodes) {
			return errors.Join(err, fmt.Errorf("the status is %+v", status))
		}
		return nil
	})
	return advice
}

// keepWriting sends writes until stop is called, as customers do. None may be acknowledged, or hold up the backup.
// tried is set when one has got its response.
func keepWriting(c *harness.ProcessCluster) (stop func(), tried wait.Signal) {
	tried = wait.NewSignal()
	ctx, cancel := context.WithCancel(c.T.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for number := 1; wait.For(ctx, 100*time.Millisecond); number++ {
			customer := fmt.Sprintf("TORC%04d", 1000+number)
			writing.Go(func() {
				answer, err := c.REST().Do(ctx, customer, conformance.Operation{
					"op": "bookEvent", "customerID": customer, "eventID": "TORM010531", "eventType": "seminar",
				})
				if err == nil && answer.Status < 500 {
					c.T.Errorf("a write got %+v", answer)
				}
				tried.Set()
			})
		}
	})

	stop = func() {
		cancel()
		writing.Wait()
	}
	c.T.Cleanup(stop)
	return stop, tried
}

// TestAdviceSavesDeletedData deletes the data of all nodes while they run. The state is still in memory, so the
// commands in the cluster status can save and restore it.
func TestAdviceSavesDeletedData(t *testing.T) {
	for name, test := range map[string]struct {
		nodes int
		file  string
	}{
		"raft.db of the only node":   {nodes: 1, file: "raft.db"},
		"directory of the only node": {nodes: 1, file: "."},
		"all three directories":      {nodes: 3, file: "."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := harness.StartProcesses(t, test.nodes, "DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=16")
			expectSameSeatsIn := c.SellSeats()

			// Book and cancel often enough to seal a segment of the history, which is deleted with the directory.
			const eventDay, writes = 1, 10000 // the event is TORM010531
			c.PostTurns(c.URL, eventDay, writes)
			harness.Eventually(t, harness.ReadyDeadline, "a segment is sealed", func() error {
				if segments, _ := filepath.Glob(filepath.Join(c.DataDir, "n1", "history", "*.zst")); len(segments) == 0 {
					return errors.New("there is none")
				}
				return nil
			})

			for _, node := range c.Nodes {
				deleteWhileRunning(c, node, test.file)
			}
			stopCustomers, tried := keepWriting(c)
			<-tried
			advice := awaitAdvice(c)
			save := regexp.MustCompile(`demsctl (snapshot save) (\S+)\. `).FindStringSubmatch(advice)
			restore := regexp.MustCompile(`demsd restore --from \S+ --data-dir DATA-DIR`).FindString(advice)
			if !strings.HasPrefix(advice, "Do not restart") || save == nil || restore == "" {
				t.Fatalf("the advice is %q", advice)
			}

			saveCommand, backupFile := save[1], save[2]
			// Without the deleted history, the backup is saved although the command fails.
			got := c.Try(append(strings.Fields(saveCommand), filepath.Join(c.DataDir, backupFile))...)
			if got.Status != 0 && !strings.Contains(got.Stderr, "It was saved") {
				t.Fatal(got)
			}
			stopCustomers()
			for _, name := range c.Processes() {
				c.Kill(name)
			}
			for _, node := range c.Nodes {
				script := fmt.Sprintf("if [ -e %[1]s ]; then mv %[1]s %[1]s.old; fi; ", node) + strings.Replace(restore, "DATA-DIR", node, 1)
				if got := runScript(t, c.DataDir, harness.Programs, script); got.Status != 0 {
					t.Fatal(got)
				}
			}
			for _, name := range c.Processes() {
				c.Start(name)
			}
			c.WaitHealthy(harness.ReadyDeadline)
			expectSameSeatsIn(&c.Cluster)
		})
	}
}

func TestSalesContinueWhenOneOfThreeLogsIsDeleted(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 3)
	traffic := harness.NewTraffic(t, 1, c.REST())
	traffic.Start()

	for _, step := range []struct {
		node func() string
		file string
	}{{c.Leader, "."}, {c.Follower, "raft.db"}} {
		node, before := step.node(), c.Sequence()
		deleteWhileRunning(c, node, step.file)
		traffic.WaitFor(20)
		c.WaitIncident("readdition", node, before, harness.StepDeadline)
		c.WaitHealthy(harness.ReadyDeadline)
	}

	traffic.Finish()
	traffic.ExpectClean()
	traffic.Verify()
	c.WaitEqual(harness.ReadyDeadline)
}
