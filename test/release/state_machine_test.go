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
const recordedTests = "AgainstModel|Transcripts|RefusedCommand|Bug|Buyer|HeldBack|Revocation|Registry|Trim|Archived"

// TestSameStateMachine applies the same log entries to the state machine of the newest release and to the current one,
// once starting from each feature level. The results of writes and reads, digests, history, incidents, exports and
// snapshots must be equal, because nodes that differ convict each other during an upgrade.
//
// The entries come from the release's own tests, so a change to the current tests cannot weaken the comparison. The
// test fails if the entries for a level lack any kind of entry, incident or operation that the level has.
func TestSameStateMachine(t *testing.T) {
	newest := release.All[len(release.All)-1]
	logs := recordLogs(t, newest)

	const replayer = "test/release/testdata/replayer"
	source := harness.ReleasedSource(t, newest)
	harness.MustSucceed(t, os.RemoveAll(filepath.Join(source, replayer)))
	harness.MustSucceed(t, os.CopyFS(filepath.Join(source, replayer), os.DirFS("testdata/replayer")))

	arguments := append([]string{"run", "./" + replayer, fmt.Sprint(newest.Level)}, logs...)
	want := strings.Split(harness.RunTool(t, source, "go", arguments...), "\n")
	got := strings.Split(harness.RunTool(t, "../..", "go", arguments...), "\n")

	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("after\n%s\n\nthis code:\n%s\n\n%s:\n%s", strings.Join(want[max(0, i-5):i], "\n"), got[i], newest.Version, want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("this code prints %d lines, and %s prints %d", len(got), newest.Version, len(want))
	}

	t.Logf("%d lines of %d logs are equal", len(want), len(logs))
	expectEverythingReplayed(t, want, cluster.Level(newest.Level))
}

// recordLogs runs the recordedTests of a release, and returns the files with the entries that they have applied.
func recordLogs(t *testing.T, r release.Release) []string {
	source, recorded := harness.ReleasedSource(t, r), t.TempDir()
	fsm := filepath.Join(source, "fsm")
	harness.MustSucceed(t, os.CopyFS(fsm, os.DirFS("testdata/recorder")))
	// testdata/recorder adds the method record, which writes each entry to a file in $RECORDED_LOGS.
	insertAfter(t, fsm, "func (m *Machine) Apply(index uint64, data []byte) (Applied, error) {",
		"m.record(recordedEntry{Index: index, Data: data, Refusal: m.refusal})")
	insertAfter(t, fsm,
		"func (m *Machine) ApplyConfiguration(index uint64, appended time.Time, members []cluster.Member) (Applied, error) {",
		"m.record(recordedEntry{Index: index, Appended: appended, Members: members})")

	harness.RunTool(t, fsm, "env", "RECORDED_LOGS="+recorded, "DEMS_RELIABILITY=",
		"go", "test", "-vet=off", "-count=1", "-run", recordedTests, "-skip", "InBulk")
	return distinctLogs(t, recorded)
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

// distinctLogs returns copies of the logs in dir, with the same names in every run. It omits a log that is the beginning
// of another one: most tests apply each entry to two machines.
func distinctLogs(t *testing.T, dir string) (paths []string) {
	files, err := os.ReadDir(dir)
	harness.MustSucceed(t, err)
	var logs [][]byte
	for _, file := range files {
		log, err := os.ReadFile(filepath.Join(dir, file.Name()))
		harness.MustSucceed(t, err)
		logs = append(logs, log)
	}
	slices.SortFunc(logs, bytes.Compare)

	copies := t.TempDir()
	for i, log := range logs {
		if i+1 < len(logs) && bytes.HasPrefix(logs[i+1], log) {
			continue
		}
		path := filepath.Join(copies, fmt.Sprint("log-", len(paths)))
		harness.MustSucceed(t, os.WriteFile(path, log, 0o644))
		paths = append(paths, path)
	}
	return paths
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
	for _, op := range dems.Ops() {
		if cluster.Level(op.Describe().Level) <= level {
			situations = append(situations, "operation "+op.String())
		}
	}
	return situations
}
