//go:build linux

package faults

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/planted"
	"dems/test/testscale"
)

// bugDeadline is enough for two hangs on a busy machine.
const bugDeadline = 3 * time.Minute

// hangLimit is how long a node with sharedBugs lets a command run before it treats it as a hang.
var hangLimit = testscale.Of(4*time.Second, 15*time.Second)

// frequentSnapshots makes nodes take a Raft snapshot after a few entries, and discard almost all of the log before it.
var frequentSnapshots = []string{"DEMSD_SNAPSHOT_INTERVAL=50ms", "DEMSD_SNAPSHOT_THRESHOLD=8", "DEMSD_TRAILING_LOGS=2"}

// sharedBugs returns edits that compile bugs into demsd. A test triggers one with a text of the form WHERE-HOW,
// optionally followed by a hyphen and anything. HOW is panic, overflow (of the stack) or hang. WHERE is one of these:
//
//   - write, read: in an order ID. Creating or reading that order fails.
//   - a node's ID: like write, but only on that node.
//   - other: in an order ID or a search text. Audits, exports and city logs fail, or the search does.
//   - feed: in an order ID. The front end fails when it reads the order from the history.
//   - before, middle, after: in an idempotency key. The command fails before, while or after it changes the state.
//
// These order IDs trigger other bugs:
//
//   - oversell: the order is accepted although there are too few seats, and the check after each command misses that.
//   - overdraw: like oversell, but the check after the command notices it.
//   - pid: the result and the state depend on the process ID, so no two nodes agree.
//   - in-place: it overwrites a record that the node's savepoint shares, and then panics.
//   - slow: it waits for as long as the file $SLOW_WHILE exists.
//   - breach: it resets the counter of revisions, which breaks a consistency rule.
//   - lawful: the order is valid, but the consistency check wrongly reports a broken state.
//
// $UNCHECKED_SNAPSHOTS turns the consistency check off. $SLOW_REBUILD stalls the rebuilding of the state after a panic.
// $NO_REFUSALS keeps the nodes from rejecting a command that fails, as when the failure is outside a command.
func sharedBugs() []planted.Edit {
	after := func(file, old, added string) planted.Edit {
		return planted.Edit{File: file, Old: old, New: old + "\n" + added + "\n"}
	}

	// Trigger fails if id is meant for this place in the code. At the short scale, its endless loop sleeps, which
	// leaves the processors to other tests.
	triggerSource := `
		func Trigger(place, id string) {
			where, bug, _ := strings.Cut(id, "-")
			bug, _, _ = strings.Cut(bug, "-")
			isThisNode := place == "write" && strings.Contains(strings.Join(os.Args, " "), "/"+where+" ")
			for (where == place || isThisNode) && bug != "" {
				switch bug {
				case "panic":
					panic("planted")
				case "overflow":
					debug.SetMaxStack(1 << 20)
					Trigger(place, id)
				}
				` + testscale.Of("time.Sleep(time.Second)", "_ = time.Now()") + `
			}
		}`
	const catch, crash = "internal/program/crash/catch.go", "dems/internal/program/crash"

	return []planted.Edit{
		{File: "node/internal/bugs/watch.go", Old: "15 * time.Second", New: fmt.Sprint(int64(hangLimit), " * time.Nanosecond")},
		planted.Import(catch, "os"), planted.Import(catch, "strings"), planted.Import(catch, "time"),
		after(catch, `errors.New("it has panicked")`, triggerSource),

		planted.Import("fsm/order_rules.go", crash), planted.Import("fsm/order_rules.go", "os"),
		planted.Import("fsm/order_rules.go", "time"),
		after("fsm/order_rules.go", "code, at = m.validateOrder(r, former)",
			`if command.OrderID == "oversell" || command.OrderID == "overdraw" { code = dems.OK }`),
		after("fsm/failure.go", "m.operate(command, result)", `if command.OrderID == "oversell" { m.oversold = nil }`),
		after("fsm/order_rules.go", "result.New = former == nil", `
			crash.Trigger("write", command.OrderID)
			switch command.OrderID {
			case "pid":
				m.lastBooking += uint64(os.Getpid())
				result.Order.Revision = uint64(os.Getpid())
			case "in-place":
				m.orders.at(0).id = "overwritten"
				panic("planted")
			case "slow":
				for _, err := os.Stat(os.Getenv("SLOW_WHILE")); err == nil; _, err = os.Stat(os.Getenv("SLOW_WHILE")) {
					time.Sleep(50 * time.Millisecond)
				}
			case "breach":
				m.lastRevision = 0
			}`),
		after("fsm/order_rules.go", "result.Order = m.showOrder(new(dems.Order), o)", `crash.Trigger("read", o.id)`),

		after("fsm/machine.go", "type Machine struct {", "key string"),
		after("fsm/batch.go", "result.Code = m.check(command)", `m.key = command.Key; crash.Trigger("before", m.key)`),
		planted.Import("fsm/customer.go", crash),
		after("fsm/customer.go", "closeCustomer(c *customer, home *sum) {", `crash.Trigger("middle", m.key)`),
		planted.Import("fsm/batch.go", crash),
		after("fsm/batch.go", "m.addFact(x.fact, applied)", `crash.Trigger("after", m.key)`),

		planted.Import("fsm/digest.go", crash),
		after("fsm/digest.go", "common.add(s.orderHash(o))", `crash.Trigger("other", o.id)`),
		planted.Import("fsm/picture.go", crash),
		after("fsm/picture.go", "browse(b *dems.Browse, budget int) cluster.Answer {", `crash.Trigger("other", b.Query)`),
		planted.Import("fsm/export.go", crash),
		after("fsm/export.go", "(e *event, yield func(dems.ExportLine) bool) bool {",
			`for _, o := range s.orders.All() { crash.Trigger("other", o.id) }`),
		planted.Import("node/internal/render/renderer.go", crash),
		after("node/internal/render/renderer.go", "if len(r.line) == 0 {", `crash.Trigger("other", fact.Command.OrderID)`),
		planted.Import("frontend/internal/feed/history.go", crash),
		after("frontend/internal/feed/history.go", "whole = len(data) - len(reader.Data())", `crash.Trigger("feed", fact.Command.OrderID)`),

		planted.Import("fsm/snapshot_check.go", "os"),
		after("fsm/snapshot_check.go", "CheckInvariants(pause func()) error {", `if os.Getenv("UNCHECKED_SNAPSHOTS") != "" { return nil }
			for _, o := range s.orders.All() { if o.id == "lawful" { return broken("the check is wrong") } }`),

		planted.Import("node/internal/state/trial.go", "os"),
		after("node/internal/state/trial.go", "a.applying.Store(entry.Index)", `if os.Getenv("NO_REFUSALS") != "" { return a.execute(entry, nil) }`),

		planted.Import("node/internal/state/rebuild.go", "os"),
		after("node/internal/state/rebuild.go", "began := time.Now()", `
			if os.Getenv("SLOW_REBUILD") != "" { a.Logger.Warn("the rebuild is slow"); time.Sleep(time.Hour) }`),
	}
}

