//go:build linux

package faults

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/planted"
	"dems/test/testscale"
)

// indexBugs are Go statements that damage each structure that derivedFields lists in package fsm, and one stored field.
// The numbers in them are arbitrary wrong values. They can use the machine m, the event e, its city and index x, the
// order o, its customer c, and the queue of idempotency keys q.
var indexBugs = map[string]string{
	"seat bitmap":        `e.seating.hall.Take(3)`,
	"empty hall":         `e.plan().empty.Take(3)`,
	"layout":             `e.plan().layout.Rows()[0].Name = "Z"`,
	"order index":        `m.orders.byID.Remove(m.orders.hashOf(o.customer, o.id), o.number); m.orders.byID.Add(1, o.number)`,
	"customer index":     `m.customers.byID.Remove(m.customers.hashOf(c.id), c.number); m.customers.byID.Add(1, c.number)`,
	"customer's tickets": `c.bookings.Delete(c.bookings.Last())`,
	"contact index":      `m.contacts.byID.Add(1, 0)`,
	"account index":      `m.contacts.accounts.Add(1, 0)`,
	"ticket index":       `m.tickets.events.Set(1, 9)`,
	"event index":        `x.byID.Remove(m.events.hashOf(e.key.ID), e.number); x.byID.Add(1, e.number)`,
	"event order":        `l, _ := treeOf(x.listings).PopMax(); l.start++; x.listings.Set(l)`,
	"listing counts":     `x.counts[titleKind]++`,
	"search text":        `e.details.searched.loose = "other"`,
	"brief details":      `e.details.brief = nil`,
	"key index":          `q.kept.index.seed++`,
	"key owners":         `m.keys.byOwner.Remove(hashOfUser(m.keys.seed, q.owner), q.number); m.keys.byOwner.Add(1, 99)`,
	"key heaps":          `q.ranks[oldestKey]++`,
	"key counts":         `m.keys.bytes++`,
	"hold timers":        `treeOf(m.timers.ends).PopMin()`,
	"sales timers":       `m.timers.edges.Set(timer{time: 1})`,
	"show ends":          `treeOf(m.timers.showEnds).PopMin()`,
	"hold counts":        `m.customers.counts.own.Delete(m.customers.counts.own.Last())`,
	"monthly counts":     `m.customers.counts.foreign.Set(monthKey(c, 1), 1)`,
	"category counts":    `e.quotas[0].booked++`,
	"guests outside":     `e.outside++`,
	"wait queues":        `e.queues.add(9, wantedSeats{seats: 1})`,
	"session bytes":      `m.sessions.storedBytes++`,
	"newest revocation":  `m.revocations.newest++`,
	"cipher":             `m.codes.keys[0].block = newCodeKey(1, [16]byte{1}).block`,
	"cached hash":        `city.head.Lo++`,
	"cached tag":         `c.tag++`,
	"stored field":       `e.capacity++`,
}

// indexBugEdits make a node run the bug $INDEX_BUG when the file NODE.once or NODE.always appears beside its data directory.
// No request is involved, so only an audit can find the damage.
func indexBugEdits() []planted.Edit {
	var cases strings.Builder
	for _, name := range slices.Sorted(maps.Keys(indexBugs)) {
		fmt.Fprintf(&cases, "case %q: %s\n", name, indexBugs[name])
	}

	const audit = "node/internal/state/audit.go"
	const auditAnchor, drillAnchor = "VoteAgain(ctx context.Context) {", "// chooseEvent returns" // where the new code is inserted
	return []planted.Edit{
		{File: "fsm/drill.go", Old: drillAnchor, New: `
			func (m *Machine) Damage(bug string) bool {
				if m.orders.Len() < 2 { return false } // the node has not applied both orders of the test yet
				city, e := m.chooseEvent(0)
				x, o, q := city.eventIndex(typeOf(e.key)), m.orders.at(0), m.keys.queues.Get(0)
				c := m.customers.at(o.customer)
				switch bug {` + cases.String() + `}
				return true
			}
			` + drillAnchor},
		planted.Import(audit, "os"),
		{File: audit, Old: auditAnchor, New: auditAnchor + `
			go func() {
				for isDone := false; !isDone && wait.For(ctx, 10*time.Millisecond); {
					if _, err := os.Stat(a.Dir + ".always"); err == nil || os.Remove(a.Dir + ".once") == nil {
						a.State.mu.Lock()
						isDone = a.State.machine.Damage(os.Getenv("INDEX_BUG"))
						a.State.mu.Unlock()
					}
				}
			}()`},
	}
}

// convictionTime is longer than the two audits and three polls by the leader that follow a node's first failed audit.
const convictionTime = 15 * time.Second

// auditedCluster is an idle cluster that has sold one order and holds another.
type auditedCluster struct {
	*harness.ProcessCluster
	shop   *shopCluster
	faulty []string
	before uint64 // the log index before the damage
}

// startWithIndexBug starts a cluster that n1 leads. Only the binary of the faulty nodes has the bug.
func startWithIndexBug(t *testing.T, bug string, size int, faulty ...string) *auditedCluster {
	c := &harness.ProcessCluster{
		Cluster: harness.NewCluster(t, t.TempDir(), size), Environment: []string{"INDEX_BUG=" + bug}, Programs: map[string]string{},
	}
	for _, name := range faulty {
		c.Programs[name] = demsdOfFaultyNode(t)
	}
	c.StartAll()
	c.Lead("n1")

	asManager := func(line string) { c.Demsctl(strings.Fields("--user TORM0001 " + line)...) }
	shop := &shopCluster{DevCluster: &harness.DevCluster{Cluster: c.Cluster}}
	shop.expect(http.StatusCreated, http.MethodPut, "/v1/plans/TOR:hall", `{"rows":[{"row":"A","category":"stalls","places":"1-40"}]}`)
	asManager("event add seminar/TORM100531 --plan TOR:hall --title Hamlet --idempotency-key hamlet")
	shop.sell(1)
	asManager("order put held seminar/TORM100531/stalls=1 --customer TORC:ann --hold-seconds 3600")
	c.WaitEqual(harness.ReadyDeadline)
	return &auditedCluster{ProcessCluster: c, shop: shop, faulty: faulty, before: c.Sequence()}
}

