package main

import "testing"

func TestFirstFailure(t *testing.T) {
	const passed = "=== RUN   TestA\n  other package\n--- PASS: TestA (0s)\nok  \tdems/x\n"
	const failed = "=== RUN   TestA\n  one\n=== CONT  TestB\n  noise\n=== NAME  TestA/3\n  two\n--- FAIL: TestA (1s)\n"

	for output, want := range map[string]string{passed: "", passed + failed: "--- FAIL: TestA (1s)\n  one\n  two\n"} {
		if got := firstFailure(output); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
