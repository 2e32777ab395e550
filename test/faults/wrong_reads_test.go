//go:build linux

package faults

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// wrongRead is a request that hits one of the bugs in readBugEdits.
type wrongRead struct {
	bug        string
	path, body string // a request with a body is a POST
	want       string // a part of the correct response

	byOperator   bool
	isOnLeader   bool // the faulty node is the leader
	nodes        int  // the default is 3
	hasNodeDown  bool // another node is down
	fromOneNode  bool // the front end fetches the data from a single node, so only some requests hit the bug
	atShortScale bool // the other rows run only at the full scale
}

func opBug(op dems.Op) string                     { return fmt.Sprint("op ", op) }
func queryBug(kind cluster.QueryKind) string      { return fmt.Sprint("query ", kind) }
func browseBug(subject dems.BrowseSubject) string { return fmt.Sprint("browse ", uint8(subject)) }

const (
	seminarPath    = "/v1/events/seminar/TORM100531"
	conferencePath = "/v1/events/conference/TOR:c0"
	bookingsPath   = "/v1/customers/TORC0007/bookings"
	noMore         = `"more":false`
	soldOut        = `"booked":300`
)

// wrongReads has a request for each kind of read. The expected texts come from the data of startWithReadBugs: the order
// cart0, 300 conferences up to TOR:c299, and 300 bookings of TOR:c0 by customers up to TORC0299.
var wrongReads = map[string]wrongRead{
	"event":          {bug: opBug(dems.GetEvent), path: conferencePath, want: soldOut},
	"any operation":  {bug: queryBug(cluster.OperationQuery), path: conferencePath, want: soldOut, isOnLeader: true},
	"higher version": {bug: "higher version", path: conferencePath, want: soldOut},
	"lower version":  {bug: "lower version", path: conferencePath, want: soldOut, isOnLeader: true},
	"panic":          {bug: "panic", path: conferencePath, want: soldOut},
	"line of a stream": {
		bug: opBug(dems.GetEvent), path: "/v1/batch", want: soldOut,
		body: `{"op":"getEvent","eventType":"conference","eventID":"TOR:c0"}`,
	},

	"short list":       {bug: opBug(dems.ListEventAvailability), path: "/v1/events/seminar", want: "TORM100531"},
	"long list":        {bug: opBug(dems.ListEventAvailability), path: "/v1/events/conference", want: "TOR:c299", atShortScale: true},
	"any long list":    {bug: queryBug(cluster.ListQuery), path: "/v1/events/conference", want: "TOR:c299", nodes: 5},
	"short guest list": {bug: opBug(dems.ListBookings), path: seminarPath + "/bookings", want: "cart0"},
	"long guest list":  {bug: opBug(dems.ListBookings), path: conferencePath + "/bookings?limit=1000", want: "TORC0299"},
	"waiting list":     {bug: opBug(dems.ListWaitlist), path: conferencePath + "/waits", want: `"waits":[]`},
	"removal":          {bug: opBug(dems.PreviewRemoval), path: conferencePath + "/removal", want: "TORC0299"},
	"schedule":         {bug: opBug(dems.GetBookingSchedule), path: bookingsPath, want: "TOR:c0", isOnLeader: true},
	"schedule page":    {bug: queryBug(cluster.OperationQuery), path: bookingsPath + "?limit=5", want: "TOR:c0"},
	"booking":          {bug: opBug(dems.GetBooking), path: bookingsPath + "/TOR:c0", want: "TOR:c0"},
	"order":            {bug: opBug(dems.GetOrder), path: orderPath("cart0"), want: "cart0", nodes: 5, hasNodeDown: true},
	"ticket":           {bug: opBug(dems.GetTicket), path: "/v1/tickets/1", want: "cart0"},

	"page of events": {bug: browseBug(dems.BrowseEvents), path: "/v1/events", want: "TOR:c1"},
	"any page":       {bug: queryBug(cluster.BrowseQuery), path: "/v1/events?limit=1000", want: "TOR:c299", isOnLeader: true},
	"seating plan":   {bug: browseBug(dems.BrowsePlans), path: "/v1/plans/TOR:hall", want: "stalls"},
	"seat map":       {bug: browseBug(dems.BrowsePlaces), path: seminarPath + "/places", want: "TOR:hall"},
	"door list":      {bug: queryBug(cluster.DoorListQuery), path: conferencePath + "/door-list", want: `"count":300`},
	"ticket search":  {bug: queryBug(cluster.TicketQuery), path: "/v1/ticket-searches", body: `{"query":"cart0"}`, want: "cart0"},

	"contacts by ID": {bug: queryBug(cluster.ContactQuery), path: "/v1/contact-searches", body: `{"customerIDs":["TORC0007"]}`, want: noMore},
	"contact search": {bug: queryBug(cluster.ContactListQuery), path: "/v1/contact-searches", body: `{"text":"zoe"}`, want: noMore},
	"outbox":         {bug: queryBug(cluster.OutboxQuery), path: "/v1/mail", want: `"state":"off"`},
	"large audience": {bug: queryBug(cluster.OutboxListQuery), path: conferencePath + "/audience", want: `"unreachable":300`},
	"guest record": {
		bug: queryBug(cluster.GuestQuery), path: "/v1/import/guest-record", body: `{"event":"conference/TOR:c0"}`, want: `"left":[]`,
	},

	"registry":    {bug: queryBug(cluster.RegistryQuery), path: "/v1/registry", want: "fe1", byOperator: true},
	"catalogue":   {bug: queryBug(cluster.CatalogueQuery), path: "/v1/settings", want: `"offlineDoors":true`},
	"incidents":   {bug: queryBug(cluster.IncidentsQuery), path: "/v1/incidents", want: "leader", byOperator: true},
	"revocations": {bug: queryBug(cluster.RevocationsQuery), path: "/v1/revocations", want: "[]", byOperator: true},

	"feed":         {bug: "history", path: "/v1/changes", want: "TORC0299"},
	"export":       {bug: "export", path: "/v1/export", want: "TORC0299", isOnLeader: true, atShortScale: true},
	"export panic": {bug: "export panic", path: "/v1/export", want: "TORC0299"},
	"export part":  {bug: "export part", path: "/v1/export", want: "TORC0299", fromOneNode: true},
	"segment":      {bug: "segment", path: "/v1/changes?limit=700", want: "TORC0299", fromOneNode: true},
	"log":          {bug: "entries", path: "/v1/snapshot/log", byOperator: true, fromOneNode: true},
}

