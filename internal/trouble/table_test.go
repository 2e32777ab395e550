package trouble

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dems/cluster"
)

// read returns the text of the files that match pattern, which is relative to the root of the module.
func read(t *testing.T, pattern string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join("../..", pattern))
	if err != nil || len(names) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}

	var text strings.Builder
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		text.Write(data)
	}
	return text.String()
}

func TestEveryCodeHasOneRow(t *testing.T) {
	var declared []cluster.ProblemCode
	for _, match := range regexp.MustCompile(`ProblemCode += "(\w+)"`).FindAllStringSubmatch(read(t, "cluster/*.go"), -1) {
		declared = append(declared, cluster.ProblemCode(match[1]))
	}
	slices.Sort(declared)
	if listed := slices.Sorted(slices.Values(Codes())); !slices.Equal(listed, declared) {
		t.Errorf("the table has\n%v, but package cluster declares\n%v", listed, declared)
	}

	for _, r := range table {
		if (r.summary == "") != (r.urgency == Notice) {
			t.Errorf("%s: a row needs a summary exactly if it can raise the alarm", r.code)
		}
	}
}

func TestManualAgreesWithTable(t *testing.T) {
	words := map[Urgency]string{Notice: "never", Degraded: "after 5 minutes", Outage: "after 1 minute", Immediate: "immediately"}

	missing := Codes()
	rows := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (.*?) \\|").FindAllStringSubmatch(read(t, "docs/reference/problems.md"), -1)
	for _, match := range rows {
		code := cluster.ProblemCode(match[1])
		missing = slices.DeleteFunc(missing, func(other cluster.ProblemCode) bool { return other == code })
		if !slices.Contains(Codes(), code) {
			t.Errorf("the manual lists %s, which is not in the table", code)
		} else if want := words[UrgencyOf(code)]; match[2] != want {
			t.Errorf("%s raises the alarm %s, but the manual says %q", code, want, match[2])
		}
	}
	if len(missing) > 0 {
		t.Errorf("docs/reference/problems.md has no row for %v", missing)
	}
}

func TestOpenAPIListsEveryCode(t *testing.T) {
	_, schema, _ := strings.Cut(read(t, "frontend/rest/openapi_source.json"), `"NodeProblem": {`)
	schema, _, _ = strings.Cut(schema, `"detail"`)
	for _, code := range Codes() {
		if !regexp.MustCompile(`\b` + string(code) + `\b`).MatchString(schema) {
			t.Errorf("NodeProblem in frontend/rest/openapi_source.json lacks %s", code)
		}
	}
}

// A rule for a code is critical exactly if the code raises the alarm immediately. The codes that wait are left to the
// rules for nodes and front ends that are unhealthy, whatever their code.
func TestAlertRulesAgreeWithTable(t *testing.T) {
	for metric, codes := range map[string][]cluster.ProblemCode{
		"dems_frontend_node_problem": cluster.ProblemCodes(), "dems_frontend_server_problem": ServerCodes(),
	} {
		selector := regexp.MustCompile(metric + `\{code(=~?|!~)"(.*?)"\}`)
		critical, warned := map[cluster.ProblemCode]bool{}, map[cluster.ProblemCode]bool{}
		for _, rule := range strings.Split(read(t, "packaging/alerts.yml"), "- alert: ") {
			match := selector.FindStringSubmatch(rule)
			for _, code := range codes {
				switch {
				case match == nil || slices.Contains(strings.Split(match[2], "|"), string(code)) == (match[1] == "!~"):
				case !strings.Contains(rule, "severity: critical"):
					warned[code] = true
				case strings.Contains(rule, " for: "):
					t.Errorf("the critical rule for %s waits, but the alarm does not", code)
				default:
					critical[code] = true
				}
			}
		}

		for _, code := range codes {
			if isImmediate := UrgencyOf(code) == Immediate; critical[code] != isImmediate {
				t.Errorf("%s: immediate is %t in the table, but critical is %t for %s in alerts.yml", code, isImmediate, critical[code], metric)
			}
			if UrgencyOf(code) == Notice && !warned[code] {
				t.Errorf("alerts.yml has no warning for %s in %s", code, metric)
			}
		}
	}
}

func TestMostUrgent(t *testing.T) {
	all := problemsOf(cluster.RenewalFailing, cluster.BackupFailing, cluster.CannotWrite, cluster.TokenEnding).All()
	got := cluster.NewProblems(MostUrgent(all, 3)...)
	if got != problemsOf(cluster.BackupFailing, cluster.TokenEnding, cluster.CannotWrite) {
		t.Error(got)
	}
}
