//go:build linux

// Package sweep breaks one function at a time on a node of a real cluster, and checks that sales continue. It has only
// tests, which docs/internals/testing.md describes. Each case waits for the goroutines and processes that it starts.
package sweep

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/sweep/instrument"
	"dems/test/sweep/instrument/tripwire"
)

// role is what the faulty node is when its fault begins.
type role string

const (
	leader   role = "leader"
	follower role = "follower"
)

var (
	roles  = []role{leader, follower}
	faults = []tripwire.Fault{tripwire.Error, tripwire.Hang, tripwire.Panic, tripwire.Slow}
)

// sweepCase is one fault in one function. In a cluster of five nodes, two nodes get the fault: the leader and its
// successor, or two followers.
type sweepCase struct {
	role     role
	fault    tripwire.Fault
	function string
	nodes    int
	clients  int // how many sales can be pending; see clientsFor
}

// clientsFor gives half of the functions a single client. With many clients, a slow leader builds up a backlog, and soon
// looks like one that hangs. With one client, it stays merely slow, and its followers have few writes to judge it by.
func clientsFor(function string) int {
	if crc32.ChecksumIEEE([]byte(function))>>31 == 0 {
		return 1
	}
	return manyClients
}

func (c sweepCase) String() string { return fmt.Sprintf("%s:%s:%s", c.role, c.fault, c.function) }

// tolerated returns how many nodes may be faulty.
func (c sweepCase) tolerated() int { return c.nodes / 2 }

// firstFaulty returns the nodes whose faults begin together. Followers don't all have the same part in an election, so
// the function's name varies which of them is chosen.
func (c sweepCase) firstFaulty(nodes []string, leading string) []string {
	switch {
	case c.fault == tripwire.Record:
		return nodes
	case c.role == leader:
		return []string{leading}
	}
	followers := slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return name == leading })
	first := int(crc32.ChecksumIEEE([]byte(c.function)) % uint32(len(followers)))
	return slices.Concat(followers, followers)[first : first+c.tolerated()]
}

// limits are the times that a case allows.
type limits struct {
	resume  time.Duration // for a write, for the expiry of the hold, and for the restarted front end's first write
	slow    time.Duration // from the start of the fault until writes are fast again
	latency time.Duration // a write is slow if it takes this much longer than writes did before the fault
	read    time.Duration // for a read
}

// promised returns the limits that DEMS promises for c.
func (c sweepCase) promised() limits {
	faulty := time.Duration(c.tolerated())
	promise := limits{resume: faulty * 3 * time.Second, slow: faulty * 15 * time.Second, latency: 200 * time.Millisecond, read: time.Second}
	switch {
	case c.role == follower: // no election is needed
		promise.slow = promise.resume
	case c.fault == tripwire.Slow:
		promise.resume = promise.slow
	}
	return promise
}

// outcome is what happened in a case.
type outcome struct {
	sweepCase
	measurements
	failures    []string
	firstLeader string
	lastLeader  string
	elections   int                 // by how much the term grew
	faulty      []string            // the nodes that had the fault
	hits        map[string][]string // by node, the armed functions that it called during the workload
	restarts    int                 // of the faulty nodes
	status      string              // what the cluster status says about the faulty nodes at the end
	took        time.Duration
	logs        string // the directory with the logs of a failed case
}

func (o *outcome) hasFailed() bool { return len(o.failures) > 0 }
func (o *outcome) wasHit() bool    { return len(o.hits) > 0 }

// String returns one line.
func (o *outcome) String() string {
	verdict := "ok"
	switch {
	case o.hasFailed() && !o.wasHit():
		verdict = "FAILED, not hit"
	case o.hasFailed():
		verdict = "FAILED"
	case !o.wasHit():
		verdict = "not hit"
	}
	line := fmt.Sprintf("%-7s %s nodes=%d clients=%d elections=%d leader=%s>%s write=%.2fs read=%.2fs expiry=%.2fs frontend=%.2fs "+
		"slow=%.1fs restarts=%d took=%.1fs [%s]", verdict, o.sweepCase, o.nodes, o.clients, o.elections, o.firstLeader, o.lastLeader,
		o.longestWrite.Seconds(), o.longestRead.Seconds(), o.expiry.Seconds(), o.frontEnd.Seconds(), o.slowUntil.Seconds(),
		o.restarts, o.took.Seconds(), o.status)
	if o.hasFailed() {
		line += fmt.Sprintf(": %.250s", o.failures[0])
	}
	return line
}

