//go:build linux

package reliability

import (
	"context"
	"fmt"
	random "math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// chaos injects failures that correct nodes suffer, one after the other, while clients write and
// read.
type chaos struct {
	*harness.ProcessCluster
	traffic *harness.Traffic
	random  *random.Rand
	counts  map[string]int // how often each kind was injected
}

// failure is one kind of failure of a node. It is over when inject returns.
type failure struct {
	name   string
	inject func(c *chaos, victim string)
}

var failures = []failure{
	{"killed", func(c *chaos, victim string) {
		c.Kill(victim)
		c.letFailureLast()
		c.Start(victim)
	}},
	{"killed and started at once", func(c *chaos, victim string) {
		c.Kill(victim)
		c.Start(victim)
	}},
	{"restarted", func(c *chaos, victim string) { c.Restart(victim) }},
	{"stopped", func(c *chaos, victim string) {
		resume := c.Suspend(victim)
		c.letFailureLast()
		resume()
	}},
	{"stuttering", (*chaos).stutter},
	{"slow", func(c *chaos, victim string) {
		c.Fault(victim, "slow", map[string]any{"milliseconds": 20 + c.random.IntN(400)})
		c.letFailureLast()
		c.MustSend(http.MethodDelete, "/v1/faults", nil)
	}},
	{"mute", func(c *chaos, victim string) {
		c.Fault(victim, "mute")
		c.letFailureLast()
		c.MustSend(http.MethodDelete, "/v1/faults", nil)
	}},
	{"cut off", func(c *chaos, victim string) { c.cutOff(victim, map[string]any{}) }},
	{"not heard", func(c *chaos, victim string) { c.cutOff(victim, map[string]any{"direction": "outgoing"}) }},
	{"not hearing", func(c *chaos, victim string) { c.cutOff(victim, map[string]any{"direction": "incoming"}) }},
	{"cut off from the front end", func(c *chaos, victim string) {
		c.cutOff(victim, map[string]any{"peers": []string{cluster.FrontEnds}})
	}},
	{"cut off from one node", func(c *chaos, victim string) {
		other := (slices.Index(c.Nodes, victim) + 1 + c.random.IntN(len(c.Nodes)-1)) % len(c.Nodes) // any node but the victim
		c.cutOff(victim, map[string]any{"peers": []string{c.Nodes[other]}})
	}},
}

// diskFailures need nodes with disks of their own.
var diskFailures = []failure{
	{"slow disk", func(c *chaos, victim string) { c.SlowDisk(victim, c.letFailureLast) }},
	{"hanging disk", func(c *chaos, victim string) {
		thaw := c.Freeze(victim)
		c.letFailureLast()
		thaw()
	}},
}

// longFailures last longer than a command may take before it counts as a hang.
var longFailures = []failure{
	{"on a tenth of a processor", func(c *chaos, victim string) {
		restore := throttle([]int{c.Child(victim).Command.Process.Pid})
		time.Sleep(longFailure)
		restore()
	}},
	{"paused for long", func(c *chaos, victim string) {
		resume := c.Suspend(victim)
		time.Sleep(longFailure)
		resume()
	}},
}

// longFailure exceeds the 15 seconds after which a command counts as a hang.
const longFailure = 20 * time.Second

// throttle lets some processes run for a tenth of the time, until restore is called.
func throttle(pids []int) (restore func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var throttling sync.WaitGroup
	throttling.Go(func() {
		for ctx.Err() == nil {
			pause(pids, 90*time.Millisecond)
			time.Sleep(10 * time.Millisecond)
		}
	})
	return func() {
		cancel()
		throttling.Wait()
	}
}

// pause stops some processes for a while. It ignores those that have ended.
func pause(pids []int, length time.Duration) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGSTOP)
	}
	time.Sleep(length)
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGCONT)
	}
}

