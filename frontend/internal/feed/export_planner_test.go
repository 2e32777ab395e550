package feed

import (
	"testing"
	"time"
)

// The attempt before the deadline may have waited for entries that never came.
func TestExportGetsOneAttemptAfterItsDeadline(t *testing.T) {
	planner := exportPlanner{attempts: 2, deadline: time.Now().Add(-time.Second)}

	if planner.next() == nil || !planner.isLast {
		t.Error("there is no last attempt")
	}
	if planner.next() != nil {
		t.Error("there is another attempt after the last")
	}
}
