package main

import (
	"strings"
	"testing"
)

func TestFirstFailure(t *testing.T) {
	const passed = "=== RUN   TestA\n  other package\n--- PASS: TestA (0s)\nok  \tdems/x\n"
	const failed = `=== RUN   TestA
  set-up
=== CONT  TestB
  other test
=== NAME  TestA/good
  other subtest
=== NAME  TestA/bad
  cause
--- FAIL: TestA (1s)
    --- PASS: TestA/good (1s)
    --- FAIL: TestA/bad (1s)
--- FAIL: TestB (1s)
`
	const report = "--- FAIL: TestA (1s)\n  set-up\n    --- FAIL: TestA/bad (1s)\n  cause\n"

	for output, want := range map[string]string{passed: "", passed + failed: report} {
		if got := firstFailure(output); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestLongFailureKeepsBothEnds(t *testing.T) {
	got := firstFailure("=== RUN   TestA\nfirst\n" + strings.Repeat("step\n", 1000) + "last\n--- FAIL: TestA (1s)\n")

	if !strings.Contains(got, "first") || !strings.Contains(got, "last") || strings.Count(got, "step") > 2*excerptLines {
		t.Errorf("want only the first and the last lines, got\n%s", got)
	}
}

func TestLogsDoNotHideWhereATestFailed(t *testing.T) {
	const cause = "    a_test.go:7: no leader\n"
	logs := strings.Repeat("        a server's line\n", 100)

	got := firstFailure("=== RUN   TestA\n" + logs + cause + logs + "--- FAIL: TestA (1s)\n")

	if !strings.HasSuffix(got, cause) {
		t.Errorf("want %q at the end, got\n%s", cause, got)
	}
}
