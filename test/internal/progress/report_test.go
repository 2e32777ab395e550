package main

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// twoPackages has one package that passes and one that fails, with their events mixed.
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
		r := newReport(&out, false)
		r.add([]byte("go: downloading a module\n"))
		addAll(t, r, twoPackages[:3])
		r.printIfQuiet()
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

// test/tally attributes each test to the next package that ends.
func TestVerboseReportKeepsPackagesApart(t *testing.T) {
	var out strings.Builder
	addAll(t, newReport(&out, true), twoPackages)

	want := "--- PASS: TestA (0s)\nok  \tgood\t1s\n" +
		"=== RUN   TestB\ngot 1, want 2\na log line of a passing test\npanic: cut off\nFAIL\tbad\t1s\n"
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &out, want)
	}
}

func TestFailureOfGoTestIsTheExitStatus(t *testing.T) {
	var out strings.Builder
	status := run([]string{"./missing", "then", "./unreached"}, &out)
	if status != 1 || !strings.Contains(out.String(), "Failed after") || strings.Contains(out.String(), "unreached") {
		t.Errorf("status %d:\n%s", status, &out)
	}
}
