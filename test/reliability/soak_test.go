//go:build linux

package reliability

import (
	"context"
	"fmt"
	random "math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	generator "dems/drill/load"
	"dems/test/internal/harness"
)

const (
	shortSoak = 8 * time.Second
	// longSoak is the duration from which a soak first fills all bounded storage and then checks
	// that nothing grows.
	longSoak = 5 * time.Minute
	// soakKeys is the number of idempotency keys that are used before the measurement: as many as
	// are remembered, so that later keys replace earlier ones and the state has its final size.
	soakKeys = 1_000_000
	// fillTime bounds the use of these keys, which takes two or three minutes on an idle machine.
	fillTime = 20 * time.Minute
	// soakRate is the number of requests in a second, of all writers together.
	soakRate = 200
	// wrongNodes is the number of nodes that are made wrong in a long soak. A node that is wrong
	// more than three times an hour is quarantined.
	wrongNodes = 6
)

// soakTime returns the duration of the soak: $DEMS_SOAK, or a short time.
func soakTime(t *testing.T) time.Duration {
	t.Helper()
	text := os.Getenv("DEMS_SOAK")
	if text == "" {
		return shortSoak
	}
	duration, err := time.ParseDuration(text)
	if err != nil || duration < time.Second || duration > 24*time.Hour {
		t.Fatalf("DEMS_SOAK=%q: a time from 1s to 24h, as in 30m", text)
	}
	return duration
}

// keepsProcess reports whether the process survives a failure.
func (f failure) keepsProcess() bool {
	return !strings.Contains(f.name, "killed") && f.name != "restarted"
}

// TestSoak injects every failure, wrong nodes included, for the time in $DEMS_SOAK, while nodes
// take snapshots and truncate their logs all the time. Every answer is compared with a model or is
// part of a history that is checked. One node and the front end never restart, so that their memory
// shows any leak.
func TestSoak(t *testing.T) {
	t.Parallel()
	duration := soakTime(t)
	seed := random.Uint64()
	t.Logf("seed %d, for %v", seed, duration)
	c := &chaos{random: random.New(random.NewPCG(seed, 0)), counts: map[string]int{}}
	interval, trailing := "500ms", uint64(20)
	if duration >= longSoak {
		// With a million keys a snapshot has a hundred megabytes. A late node must be able to read
		// one before it needs the next.
		interval, trailing = "2s", 400
	}
	c.ProcessCluster = harness.StartProcesses(t, 3, "DEMSD_SNAPSHOT_INTERVAL="+interval,
		fmt.Sprint("DEMSD_SNAPSHOT_THRESHOLD=", 2*trailing), fmt.Sprint("DEMSD_TRAILING_LOGS=", trailing))
	if duration >= longSoak {
		fillKeys(&c.Cluster)
	}
	c.traffic = harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	c.traffic.Every = harness.TrafficWriters * time.Second / soakRate
	steady, others := c.Nodes[0], c.Nodes[1:]
	killUntilFarBehind := func(c *chaos, victim string) { c.killUntilFarBehind(victim, trailing) }
	kinds := append(slices.Clone(failures), failure{"killed and away until it needs a snapshot", killUntilFarBehind})
	if duration >= longSoak {
		kinds = append(kinds, longFailures...)
	}
	growth := watchGrowth(c.ProcessCluster, steady, "fe1")
	c.traffic.Start()
	competing := harness.StartHistories(&c.Cluster, seed, duration >= longSoak)
	c.WaitHealthy(60 * time.Second)
	killUntilFarBehind(c, others[1]) // at least once, whatever the seed
	wrong, replaced := 0, map[string]uint64{}
	var order []int
	begin := time.Now()
	for (time.Since(begin) < duration || wrong == 0) && !t.Failed() {
		c.WaitHealthy(60 * time.Second)
		if due := wrongDue(time.Since(begin), duration); wrong < due {
			// The two nodes take turns, and the kind of fault changes when both have had it.
			c.makeWrong(others[wrong%len(others)], []string{"wrong-state", "wrong-results"}[wrong/2%2])
			replaced[others[wrong%len(others)]]++
			wrong++
			continue
		}
		if len(order) == 0 { // every kind has its turn
			order = c.random.Perm(len(kinds))
		}
		kind := kinds[order[0]]
		order = order[1:]
		victim := others[c.random.IntN(len(others))]
		if kind.keepsProcess() && c.random.IntN(3) == 0 { // each of the three nodes is equally likely
			victim = steady
		}
		kind.inject(c, victim)
		c.counts[kind.name]++
	}
	c.WaitHealthy(60 * time.Second)
	harness.Eventually(t, time.Minute, "three snapshots for each node", func() error {
		if taken := growth.Snapshots(); taken < 3*len(c.Nodes) {
			return fmt.Errorf("%d in all", taken)
		}
		return nil
	})
	taken := growth.Finish()
	competing.Finish()
	c.traffic.Finish()
	c.traffic.Verify()
	c.traffic.ExpectClean()
	for _, n := range c.WaitEqual(30 * time.Second).Nodes {
		if wrong := replaced[string(n.ID)]; n.Incarnation != 1+wrong {
			t.Errorf("%s was made wrong %d times, and has incarnation %d", n.ID, wrong, n.Incarnation)
		}
	}
	if hangs := c.Logged(c.Nodes, "work hangs"); hangs > 0 {
		t.Errorf("valid work was taken for a hang %d times", hangs)
	}
	c.ExpectEqualCityLogs()
	installed := c.Logged(others, "installed a snapshot from the leader")
	t.Logf("%d answers as the model has them, %d operations in %d linearizable histories, %v, %d nodes made wrong and replaced, %d snapshots taken, "+
		"%d sent to nodes that were too late", c.traffic.Done.Load(), competing.Operations, competing.Groups, c.counts, wrong, taken, installed)
	if installed == 0 || competing.Groups == 0 {
		t.Error("too little happened for this to show anything")
	}
	if duration >= longSoak {
		growth.expectNoGrowth(t)
		for _, kind := range kinds {
			if c.counts[kind.name] == 0 {
				t.Errorf("no node was %s", kind.name)
			}
		}
	}
}

