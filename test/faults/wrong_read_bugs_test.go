//go:build linux

package faults

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/planted"
)

// readBugEdits compile a bug into every kind of read. A bug is active while the file $READ_BUG has its name, such as
// "op getEvent" or "query 12". A replacement cures it, unless $READ_BUG_IS_PERMANENT is set.
func readBugEdits() []planted.Edit {
	// wrap gives a function a new body, which can call the old one by the same name with the prefix "correct".
	wrap := func(file, signature, body string) planted.Edit {
		correct := strings.Replace(signature, ") ", ") correct", 1)
		return planted.Edit{File: file, Old: signature, New: signature + " {\n" + body + "\n}\n" + correct}
	}
	after := func(file, text, added string) planted.Edit {
		return planted.Edit{File: file, Old: text, New: text + "\n" + added + "\n"}
	}
	const query, gate, feed = "fsm/query.go", "node/internal/gate/gate.go", "node/internal/gate/feed.go"

	return []planted.Edit{
		planted.Import(query, "os"), planted.Import(query, "fmt"),
		after(query, "const usualAnswerBytes = 64", `
			var Incarnation uint64
			func HasBug(name ...any) bool {
				active, _ := os.ReadFile(os.Getenv("READ_BUG"))
				return string(active) == fmt.Sprint(name...) && (Incarnation == 1 || os.Getenv("READ_BUG_IS_PERMANENT") != "")
			}`),
		// With $READ_BUG_VERSION, the node claims to run that version.
		planted.Import("node/assembly.go", "dems/fsm"), planted.Import("node/assembly.go", "os"),
		after("node/assembly.go", "self := &managed{}", `
			fsm.Incarnation = n.folder.Marker.Incarnation
			n.config.Version = cmp.Or(os.Getenv("READ_BUG_VERSION"), n.config.Version)`),

		// A read returns a result and the version of the data that it saw. Either can be wrong. The wrong values are
		// arbitrary.
		wrap(query, "func (m *Machine) read(command *dems.Command, result *dems.Result) uint64", `
			version := m.correctread(command, result)
			if HasBug("op ", command.Op) { *result = dems.Result{Code: dems.EventFull, Sequence: result.Sequence} }
			if command.Op == dems.GetEvent && HasBug("higher version") { version += 1000 }
			if command.Op == dems.GetEvent && HasBug("lower version") { version = 1 }
			if command.Op == dems.GetEvent && HasBug("panic") { panic("planted") }
			return version`),
		// "only for users" affects only logged queries, so it disappears when the nodes repeat the read to check it.
		wrap(query, "func (m *Machine) Query(q *cluster.Query) cluster.Answer", `
			answer := m.correctQuery(q)
			if answer.Declined == 0 && (HasBug("query ", q.Kind) || q.Log && HasBug("only for users")) {
				answer.Result[len(answer.Result)-1] ^= 1
			}
			return answer`),
		after("fsm/picture.go", "result, fill := dems.Result{Sequence: p.Index()}, p.machine.browseEvents",
			`if HasBug("browse ", uint8(b.Subject)) || HasBug("query ", cluster.BrowseQuery) { result.Code = dems.EventFull }`),

		// "export" adds empty lines near the start of each part. g.falsify alters the bytes that the node sends.
		after("node/internal/state/export.go", `part = append(line.AppendJSON(part), '\n')`,
			`if len(part) < 1000 && fsm.HasBug("export") { part = append(part, '\n') }
			if len(part) < 1000 && fsm.HasBug("export panic") { panic("planted") }`),
		planted.Import(feed, "dems/fsm"),
		after(feed, "lines, err := g.Node.ExportPart(ctx, ticket, number)", `if fsm.HasBug("export part") { g.falsify(lines) }`),
		after(feed, "reply, err := g.Node.HistorySince(ctx, request)",
			`if fsm.HasBug("history") { reply.Tail = slices.Clone(reply.Tail); g.falsify(reply.Tail) }`),
		planted.Import(gate, "dems/fsm"),
		after(gate, "packed, err := g.Node.Segment(ctx, number)", `if fsm.HasBug("segment") { g.falsify(packed) }`),
		planted.Import("node/internal/gate/entries.go", "dems/fsm"),
		after("node/internal/gate/entries.go", "reply, err := g.Node.Entries(ctx, request)",
			`if fsm.HasBug("entries") { g.falsify(reply.Encoded) }`),

		// With $READ_BUG_IS_SLOW, the faulty node responds last, so that a majority has always decided without it.
		planted.Import(gate, "time"), planted.Import(gate, "os"),
		after(gate, "Admit(ctx context.Context, procedure string) error {", `
			if isRead := procedure == "read" || procedure == "history" || procedure == "export"; isRead && os.Getenv("READ_BUG_IS_SLOW") != "" {
				time.Sleep(30 * time.Millisecond)
			}`),
	}
}

