//go:build linux

package test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dems/test/conformance"
	"dems/test/internal/release"
)

// This file has the checks of releases that know level 2.

// hasAllOf reports whether a JSON value is an older one, but for additional members of objects.
func hasAllOf(got, old any) bool {
	switch old := old.(type) {
	case map[string]any:
		members, isObject := got.(map[string]any)
		for name, value := range old {
			if !hasAllOf(members[name], value) {
				return false
			}
		}
		return isObject
	case []any:
		elements, isList := got.([]any)
		return isList && slices.EqualFunc(elements, old, hasAllOf)
	}
	return got == old
}

// objectsOf decodes NDJSON.
func (c *members) objectsOf(text []byte) (objects []map[string]any) {
	c.t.Helper()
	for line := range bytes.Lines(text) {
		var object map[string]any
		mustSucceed(c.t, json.Unmarshal(line, &object))
		objects = append(objects, object)
	}
	return objects
}

func (c *members) readReleased(r release.Release, name string) []byte {
	c.t.Helper()
	data, err := os.ReadFile(releasedFile(r, name))
	mustSucceed(c.t, err)
	return data
}

// expectReleasedPages continues lists after the next that the release gave.
func (c *members) expectReleasedPages(r release.Release) {
	for _, page := range c.objectsOf(c.readReleased(r, "pages.ndjson")) {
		want := page["body"].(map[string]any)
		delete(want, "sequence") // the log has grown

		var got any
		c.decodeAs(page["user"].(string), page["path"].(string), &got)
		if !hasAllOf(got, want) {
			c.t.Errorf("%s:\n%v\nthe release:\n%v", page["path"], got, want)
		}
	}

	if cities := c.demsctl("city", "list"); !strings.Contains(cities, "Vancouver BC") {
		c.t.Errorf("the new name of the added city is lost:\n%s", cities)
	}
}

// expectReleasedHold ends the hold that the release made, unless its hour is over. Either way, its seat
// goes to the customer who waits.
func (c *members) expectReleasedHold() {
	answer, err := c.rest().Do(c.t.Context(), "OTWC0001", conformance.Operation{
		"op": "releaseHold", "customerID": "OTWC0001", "eventID": "OTWM130530", "eventType": "seminar",
	})
	mustSucceed(c.t, err)

	got := c.demsctl("--user", "OTWM0001", "event", "bookings", "seminar/OTWM130530")
	if !strings.Contains(got, "OTWC0002") {
		c.t.Errorf("the first in line has no seat after %+v:\n%s", answer, got)
	}
}

// changesAfterReleasedCursor reads the changes with a copy of the release's cursor.
func (c *members) changesAfterReleasedCursor(r release.Release) outcome {
	cursor := filepath.Join(c.t.TempDir(), "cursor")
	mustSucceed(c.t, os.WriteFile(cursor, c.readReleased(r, "cursor"), 0o600))
	return c.try("-o", "json", "changes", "--cursor", cursor)
}

// expectCursorResumes expects the changes that the release gave after its cursor. They lie in sealed
// segments, in the snapshots and in the log. Those of expectReleasedData follow, and nothing else.
func (c *members) expectCursorResumes(r release.Release) {
	resumed := c.changesAfterReleasedCursor(r)
	got := c.objectsOf([]byte(resumed.stdout))
	want := append(c.objectsOf(c.readReleased(r, "changes.ndjson")),
		map[string]any{"customerID": "OTWC0001", "eventID": "OTWM130530", "outcome": "released"},
		map[string]any{"customerID": "TORC0100", "eventID": "TORM100530", "outcome": "booked"})

	same := func(got, want map[string]any) bool { return hasAllOf(got, want) }
	if resumed.status != 0 || !slices.EqualFunc(got, want, same) {
		c.t.Errorf("%v\nwant\n%v", resumed, want)
	}
}

// expectCursorOfAnotherCluster checks that a restored cluster does not take the release's cursor for its own.
func (c *members) expectCursorOfAnotherCluster(r release.Release) {
	got := c.changesAfterReleasedCursor(r)
	if got.status != 1 || got.stdout != "" || !strings.Contains(got.stderr, "history_gone") {
		c.t.Errorf("the cursor in a restored cluster: %v", got)
	}
}

// expectMixedBoxOffice lets a hold expire, whichever version leads, and reads the changes with each
// version of demsctl at the front end of the other. Each goes on from the cursor that the other left.
func (c *rollingUpgrade) expectMixedBoxOffice() {
	c.rounds++
	event := fmt.Sprintf("seminar/VANM%02d0131", c.rounds)
	c.demsctl("city", "add", "VAN", fmt.Sprint("Vancouver ", c.rounds))
	c.demsctl("--user", "VANM0001", "event", "add", event, "--capacity", "1", "--title", "Hamlet", "--offer-seconds", "1")
	c.newer.demsctl("--user", "VANC0001", "book", event)
	c.demsctl("--user", "VANC0002", "waitlist", "join", event)
	c.newer.demsctl("--user", "VANC0001", "cancel", event)

	want := []string{"addEvent", "bookEvent", "joinWaitlist", "cancelEvent", "expireHold"}
	oldDemsctl := filepath.Join(releasedPrograms(c.t, c.from), "demsctl")
	for i, reader := range []struct{ name, program, url string }{
		{"old", oldDemsctl, c.newer.url}, {"new", demsctl(), c.url},
	} {
		cursor := filepath.Join(c.dataDir, fmt.Sprint("cursor", (c.rounds+i)%2))
		var got []string
		eventually(c.t, readyDeadline, "the offer expires", func() error {
			lines := runTool(c.t, "", "env", "DEMS_KEY="+c.tokenKey(), reader.program, "--endpoint", reader.url,
				"--timeout", "1m", "-o", "json", "changes", "--city", "VAN", "--cursor", cursor)
			for _, change := range c.objectsOf([]byte(lines)) {
				got = append(got, change["op"].(string))
			}

			if len(got) < len(want) {
				return fmt.Errorf("only %v", got)
			}
			return nil
		})

		if !slices.Equal(got, want) {
			c.t.Errorf("the %s demsctl reads %v, want %v", reader.name, got, want)
		}
	}
}
