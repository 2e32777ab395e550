package judge

import (
	"testing"
	"time"

	"dems/cluster"
)

func TestThirdMissedReadOfAKindCausesHints(t *testing.T) {
	const missed, wrong = true, false
	var m missedReads
	voter, now := cluster.Incarnation{Node: "n1", Number: 1}, time.Now()
	expectHints := func(kind cluster.ReadKind, isMissed bool, want ...int) {
		t.Helper()
		for i := range want {
			if got := m.count(voter, &cluster.Read{Kind: kind}, isMissed, now); got != want[i] {
				t.Errorf("read %d: got %d hints, want %d", i+1, got, want[i])
			}
		}
	}

	expectHints(cluster.QueryRead, missed, 0, 0, 3)
	expectHints(cluster.QueryRead, missed, 0, 0, 0) // during the pause

	// Another kind has no pause. The wrong read has its own hint, so two more make three.
	expectHints(cluster.ExportRead, missed, 0, 0)
	expectHints(cluster.ExportRead, wrong, 2)

	now = now.Add(firstMissPause)
	expectHints(cluster.QueryRead, missed, 0, 0, 3)
	now = now.Add(firstMissPause)
	expectHints(cluster.QueryRead, missed, 0, 0, 0)  // the pause has doubled
	expectHints(cluster.ExportRead, missed, 0, 0, 0) // and that of exports is much longer

	voter.Number++
	expectHints(cluster.QueryRead, missed, 0, 0, 3)
}
