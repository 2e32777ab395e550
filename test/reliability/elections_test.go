//go:build linux

package reliability

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/sweep/instrument"
	"dems/test/sweep/instrument/tripwire"
)

var measureRelease = flag.Bool("newest-release", false, "run TestStrainCausesFewElections with the demsd of the newest release")

const (
	// strainTime exceeds the 15 s within which the followers depose a leader that they consider slow.
	strainTime = 20 * time.Second
	// strainPace is the least time between the requests of one writer, so that the writers alone overload nothing.
	strainPace = 20 * time.Millisecond
)

var (
	// deposalLine matches what a follower logs when it deposes the leader, and captures that leader's term.
	deposalLine = regexp.MustCompile(`a majority complains about the leader.*?\bterm\W+(\d+)`)
)

// TestStrainCausesFewElections checks that judging the leader doesn't become a fault of its own. In each case, no node
// is worse than the others. At most one leader may be deposed, no node may be reported as faulty, and no request may
// fail unless a bug makes it fail. Each case logs one line that begins with "result:". To get the same lines for the
// newest release:
//
//	go test ./test/reliability -v -run StrainCausesFewElections -args -newest-release
func TestStrainCausesFewElections(t *testing.T) {
	t.Run("rush", strainByRush)
	t.Run("removal", strainByRemoval)
	t.Run("distance", strainByDistance)
	t.Run("slow_disks", strainBySlowDisks)
	t.Run("command_panics", strainByPanickingCommand)
	t.Run("every_leader_fails", strainByFailingLeaders)
	t.Run("rolling_upgrade", strainByUpgrade)
}

// strainByRush has 8,000 customers order without a pause, each with a token and a connection.
func strainByRush(t *testing.T) {
	const customers = 8000
	c := startStrained(t, strainedDemsd(t))
	event := c.bench().addEvent("rush", dems.MaxCapacity)
	body := fmt.Sprintf(`{"items":[{"eventType":"seminar","eventID":"%s","seats":1}]}`, event.ID)

	var (
		mu       sync.Mutex
		statuses = map[int]int{} // 0 counts the requests without a response
		longest  time.Duration
	)
	// order retries only if the front end asks for that. The time of the write includes those retries.
	order := func(web *harness.UserClient, url string) {
		began := time.Now()
		for t.Context().Err() == nil {
			status := web.Ask(t.Context(), http.MethodPut, url, body)
			mu.Lock()
			statuses[status]++
			longest = max(longest, time.Since(began))
			mu.Unlock()
			if status != http.StatusTooManyRequests {
				return
			}
			time.Sleep(time.Second)
		}
	}

	clients := map[string]*harness.UserClient{}
	for i := range customers {
		name := fmt.Sprint("TORC:visitor-", i)
		clients[name] = c.NewUserClient(name, 1)
		clients[name].Client.Timeout = time.Minute
	}
	var ordering sync.WaitGroup
	end := time.Now().Add(strainTime)
	for name, web := range clients {
		ordering.Go(func() {
			for i := 0; i < dems.MaxSeats && time.Now().Before(end); i++ {
				order(web, fmt.Sprintf("%s/v1/customers/%s/orders/cart-%d", c.URL, name, i))
			}
		})
	}
	ordering.Wait()

	failed := 0
	for status, count := range statuses {
		if status != http.StatusCreated && status != http.StatusTooManyRequests {
			t.Errorf("%d orders got the status %d", count, status)
			failed += count
		}
	}
	c.report(failed, longest, fmt.Sprintf("%d orders, %d told to retry", statuses[http.StatusCreated], statuses[http.StatusTooManyRequests]))
}

// strainByRemoval removes two events with 25,000 orders of four seats: one by rebooking, and one by cancelling.
func strainByRemoval(t *testing.T) {
	const orders, seats = 25_000, 4
	c := startStrained(t, strainedDemsd(t))
	bench := c.bench()
	first, second := bench.addEvent("first", orders*seats), bench.addEvent("second", orders*seats)
	bench.sell(first, orders, seats)

	traffic := c.startTraffic()
	for _, remove := range []dems.Command{
		{Op: dems.RemoveEvent, Event: first, Bookings: dems.Rebook, To: second},
		{Op: dems.RemoveEvent, Event: second, Bookings: dems.CancelBookings},
	} {
		removed, err := bench.api.Do(t.Context(), remove)
		if err != nil {
			t.Errorf("removing %s: %v", remove.Event.ID, err)
		} else if len(removed.Affected) != orders {
			t.Errorf("removing %s affected %d orders, want %d", remove.Event.ID, len(removed.Affected), orders)
		}
		time.Sleep(3 * time.Second) // a deposal would follow within that time
	}
	c.finish(traffic)
}

