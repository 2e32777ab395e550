// Command tally sums up what make test and make test-full printed with TESTFLAGS=-v, and fails unless every
// test of the module has passed or belongs to make reliability, and none was skipped. It runs in the root of the
// module, reads standard input, and runs no test itself.
//
// Its last line is "N passed, M failed".
package main

import (
	"flag"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

const module = "dems"

var (
	declaration = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\)`)
	buildLine   = regexp.MustCompile(`(?m)^//go:build .*`)
	// A test may have printed something without a newline before its result.
	testResult    = regexp.MustCompile(`--- (PASS|FAIL|SKIP): (\S+) \(`)
	packageResult = regexp.MustCompile(`^(?:ok  |FAIL)\t(\S+)`)
)

// test is a test or a subtest of a package.
type test struct{ importPath, name string }

func (t test) String() string { return t.importPath + " " + t.name }

func main() {
	status := flag.Int("status", 0, "the exit status of make")
	without := flag.String("without", "", "the names of tests that were left out on purpose, with spaces between them")
	flag.Parse()

	output, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	wanted, err := declaredTests(os.DirFS("."))
	if err != nil {
		log.Fatal(err)
	}
	wanted = slices.DeleteFunc(wanted, func(t test) bool { return slices.Contains(strings.Fields(*without), t.name) })

	fmt.Print(firstFailures(string(output)))
	passed, failures := tally(string(output), *status, wanted)
	for _, failure := range failures {
		fmt.Println(failure)
	}
	fmt.Printf("%d passed, %d failed\n", passed, len(failures))
	if len(failures) > 0 {
		os.Exit(1)
	}
}

// tally counts each test that passed once, however often it ran, and returns a line for each failure.
func tally(output string, status int, wanted []test) (passed int, failures []string) {
	results := readResults(output)
	for t, result := range results {
		switch result {
		case "PASS":
			passed++
		case "SKIP":
			failures = append(failures, fmt.Sprint(t, " was skipped"))
		default:
			failures = append(failures, fmt.Sprint(t, " failed"))
		}
	}
	slices.Sort(failures)

	// make stops at the first failure, so it is no news that later tests have not run.
	if status != 0 {
		if len(failures) == 0 {
			failures = append(failures, fmt.Sprint("make ended with status ", status))
		}
		return passed, failures
	}

	for _, t := range wanted {
		if results[t] == "" {
			failures = append(failures, fmt.Sprint(t, " runs in no gate"))
		}
	}
	return passed, failures
}

// readResults returns PASS, FAIL or SKIP for each test. It is PASS only if every run of the test passed.
func readResults(output string) map[test]string {
	results := map[test]string{}
	var pending [][]string // go test names a package after its tests

	for line := range strings.Lines(output) {
		if match := testResult.FindStringSubmatch(line); match != nil {
			pending = append(pending, match)
		}
		end := packageResult.FindStringSubmatch(line)
		if end == nil {
			continue
		}

		for _, match := range pending {
			t := test{end[1], match[2]}
			if results[t] == "" || results[t] == "PASS" {
				results[t] = match[1]
			}
		}
		pending = nil
	}
	return results
}

// declaredTests returns the tests and fuzz targets in the source of a module, whatever their build tags,
// except those that only make reliability runs.
func declaredTests(source fs.FS) ([]test, error) {
	var tests []test
	err := fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isOutsideModule(source, name):
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}

		text, err := fs.ReadFile(source, name)
		for _, match := range declaration.FindAllSubmatch(text, -1) {
			if !isForReliability(path.Dir(name), string(buildLine.Find(text)), string(match[1])) {
				tests = append(tests, test{path.Join(module, path.Dir(name)), string(match[1])})
			}
		}
		return err
	})
	return tests, err
}

// isForReliability reports whether make reliability alone selects a test. It follows the Makefile.
func isForReliability(folder, constraint, name string) bool {
	switch strings.TrimPrefix(constraint, "//go:build ") {
	case "planted", "linux && planted":
		return strings.Contains(name, "Plant")
	case "linux && sweep": // make sweep
		return folder == "test/sweep" && name == "TestSweep"
	case "", "linux":
		return folder == "test/reliability" && name != "TestLostServer" && name != "TestFreeEvent" // make test-e2e-systemd
	}
	return false
}

// isOutsideModule reports whether a folder is hidden, is test data, or is a module of its own.
func isOutsideModule(source fs.FS, folder string) bool {
	if folder == "." {
		return false
	}
	_, err := fs.Stat(source, path.Join(folder, "go.mod"))
	name := path.Base(folder)
	return err == nil || name == "testdata" || strings.HasPrefix(name, ".")
}
