package drills

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/drill/history"
	"dems/drill/load"
	"dems/drill/report"
)

// passedReport returns the report of a drill that passed.
func passedReport() *report.Report {
	return &report.Report{
		Scenario: "leader-kill", Seed: 7, Cluster: "3 nodes of demsd dev", Seconds: 12.4, Passed: true,
		Operations: history.Counts{Tried: 1347, Acknowledged: 1013, Refused: 334},
		Invariants: []report.Invariant{{Name: "lost", Meaning: "Nothing is lost. Not even one."},
			{Name: "correct nodes accused", Meaning: "No correct node is accused."}},
		Histories: report.Histories{Checked: 9, Operations: 1347, Seconds: 0.25},
		Writes:    report.Service{Answered: 752, P50MS: 6.83, P99MS: 82.51, MaxMS: 93.3, LongestPauseMS: 86.8},
		Reads:     report.Service{Answered: 595, P50MS: 3.4, P99MS: 13.4, MaxMS: 118.6, LongestPauseMS: 6.7},
		Rounds: []report.Round{
			{Scenario: "leader-kill", Number: 1, What: "killed the leader n3", At: 1, HealedAt: 1.2, EndedAt: 1.5,
				ElectMS: 172.6, RepairMS: 1459, WritePauseMS: 87},
			{Scenario: "wrong-state", Number: 10, What: "altered the state of the follower n1", At: 2, HealedAt: 2.2,
				EndedAt: 2.5, ConvictMS: 20.4, RepairMS: 330, ReadPauseMS: 5},
		},
		Kept: []string{"kept/report.html"},
	}
}

func TestDrillTable(t *testing.T) {
	got := printed(t, false, func(page io.Writer) { writeDrill(page, passedReport()) })
	want := `Passed
The cluster recovered from every failure, and every check below succeeded.

Drill leader-kill, 2 rounds in 12 s, seed 7
3 nodes of demsd dev

1347 operations: 1013 acknowledged, 334 expected rejections, 0 failed, 0 unknown
The clients compete for a few seats and test the booking rules on purpose, so
rejections such as event_full are normal. Failed means that the cluster could
not process an operation, and unknown that its client never learned the outcome.

Milliseconds (median/longest) from each failure until a new leader was elected,
a faulty node was convicted by the others, and the node was repaired. WRITES and
READS show how long those paused.
SCENARIO     ROUNDS  ELECTED  CONVICTED  REPAIRED   WRITES  READS
leader-kill  1       173/173  -          1459/1459  87/87   0/0
wrong-state  1       -        20/20      330/330    0/0     5/5

Response times over the whole drill, including retries:
ANSWERED  COUNT  P50 MS  P99 MS  MAX MS  LONGEST PAUSE MS
writes    752    6.8     82.5    93.3    86.8
reads     595    3.4     13.4    118.6   6.7

Checks, each of which must show 0:
INVARIANT              BROKEN  WHAT MUST BE TRUE
lost                   0       Nothing is lost
correct nodes accused  0       No correct node is accused
undecided histories    0 of 9  Every history was checked in time
A history is the record of the requests and responses for one group of events.

Kept: kept/report.html
Passed
`
	if got != want {
		t.Errorf("printed:\n%swant:\n%s", got, want)
	}
}

// TestDrillTableOfAFailedDrill shows that the table has the meaning and examples of each broken
// invariant, without control characters.
func TestDrillTableOfAFailedDrill(t *testing.T) {
	r := passedReport()
	r.Passed = false
	r.Invariants[0].Broken, r.Invariants[0].Examples = 2, []string{"operation 7\x1b[2J", "operation 8"}
	r.Histories.Undecided, r.Histories.Examples = 1, []string{"Group 3 could not be decided."}
	r.Notes = []string{"The drill was interrupted."}
	got := printed(t, true, func(page io.Writer) { writeDrill(page, r) })
	const verdict = "\x1b[31mNot passed\x1b[0m: lost: 2 times; undecided: 1 of 9 histories\n"
	if !strings.HasPrefix(got, verdict) || !strings.HasSuffix(got, verdict) {
		t.Errorf("the verdict is not the first and the last line of\n%s", got)
	}
	for _, want := range []string{
		"\nlost: Nothing is lost. Not even one.\n  operation 7\uFFFD[2J\n  operation 8\n", "\nGroup 3 could not be decided.\n",
		"\nNote: The drill was interrupted.\n", "undecided histories    1 of 9 ", " 334 rejections,",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
}

func TestDescribeRound(t *testing.T) {
	r := passedReport().Rounds
	r[1].EndedAt = 0
	for i, want := range []string{
		"leader-kill, round 1: killed the leader n3; new leader elected after 173ms; healthy again after 1.459s",
		"wrong-state, round 10: altered the state of the follower n1; outvoted and convicted after 20ms; " +
			"replaced after 330ms; the cluster did not recover",
	} {
		if got := describeRound(&r[i]); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestExitStatusBeforeTheDrillBegins shows that an unknown outcome counts as unavailable, because
// the drill has changed nothing.
func TestExitStatusBeforeTheDrillBegins(t *testing.T) {
	for err, want := range map[error]int{
		&client.Error{Code: dems.Indeterminate}:                             cli.ExitUnavailable,
		&client.Error{Code: dems.NoMajority}:                                cli.ExitUnavailable,
		fmt.Errorf("the cities: %w", &client.Error{Code: dems.Unavailable}): cli.ExitUnavailable,
		errors.New("not for drills"):                                        cli.ExitUsage,
	} {
		if got := cli.ExitStatus(notBegun(err)); got != want {
			t.Errorf("%v: exit status %d, want %d", err, got, want)
		}
	}
}

// TestRepetition checks the command that repeats a drill.
func TestRepetition(t *testing.T) {
	p := &cli.Program{}
	command := DrillCommand(p)
	root := &cobra.Command{Use: "demsctl"}
	root.PersistentFlags().StringSliceVar(&p.Endpoints, "endpoint", nil, "")
	root.AddCommand(command)

	if err := command.ParseFlags([]string{"--rounds=3", "--keep=here", "--seed=7", "--data-dir=it's here",
		"--endpoint=http://127.0.0.1:8080", "--endpoint=http://127.0.0.1:8081"}); err != nil {
		t.Fatal(err)
	}
	got := repetition(command, "all")
	want := `demsctl drill all --data-dir 'it'\''s here' --endpoint http://127.0.0.1:8080,http://127.0.0.1:8081 --rounds 3 --seed 7`
	if got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// printed returns the output of people in a format for people.
func printed(t *testing.T, colour bool, people func(page io.Writer)) string {
	t.Helper()
	var text strings.Builder
	p := &cli.Program{Stdout: &text, Colour: colour}
	if err := p.Emit(nil, people); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestBenchReportWithoutAnOperation(t *testing.T) {
	got := printed(t, false, func(page io.Writer) {
		writeReport(page, &load.Report{Failures: map[string]uint64{"internal": 3, "unavailable": 14}})
	})
	for _, want := range []string{"0 operations", "refused  none", "failed   internal     3", "failed   unavailable  14"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
}
