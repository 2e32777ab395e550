//go:build linux

package release

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// recordedTests selects the tests of the release's fsm whose log entries are replayed: the seeded tests against the
// models, the transcripts, and some tests of what those never do, such as hitting a bug or revoking a token.
const recordedTests = "AgainstModel|Transcripts|RefusedCommand|Bug|Buyer|HeldBack|Revocation|Registry|Trim|Archived|" +
	"Outbox|Mail|TextForGuests|Pruning|AddressSince|NodesCheckContacts"

// TestSameStateMachine applies the same log entries to the state machine of the newest release and to the current one,
// once starting from each feature level. The results of writes and reads, digests, history, incidents, exports and
// snapshots must be equal, because nodes that differ convict each other during an upgrade.
//
// The entries come from the release's own tests, so a change to the current tests cannot weaken the comparison. The
// test fails if the entries for a level lack any kind of entry, incident or operation that the level has.
func TestSameStateMachine(t *testing.T) {
	t.Parallel()
	newest := release.All[len(release.All)-1]
	inputs := []string{"state_machine_test.go"}
	for _, pattern := range []string{"testdata/recorder/*", "testdata/replayer/*"} {
		files, err := filepath.Glob(pattern)
		harness.MustSucceed(t, err)
		inputs = append(inputs, files...)
	}
	dir := cachedDir(t, newest, inputs, func(dir string) {
		recordLogs(t, newest, dir)
		output := replayLogs(t, buildAgainst(t, newest, "replayer"), newest.Level, dir)
		harness.MustSucceed(t, os.WriteFile(filepath.Join(dir, "output"), []byte(output), 0o644))
	})
	released, err := os.ReadFile(filepath.Join(dir, "output"))
	harness.MustSucceed(t, err)
	want := strings.Split(string(released), "\n")

	current := filepath.Join(t.TempDir(), "replayer")
	harness.BuildCached(t, "testdata/replayer", current, ".")
	got := strings.Split(replayLogs(t, current, newest.Level, dir), "\n")

	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("after\n%s\n\nthis code:\n%s\n\n%s:\n%s", strings.Join(want[max(0, i-5):i], "\n"), got[i], newest.Version, want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("this code prints %d lines, and %s prints %d", len(got), newest.Version, len(want))
	}

	t.Logf("%d lines are equal", len(want))
	expectEverythingReplayed(t, want, cluster.Level(newest.Level))
}

// replayLogs runs replayer on the logs in dir, starting from each level up to highest, and returns its output.
func replayLogs(t *testing.T, replayer string, highest int, dir string) string {
	logs, err := filepath.Glob(filepath.Join(dir, "log-*"))
	harness.MustSucceed(t, err)
	// The states are small, so by default the garbage collector would run all the time.
	return harness.RunTool(t, "", "env", append([]string{"GOGC=800", replayer, fmt.Sprint(highest)}, logs...)...)
}

// recordLogs runs the recordedTests of a release, and writes the entries that they have applied to files in dir.
func recordLogs(t *testing.T, r release.Release, dir string) {
	source, recorded := harness.ReleasedSource(t, r), t.TempDir()
	fsm := filepath.Join(source, "fsm")
	harness.MustSucceed(t, os.CopyFS(fsm, os.DirFS("testdata/recorder")))
	// testdata/recorder adds the method record, which writes each entry to a file in $RECORDED_LOGS.
	insertAfter(t, fsm, "func (m *Machine) Apply(index uint64, data []byte) (Applied, error) {",
		"m.record(recordedEntry{Index: index, Data: data, Refusal: m.refusal})")
	insertAfter(t, fsm,
		"func (m *Machine) ApplyConfiguration(index uint64, appended time.Time, members []cluster.Member) (Applied, error) {",
		"m.record(recordedEntry{Index: index, Appended: appended, Members: members})")

	// RunTool has a deadline. That of go test, ten minutes, is too short while other stages use the processors.
	harness.RunTool(t, fsm, "env", r.Toolchain(), "RECORDED_LOGS="+recorded, "DEMS_RELIABILITY=", "GOGC=400",
		"go", "test", "-vet=off", "-count=1", "-timeout=0", "-run", recordedTests, "-skip", "InBulk")
	copyDistinctLogs(t, recorded, dir)
}