// killUntilFarBehind kills a node and restarts it when the other nodes have truncated their logs beyond its last
// entry. They keep the trailing entries before a snapshot.
func (c *chaos) killUntilFarBehind(victim string, trailing uint64) {
	c.Kill(victim)
	reached := highestApplied(&c.Cluster)
	harness.Eventually(c.T, 5*time.Minute, "the others are far ahead of "+victim, func() error {
		for _, name := range c.Nodes {
			taken := harness.Snapshots(c.DataDir, name)
			if name != victim && (len(taken) == 0 || harness.SnapshotIndex(taken[0]) <= reached+trailing) {
				return fmt.Errorf("it left at %d, and %s has the snapshots %v", reached, name, taken)
			}
		}
		return nil
	})
	c.Start(victim)
}

// highestApplied returns the largest index that a node has applied.
func highestApplied(c *harness.Cluster) (index uint64) {
	harness.Eventually(c.T, 20*time.Second, "the status", func() error {
		status, err := c.ClusterStatus()
		for _, n := range status.Nodes {
			index = max(index, n.Applied)
		}
		return err
	})
	return index
}

// wrongDue returns how many nodes should have been made wrong by now. The soak is divided into one period for each, and
// the fault is due in the middle of that period.
func wrongDue(since, duration time.Duration) int {
	most := wrongNodes
	if duration < longSoak {
		most = 1
	}
	halfPeriods := int(2 * int64(most) * int64(since) / int64(duration))
	return min(most, (halfPeriods+1)/2)
}

// fillKeys books with as many idempotency keys as are remembered.
func fillKeys(c *harness.Cluster) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), 2*fillTime)
	defer cancel()
	config := generator.Defaults
	config.Endpoints, config.Token = []string{c.URL}, c.Tokens()
	config.Duration, config.Operations = fillTime, soakKeys
	config.Warmup, config.Customers = 0, harness.FirstWritersCustomer // stays below the traffic's customers
	report, err := generator.Run(ctx, config)
	if err != nil || report.Operations < soakKeys {
		c.T.Fatalf("filling the table of keys: %+v, %v", report, err)
	}
}

// makeWrong makes a node wrong, waits until it was replaced and checks that no other node was
// accused. The node must have caught up first: a snapshot from the leader would correct its state.
func (c *chaos) makeWrong(victim, kind string) {
	c.T.Helper()
	c.WaitForStableLeader()
	before := c.Sequence()
	c.Fault(victim, kind)
	c.WaitReplaced(victim, before, 60*time.Second)
	c.ExpectOnlyReplaced(victim, before)
	c.counts[kind]++
}
