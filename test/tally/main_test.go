package main

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestTally(t *testing.T) {
	const (
		first  = "--- PASS: TestA (0.00s)\n    --- PASS: TestA/case (0.00s)\nPASS\nok  \tdems/one\t0.1s\n"
		second = "no newline--- PASS: TestA (0.00s)\nok  \tdems/two\t(cached)\n"
	)
	wanted := []test{{"dems/one", "TestA"}, {"dems/two", "TestA"}}

	for name, c := range map[string]struct {
		output         string
		status, passed int
		failure        string
	}{
		"all":   {output: first + second, passed: 3},
		"twice": {output: first + second + first, passed: 3},
		"only its namesake ran": {
			output: first, passed: 2, failure: "dems/two TestA runs in no gate",
		},
		"skipped once": {
			output: "    --- SKIP: TestA/case (0.00s)\nok  \tdems/one\t0.1s\n" + first + second,
			passed: 2, failure: "dems/one TestA/case was skipped",
		},
		"failed once": {
			output: second + "--- FAIL: TestA (0.00s)\nFAIL\nFAIL\tdems/two\t0.1s\n",
			status: 2, failure: "dems/two TestA failed",
		},
		"a linter failed": {output: first + second, status: 2, passed: 3, failure: "make ended with status 2"},
	} {
		t.Run(name, func(t *testing.T) {
			passed, failures := tally(c.output, c.status, wanted)
			if passed != c.passed || strings.Join(failures, "\n") != c.failure {
				t.Errorf("%d passed, %q; want %d, %q", passed, failures, c.passed, c.failure)
			}
		})
	}
}

func TestDeclaredTests(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	other := file("func TestOther(t *testing.T) {}")

	got, err := declaredTests(fstest.MapFS{
		"go.mod":                 file(""),
		"a_test.go":              file("func TestMain(m *testing.M) {}\nfunc FuzzA(f *testing.F) {}"),
		"one/b_test.go":          file("//go:build rare\n\nfunc TestB(t *testing.T) {}\nfunc helper(t *testing.T) {}"),
		"one/code.go":            other,
		"one/testdata/c_test.go": other,
		"nested/go.mod":          file(""),
		"nested/d_test.go":       other,

		"one/e_test.go": file("//go:build planted\nfunc TestPlanted(t *testing.T) {}\nfunc TestE(t *testing.T) {}"),

		"test/sweep/j_test.go": file("//go:build linux && sweep\nfunc TestSweep(t *testing.T) {}\nfunc TestJ(t *testing.T) {}"),

		"test/reliability/f_test.go": other,
		"test/reliability/g_test.go": file("//go:build rare\nfunc TestG(t *testing.T) {}"),
	})
	want := []test{
		{"dems", "FuzzA"}, {"dems/one", "TestB"}, {"dems/one", "TestE"}, {"dems/test/reliability", "TestG"}, {"dems/test/sweep", "TestJ"},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
}
