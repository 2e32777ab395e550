// Package frozen holds the code to what was released. Everything in testdata/fd23ef8 was written by
// that commit; regenerate.sh says how. The package has tests only.
package frozen

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

const fixtures = "testdata/fd23ef8"

var write = flag.String("write", "", "write the log to this file; for regenerate.sh, which runs the released code")

// TestLog applies the log of story_test.go. Entries, results, digests, city log lines, answers and
// snapshots must be those of the release, byte for byte: nodes that differ convict each other.
func TestLog(t *testing.T) {
	got := tellStory(t).text.String()
	if *write != "" {
		check(t, os.WriteFile(*write, []byte(got), 0o644))
		return
	}

	gotSteps, wantSteps := strings.Split(got, "\n\n"), strings.Split(string(fixture(t, "log.txt")), "\n\n")
	for i := range min(len(gotSteps), len(wantSteps)) {
		if gotSteps[i] != wantSteps[i] {
			t.Fatalf("this code:\n%s\n\nthe release:\n%s", gotSteps[i], wantSteps[i])
		}
	}
	if len(gotSteps) != len(wantSteps) {
		t.Errorf("%d steps, the release has %d", len(gotSteps), len(wantSteps))
	}
}

// TestLogIsComplete checks that the frozen log has everything that the released state machine can do.
// The loops end at the last value of the release; later values belong into a later fixture.
func TestLogIsComplete(t *testing.T) {
	log := string(fixture(t, "log.txt"))
	expect := func(format string, arguments ...any) {
		t.Helper()
		if text := fmt.Sprintf(format, arguments...); !strings.Contains(log, text) {
			t.Errorf("the log lacks %q", text)
		}
	}

	for kind := cluster.BatchEntry; kind <= cluster.RevocationEntry; kind++ {
		expect("entry of kind %d\n", kind)
	}
	expect("configuration")
	for kind := cluster.OperationQuery; kind <= cluster.ListQuery; kind++ {
		expect("query of kind %d\n", kind)
	}
	for kind := cluster.AccusationIncident; kind <= cluster.NoMajorityIncident; kind++ {
		expect("incident %s ", kind)
	}
	for op := dems.AddEvent; op <= dems.PreviewRemoval; op++ {
		expect("result %s ok\n", op)
	}
	for outcome := dems.Created; outcome <= dems.Swapped; outcome++ {
		expect(`"outcome":"%s"`, outcome)
	}
	expect("affected %s", dems.Rebooked)
	expect("affected %s", dems.Cancelled)

	for code := dems.MalformedRequest; code <= dems.ForbiddenOrigin; code++ {
		switch code {
		case dems.Unauthenticated, dems.NotFound, dems.MethodNotAllowed, dems.PayloadTooLarge, dems.RateLimited,
			dems.UnsupportedMediaType, dems.NoMajority, dems.Indeterminate, dems.Internal, dems.ForbiddenOrigin:
			// Only front ends answer these.
		case dems.Unavailable:
			expect("result bookEvent %s\n", code) // never in a city log
		default:
			expect(`"code":"%s"`, code)
		}
	}

	// The refusals of other entries than batches. One is left to the tests of fsm: a full table of
	// revocations takes too long to fill.
	for _, refusal := range []string{
		"those of the cluster", "cannot register as", "choose another one",
		"gives a verdict and is no voter", "which is no voter", "that can lapse", "a verdict on itself",
		"which is convicted already", "within the last minute", "cannot be reported",
		"was never a member", "look again", "wait until it is back", "has to be replaced by hand", "replaced: it is",
	} {
		expect("%s", refusal)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fixture(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(fixtures, name))
	check(t, err)
	return data
}

// recorder applies entries to a state machine and writes down all that can be observed. An empty
// line separates the steps.
type recorder struct {
	t       *testing.T
	machine *fsm.Machine
	text    strings.Builder
	brief   bool // nothing is written; the next state digest covers what happens meanwhile

	now             time.Time
	session, number uint64 // of the last batch
}

func (r *recorder) print(format string, arguments ...any) {
	if !r.brief {
		fmt.Fprintf(&r.text, format+"\n", arguments...)
	}
}

// printBytes writes short data in full, and long data as its digest.
func (r *recorder) printBytes(name string, data []byte) {
	if len(data) > 1024 {
		r.print("  %s %d bytes with the digest %s", name, len(data), cluster.DigestOf(data))
		return
	}
	r.print("  %s %x", name, data)
}

func (r *recorder) apply(entry cluster.Entry) {
	index, data := r.machine.Index()+1, cluster.AppendEntry(nil, &entry)
	applied, err := r.machine.Apply(index, data)
	check(r.t, err)

	r.print("\n%d: entry of kind %d", index, entry.Kind)
	r.printBytes("entry", data)
	if entry.Kind == cluster.BatchEntry {
		r.printBytes("results", applied.Results)
		r.print("  result digest %s", applied.ResultDigest)
		r.printResults(entry.Batch.Commands, applied.Results)
	}
	r.printEffects(applied)
}

// printResults names the results for readers. Of equal lines in a row it writes one.
func (r *recorder) printResults(commands []dems.Command, encoded []byte) {
	results, err := cluster.DecodeResults(encoded)
	check(r.t, err)

	for i, result := range results {
		if i == 0 || commands[i].Op != commands[i-1].Op || result.Code != results[i-1].Code {
			r.print("  result %s %s", commands[i].Op, result.Code)
		}
		for _, affected := range result.Affected {
			r.print("  affected %s %s", affected.Outcome, affected.Customer)
		}
	}
}

func (r *recorder) printEffects(applied fsm.Applied) {
	if applied.Refused != "" {
		r.print("  refused %s", applied.Refused)
	}
	for _, record := range applied.Records {
		r.print("  %s %d %s", record.City, record.Number, bytes.TrimSpace(record.Line))
	}
	for _, incident := range applied.Incidents {
		r.print("  incident %s of %q: %q", incident.Kind, incident.Node, incident.Detail)
	}
	r.print("  state digest %s", applied.StateDigest)
}

// configure applies a configuration of the voters n1 and n3, and of more members.
func (r *recorder) configure(more ...cluster.Member) {
	index, members := r.machine.Index()+1, append(more, voter("n1", 1), voter("n3", 1))
	applied, err := r.machine.ApplyConfiguration(index, r.now, members)
	check(r.t, err)

	r.print("\n%d: configuration", index)
	for _, member := range members {
		r.print("  %s %s.%d", member.Suffrage, member.ID, member.Incarnation)
	}
	r.printEffects(applied)
}

func (r *recorder) query(query cluster.Query) {
	var answer cluster.Answer
	switch query.Kind {
	case cluster.BrowseQuery:
		answer = r.machine.Picture().Browse(&query.Browse)
	case cluster.ListQuery:
		answer = r.machine.Picture().List(&query)
	default:
		answer = r.machine.Query(&query)
	}

	r.print("\nquery of kind %d\n  version %d", query.Kind, answer.Version)
	r.printBytes("answer", answer.Result)
	if query.Kind == cluster.OperationQuery {
		results, err := cluster.DecodeResults(answer.Result)
		check(r.t, err)

		cities := fsm.RecordCities(nil, r.machine.Cities(), &query.Command, results[0].Code)
		r.print("  %s %s", cities, bytes.TrimSpace(fsm.AppendRecord(nil, &query.Command, &results[0])))
	}
}

// snapshot continues with a machine that is restored from a snapshot.
func (r *recorder) snapshot() {
	var data bytes.Buffer
	_, err := r.machine.Snapshot().WriteTo(&data)
	check(r.t, err)

	r.print("\nsnapshot")
	r.printBytes("snapshot", data.Bytes())

	r.machine, err = fsm.Restore(&data, r.machine.Cities())
	check(r.t, err)
	r.print("  state digest %s", r.machine.Recompute())
}