// insertAfter inserts a statement after the one line of the package in dir that equals line.
func insertAfter(t *testing.T, dir, line, statement string) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	harness.MustSucceed(t, err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		harness.MustSucceed(t, err)
		if before, after, found := strings.Cut(string(text), line+"\n"); found {
			harness.MustSucceed(t, os.WriteFile(path, []byte(before+line+"\n"+statement+"\n"+after), 0o644))
			return
		}
	}
	t.Fatalf("the release has no line %q", line)
}

// copyDistinctLogs copies the logs in dir to target, with the same names in every run. It omits a log that is the beginning
// of another one: most tests apply each entry to two machines.
func copyDistinctLogs(t *testing.T, dir, target string) {
	files, err := os.ReadDir(dir)
	harness.MustSucceed(t, err)
	var logs [][]byte
	for _, file := range files {
		log, err := os.ReadFile(filepath.Join(dir, file.Name()))
		harness.MustSucceed(t, err)
		logs = append(logs, log)
	}
	slices.SortFunc(logs, bytes.Compare)

	for i, log := range logs {
		if i+1 < len(logs) && bytes.HasPrefix(logs[i+1], log) {
			continue
		}
		path := filepath.Join(target, fmt.Sprint("log-", i))
		harness.MustSucceed(t, os.WriteFile(path, log, 0o644))
	}
}

// expectEverythingReplayed checks that the replayer's lines show, at each level up to highest, every kind of entry, every
// kind of incident and a success of every operation that the level has.
func expectEverythingReplayed(t *testing.T, lines []string, highest cluster.Level) {
	happened := map[string]bool{}
	for _, line := range lines {
		// A line has the form "LOG INDEX: level N: WHAT: DETAILS".
		if fields := strings.SplitN(line, ": ", 4); len(fields) == 4 {
			happened[fields[1]+": "+fields[2]] = true
		}
	}

	for level := cluster.Level1; level <= highest; level++ {
		for _, what := range situationsOf(level) {
			if !happened[fmt.Sprintf("level %d: %s", level, what)] {
				t.Errorf("the logs have no %s at level %d", what, level)
			}
		}
	}
}

// situationsOf returns all that can happen at level, in the words of the replayer. Later levels append their kinds of
// entry and incident to the constants, so each level has a range of them.
func situationsOf(level cluster.Level) []string {
	situations := []string{"configuration", "snapshot", "export"}
	lastEntry, lastIncident := cluster.RevocationEntry, cluster.NoMajorityIncident
	if feature.Has(level, feature.Topology) {
		situations = append(situations, "sealed segment")
		lastEntry, lastIncident = cluster.TimeEntry, cluster.ChangeIncident
	}
	if feature.Has(level, feature.FailedCommands) {
		lastIncident = cluster.BugIncident
	}

	for kind := cluster.BatchEntry; kind <= lastEntry; kind++ {
		situations = append(situations, fmt.Sprint("entry of kind ", uint8(kind)))
	}
	for kind := cluster.AccusationIncident; kind <= lastIncident; kind++ {
		situations = append(situations, "incident "+kind.String())
	}
	if feature.Has(level, feature.Contacts) {
		situations = append(situations, "contact", "account", "unsent mail")
	}

	ops := slices.Clone(dems.Ops())
	for op := dems.PutContact; op.IsInternal(); op++ {
		ops = append(ops, op)
	}
	for _, op := range ops {
		if cluster.Level(op.Describe().Level) <= level {
			situations = append(situations, "operation "+op.String())
		}
	}
	return situations
}