// demsdOfFaultyNode returns a binary with readBugEdits and indexBugEdits. They share one, because a build takes long.
func demsdOfFaultyNode(t *testing.T) string {
	return harness.DemsdWith(t, append(readBugEdits(), indexBugEdits()...)...)
}

// faultyNode is the node that runs the binary with readBugEdits.
const faultyNode = "n1"

// readBugCluster is a cluster with enough data for every kind of read, including long ones.
type readBugCluster struct {
	*harness.ProcessCluster
	shop   *shopCluster
	before uint64 // the log index before the bug became active
}

func startWithReadBugs(t *testing.T, size int, environment ...string) *readBugCluster {
	dir := t.TempDir()
	c := &readBugCluster{ProcessCluster: &harness.ProcessCluster{
		Cluster:     harness.NewCluster(t, dir, size),
		Environment: append(environment, "READ_BUG="+filepath.Join(dir, "bug")),
		Programs:    map[string]string{faultyNode: demsdOfFaultyNode(t)},
	}}
	c.StartAll()

	c.shop = &shopCluster{DevCluster: &harness.DevCluster{Cluster: c.Cluster}}
	c.MustSend(http.MethodPut, "/v1/settings", map[string]any{"offlineDoors": true}) // for the door list
	c.shop.expect(http.StatusCreated, http.MethodPut, "/v1/plans/TOR:hall", `{"rows":[{"row":"A","category":"stalls","places":"1-200"}]}`)
	c.shop.expect(http.StatusCreated, http.MethodPut, "/v1/events/seminar/TORM100531", `{"plan":"TOR:hall"}`)
	c.shop.sell(1)

	// The nodes treat a list of 300 as a long read, which takes another code path. This adds the events TOR:c0 to
	// TOR:c299, and sells TOR:c0 out to TORC0000 to TORC0299.
	c.sendLines(300, `{"op":"addEvent","eventType":"conference","eventID":"TOR:c%d","date":"2031-05-10","capacity":300}`)
	c.sendLines(300, `{"op":"bookEvent","eventType":"conference","eventID":"TOR:c0","customerID":"TORC%04d"}`)
	return c
}

// sendLines sends a batch stream of count lines. format gets the number of each.
func (c *readBugCluster) sendLines(count int, format string) {
	c.T.Helper()
	var lines strings.Builder
	for number := range count {
		fmt.Fprintf(&lines, format+"\n", number)
	}
	if _, response := c.shop.send(http.MethodPost, "/v1/batch", lines.String()); strings.Count(response, `"status":201`) != count {
		c.T.Fatalf("some of %d lines have failed: %.500s", count, response)
	}
}

// activate makes the faulty node hit bug from now on.
func (c *readBugCluster) activate(bug string) {
	c.before = c.Sequence()
	harness.MustSucceed(c.T, os.WriteFile(filepath.Join(c.DataDir, "bug"), []byte(bug), 0o600))
}