// build returns a demsd from the tree source, with switches in the wanted functions, and those functions.
func build(t *testing.T, source string, isWanted func(name string) bool) (program string, functions []instrument.Function) {
	t.Helper()
	dir := t.TempDir()
	overlay, functions, err := instrument.Overlay(source, dir, isWanted)
	harness.MustSucceed(t, err)

	program = filepath.Join(dir, "demsd")
	harness.BuildCached(t, source, program, "-overlay", overlay, instrument.Program)
	return program, functions
}

// parseCase parses ROLE:FAULT:FUNCTION. The function's name may be shortened, as long as only one of functions matches it.
func parseCase(text string, nodes int, functions []instrument.Function) (sweepCase, error) {
	parts := strings.Split(text, ":")
	if len(parts) != 3 || !slices.Contains(roles, role(parts[0])) || !slices.Contains(faults, tripwire.Fault(parts[1])) {
		return sweepCase{}, fmt.Errorf("case %q: use ROLE:FAULT:FUNCTION, with a role of %v and a fault of %v", text, roles, faults)
	}
	c := sweepCase{role: role(parts[0]), fault: tripwire.Fault(parts[1]), nodes: nodes}

	var matches []instrument.Function
	for _, f := range functions {
		if f.Name == parts[2] {
			matches = []instrument.Function{f}
			break
		}
		if instrument.Matches(f.Name, parts[2]) {
			matches = append(matches, f)
		}
	}
	if len(matches) != 1 {
		return c, fmt.Errorf("case %q: the name must match one function, but matches %v", text, matches)
	}
	if c.fault == tripwire.Error && !matches[0].ReturnsError {
		return c, fmt.Errorf("case %q: the function does not return an error", text)
	}
	c.function = matches[0].Name
	c.clients = clientsFor(c.function)
	return c, nil
}

// runner runs cases. Several goroutines may use it at the same time.
type runner struct {
	program string
	logs    string // the directory under which the logs of failed cases are kept
}

// run runs c on a new cluster, in a subtest. The subtest fails only if the cluster cannot be started.
func (r runner) run(t *testing.T, c sweepCase, allowed limits) *outcome {
	o := &outcome{sweepCase: c}
	began := time.Now()
	hasRun := t.Run(strings.ReplaceAll(c.String(), "/", "."), func(t *testing.T) {
		servers := startCluster(t, r.program, c.nodes)
		w := newWorkload(servers, c.clients, allowed)
		w.prepare()
		before := servers.mustStatus()
		o.firstLeader = before.Leader

		servers.breakNodes(c, before.Leader)
		w.run()
		o.hits = servers.hits()
		if !w.hasFailed() {
			w.verify()
		}

		servers.stopSupervising()
		o.measurements = w.measurements
		o.failures = slices.Concat(w.failures, servers.failures, servers.inspect(o, before))
		if o.hasFailed() {
			o.logs = r.keepLogs(servers, o, w.journal)
		}
	})
	if !hasRun {
		o.failures = append(o.failures, "the case could not be run; see the output of its subtest")
	}
	o.took = time.Since(began)
	return o
}

// keepLogs ends the servers with a dump of their goroutines, and copies their logs to a new directory, which it returns.
func (r runner) keepLogs(servers *cluster, o *outcome, journal []string) string {
	t := servers.T
	servers.dumpGoroutines()
	harness.MustSucceed(t, os.MkdirAll(r.logs, 0o755))
	dir, err := os.MkdirTemp(r.logs, strings.NewReplacer("/", ".", ":", "-").Replace(o.sweepCase.String())+"-")
	harness.MustSucceed(t, err)

	report := slices.Concat([]string{o.String(), ""}, o.failures, []string{""}, servers.journal, []string{""}, journal)
	harness.MustSucceed(t, os.WriteFile(filepath.Join(dir, "case.log"), []byte(strings.Join(report, "\n")+"\n"), 0o644))
	for _, name := range servers.Started() {
		log, err := os.ReadFile(servers.logOf(name))
		harness.MustSucceed(t, errors.Join(err, os.WriteFile(filepath.Join(dir, name+".log"), log, 0o644)))
	}
	return dir
}