const (
	// readsForConviction is how many wrong reads get a node convicted.
	readsForConviction = 3
	// pageLifetime is longer than a front end caches a page.
	pageLifetime = time.Second
	// lateResultTimeout is how long a front end waits for the slowest node's result.
	lateResultTimeout = 2 * time.Second
	// checkTime is longer than the nodes take to check and convict a node.
	checkTime = 3 * time.Second
)

func (c *readBugCluster) send(read wrongRead) (status int, response string) {
	switch {
	case read.byOperator:
		status, body, err := c.Send(http.MethodGet, read.path, nil)
		harness.MustSucceed(c.T, err)
		return status, string(body)
	case read.body != "":
		return c.shop.send(http.MethodPost, read.path, read.body)
	}
	return c.shop.send(http.MethodGet, read.path, "")
}

// readAndSell sends read several times, and expects the correct response. A sale follows each.
func (c *readBugCluster) readAndSell(read wrongRead, times int) {
	c.T.Helper()
	for range times {
		time.Sleep(pageLifetime)
		before := c.countWrongResults()
		if status, response := c.send(read); status != http.StatusOK || !strings.Contains(response, read.want) {
			c.T.Fatalf("%s: status %d, want a response with %s: %.500s", read.path, status, read.want, response)
		}

		// The sale must wait, because a late result is compared only if it is for the same data.
		c.awaitWrongResult(before)
		c.shop.sell(1)
	}
}

// countWrongResults returns how many wrong results of the faulty node the front end has seen, as text.
func (c *readBugCluster) countWrongResults() string {
	_, metrics, err := c.Get("/metrics")
	harness.MustSucceed(c.T, err)
	return string(wrongResultsMetric.Find(metrics))
}

var wrongResultsMetric = regexp.MustCompile(`\ndems_frontend_wrong_answers_total\{node="` + faultyNode + `"\} \d+`)

// awaitWrongResult waits until countWrongResults differs from before. It gives up without an error, because some reads
// don't reach the faulty node, and others only make it a suspect.
func (c *readBugCluster) awaitWrongResult(before string) {
	for began := time.Now(); time.Since(began) < lateResultTimeout; time.Sleep(50 * time.Millisecond) {
		if c.countWrongResults() != before {
			return
		}
	}
}

func isVerdict(incident harness.Incident) bool {
	return incident.Kind == "verdict" || incident.Kind == "conviction"
}

func (c *readBugCluster) expectNoConviction() {
	c.T.Helper()
	time.Sleep(checkTime)
	incidents, err := c.Incidents(c.before + 1)
	harness.MustSucceed(c.T, err)
	for _, incident := range incidents {
		if isVerdict(incident) {
			c.T.Fatalf("got %v, want no verdict", incident)
		}
	}
}

func (c *readBugCluster) expectReplacement() {
	c.T.Helper()
	began := time.Now()
	c.WaitReplaced(faultyNode, c.before, testscale.Of(bugDeadline, 10*time.Second))
	c.T.Logf("%s is a voting member again %v after the last read", faultyNode, harness.Rounded(time.Since(began)))
	c.ExpectOnlyReplaced(faultyNode, c.before)
	c.before = c.Sequence()
}

