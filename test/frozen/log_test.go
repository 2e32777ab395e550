// Package frozen holds the code to what was released. Each folder in testdata was written by the
// commit of its name; regenerate.sh says how. The package has tests only.
package frozen

import (
	"bytes"
	"compress/gzip"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/test/internal/release"
)

var write = flag.String("write", "", "write the log to this file; for regenerate.sh, which runs the released code")

// story is a log that has everything that the state machine can do at one level.
type story struct {
	chapters func(r *recorder) []func()
	// contents calls expect with each text that a complete log has.
	contents func(expect func(format string, arguments ...any))
}

// stories has the story of each level. A level's file adds its own, because older releases cannot
// compile it.
var stories = map[int]story{}

// eachLog runs a test for the log of each released level. The release that introduced the level wrote it.
func eachLog(t *testing.T, test func(t *testing.T, r release.Release, s story)) {
	for level := 1; level <= release.All[len(release.All)-1].Level; level++ {
		t.Run(fmt.Sprint("level", level), func(t *testing.T) {
			t.Parallel()
			s, found := stories[level]
			if !found {
				t.Fatalf("level %d is released and has no story", level)
			}
			test(t, release.Introducing(level), s)
		})
	}
}

// TestLogInBulk applies the stories. Entries, results, digests, city log lines, facts, answers and
// snapshots must be those of the release, byte for byte: nodes that differ convict each other.
func TestLogInBulk(t *testing.T) {
	eachLog(t, func(t *testing.T, r release.Release, s story) {
		got := tell(t, r, s)
		if *write != "" {
			check(t, os.WriteFile(*write, []byte(got), 0o644))
			return
		}

		gotSteps, wantSteps := strings.Split(got, "\n\n"), strings.Split(frozenLog(t, r), "\n\n")
		for i := range min(len(gotSteps), len(wantSteps)) {
			if gotSteps[i] != wantSteps[i] {
				t.Fatalf("this code:\n%s\n\nthe release:\n%s", gotSteps[i], wantSteps[i])
			}
		}
		if len(gotSteps) != len(wantSteps) {
			t.Errorf("%d steps, the release has %d", len(gotSteps), len(wantSteps))
		}
	})
}

// TestLogIsComplete checks that each frozen log has everything that the state machine can do at its level.
func TestLogIsComplete(t *testing.T) {
	eachLog(t, func(t *testing.T, r release.Release, s story) {
		log := frozenLog(t, r)
		s.contents(func(format string, arguments ...any) {
			t.Helper()
			if text := fmt.Sprintf(format, arguments...); !strings.Contains(log, text) {
				t.Errorf("the log lacks %q", text)
			}
		})
	})
}

// tell applies a story to a new machine, with a snapshot after each chapter, and returns the log.
func tell(t *testing.T, by release.Release, s story) string {
	r := &recorder{t: t, machine: fsm.New(dems.DefaultCities()), now: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)}
	r.print("Written by %s. Do not edit.", by.Commit)

	for _, chapter := range s.chapters(r) {
		chapter()
		r.snapshot()
	}
	return r.text.String()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fixture(t *testing.T, r release.Release, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", r.Commit, name))
	check(t, err)
	return data
}

// frozenLog returns the log that a release wrote for the story of its level.
func frozenLog(t *testing.T, r release.Release) string {
	t.Helper()
	reader, err := gzip.NewReader(bytes.NewReader(fixture(t, r, "log.txt.gz")))
	check(t, err)
	text, err := io.ReadAll(reader)
	check(t, err)
	return string(text)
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

	later laterLevel                               // nil in the story of level 1
	parse func(dems.Request) (dems.Command, error) // nil below level 3, whose parser knows own types

	afterRead func(read dems.Command, result []byte) // nil below level 10
}

// laterLevel does what the recorder cannot do with the code of level 1.
type laterLevel interface {
	// stamp gives an entry its time, as a leader does.
	stamp(entry *cluster.Entry)
	// setParameters sets the parameters of the level in a request.
	setParameters(request *dems.Request, named map[string]string)
	// printAdded writes what the level adds to the effects of an entry.
	printAdded(applied fsm.Applied)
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

func (r *recorder) apply(entry cluster.Entry) { r.applyWith(entry, r.machine.Apply) }

func (r *recorder) applyWith(entry cluster.Entry, apply func(index uint64, data []byte) (fsm.Applied, error)) {
	if r.later != nil {
		r.later.stamp(&entry)
	}

	index, data := r.machine.Index()+1, cluster.AppendEntry(nil, &entry)
	applied, err := apply(index, data)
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
	if r.later != nil {
		r.later.printAdded(applied)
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
	if query.Kind == cluster.OperationQuery && r.afterRead != nil {
		r.afterRead(query.Command, answer.Result)
	}

	// From level 2 on, the lines of city logs are not state, and their wording may change.
	if query.Kind == cluster.OperationQuery && r.later == nil {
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
