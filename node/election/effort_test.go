package election

import (
	"testing"
	"testing/synctest"
	"time"

	"dems/quorum"
)

func TestFinishedExecutionExcusesTheLeaderOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var e executions
		allowance := func() time.Duration { return quorum.Effort{Execution: e.slowest()}.Allowance().Round(time.Millisecond) }

		e.begin()
		time.Sleep(2 * time.Second)
		if got := allowance(); got != 6*time.Second {
			t.Errorf("during the execution: %v, want three times its 2s", got)
		}

		e.end()
		if got := e.remembered(); got != 2*time.Second {
			t.Errorf("%v is remembered, want all of the 2s", got)
		}
		if got := allowance(); got != maxExecutionMemory {
			t.Errorf("just after it: %v, want %v", got, maxExecutionMemory)
		}

		time.Sleep(maxExecutionMemory)
		if got := allowance(); got != 0 {
			t.Errorf("later: %v, want none", got)
		}
	})
}