// maxShortFailure bounds letFailureLast, so that no request waits longer than a front end waits for a majority.
const maxShortFailure = 3 * time.Second

// letFailureLast lets a failure last for a random number of answers, but not longer than
// maxShortFailure.
func (c *chaos) letFailureLast() {
	answers := (50 + c.random.IntN(1000)) * len(c.traffic.Writers) / harness.TrafficWriters // in proportion to the load
	target := c.traffic.Done.Load() + int64(answers)
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for begin := time.Now(); c.traffic.Done.Load() < target && time.Since(begin) < maxShortFailure; {
		<-ticker.C
	}
}

// cutOff drops the messages that a node sends and receives, for a random time. fault can limit that to a direction or
// to some peers. It returns when the network works again.
func (c *chaos) cutOff(victim string, fault map[string]any) {
	duration := time.Duration(50+c.random.IntN(2000)) * time.Millisecond
	fault["lastsMilliseconds"] = duration.Milliseconds()
	c.Fault(victim, "partition", fault)
	<-time.NewTimer(duration).C
}

// stutter stops a node for short moments, again and again.
func (c *chaos) stutter(victim string) {
	pid := c.Child(victim).Command.Process.Pid
	ticker := time.NewTicker(time.Duration(10+c.random.IntN(90)) * time.Millisecond)
	defer ticker.Stop()
	for range 10 {
		_ = syscall.Kill(pid, syscall.SIGSTOP)
		<-ticker.C
		_ = syscall.Kill(pid, syscall.SIGCONT)
		<-ticker.C
	}
}

// TestCorrectNodesAreNeverConvicted injects every failure that a correct node can suffer, and
// restarts all nodes one after the other. No node is accused, no request fails, no answer is wrong.
func TestCorrectNodesAreNeverConvicted(t *testing.T) {
	harness.AloneIfMeasured(t)
	kinds := failures
	start := harness.StartProcesses
	if harness.CanMount() {
		kinds, start = slices.Concat(kinds, diskFailures), harness.StartOnDisks
	} else {
		t.Log("without slow and hanging disks: this machine lets the tests mount nothing")
	}
	seed := random.Uint64()
	t.Logf("seed %d", seed)
	c := &chaos{ProcessCluster: start(t, 3), random: random.New(random.NewPCG(seed, 0)), counts: map[string]int{}}
	c.traffic = harness.NewTraffic(t, testscale.Of(harness.TrafficWriters, 8*harness.TrafficWriters), c.REST())
	begin := time.Now()
	c.traffic.Start()
	happening := ""
	defer func() {
		if t.Failed() {
			t.Logf("happening last: %s", happening)
		}
	}()
	minAnswers := testscale.Of[int64](10_000, 1_000_000)
	order := c.random.Perm(len(kinds))
	for number := 0; number < len(order) || c.traffic.Done.Load() < minAnswers; number++ {
		kind := kinds[order[number%len(order)]]
		victim := c.Nodes[c.random.IntN(len(c.Nodes))]
		c.WaitHealthy(60 * time.Second)
		if t.Failed() {
			break
		}
		happening = fmt.Sprintf("%s %s at %s", victim, kind.name, time.Now().Format("15:04:05.000"))
		kind.inject(c, victim)
		c.counts[kind.name]++
	}
	for _, name := range c.Nodes {
		c.WaitHealthy(60 * time.Second)
		c.Restart(name)
	}
	c.WaitHealthy(60 * time.Second)
	c.traffic.Finish()
	c.traffic.Verify()
	c.traffic.ExpectClean()
	c.ExpectNoAccusations()
	text := ""
	for _, kind := range kinds {
		text += fmt.Sprintf(", %s %d", kind.name, c.counts[kind.name])
	}
	t.Logf("%d answers in %v; all nodes restarted in turn%s; %v", c.traffic.Done.Load(), time.Since(begin).Round(time.Second), text,
		c.traffic.Between(begin, time.Now()))
}
