package judge

import (
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/peer/replica"
)

func TestThirdMissedReadOfAKindCausesHints(t *testing.T) {
	const missed, wrong = true, false
	var m missedReads
	voter, now := cluster.Incarnation{Node: "n1", Number: 1}, time.Now()
	expectHints := func(kind replica.ReadKind, isMissed bool, want ...int) {
		t.Helper()
		for i := range want {
			if got := m.count(voter, &replica.Read{Kind: kind}, isMissed, now); got != want[i] {
				t.Errorf("read %d: got %d hints, want %d", i+1, got, want[i])
			}
		}
	}

	expectHints(replica.QueryRead, missed, 0, 0, 3)
	expectHints(replica.QueryRead, missed, 0, 0, 0) // during the pause

	// Another kind has no pause. The wrong read has its own hint, so two more make three.
	expectHints(replica.ExportRead, missed, 0, 0)
	expectHints(replica.ExportRead, wrong, 2)

	now = now.Add(firstMissPause)
	expectHints(replica.QueryRead, missed, 0, 0, 3)
	now = now.Add(firstMissPause)
	expectHints(replica.QueryRead, missed, 0, 0, 0)  // the pause has doubled
	expectHints(replica.ExportRead, missed, 0, 0, 0) // and that of exports is much longer

	voter.Number++
	expectHints(replica.QueryRead, missed, 0, 0, 3)
}
