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

// stepLimit is how long the nodes with sharedBugs let a step take.
var stepLimit = testscale.Of(4*time.Second, 15*time.Second)

var eagerSnapshots = []string{"DEMSD_SNAPSHOT_INTERVAL=50ms", "DEMSD_SNAPSHOT_THRESHOLD=8", "DEMSD_TRAILING_LOGS=2"}

// sharedBugs are set off by IDs of orders, such as write-panic or read-hang. With n2-panic, a write panics on n2 alone.
// Keys such as middle-panic-1 set one off in any operation.
func sharedBugs() []planted.Edit {
	after := func(file, old, added string) planted.Edit {
		return planted.Edit{File: file, Old: old, New: old + "\n" + added + "\n"}
	}

	// At the short scale, a loop leaves the processors to other tests, and is noticed sooner.
	strike := `
		func Strike(place, id string) {
			where, bug, _ := strings.Cut(id, "-")
			bug, _, _ = strings.Cut(bug, "-")
			isOwn := place == "write" && strings.Contains(strings.Join(os.Args, " "), "/"+where+" ")
			for (where == place || isOwn) && bug != "" {
				switch bug {
				case "panic":
					panic("planted")
				case "overflow":
					debug.SetMaxStack(1 << 20)
					Strike(place, id)
				}
				` + testscale.Of("time.Sleep(time.Second)", "_ = time.Now()") + `
			}
		}`
	const catch, crash = "internal/program/crash/catch.go", "dems/internal/program/crash"

	return []planted.Edit{
		{File: "node/internal/bugs/watch.go", Old: "15 * time.Second", New: fmt.Sprint(int64(stepLimit), " * time.Nanosecond")},
		planted.Import(catch, "os"), planted.Import(catch, "strings"), planted.Import(catch, "time"),
		after(catch, `errors.New("it has panicked")`, strike),

		planted.Import("fsm/order_rules.go", crash), planted.Import("fsm/order_rules.go", "os"),
		planted.Import("fsm/order_rules.go", "time"),
		after("fsm/order_rules.go", "code, at = m.validateOrder(r, former)", `if command.OrderID == "oversell" { code = dems.OK }`),
		after("fsm/order_rules.go", "result.New = former == nil", `
			crash.Strike("write", command.OrderID)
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
		after("fsm/order_rules.go", "result.Order = m.showOrder(new(dems.Order), o)", `crash.Strike("read", o.id)`),

		after("fsm/machine.go", "type Machine struct {", "key string"),
		after("fsm/batch.go", "result.Code = m.check(command)", `m.key = command.Key; crash.Strike("before", m.key)`),
		planted.Import("fsm/customer.go", crash),
		after("fsm/customer.go", "closeCustomer(c *customer, home *sum) {", `crash.Strike("middle", m.key)`),
		planted.Import("fsm/batch.go", crash),
		after("fsm/batch.go", "m.addFact(x.fact, applied)", `crash.Strike("after", m.key)`),

		planted.Import("fsm/digest.go", crash),
		after("fsm/digest.go", "common.add(s.orderHash(o))", `crash.Strike("other", o.id)`),
		planted.Import("fsm/picture.go", crash),
		after("fsm/picture.go", "browse(b *dems.Browse, budget int) cluster.Answer {", `crash.Strike("other", b.Query)`),
		planted.Import("fsm/export.go", crash),
		after("fsm/export.go", "(e *event, yield func(dems.ExportLine) bool) bool {",
			`for _, o := range s.orders.All() { crash.Strike("other", o.id) }`),
		planted.Import("node/internal/render/renderer.go", crash),
		after("node/internal/render/renderer.go", "if len(r.line) == 0 {", `crash.Strike("other", fact.Command.OrderID)`),
		planted.Import("frontend/internal/feed/history.go", crash),
		after("frontend/internal/feed/history.go", "whole = len(data) - len(reader.Data())", `crash.Strike("feed", fact.Command.OrderID)`),

		planted.Import("fsm/snapshot_check.go", "os"),
		after("fsm/snapshot_check.go", "CheckInvariants(pause func()) error {", `if os.Getenv("UNCHECKED_SNAPSHOTS") != "" { return nil }
			for _, o := range s.orders.All() { if o.id == "lawful" { return broken("the check is wrong") } }`),

		planted.Import("node/internal/state/rebuild.go", "os"),
		after("node/internal/state/rebuild.go", "began := time.Now()", `
			if os.Getenv("SLOW_REBUILD") != "" { a.Logger.Warn("the rebuild is slow"); time.Sleep(time.Hour) }`),
	}
}

// house is a development cluster with the shared bugs, which sells one event.
type house struct {
	*harness.DevCluster
	program     string
	environment []string
	sold        []string // the orders that were acknowledged
}

func openHouse(t *testing.T, size int, environment ...string) *house {
	h := &house{program: harness.DemsdWith(t, sharedBugs()...), environment: append([]string{"DEMSD_LEVEL=4"}, environment...)}
	h.DevCluster = harness.StartDevWith(t, h.program, size, filepath.Join(t.TempDir(), "dems-data"), h.environment...)
	h.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--capacity", "9000", "--categories", "stalls=8000,box=2")
	h.sell(3)
	return h
}

func (h *house) start(program string) {
	h.DevCluster = harness.StartDevWith(h.T, program, len(h.Nodes), h.DataDir, h.environment...)
}

func (h *house) restart(program string) {
	harness.MustSucceed(h.T, h.Stop(syscall.SIGTERM))
	h.start(program)
}

func orderPath(id string) string { return "/v1/customers/TORC:" + id + "/orders/" + id }

func items(category string, seats int) string {
	return fmt.Sprintf(`{"items":[{"eventType":"seminar","eventID":"TORM100531","category":%q,"seats":%d}]}`, category, seats)
}

func (h *house) send(method, path, body string) (int, string) {
	h.T.Helper()
	request, err := http.NewRequestWithContext(h.T.Context(), method, h.URL+path, strings.NewReader(body))
	harness.MustSucceed(h.T, err)
	request.Header = http.Header{"Content-Type": {"application/json"}, "Dems-User": {"TORM0001"}}
	if path == "/v1/batch" {
		request.Header.Set("Content-Type", "application/x-ndjson")
	}

	response, err := h.Client.Do(request)
	harness.MustSucceed(h.T, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	harness.MustSucceed(h.T, err)
	return response.StatusCode, string(answer)
}

func (h *house) expect(want int, method, path, body string) {
	h.T.Helper()
	if status, answer := h.send(method, path, body); status != want {
		h.T.Fatalf("%s %s: %d, not %d: %s", method, path, status, want, answer)
	}
}

func (h *house) mustOrder(id string) {
	h.T.Helper()
	h.expect(http.StatusCreated, http.MethodPut, orderPath(id), items("stalls", 1))
	h.sold = append(h.sold, id)
}

func (h *house) sell(orders int) {
	h.T.Helper()
	for range orders {
		h.mustOrder(fmt.Sprint("cart", len(h.sold)))
	}
}

// expectSales checks that every acknowledged order is there, and that another one succeeds.
func (h *house) expectSales() {
	h.T.Helper()
	h.sell(1)
	for _, id := range h.sold {
		h.expect(http.StatusOK, http.MethodGet, orderPath(id), "")
	}
}

// expectNobodyEnds returns a check that the same processes run as now.
func (h *house) expectNobodyEnds() func() {
	before := h.Running()
	return func() {
		if after := h.Running(); !slices.Equal(before, after) {
			h.T.Errorf("the processes were %v, and are %v", before, after)
		}
	}
}

// awaitProblem waits until every node has a problem with some texts.
func (h *house) awaitProblem(code cluster.ProblemCode, texts ...string) {
	h.T.Helper()
	harness.Eventually(h.T, bugDeadline, "every node shows "+string(code), func() error {
		var status cluster.Status
		if err := h.Decode("/v1/cluster", &status); err != nil || len(status.Nodes) != len(h.Nodes) {
			return fmt.Errorf("%v, %v", status, err)
		}
		for _, n := range status.Nodes {
			if err := lacking(n.Problems.String(), append(texts, string(code)+":")...); err != nil {
				return err
			}
		}
		return nil
	})
}

// awaitEndOf waits until all nodes are healthy, and none has a problem.
func (h *house) awaitEndOf(code cluster.ProblemCode) {
	h.T.Helper()
	harness.Eventually(h.T, bugDeadline, "the problem ends", func() error {
		status := h.Try("cluster", "status").String()
		if strings.Count(status, "healthy") < len(h.Nodes) || strings.Contains(status, string(code)) {
			return errors.New(status)
		}
		return nil
	})
}

// recoverByTheManual stops the cluster, follows the operator's page with the same program, and starts the cluster
// again. Recover has to say some texts.
func (h *house) recoverByTheManual(texts ...string) {
	h.T.Helper()
	h.Close()
	run := func(script string) harness.Outcome {
		return runScript(h.T, filepath.Dir(h.DataDir), filepath.Dir(h.program), script)
	}

	blocks := manualBlocks(h.T, "bugs.md", "TestBugByTheManual")
	got := run(blocks[0])
	harness.MustSucceed(h.T, lacking(got.Stdout+got.Stderr, texts...))
	if got.Status != 0 {
		lines := strings.Split(strings.TrimSpace(got.Stderr), "\n")
		got = run(lines[len(lines)-1])
	}
	if got.Status == 0 {
		got = run(blocks[1])
	}
	if got.Status != 0 {
		h.T.Fatal(got)
	}
	h.start(h.program)
}

// lacking returns an error unless a text has all of some parts.
func lacking(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("%q is missing in: %s", part, text)
		}
	}
	return nil
}