// shopCluster is a cluster that sells the event seminar/TORM100531 over HTTP, and remembers the orders.
type shopCluster struct {
	*harness.DevCluster
	program     string
	environment []string
	sold        []string // the orders that were acknowledged
}

// startWithSharedBugs starts a development cluster whose nodes all have sharedBugs. Its event has 8,000 seats in the
// stalls and 2 in the box, and the orders cart0 to cart2.
func startWithSharedBugs(t *testing.T, size int, environment ...string) *shopCluster {
	c := &shopCluster{program: harness.DemsdWith(t, sharedBugs()...), environment: environment}
	c.DevCluster = harness.StartDevWith(t, c.program, size, filepath.Join(t.TempDir(), "dems-data"), c.environment...)
	c.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--capacity", "9000", "--categories", "stalls=8000,box=2")
	c.sell(3)
	return c
}

func (c *shopCluster) start(program string) {
	c.DevCluster = harness.StartDevWith(c.T, program, len(c.Nodes), c.DataDir, c.environment...)
}

func (c *shopCluster) restart(program string) {
	harness.MustSucceed(c.T, c.Stop(syscall.SIGTERM))
	c.start(program)
}

// orderPath returns the path of the order id. Each order has its own customer, with the same name.
func orderPath(id string) string { return "/v1/customers/TORC:" + id + "/orders/" + id }

func orderBody(category string, seats int) string {
	return fmt.Sprintf(`{"items":[{"eventType":"seminar","eventID":"TORM100531","category":%q,"seats":%d}]}`, category, seats)
}