// strainByDistance puts a round trip of 80 ms between any two nodes. The front end is near the first leader.
func strainByDistance(t *testing.T) {
	const roundTrip = 80 * time.Millisecond
	c := startStrained(t, strainedDemsd(t))
	traffic := c.startTraffic()

	leader := c.LeaderNow()
	distant := []string{cluster.FrontEnds, leader}
	for _, name := range c.Nodes {
		if name != leader { // a fault delays both directions, so each link needs only one
			c.Fault(name, "latency", map[string]any{"milliseconds": roundTrip.Milliseconds() / 2, "peers": distant})
			distant = append(distant, name)
		}
	}
	time.Sleep(strainTime)

	if longest := c.finish(traffic); longest < roundTrip {
		t.Errorf("the longest write took %v, so the nodes were not delayed", longest)
	}
}

// strainBySlowDisks lets the disks of all nodes accept writes only ten times a second.
func strainBySlowDisks(t *testing.T) {
	const interval = 100 * time.Millisecond
	c := newStrained(t, strainedDemsd(t))
	c.Disks = true
	c.start()
	traffic := c.startTraffic()

	var slowing sync.WaitGroup
	for _, name := range c.Nodes {
		slowing.Go(func() { c.SlowDiskBy(name, interval, func() { time.Sleep(strainTime) }) })
	}
	slowing.Wait()
	if longest := c.finish(traffic); longest < interval {
		t.Errorf("the longest write took %v, so the disks were not slow", longest)
	}
}

// strainByPanickingCommand has an order panic on all nodes every few seconds. Each time, they rebuild a state with
// 100,000 tickets.
func strainByPanickingCommand(t *testing.T) {
	c := startStrained(t, strainedDemsd(t))
	bench := c.bench()
	failing := bench.plantBug(100_000)

	traffic := c.startTraffic()
	for range 5 {
		// Repeated failures would get a user or an event blocked, so each round uses new ones.
		failing.By.Number++
		failing.Customer.Number++
		failing.Items = &[]dems.Item{{Event: bench.addEvent(fmt.Sprint("wanted-", failing.Customer.Number), 1), Seats: 1}}
		if _, err := bench.api.As(failing.By).Do(t.Context(), failing); dems.CodeOf(err) != dems.CommandFailed {
			t.Errorf("the order with the bug: got %v, want %v", err, dems.CommandFailed)
		}
		time.Sleep(3 * time.Second)
	}
	c.finish(traffic)
}

// strainByFailingLeaders breaks a function on all nodes that every write needs on the leader. Requests must fail until
// the test repairs that function, and must succeed afterwards.
func strainByFailingLeaders(t *testing.T) {
	const function = "node/election.Member.Propose"
	switches := t.TempDir()
	c := newStrained(t, demsdWithSwitch(t, function))
	c.Environment = []string{tripwire.Variable + "=" + switches}
	c.start()
	breakOnly := func(function string) {
		for _, name := range c.Nodes {
			harness.MustSucceed(t, tripwire.Arm(switches, name, tripwire.Error, function))
			harness.MustSucceed(t, c.Child(name).Command.Process.Signal(tripwire.Signal))
		}
	}

	traffic := c.startTraffic()
	breakOnly(function)
	time.Sleep(strainTime)
	c.expectNoFaultyNode()
	breakOnly("nothing")
	traffic.WaitFor(500)
	failed := traffic.Failures()
	traffic.WaitFor(500)
	traffic.Finish()

	traffic.Verify()
	traffic.Wrong.ExpectNone(t, "wrong responses")
	if failed == 0 {
		t.Errorf("no request failed, so %s was not broken", function)
	}
	if !*measureRelease && len(c.deposedTerms()) == 0 {
		t.Error("no node has logged a deposal")
	}
	if later := traffic.Failures() - failed; later > 0 {
		t.Errorf("%d requests failed after sales had resumed", later)
	}
	c.report(traffic.Failures(), traffic.Between(c.began, time.Now()).SlowestWrite, "the bug fails every write for "+strainTime.String())
}

// strainByUpgrade upgrades the nodes of the newest release, under load through a front end of each version. It begins
// with the followers, so that upgraded nodes judge an old leader. With -newest-release, the nodes only restart.
func strainByUpgrade(t *testing.T) {
	c := startStrained(t, filepath.Join(harness.ReleasedPrograms(t, harness.LastRelease), "demsd"))
	viaOld := c.startTraffic()

	c.Use(strainedDemsd(t))
	c.reporter = c.AddFrontEnd("fe2")
	c.reporter.WaitHealthy(harness.ReadyDeadline)
	viaNew := harness.NewTrafficFrom(t, harness.TrafficWriters, harness.TrafficWriters, c.reporter.REST())
	viaNew.Every = strainPace
	viaNew.Start()

	leader := c.LeaderNow()
	followers := slices.DeleteFunc(slices.Clone(c.Nodes), func(name string) bool { return name == leader })
	for _, name := range append(followers, leader) {
		c.expectNoFaultyNode() // a restart clears that problem
		c.Restart(name)
		c.WaitHealthy(harness.ReadyDeadline)
		time.Sleep(strainTime / 4)
	}
	c.handovers = 1
	c.finish(viaOld, viaNew)
}

