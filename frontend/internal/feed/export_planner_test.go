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

// The first and the last attempt have the same plan, which can keep failing during a sale.
func TestSlowFirstAttemptIsNotFollowedByTheLast(t *testing.T) {
	planner := exportPlanner{attempts: 1, deadline: time.Now().Add(-time.Second)}

	if planner.next() == nil || planner.isLast {
		t.Error("no attempt can wait for a future index")
	}
}
