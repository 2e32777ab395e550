// Package conformance holds the cases that define the operations, and runs them against a REST API:
// that of one state machine, an in-process cluster, or real processes. It owns the cases and the
// rule by which an answer matches; it starts no goroutine.
package conformance

import (
	"bytes"
	"crypto/rand"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dems"
)

//go:embed testdata/*.jsonl testdata/boxoffice/*.jsonl
var files embed.FS

// Case is a sequence of steps that starts without events.
type Case struct {
	Name  string `json:"name"`
	Steps []Step `json:"steps"`
}

// Step is one operation and its expected answer.
type Step struct {
	As   string    `json:"as"`
	Do   Operation `json:"do"`
	Want Want      `json:"want"`
}

// Operation is an operation as written in a case: "op", its parameters by name, and perhaps "key".
// Numbers are json.Number.
type Operation map[string]any

// Text returns a parameter as text: a number as it was written, "" if it is absent.
func (o Operation) Text(name string) string {
	if value, found := o[name]; found {
		return fmt.Sprint(value)
	}
	return ""
}

// Want is an expected answer.
type Want struct {
	Status   int   `json:"status"`
	Body     any   `json:"body"`
	Replayed *bool `json:"replayed"`
}

// Answer is an actual answer.
type Answer struct {
	Status   int // HTTP status; 0 where there is no HTTP
	Body     any // decoded JSON, numbers as json.Number
	Replayed bool
	Sequence uint64 // the log index that ordered the operation, where there is HTTP
}

// Cases returns the cases of the assignment's operations.
func Cases() ([]Case, error) { return casesIn("testdata") }

func casesIn(folder string) ([]Case, error) {
	var cases []Case
	names, err := fs.Glob(files, folder+"/*.jsonl")
	for _, name := range names {
		data, err := files.ReadFile(name)
		if err != nil {
			return nil, err
		}
		for line := range bytes.Lines(data) {
			var next Case
			if err := decode(line, &next); err != nil {
				return nil, fmt.Errorf("%s: %w: %s", name, err, line)
			}
			cases = append(cases, next)
		}
	}
	return cases, err
}

// decode decodes one JSON value, strictly and with numbers as they were written.
func decode(data []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return err
	}
	if decoder.More() {
		return fmt.Errorf("more than one value")
	}
	return nil
}

// Run runs the cases of the assignment's operations, each as a subtest, one after the other.
func Run(t *testing.T, target REST) {
	t.Helper()
	runFolder(t, target, "testdata")
}

// RunBoxOffice is Run for the cases of event details, holds and waiting lists.
func RunBoxOffice(t *testing.T, target REST) {
	t.Helper()
	runFolder(t, target, "testdata/boxoffice")
}

func runFolder(t *testing.T, target REST, folder string) {
	t.Helper()
	cases, err := casesIn(folder)
	if err != nil {
		t.Fatal(err)
	}
	for _, next := range cases {
		t.Run(next.Name, func(t *testing.T) { runCase(t, target, next) })
	}
}

func runCase(t *testing.T, target REST, c Case) {
	run := rand.Text()
	for i, step := range c.Steps {
		operation := maps.Clone(step.Do)
		if key, ok := operation["key"].(string); ok {
			operation["key"] = strings.ReplaceAll(key, "$RUN", run)
		}
		answer, err := target.Do(t.Context(), step.As, operation)
		if err != nil {
			t.Errorf("step %d: %v by %s: %v", i+1, operation, step.As, err)
			break // later steps depend on this one
		}
		if problem := step.Want.Mismatch(answer); problem != "" {
			t.Errorf("step %d: %v by %s: %s", i+1, operation, step.As, problem)
		}
	}
	for _, eventType := range dems.EventTypes {
		removeAll(t, target, eventType.String())
	}
}

// removeAll removes every event of a type with its bookings.
func removeAll(t *testing.T, target REST, eventType string) {
	t.Helper()
	answer, err := target.Do(t.Context(), "TORM9999", Operation{"op": "listEventAvailability", "eventType": eventType})
	body, _ := answer.Body.(map[string]any)
	events, ok := body["events"].([]any)
	if !ok {
		t.Errorf("listing what is left: %v, %v", answer.Body, err)
	}
	for _, event := range events {
		id := fmt.Sprint(event.(map[string]any)["eventID"])
		answer, err := target.Do(t.Context(), id[:3]+"M9999", Operation{
			"op": "removeEvent", "eventID": id, "eventType": eventType, "bookings": "cancel",
		})
		if err != nil || codeOf(answer.Body) != "" {
			t.Errorf("removing %s/%s: %v, %v", eventType, id, answer.Body, err)
		}
	}
}

// codeOf returns the error code in a body, "" where there is none.
func codeOf(body any) string {
	object, _ := body.(map[string]any)
	code, _ := object["code"].(string)
	return code
}

// Mismatch returns the difference between an answer and the expected one, "" if there is none.
// Objects may have additional members.
func (want Want) Mismatch(got Answer) string {
	switch succeeded := codeOf(got.Body) == ""; {
	case got.Status == 0 && succeeded != (want.Status < 300), got.Status != 0 && got.Status != want.Status:
		return fmt.Sprintf("status %d, want %d; body %v", got.Status, want.Status, got.Body)
	case want.Replayed != nil && *want.Replayed != got.Replayed:
		return fmt.Sprintf("replayed is %t, want %t", got.Replayed, *want.Replayed)
	case want.Body == nil:
		return ""
	}
	return cmp.Diff(want.Body, withoutExtras(want.Body, got.Body))
}

// withoutExtras returns a value without the members of its objects that are not expected.
func withoutExtras(want, got any) any {
	switch got := got.(type) {
	case map[string]any:
		object, _ := want.(map[string]any)
		got = maps.Clone(got)
		maps.DeleteFunc(got, func(name string, _ any) bool { _, found := object[name]; return !found })
		for name, value := range got {
			got[name] = withoutExtras(object[name], value)
		}
		return got
	case []any:
		array, _ := want.([]any)
		got = slices.Clone(got)
		for i := range min(len(got), len(array)) {
			got[i] = withoutExtras(array[i], got[i])
		}
		return got
	}
	return got
}
