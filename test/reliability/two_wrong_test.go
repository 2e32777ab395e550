//go:build linux

package reliability

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

const (
	// recoveryTimeout bounds the time from the end of the faults until all nodes are healthy.
	recoveryTimeout = 30 * time.Second
	// maxLeaderChanges allows for a convicted leader handing over, but not for leadership going round in circles.
	maxLeaderChanges = 5
	// stableTime is how long all nodes have to stay healthy. A wrong node also looks healthy until it
	// is found.
	stableTime = 2 * time.Second
	// writeInterval is the time between the writes of writeUntilStable.
	writeInterval = 100 * time.Millisecond
	// readyInterval is the time between requests for /readyz.
	readyInterval = 10 * time.Millisecond
	// readyCacheTime is how long a front end caches its response to /readyz.
	readyCacheTime = 100 * time.Millisecond
)

// TestTwoWrongNodes makes a follower give wrong results and then alters the state of the leader,
// each time with few writes, and ends the faults: the cluster recovers by itself. At full scale the
// test does so with 100 new clusters, since the result depends on which node is convicted first.
func TestTwoWrongNodes(t *testing.T) {
	t.Parallel()
	for round := range testscale.Of(1, 100) {
		t.Run(fmt.Sprint("cluster ", round+1), func(t *testing.T) {
			c := harness.StartDev(t, t.TempDir())
			c.Demsctl("cluster", "transfer", "n3")
			before := c.Sequence()
			watch := watchReadiness(c)
			c.Demsctl("fault", "n2", "wrong-results")
			watch.write("--user", "TORM0001", "event", "add", "TORM100519", "seminar", "--capacity", "1000")
			watch.write("--user", "TORC0001", "book", "TORM100519", "seminar")
			c.Demsctl("fault", "n3", "wrong-state")
			watch.write("--user", "TORC0002", "book", "TORM100519", "seminar")
			c.Demsctl("fault", "clear")
			cleared := time.Now()
			writeUntilStable(c, watch, cleared.Add(recoveryTimeout))
			watch.finish()
			expectFewLeaders(c, before)
			if !t.Failed() {
				c.WaitEqual(max(time.Until(cleared.Add(recoveryTimeout)), stableTime))
			}
		})
	}
}

// writeUntilStable writes until all nodes have been healthy voters for stableTime.
func writeUntilStable(c *harness.DevCluster, watch *readiness, deadline time.Time) {
	c.T.Helper()
	began, healthySince := time.Now(), time.Now()
	ticker := time.NewTicker(writeInterval)
	defer ticker.Stop()
	for customer := 3; time.Since(healthySince) < stableTime; customer++ { // the test has used customers 1 and 2
		var status harness.ClusterStatus
		if err := json.Unmarshal([]byte(c.Demsctl("cluster", "status", "-o", "json")), &status); err != nil {
			c.T.Fatal(err)
		}
		healthy := 0
		for _, n := range status.Nodes {
			if n.State == "healthy" && n.Suffrage == "voter" {
				healthy++
			}
		}
		if healthy < len(c.Nodes) {
			healthySince = time.Now()
		}
		if healthySince.After(deadline) {
			c.T.Errorf("%v after the faults were cleared: %+v", recoveryTimeout, status)
			return
		}
		watch.write("--user", fmt.Sprintf("TORC%04d", customer), "book", "TORM100519", "seminar")
		<-ticker.C
	}
	c.T.Logf("all nodes are healthy %v after the faults were cleared", harness.Rounded(healthySince.Sub(began)))
}

// expectFewLeaders checks how often leadership has changed after a sequence.
func expectFewLeaders(c *harness.DevCluster, after uint64) {
	c.T.Helper()
	all, err := c.Incidents(after + 1)
	if err != nil {
		c.T.Error(err)
	}
	changes := slices.DeleteFunc(slices.Clone(all), func(i harness.Incident) bool { return i.Kind != "leader-change" })
	if len(changes) > maxLeaderChanges {
		c.T.Errorf("leadership changed %d times: %v", len(changes), changes)
	}
	if c.T.Failed() {
		c.T.Logf("incidents: %v", all)
	}
}

// readiness records the answers of /readyz and the successful writes of the same time.
type readiness struct {
	c       *harness.DevCluster
	stop    context.CancelFunc
	running sync.WaitGroup
	unready []span // valid after finish
	written []span // writes that succeeded
}

type span struct{ begin, end time.Time }

// watchReadiness requests /readyz repeatedly until finish, or the end of the test.
func watchReadiness(c *harness.DevCluster) *readiness {
	ctx, stop := context.WithCancel(c.T.Context())
	w := &readiness{c: c, stop: stop}
	w.running.Go(func() {
		ticker := time.NewTicker(readyInterval)
		defer ticker.Stop()
		for ready := true; ctx.Err() == nil; <-ticker.C {
			wasReady, asked := ready, time.Now()
			code, _, err := c.Get("/readyz")
			if ready = err == nil && code == http.StatusOK; ready {
				continue
			}
			// A span has only the time that was certainly unready: from the first failed response to the last failed
			// request.
			if wasReady {
				w.unready = append(w.unready, span{begin: time.Now()})
			}
			w.unready[len(w.unready)-1].end = asked
		}
	})
	return w
}

// write runs a write, which may be refused while two nodes are wrong.
func (w *readiness) write(args ...string) {
	w.c.T.Helper()
	begin := time.Now()
	if got := w.c.Try(args...); got.Status == 0 {
		w.written = append(w.written, span{begin, time.Now()})
	} else {
		w.c.T.Logf("%v: %v", args, got)
	}
}

// finish checks that no write began and succeeded while /readyz reported that the cluster is not
// ready.
func (w *readiness) finish() {
	w.c.T.Helper()
	w.stop()
	w.running.Wait()
	for _, u := range w.unready {
		writes := 0
		for _, s := range w.written {
			if s.begin.After(u.begin) && s.end.Before(u.end.Add(-readyCacheTime)) {
				writes++
			}
		}
		w.c.T.Logf("not ready at %v for %v", u.begin.Format("15:04:05.000"), harness.Rounded(max(0, u.end.Sub(u.begin))))
		if writes > 0 {
			w.c.T.Errorf("%d writes succeeded within that time", writes)
		}
	}
}