func TestThreeWrongReadsGetANodeReplaced(t *testing.T) {
	t.Parallel()
	for name, read := range wrongReads {
		if !read.atShortScale && !testscale.Full {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var environment []string
			if !read.fromOneNode {
				environment = []string{"READ_BUG_IS_SLOW=1"}
			}
			c := startWithReadBugs(t, cmp.Or(read.nodes, 3), environment...)
			if read.isOnLeader {
				c.Lead(faultyNode)
			} else {
				c.Lead("n2")
			}
			if read.hasNodeDown {
				c.Kill("n3")
			}
			c.activate(read.bug)

			switch {
			case read.bug == "segment":
				c.readSegmentThreeTimes(read)
			case read.fromOneNode:
				c.readAndSell(read, readsForConviction*len(c.Nodes))
			default:
				c.readAndSell(read, readsForConviction)
			}
			c.expectReplacement()
			c.shop.expectOrdersKeptAndSalesWork()
		})
	}
}

// fillSegment makes the nodes seal a segment of the history.
func (c *readBugCluster) fillSegment() {
	description := strings.Repeat("x", 1000)
	c.sendLines(cluster.SegmentBytes/len(description),
		`{"op":"addEvent","eventType":"seminar","eventID":"TOR:s%d","date":"2031-05-10","capacity":1,"description":"`+description+`"}`)
}

// readSegmentThreeTimes fills the first segment of the history, and reads it through three runs of the front end, because
// a front end caches it. So it also shows that the reports of different front ends add up.
func (c *readBugCluster) readSegmentThreeTimes(read wrongRead) {
	c.fillSegment()
	for range readsForConviction {
		c.WaitEqual(harness.ReadyDeadline)
		c.Restart("fe1")
		c.WaitHealthy(harness.ReadyDeadline)
		c.readAndSell(read, 1)
	}
}

func TestEachConvictionNeedsThreeNewWrongReads(t *testing.T) {
	t.Parallel()
	read := wrongReads["event"]
	c := startWithReadBugs(t, 3, "READ_BUG_IS_PERMANENT=1")
	c.activate(read.bug)

	const replacementsBeforeQuarantine = 3
	for incarnation := 1; incarnation <= replacementsBeforeQuarantine; incarnation++ {
		c.WaitHealthy(harness.ReadyDeadline)
		c.readAndSell(read, readsForConviction-1)
		if incarnation == 2 || testscale.Full { // this check is slow, so the short scale does it once
			c.expectNoConviction()
		}
		c.readAndSell(read, 1)
		c.expectReplacement()
	}

	c.WaitHealthy(harness.ReadyDeadline)
	c.readAndSell(read, readsForConviction)
	awaitNode(c.ProcessCluster, faultyNode, "is quarantined, and nothing else", func(n cluster.NodeView) bool {
		return n.Problems.Has("quarantined") && len(n.Problems.All()) == 1
	})
	if status := c.Try("cluster", "status"); !strings.Contains(status.Stdout, "demsctl cluster replace "+faultyNode) {
		t.Errorf("the status lacks the command that ends the quarantine: %v", status)
	}
	c.Replace(faultyNode)
	c.WaitHealthy(bugDeadline)
}

func TestWrongReadWithANodeDownStopsNoSale(t *testing.T) {
	t.Parallel()
	disputed := []string{"event", "line of a stream", "booking"}
	if testscale.Full {
		disputed = append(disputed, "higher version", "long list", "seat map", "ticket search", "catalogue", "registry", "revocations")
	}

	c := startWithReadBugs(t, 3)
	c.Lead("n2")
	c.Kill("n3")

	for _, name := range disputed {
		c.activate(wrongReads[name].bug)
		if _, response := c.send(wrongReads[name]); !strings.Contains(response, `"no_majority"`) {
			t.Errorf("%s: got %.300s, want no_majority", name, response)
		}
		c.MustSend(http.MethodGet, "/v1/snapshot", nil) // a backup begins with a probe, which is a read in the log
		c.shop.sell(1)
	}
}

func TestWrongReadsWithoutAConvictionAreAProblem(t *testing.T) {
	t.Parallel()
	const readsForProblem = 5 // see wrong_reads in docs/reference/problems.md
	for name, test := range map[string]struct {
		bug         string
		environment []string
		reads       int
		want        cluster.ProblemCode
	}{
		"they can't be reproduced": {bug: "only for users", reads: readsForProblem, want: "wrong_reads"},
		"the node runs another version": {
			bug: opBug(dems.GetEvent), environment: []string{"READ_BUG_VERSION=99.0.0"}, reads: readsForConviction, want: "version_differs",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startWithReadBugs(t, 3, test.environment...)
			c.activate(test.bug)
			spareReads := testscale.Of(2, 0) // on a busy machine, some results arrive too late to be compared
			c.readAndSell(wrongReads["event"], test.reads+spareReads)
			c.expectNoConviction()

			awaitNode(c.ProcessCluster, faultyNode, "has the problem", func(n cluster.NodeView) bool { return n.Problems.Has(test.want) })
			if check := c.Try("cluster", "status", "--check"); check.Status == 0 {
				t.Errorf("the check passes: %v", check)
			}

			c.Replace(faultyNode)
			awaitNode(c.ProcessCluster, faultyNode, "starts afresh", func(n cluster.NodeView) bool {
				return n.State == cluster.Healthy && !n.Problems.Has(test.want)
			})
		})
	}
}
