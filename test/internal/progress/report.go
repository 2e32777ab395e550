package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// event is one line of the output of go test -json.
type event struct {
	Action  string
	Package string
	Test    string // "" if the event is about the whole package
	Output  string
}

// report turns the events of go test into lines for a person.
type report struct {
	out       io.Writer
	isVerbose bool
	started   time.Time
	lastLine  time.Time

	running        map[string]*packageRun
	packages       int // that have tests, and have finished
	passed         int
	skipped        int
	failedPackages []*packageRun
}

// packageRun is what one package has reported so far.
type packageRun struct {
	name   string
	output []event
	// outcomes has the last action of each test. That of a test which was cut off by a panic or a timeout stays "run".
	outcomes map[string]string
}

func newReport(out io.Writer, isVerbose bool) *report {
	now := time.Now()
	return &report{out: out, isVerbose: isVerbose, started: now, lastLine: now, running: map[string]*packageRun{}}
}

func (r *report) print(text string) {
	fmt.Fprint(r.out, text)
	r.lastLine = time.Now()
}

func (r *report) elapsed() time.Duration { return time.Since(r.started).Round(time.Second) }

// add takes one line of output.
func (r *report) add(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil {
		r.print(string(line)) // a message of the go command, such as a download
		return
	}
	if e.Package == "" {
		r.print(e.Output) // a message of the compiler
		return
	}

	p := r.running[e.Package]
	if p == nil {
		p = &packageRun{name: e.Package, outcomes: map[string]string{}}
		r.running[e.Package] = p
	}

	switch e.Action {
	case "output":
		p.output = append(p.output, e)
	case "run", "pass", "fail", "skip":
		if e.Test == "" {
			r.finish(p, e.Action)
		} else {
			p.outcomes[e.Test] = e.Action
		}
	}
}

// finish prints the output of a package in one piece, so that it does not mix with that of others.
func (r *report) finish(p *packageRun, outcome string) {
	delete(r.running, p.name)
	if outcome == "skip" { // it has no tests
		return
	}

	r.packages++
	r.passed += len(p.testsThat("pass"))
	r.skipped += len(p.testsThat("skip"))
	if outcome == "fail" {
		r.failedPackages = append(r.failedPackages, p)
	}

	var lastTest string
	for _, e := range p.output {
		// go test -json omits the lines that say which of several parallel tests prints next, and test/tally needs them.
		if r.isVerbose && e.Test != "" && e.Test != lastTest && !strings.HasPrefix(e.Output, "=== ") {
			r.print("=== NAME  " + e.Test + "\n")
		}
		lastTest = e.Test

		isOfFailure := outcome == "fail" && p.outcomes[e.Test] != "pass" && !strings.HasPrefix(e.Output, "=== ")
		isResult := e.Test == "" && strings.HasPrefix(e.Output, "ok  \t")
		if r.isVerbose || isOfFailure || isResult {
			r.print(e.Output)
		}
	}
}

// testsThat returns the names of the tests whose last action is action.
func (p *packageRun) testsThat(action string) (names []string) {
	for name, last := range p.outcomes {
		if last == action {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// printIfQuiet says what is running, if nothing was printed for quietTime.
func (r *report) printIfQuiet() {
	if time.Since(r.lastLine) < quietTime {
		return
	}

	activity := "compiling"
	if len(r.running) > 0 {
		activity = "working on " + strings.Join(slices.Sorted(maps.Keys(r.running)), ", ")
	}
	r.print(fmt.Sprintf("... \t%s: %d packages done, %s\n", r.elapsed(), r.packages, activity))
}

// printSummary ends the report. err is that of go test.
func (r *report) printSummary(err error) {
	if err == nil {
		fmt.Fprintf(r.out, "\nPassed: %d tests in %d packages, in %s.", r.passed, r.packages, r.elapsed())
		if r.skipped > 0 {
			fmt.Fprintf(r.out, " Skipped: %d.", r.skipped)
		}
		fmt.Fprintln(r.out)
		return
	}

	fmt.Fprintf(r.out, "\nFailed after %s (go test: %v). %d tests passed.\n", r.elapsed(), err, r.passed)
	for _, p := range r.failedPackages {
		failed := slices.DeleteFunc(p.testsThat("fail"), func(name string) bool { return strings.Contains(name, "/") })
		if len(failed) == 0 { // it did not compile, or it ended early
			fmt.Fprintf(r.out, "  go test %s\n", p.name)
			continue
		}
		fmt.Fprintf(r.out, "  go test %s -run '^(%s)$'\n", p.name, strings.Join(failed, "|"))
	}
}
