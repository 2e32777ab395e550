//go:build linux

package release

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// This file has the checks that stored_test.go makes for releases with feature level 2 or higher. The data comes from
// the level2 functions in test/frozen/regenerate.sh.

// hasAllOf reports whether the JSON value got equals old, except that its objects may have additional fields.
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

func readFrozen(c *harness.Cluster, r release.Release, name string) []byte {
	c.T.Helper()
	data, err := os.ReadFile(harness.ReleasedFile(r, name))
	harness.MustSucceed(c.T, err)
	return data
}

// expectReleasedPages repeats the reads that pages.ndjson has recorded from the release, and expects the same
// responses. Some of them request the second page of a list, with the field "next" of the release's first page.
func expectReleasedPages(c *harness.Cluster, r release.Release) {
	for _, page := range c.ObjectsOf(readFrozen(c, r, "pages.ndjson")) {
		want := page["body"].(map[string]any)
		delete(want, "sequence") // the log has grown

		var got any
		c.DecodeAs(page["user"].(string), page["path"].(string), &got)
		if !hasAllOf(got, want) {
			c.T.Errorf("%s:\n%v\nthe release:\n%v", page["path"], got, want)
		}
	}

	// test/frozen/regenerate.sh added the city as "Vancouver", and then renamed it.
	if cities := c.Demsctl("city", "list"); !strings.Contains(cities, "Vancouver BC") {
		c.T.Errorf("the new name of the added city is lost:\n%s", cities)
	}
}

// expectReleasedHold releases the one-hour hold of OTWC0001, which may have expired already. Either way, its seat must
// go to OTWC0002, who is on the waiting list.
func expectReleasedHold(c *harness.Cluster) {
	answer, err := c.REST().Do(c.T.Context(), "OTWC0001", conformance.Operation{
		"op": "releaseHold", "customerID": "OTWC0001", "eventID": "OTWM130530", "eventType": "seminar",
	})
	harness.MustSucceed(c.T, err)

	got := c.Demsctl("--user", "OTWM0001", "event", "bookings", "seminar/OTWM130530")
	if !strings.Contains(got, "OTWC0002") {
		c.T.Errorf("the first in line has no seat after %+v:\n%s", answer, got)
	}
}

// changesAfterReleasedCursor reads the change feed from the bookmark that the release has saved in its cursor file. It
// uses a copy, because demsctl updates the file.
func changesAfterReleasedCursor(c *harness.Cluster, r release.Release) harness.Outcome {
	cursor := filepath.Join(c.T.TempDir(), "cursor")
	harness.MustSucceed(c.T, os.WriteFile(cursor, readFrozen(c, r, "cursor"), 0o600))
	return c.Try("-o", "json", "changes", "--cursor", cursor)
}

// expectCursorResumes expects the changes that the release itself listed after its bookmark. They are spread over
// history files, Raft snapshots and the Raft log. Only the two changes that expectFrozenSales has made may follow.
func expectCursorResumes(c *harness.Cluster, r release.Release) {
	resumed := changesAfterReleasedCursor(c, r)
	got := c.ObjectsOf([]byte(resumed.Stdout))
	want := append(c.ObjectsOf(readFrozen(c, r, "changes.ndjson")),
		map[string]any{"customerID": "OTWC0001", "eventID": "OTWM130530", "outcome": "released"},
		map[string]any{"customerID": "TORC0100", "eventID": "TORM100530", "outcome": "booked"})

	same := func(got, want map[string]any) bool { return hasAllOf(got, want) }
	if resumed.Status != 0 || !slices.EqualFunc(got, want, same) {
		c.T.Errorf("%v\nwant\n%v", resumed, want)
	}
}

// expectCursorOfAnotherCluster checks that a restored cluster does not take the release's cursor for its own.
func expectCursorOfAnotherCluster(c *harness.Cluster, r release.Release) {
	got := changesAfterReleasedCursor(c, r)
	if got.Status != exitFailed || got.Stdout != "" || !strings.Contains(got.Stderr, "history_gone") {
		c.T.Errorf("the cursor in a restored cluster: %v", got)
	}
}
