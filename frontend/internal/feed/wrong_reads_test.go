package feed

import (
	"testing"

	"dems"
	"dems/cluster"
)

// missCounter is a Judge that expects only missed reads.
type missCounter struct {
	Judge
	missed int
}

func (m *missCounter) MissedRead(cluster.Incarnation, cluster.Read) { m.missed++ }

// Missed reads are throttled, so a correct node that often exports another state causes few checks.
func TestExportOfAnotherPositionIsAMissedRead(t *testing.T) {
	counter := new(missCounter)
	run := exportRun{follower: &Follower{judge: counter}}

	run.judge(new(voterSummary), &cluster.ExportSummary{Position: dems.Position{Index: 7}})
	if counter.missed != 1 {
		t.Errorf("got %d missed reads, want 1", counter.missed)
	}
}
