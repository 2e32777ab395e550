package report

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"dems/drill/history"
)

var update = flag.Bool("update", false, "write the files in testdata instead of comparing with them")

// golden compares a text with a file in testdata. go test ./drill/report -update writes the file.
func golden(t *testing.T, path string, got []byte) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s differs; -update writes it. Got:\n%s", path, got)
	}
}

func encode(t testing.TB, report *Report) []byte {
	t.Helper()
	text, err := json.Marshal(report)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// fullReport returns a report without zero fields.
func fullReport() *Report {
	return &Report{
		Version: "v1.2.3", Scenario: "leader-kill", Seed: 7, Command: "demsctl drill leader-kill --seed 7",
		Cluster: "three nodes on this machine", Nodes: []string{"n1", "n2", "n3"},
		Began: time.Date(2026, 11, 22, 11, 35, 37, 123e6, time.UTC), Seconds: 12.5,
		Operations: history.Counts{Tried: 100, Acknowledged: 90, Refused: 7, Failed: 2, Unknown: 1},
		Invariants: []Invariant{{
			Name: "lost", Meaning: "Every acknowledged booking is still there at the end.", Broken: 1,
			Examples: []string{"booking of MTLC0001"},
		}},
		Histories: Histories{
			Checked: 4, Operations: 100, NotLinearizable: 1, Undecided: 1, Seconds: 0.5, Examples: []string{"group 3"},
		},
		Writes: Service{Tried: 60, Answered: 58, P50MS: 3, P99MS: 40, P999MS: 300, MaxMS: 812.5, LongestPauseMS: 800},
		Reads:  Service{Tried: 40, Answered: 39, P50MS: 1, P99MS: 4, P999MS: 100, MaxMS: 150, LongestPauseMS: 120},
		Rounds: []Round{{
			Scenario: "leader-kill", Number: 1, Node: "n2", What: "killed the leader n2", At: 2, HealedAt: 4, EndedAt: 6.5,
			ElectMS: 300, ConvictMS: 1200, RepairMS: 4500, WritePauseMS: 800, ReadPauseMS: 120, SlowestWriteMS: 812.5,
			SlowestReadMS: 150, Unanswered: 3,
		}},
		Slices: []Slice{{
			From: 0.1, To: 0.2, Writes: 6, Reads: 4, Failed: 3, WriteMS: 9, ReadMS: 8, P50MS: 3, P99MS: 9,
		}},
		Leaders:   []Leader{{Node: "n2", Term: 3, From: 0.1, To: 2}},
		Incidents: []Incident{{At: 2.5, Sequence: 17, Kind: "suspicion", Node: "n2", By: "n1", Detail: "n2 does not answer"}},
		Kept:      []string{"history.bin"}, Notes: []string{"interrupted"},
		Sale: &Sale{Customers: 9, Seats: 3, Arrived: 9, Joined: 6, Offers: 2, Expired: 2, Sold: 3, LastSoldAt: 8.5},
	}
}

// TestJSON pins the names of the fields, because kept reports have to stay readable.
func TestJSON(t *testing.T) {
	report := fullReport()
	for _, path := range zeros(reflect.ValueOf(*report), "report") {
		t.Errorf("%s is zero, so that the file below does not show it", path)
	}
	text, err := json.MarshalIndent(report, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "testdata/report.json", append(text, '\n'))
}

// zeros returns the paths of all fields that are zero.
func zeros(v reflect.Value, path string) (found []string) {
	switch {
	case v.Kind() == reflect.Bool: // always shown
	case v.IsZero():
		return []string{path}
	case v.Type() == reflect.TypeFor[time.Time]():
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			found = append(found, zeros(v.Field(i), path+"."+v.Type().Field(i).Name)...)
		}
	case v.Kind() == reflect.Slice:
		if v.Len() == 0 {
			return []string{path}
		}
		found = zeros(v.Index(0), path+"[0]")
	}
	return found
}

// TestEveryFieldIsDocumented looks for the JSON names in docs/internals/formats.md.
func TestEveryFieldIsDocumented(t *testing.T) {
	text, err := os.ReadFile("../../docs/internals/formats.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(text), "\n## Report of a drill\n")
	if !found {
		t.Fatal("there is no section about reports")
	}
	section, _, _ = strings.Cut(section, "\n## ")
	var visit func(value any)
	visit = func(value any) {
		switch value := value.(type) {
		case map[string]any:
			for name, below := range value {
				if !strings.Contains(section, "`"+name+"`") {
					t.Errorf("%s is not documented", name)
				}
				visit(below)
			}
		case []any:
			visit(value[0])
		}
	}
	var decoded any
	if err := json.Unmarshal(encode(t, fullReport()), &decoded); err != nil {
		t.Fatal(err)
	}
	visit(decoded)
}

func TestListsAreNeverNull(t *testing.T) {
	for _, report := range []any{Report{}, &Report{}, struct{ R Report }{}} {
		text, err := json.Marshal(report)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), "null") || !strings.Contains(string(text), `"rounds":[]`) {
			t.Errorf("%s", text)
		}
	}
}