// damage triggers the bug on the faulty nodes. when is "once", or "always" for each incarnation.
func (c *auditedCluster) damage(when string) {
	for _, name := range c.faulty {
		harness.MustSucceed(c.T, os.WriteFile(filepath.Join(c.DataDir, name+"."+when), nil, 0o600))
	}
}

// expectReplaced checks that the one faulty node is replaced, and that no order is lost.
func (c *auditedCluster) expectReplaced() {
	name := c.faulty[0]
	c.WaitReplaced(name, c.before, testscale.Of(bugDeadline, 30*time.Second))
	c.ExpectOnlyReplaced(name, c.before)
	awaitNode(c.ProcessCluster, name, "is repaired", isRepaired)
	c.shop.expectOrdersKeptAndSalesWork()
}

func isRepaired(n cluster.NodeView) bool {
	return n.State == cluster.Healthy && !n.Problems.Has(cluster.BrokenState)
}

// expectOnlyReported checks that the faulty nodes report their damage, and that nobody is convicted.
func (c *auditedCluster) expectOnlyReported() {
	for _, name := range c.faulty {
		awaitNode(c.ProcessCluster, name, "reports the damage", func(n cluster.NodeView) bool { return n.Problems.Has(cluster.BrokenState) })
	}
	time.Sleep(convictionTime)
	c.ExpectOnlyReplaced("nobody", c.before)
}

func TestNodeWithADamagedIndexIsReplaced(t *testing.T) {
	t.Parallel()
	type row struct {
		bug, node    string
		size         int
		atShortScale bool // the other rows run only at the full scale
	}
	rows := map[string]row{
		"seat bitmap of the leader":  {bug: "seat bitmap", node: "n1", size: 3, atShortScale: true},
		"order index of the leader":  {bug: "order index", node: "n1", size: 3},
		"order index of one of five": {bug: "order index", node: "n4", size: 5},
	}
	for bug := range indexBugs {
		rows[bug+" of a follower"] = row{bug: bug, node: "n3", size: 3, atShortScale: bug == "order index"}
	}

	for name, test := range rows {
		if !test.atShortScale && !testscale.Full {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startWithIndexBug(t, test.bug, test.size, test.node)
			c.damage("once")
			c.expectReplaced()
		})
	}
}

func TestDamagedIndexInOtherSituations(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		bug          string
		size         int
		faulty       []string
		run          func(*auditedCluster)
		atShortScale bool
	}{
		"an index of all nodes":       {bug: "order index", size: 3, faulty: harness.NodeNames(3), run: isReportedAndCuredByRestart},
		"a bitmap of all nodes":       {bug: "seat bitmap", size: 3, faulty: harness.NodeNames(3), run: isReportedAndCuredByRestart},
		"a stored field of all nodes": {bug: "stored field", size: 3, faulty: harness.NodeNames(3), run: isReportedAndCuredByRestart, atShortScale: true},
		"a single server":             {bug: "order index", size: 1, faulty: []string{"n1"}, run: isReportedAndCuredByRestart},
		"one of three is down":        {bug: "order index", size: 3, faulty: []string{"n3"}, run: waitsForTheNodeThatIsDown},
		"one of five is down":         {bug: "order index", size: 5, faulty: []string{"n3"}, run: doesWithoutTheNodeThatIsDown},
		"during sales":                {bug: "order index", size: 3, faulty: []string{"n3"}, run: isReplacedDuringSales},
		"a permanent bug":             {bug: "order index", size: 3, faulty: []string{"n3"}, run: endsInQuarantine},
	} {
		if !test.atShortScale && !testscale.Full {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test.run(startWithIndexBug(t, test.bug, test.size, test.faulty...))
		})
	}
}

// isReportedAndCuredByRestart is for damage on all nodes. None is replaced, because there is no correct one to copy
// from.
func isReportedAndCuredByRestart(c *auditedCluster) {
	c.damage("once")
	c.expectOnlyReported()

	for _, name := range c.faulty {
		c.Kill(name)
	}
	for _, name := range c.faulty {
		c.Start(name)
	}
	for _, name := range c.faulty {
		awaitNode(c.ProcessCluster, name, "is repaired", isRepaired)
	}
	c.shop.expectOrdersKeptAndSalesWork()
}

// waitsForTheNodeThatIsDown shows that one verdict is not enough for a conviction.
func waitsForTheNodeThatIsDown(c *auditedCluster) {
	c.Kill("n2")
	c.damage("once")
	c.expectOnlyReported()
	c.shop.sell(1)

	c.Start("n2")
	c.expectReplaced()
}

func doesWithoutTheNodeThatIsDown(c *auditedCluster) {
	c.Kill("n2")
	c.damage("once")
	c.expectReplaced()
}

func isReplacedDuringSales(c *auditedCluster) {
	traffic := harness.NewTraffic(c.T, 2, c.REST())
	traffic.Start()
	c.damage("once")
	c.expectReplaced()
	traffic.Finish()
	traffic.ExpectClean()
}

func endsInQuarantine(c *auditedCluster) {
	c.damage("always")
	c.WaitIncident("quarantine", "n3", c.before, bugDeadline)
	c.ExpectOnlyReplaced("n3", c.before)
	c.shop.expectOrdersKeptAndSalesWork()
}
