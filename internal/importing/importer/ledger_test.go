package importer

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dems"
)

// A check that is new to the state machine would not come up in the random tables that compare a dry run with its run.
func TestLedgerHasTheChecksOfTheStateMachine(t *testing.T) {
	ours, theirs := seatChecksIn(t, "ledger*.go"), seatChecksIn(t, "../../../fsm/*.go")
	if at := slices.Index(ours, theirs[0]); at < 0 || !slices.Equal(ours[at:], theirs) {
		t.Errorf("the ledger checks %v, which must end with %v", ours, theirs)
	}
}

// A new rule need not be one of the seatChecks, and an entry in that list checks nothing yet.
func TestDryRunHasEveryRefusalOfItsOperations(t *testing.T) {
	elsewhere := []dems.Code{
		dems.ForbiddenRole, dems.ForbiddenCity, dems.ForbiddenCustomer, // Command.Permit finds these
		dems.TooManyHolds, dems.OrderNotFound, dems.AlreadyCheckedIn, // a table holds, takes over and cancels nothing
		dems.AmbiguousTickets,                                                                        // it reduces no order, and only the run shows the types of an offer
		dems.PreconditionFailed, dems.IdempotencyKeyReused, dems.CommandFailed, dems.UpgradeRequired, // only the run shows these
	}
	source := strings.ToLower(seatCheckList.ReplaceAllString(sourceOf(t, "*.go"), ""))

	for _, op := range []dems.Op{dems.AddEvent, dems.BookEvent, dems.PutOrder} {
		for _, code := range op.Refusals() {
			isSyntax := code <= dems.InvalidIdempotencyKey
			isNamed := strings.Contains(source, "dems."+strings.ReplaceAll(code.String(), "_", ""))
			if !isSyntax && !isNamed && !slices.Contains(elsewhere, code) {
				t.Errorf("a dry run never foresees the refusal %s of %s", code, op)
			}
		}
	}
}

var seatCheckList = regexp.MustCompile(`(?m)^var seatChecks = \S+\{([^}]+)`)

func seatChecksIn(t *testing.T, pattern string) []string {
	match := seatCheckList.FindStringSubmatch(sourceOf(t, pattern))
	if match == nil {
		t.Fatalf("%s has no seatChecks", pattern)
	}
	return regexp.MustCompile(`dems\.\w+`).FindAllString(match[1], -1)
}

// sourceOf returns the text of some files, without tests.
func sourceOf(t *testing.T, pattern string) string {
	var all strings.Builder
	paths, _ := filepath.Glob(pattern) // the pattern is valid
	for _, path := range paths {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(path, "_test.go") {
			all.Write(source)
		}
	}
	return all.String()
}
