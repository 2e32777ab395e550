//go:build linux

package test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"
)

const (
	// recoveryTimeout bounds the time from the end of the faults until all nodes are healthy.
	recoveryTimeout = 30 * time.Second
	// maxLeaders is how often leadership may change. A wrong leader hands over.
	maxLeaders = 5
	// calmTime is how long all nodes have to stay healthy. A wrong node also looks healthy until it
	// is found.
	calmTime = 2 * time.Second
	// writeInterval is the time between writes until then.
	writeInterval = 100 * time.Millisecond
	// readyInterval is the time between requests for /readyz.
	readyInterval = 10 * time.Millisecond
	// readyAge is how long a front end repeats an answer to /readyz.
	readyAge = 100 * time.Millisecond
)

// TestTwoWrongNodes makes a follower give wrong results and then alters the state of the leader,
// each time with few writes, and ends the faults: the cluster recovers by itself. At full scale the
// test does so with 100 new clusters, since the result depends on which node is convicted first.
func TestTwoWrongNodes(t *testing.T) {
	t.Parallel()
	for round := range scale(1, 100) {
		t.Run(fmt.Sprint("cluster ", round+1), func(t *testing.T) {
			c := startDev(t, t.TempDir())
			c.demsctl("cluster", "transfer", "n3")
			before := c.sequence()
			watch := c.watchReadiness()
			c.demsctl("fault", "n2", "wrong-results")
			watch.write("--user", "TORM0001", "event", "add", "TORM100519", "seminar", "--capacity", "1000")
			watch.write("--user", "TORC0001", "book", "TORM100519", "seminar")
			c.demsctl("fault", "n3", "wrong-state")
			watch.write("--user", "TORC0002", "book", "TORM100519", "seminar")
			c.demsctl("fault", "clear")
			cleared := time.Now()
			c.waitCalm(watch, cleared.Add(recoveryTimeout))
			watch.finish()
			c.expectFewLeaders(before)
			if !t.Failed() {
				c.waitEqual(max(time.Until(cleared.Add(recoveryTimeout)), calmTime))
			}
		})
	}
}

// demsctl runs demsctl, which has to succeed, and returns its output.
func (c *members) demsctl(args ...string) string {
	c.t.Helper()
	got := c.try(args...)
	if got.status != 0 {
		c.t.Fatalf("demsctl %v: %v", args, got)
	}
	return got.stdout
}

func (c *members) try(args ...string) outcome {
	c.t.Helper()
	return runDemsctl(c.t, c.tokenKey(), append([]string{"--endpoint", c.url, "--log-dir", c.dataDir}, args...)...)
}

// waitCalm writes until all nodes have been healthy voters for calmTime.
func (c *devCluster) waitCalm(watch *readiness, deadline time.Time) {
	c.t.Helper()
	began, calm := time.Now(), time.Now()
	ticker := time.NewTicker(writeInterval)
	defer ticker.Stop()
	for customer := 3; time.Since(calm) < calmTime; customer++ {
		var status clusterStatus
		if err := json.Unmarshal([]byte(c.demsctl("cluster", "status", "-o", "json")), &status); err != nil {
			c.t.Fatal(err)
		}
		healthy := 0
		for _, n := range status.Nodes {
			if n.State == "healthy" && n.Suffrage == "voter" {
				healthy++
			}
		}
		if healthy < len(c.nodes) {
			calm = time.Now()
		}
		if calm.After(deadline) {
			c.t.Errorf("%v after the faults were cleared: %+v", recoveryTimeout, status)
			return
		}
		watch.write("--user", fmt.Sprintf("TORC%04d", customer), "book", "TORM100519", "seminar")
		<-ticker.C
	}
	c.t.Logf("all nodes are healthy %v after the faults were cleared", rounded(calm.Sub(began)))
}

// expectFewLeaders checks how often leadership has changed after a sequence.
func (c *devCluster) expectFewLeaders(after uint64) {
	c.t.Helper()
	all, err := c.incidents(after + 1)
	if err != nil {
		c.t.Error(err)
	}
	changes := slices.DeleteFunc(slices.Clone(all), func(i incident) bool { return i.Kind != "leader-change" })
	if len(changes) > maxLeaders {
		c.t.Errorf("leadership changed %d times: %v", len(changes), changes)
	}
	if c.t.Failed() {
		c.t.Logf("incidents: %v", all)
	}
}

// readiness records the answers of /readyz and the successful writes of the same time.
type readiness struct {
	c       *devCluster
	stop    context.CancelFunc
	running sync.WaitGroup
	unready []span // valid after finish
	written []span // writes that succeeded
}

type span struct{ begin, end time.Time }

// watchReadiness requests /readyz repeatedly until finish, or the end of the test.
func (c *devCluster) watchReadiness() *readiness {
	ctx, stop := context.WithCancel(c.t.Context())
	w := &readiness{c: c, stop: stop}
	w.running.Go(func() {
		ticker := time.NewTicker(readyInterval)
		defer ticker.Stop()
		for ready := true; ctx.Err() == nil; <-ticker.C {
			was, asked := ready, time.Now()
			code, _, err := c.get("/readyz")
			if ready = err == nil && code == http.StatusOK; ready {
				continue
			}
			if was {
				w.unready = append(w.unready, span{begin: time.Now()})
			}
			w.unready[len(w.unready)-1].end = asked
		}
	})
	return w
}

// write runs a write, which may be refused while two nodes are wrong.
func (w *readiness) write(args ...string) {
	w.c.t.Helper()
	begin := time.Now()
	if got := w.c.try(args...); got.status == 0 {
		w.written = append(w.written, span{begin, time.Now()})
	} else {
		w.c.t.Logf("%v: %v", args, got)
	}
}

// finish checks that no write began and succeeded while /readyz reported that the cluster is not
// ready.
func (w *readiness) finish() {
	w.c.t.Helper()
	w.stop()
	w.running.Wait()
	for _, u := range w.unready {
		writes := 0
		for _, s := range w.written {
			if s.begin.After(u.begin) && s.end.Before(u.end.Add(-readyAge)) {
				writes++
			}
		}
		w.c.t.Logf("not ready at %v for %v", u.begin.Format("15:04:05.000"), rounded(max(0, u.end.Sub(u.begin))))
		if writes > 0 {
			w.c.t.Errorf("%d writes succeeded within that time", writes)
		}
	}
}