// strainedDemsd returns the binary that the flags select.
func strainedDemsd(t *testing.T) string {
	if *measureRelease {
		return filepath.Join(harness.ReleasedPrograms(t, harness.LastRelease), "demsd")
	}
	return harness.Demsd()
}

// demsdWithSwitch is like strainedDemsd, but the binary has the sweep's switch in function.
func demsdWithSwitch(t *testing.T, function string) string {
	source := "."
	if *measureRelease {
		source = harness.SharedSource(t, harness.LastRelease)
	}

	dir := t.TempDir()
	overlay, _, err := instrument.Overlay(source, dir, func(name string) bool { return name == function })
	harness.MustSucceed(t, err)
	program := filepath.Join(dir, "demsd")
	if *measureRelease {
		harness.BuildReleased(t, harness.LastRelease, source, program, "-overlay", overlay, instrument.Program)
	} else {
		harness.BuildCached(t, source, program, "-overlay", overlay, instrument.Program)
	}
	return program
}

// strainedCluster is a cluster of three nodes whose elections are counted.
type strainedCluster struct {
	*harness.ProcessCluster
	reporter  *harness.Cluster // the front end whose cluster status counts
	began     time.Time
	firstTerm uint64
	handovers uint64 // how many elections the test causes itself
}

func newStrained(t *testing.T, demsd string) *strainedCluster {
	c := &strainedCluster{ProcessCluster: &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 3)}}
	c.Use(demsd)
	c.reporter = &c.Cluster
	return c
}

func startStrained(t *testing.T, demsd string) *strainedCluster {
	c := newStrained(t, demsd)
	c.start()
	return c
}

// start starts the servers. All later elections count, even those while a test stores its data.
func (c *strainedCluster) start() {
	c.StartAll()
	c.firstTerm = c.WaitEqual(harness.ReadyDeadline).Term
	c.began = time.Now()
}

func (c *strainedCluster) bench() *benchCluster { return connectBenchCluster(c.T, c.URL, c.Tokens()) }

func (c *strainedCluster) startTraffic() *harness.Traffic {
	traffic := harness.NewTraffic(c.T, harness.TrafficWriters, c.REST())
	traffic.Every = strainPace
	traffic.Start()
	traffic.WaitFor(500)
	return traffic
}

// finish stops all traffic, expects that every request succeeded at its first attempt, and calls report. It returns
// the time of the longest write.
func (c *strainedCluster) finish(all ...*harness.Traffic) (longest time.Duration) {
	failed, responses := 0, int64(0)
	for _, traffic := range all {
		traffic.Finish()
		traffic.Verify()
		traffic.ExpectClean()
		failed += traffic.Failures()
		responses += traffic.Done.Load()
		longest = max(longest, traffic.Between(c.began, time.Now()).SlowestWrite)
	}
	c.report(failed, longest, fmt.Sprint(responses, " responses"))
	return longest
}

// report logs the result, and checks the deposals and their consequences.
func (c *strainedCluster) report(failed int, longestWrite time.Duration, remark string) {
	elections := c.reporter.WaitEqual(harness.ReadyDeadline).Term - c.firstTerm
	deposed := c.deposedTerms()
	c.T.Logf("result: %s: elections %d, deposals %d, failed requests %d, longest write %v (%s)",
		filepath.Base(c.T.Name()), elections, len(deposed), failed, longestWrite.Round(time.Millisecond), remark)

	if elections > c.handovers+1 {
		c.T.Errorf("%d elections, want at most one besides %d handovers", elections, c.handovers)
	}
	if len(deposed) > 1 {
		c.T.Errorf("the leaders of the terms %v were deposed, want at most one", deposed)
	}
	c.expectNoFaultyNode()
	c.ExpectNoAccusations()
}

// deposedTerms returns the terms in which any node began to depose the leader. It logs the nodes' reasons.
func (c *strainedCluster) deposedTerms() (terms []string) {
	for _, name := range c.Nodes {
		log, err := os.ReadFile(filepath.Join(c.DataDir, name, "log"))
		harness.MustSucceed(c.T, err)
		for line := range strings.Lines(string(log)) {
			if match := deposalLine.FindStringSubmatch(line); match != nil {
				c.T.Logf("%s: %s", name, strings.TrimSpace(line))
				terms = append(terms, match[1])
			}
		}
	}
	slices.Sort(terms)
	return slices.Compact(terms)
}

// expectNoFaultyNode checks that the cluster status reports cannot_lead for no node.
func (c *strainedCluster) expectNoFaultyNode() {
	var status cluster.Status
	harness.Eventually(c.T, harness.ReadyDeadline, "the cluster status", func() error { return c.reporter.Decode("/v1/cluster", &status) })
	for _, node := range status.Nodes {
		if node.Problems.Has(cluster.CannotLead) {
			c.T.Errorf("%s is no worse than the other nodes, but the status reports: %v", node.ID, node.Problems)
		}
	}
}
