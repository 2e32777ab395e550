package main

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// twoPackages is the interleaved output of go test -json for a package that passes and one that fails. TestD panics, so
// it has no result. A third package has no tests, and must not be shown.
var twoPackages = []event{
	{Action: "start", Package: "good"},
	{Action: "run", Package: "good", Test: "TestA"},
	{Action: "run", Package: "bad", Test: "TestB"},
	{Action: "output", Package: "bad", Test: "TestB", Output: "=== RUN   TestB\n"},
	{Action: "output", Package: "good", Test: "TestA", Output: "--- PASS: TestA (0s)\n"},
	{Action: "output", Package: "bad", Test: "TestB", Output: "got 1, want 2\n"},
	{Action: "fail", Package: "bad", Test: "TestB"},
	{Action: "output", Package: "bad", Test: "TestC", Output: "a log line of a passing test\n"},
	{Action: "pass", Package: "bad", Test: "TestC"},
	{Action: "run", Package: "bad", Test: "TestD"},
	{Action: "output", Package: "bad", Test: "TestD", Output: "panic: cut off\n"},
	{Action: "pass", Package: "good", Test: "TestA"},
	{Action: "output", Package: "good", Output: "ok  \tgood\t1s\n"},
	{Action: "pass", Package: "good"},
	{Action: "output", Package: "bad", Output: "FAIL\tbad\t1s\n"},
	{Action: "fail", Package: "bad"},
	{Action: "output", Package: "empty", Output: "?   \tempty\t[no test files]\n"},
	{Action: "skip", Package: "empty"},
}

func addAll(t *testing.T, r *report, events []event) {
	for _, e := range events {
		line, err := json.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		r.add(line)
	}
}

func TestReportShowsProgressAndFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		const isVerbose = false
		r := newReport(&out, isVerbose)
		r.add([]byte("go: downloading a module\n"))
		addAll(t, r, twoPackages[:3]) // both packages have started
		r.printIfQuiet()              // prints nothing before quietTime has passed
		time.Sleep(quietTime)
		r.printIfQuiet()
		addAll(t, r, twoPackages[3:])
		r.printSummary(errors.New("exit status 1"))

		want := "go: downloading a module\n" +
			"... \t10s: 0 packages done, working on bad, good\n" +
			"ok  \tgood\t1s\n" +
			"got 1, want 2\npanic: cut off\nFAIL\tbad\t1s\n" +
			"\nFailed after 10s (go test: exit status 1). 2 tests passed.\n" +
			"  go test bad -run '^(TestB)$'\n"
		if out.String() != want {
			t.Errorf("got:\n%s\nwant:\n%s", &out, want)
		}
	})
}

// The command test/tally reads this output, and attributes each test to the next package result. The lines of two
// packages therefore must not be interleaved. Each line belongs to the test that was named last.
func TestVerboseReportKeepsPackagesApart(t *testing.T) {
	var out strings.Builder
	const isVerbose = true
	addAll(t, newReport(&out, isVerbose), twoPackages)

	want := "=== NAME  TestA\n--- PASS: TestA (0s)\nok  \tgood\t1s\n" +
		"=== RUN   TestB\ngot 1, want 2\n=== NAME  TestC\na log line of a passing test\n" +
		"=== NAME  TestD\npanic: cut off\nFAIL\tbad\t1s\n"
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &out, want)
	}
}

func TestFailureOfGoTestIsTheExitStatus(t *testing.T) {
	var out strings.Builder
	// "then" separates two runs of go test. The first fails, so the second must not start.
	status := run([]string{"./missing", "then", "./unreached"}, &out)
	if status != 1 || !strings.Contains(out.String(), "Failed after") || strings.Contains(out.String(), "unreached") {
		t.Errorf("status %d:\n%s", status, &out)
	}
}
