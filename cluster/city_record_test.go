package cluster_test

import (
	"encoding/json"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func TestRecordsHaveTimesAndKeysAsTheLibrariesWriteThem(t *testing.T) {
	times := []time.Time{
		{},
		time.UnixMilli(1<<47 - 1),
		time.Date(1969, 12, 31, 23, 59, 59, 7_000_000, time.UTC),
		time.Date(2026, 1, 2, 3, 4, 5, 120_000_000, time.FixedZone("east", 5*3600)),
		time.Date(2026, 12, 31, 23, 59, 59, 999_999_999, time.UTC),
	}

	for _, at := range times {
		for _, key := range []string{"plain", `a"b`, `a\b`, `\"`, "<&>'~!"} {
			command := dems.Command{Op: dems.BookEvent, Time: at, Key: key}
			line := cluster.AppendOperationRecord(nil, &command, &dems.Result{Code: dems.InvalidUserID})

			var got struct{ Time, Key string }
			err := json.Unmarshal(line, &got)
			if err != nil || got.Key != key || got.Time != at.UTC().Format("2006-01-02T15:04:05.000Z") {
				t.Errorf("%v and the key %q have the record %s: %v", at, key, line, err)
			}
		}
	}
}