// send sends a request as a manager, and returns the status and the body of the response.
func (c *shopCluster) send(method, path, body string) (int, string) {
	c.T.Helper()
	request, err := http.NewRequestWithContext(c.T.Context(), method, c.URL+path, strings.NewReader(body))
	harness.MustSucceed(c.T, err)
	request.Header = http.Header{"Content-Type": {"application/json"}, "Dems-User": {"TORM0001"}}
	if path == "/v1/batch" {
		request.Header.Set("Content-Type", "application/x-ndjson")
	}

	response, err := c.Client.Do(request)
	harness.MustSucceed(c.T, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	harness.MustSucceed(c.T, err)
	return response.StatusCode, string(answer)
}

func (c *shopCluster) expect(want int, method, path, body string) {
	c.T.Helper()
	if status, answer := c.send(method, path, body); status != want {
		c.T.Fatalf("%s %s: %d, not %d: %s", method, path, status, want, answer)
	}
}

func (c *shopCluster) mustOrder(id string) {
	c.T.Helper()
	c.expect(http.StatusCreated, http.MethodPut, orderPath(id), orderBody("stalls", 1))
	c.sold = append(c.sold, id)
}

func (c *shopCluster) sell(orders int) {
	c.T.Helper()
	for range orders {
		c.mustOrder(fmt.Sprint("cart", len(c.sold)))
	}
}

// expectOrdersKeptAndSalesWork checks that every acknowledged order is there, and that another one succeeds.
func (c *shopCluster) expectOrdersKeptAndSalesWork() {
	c.T.Helper()
	c.sell(1)
	for _, id := range c.sold {
		c.expect(http.StatusOK, http.MethodGet, orderPath(id), "")
	}
}

// watchForRestarts returns a function that fails the test if any process has exited or started since this call.
func (c *shopCluster) watchForRestarts() func() {
	before := c.Running()
	return func() {
		if after := c.Running(); !slices.Equal(before, after) {
			c.T.Errorf("the processes were %v, and are %v", before, after)
		}
	}
}

// awaitProblem waits until every node reports the problem code, with all of texts.
func (c *shopCluster) awaitProblem(code cluster.ProblemCode, texts ...string) {
	c.T.Helper()
	harness.Eventually(c.T, bugDeadline, "every node shows "+string(code), func() error {
		var status cluster.Status
		if err := c.Decode("/v1/cluster", &status); err != nil || len(status.Nodes) != len(c.Nodes) {
			return fmt.Errorf("%v, %v", status, err)
		}
		for _, n := range status.Nodes {
			if err := checkContains(n.Problems.String(), append(texts, string(code)+":")...); err != nil {
				return err
			}
		}
		return nil
	})
}

// awaitProblemCleared waits until all nodes are healthy, and none reports the problem code.
func (c *shopCluster) awaitProblemCleared(code cluster.ProblemCode) {
	c.T.Helper()
	harness.Eventually(c.T, bugDeadline, "the problem ends", func() error {
		status := c.Try("cluster", "status").String()
		if strings.Count(status, "healthy") < len(c.Nodes) || strings.Contains(status, string(code)) {
			return errors.New(status)
		}
		return nil
	})
}

// recoverByTheManual stops the cluster, follows docs/operating/bugs.md with the same binary, and starts the cluster
// again. demsd recover must print all of texts.
func (c *shopCluster) recoverByTheManual(texts ...string) {
	c.T.Helper()
	c.Close()
	run := func(script string) harness.Outcome {
		return runScript(c.T, filepath.Dir(c.DataDir), filepath.Dir(c.program), script)
	}

	blocks := manualBlocks(c.T, "bugs.md", "TestBugByTheManual")
	recoverScript, restoreScript := blocks[0], blocks[1]
	got := run(recoverScript)
	harness.MustSucceed(c.T, checkContains(got.Stdout+got.Stderr, texts...))
	if got.Status != 0 { // the last line of the error is the command to run instead
		lines := strings.Split(strings.TrimSpace(got.Stderr), "\n")
		got = run(lines[len(lines)-1])
	}
	if got.Status == 0 {
		got = run(restoreScript)
	}
	if got.Status != 0 {
		c.T.Fatal(got)
	}
	c.start(c.program)
}

// appliedIndex waits until all nodes have applied the same entries, and returns the index of the last.
func appliedIndex(c *harness.Cluster) uint64 {
	c.T.Helper()
	return c.WaitEqual(harness.ReadyDeadline).Nodes[0].Applied
}

// checkContains returns an error unless text contains all of parts.
func checkContains(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("%q is missing in: %s", part, text)
		}
	}
	return nil
}