func TestDecide(t *testing.T) {
	sound := func() *Report {
		return &Report{
			Operations: history.Counts{Tried: 3, Acknowledged: 1}, Histories: Histories{Checked: 5},
			Invariants: []Invariant{{Name: "lost"}, {Name: "double-applied"}, {Name: "oversold"}},
		}
	}
	for name, test := range map[string]struct {
		change func(*Report)
		want   []string
	}{
		"sound":            {func(*Report) {}, nil},
		"unknown and slow": {func(r *Report) { r.Operations.Unknown, r.Writes.LongestPauseMS = 9, 1e6 }, nil},
		"broken":           {func(r *Report) { r.Invariants[1].Broken = 1 }, []string{"double-applied: once"}},
		"broken twice":     {func(r *Report) { r.Invariants[2].Broken = 2 }, []string{"oversold: 2 times"}},
		"not linearizable": {func(r *Report) { r.Histories.NotLinearizable = 1 },
			[]string{"not linearizable: 1 of 5 histories"}},
		"undecided":        {func(r *Report) { r.Histories.Undecided = 2 }, []string{"undecided: 2 of 5 histories"}},
		"nothing checked":  {func(r *Report) { r.Invariants = nil }, []string{"no invariant was checked"}},
		"nothing was done": {func(r *Report) { r.Operations.Acknowledged = 0 }, []string{"no operation was acknowledged"}},
		"several, in order": {func(r *Report) { r.Histories.Undecided, r.Invariants[0].Broken = 1, 1 },
			[]string{"lost: once", "undecided: 1 of 5 histories"}},
	} {
		t.Run(name, func(t *testing.T) {
			report := sound()
			test.change(report)
			report.Passed = len(test.want) > 0 // Decide has to change it
			report.Decide()
			if report.Passed != (len(test.want) == 0) {
				t.Errorf("passed: %t", report.Passed)
			}
			if got := report.Objections(); !slices.Equal(got, test.want) {
				t.Errorf("objections %q, want %q", got, test.want)
			}
		})
	}
}

func TestSummaries(t *testing.T) {
	report := Report{Rounds: []Round{
		{Scenario: "leader-kill", EndedAt: 1, ElectMS: 30, RepairMS: 900, WritePauseMS: 40, Unanswered: 1},
		{Scenario: "wrong-state", EndedAt: 2, ConvictMS: 500, ReadPauseMS: 3},
		{Scenario: "leader-kill", EndedAt: 3, ElectMS: 10, WritePauseMS: 20, Unanswered: 2},
		{Scenario: "leader-kill", EndedAt: 0, ElectMS: 20, WritePauseMS: 0},
		{Scenario: "leader-kill", EndedAt: 5, ElectMS: 0, WritePauseMS: 70},
	}}
	want := []Summary{
		{
			Scenario: "leader-kill", Rounds: 4, Open: 1, Elect: Spread{3, 20, 30}, Repair: Spread{1, 900, 900},
			WritePause: Spread{4, 20, 70}, ReadPause: Spread{Count: 4}, Unanswered: 3,
		},
		{Scenario: "wrong-state", Rounds: 1, Convict: Spread{1, 500, 500}, WritePause: Spread{Count: 1},
			ReadPause: Spread{1, 3, 3}},
	}
	if difference := gocmp.Diff(want, report.Summaries()); difference != "" {
		t.Error(difference)
	}
	total := Summary{
		Rounds: 5, Open: 1, Elect: Spread{3, 20, 30}, Convict: Spread{1, 500, 500}, Repair: Spread{1, 900, 900},
		WritePause: Spread{5, 20, 70}, ReadPause: Spread{5, 0, 3}, Unanswered: 3,
	}
	if difference := gocmp.Diff(total, report.Total()); difference != "" {
		t.Error(difference)
	}
	if none := new(Report); len(none.Summaries()) != 0 || none.Total() != (Summary{}) {
		t.Errorf("without rounds: %v, %v", none.Summaries(), none.Total())
	}
}
