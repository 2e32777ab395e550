package fsm

import (
	"bytes"
	"strings"
	"testing"

	"dems/cluster"
)

// TestAnotherPlanOutdatesReads switches to a plan with aisles (|) between Ann's two seats and between Bob's, and back
// again. Reads show whether a party is split, so their results and versions must change each time.
func TestAnotherPlanOutdatesReads(t *testing.T) {
	for level := cluster.Level5; level <= cluster.MaxLevel; level++ {
		s := &transcript{scenario: level3Scenario(t), codes: map[string]string{}}
		s.raiseTo(level)
		for line := range strings.Lines(`manager putPlan planID=TOR:row rows=[{"places":"1-4"}]
			manager putPlan planID=TOR:aisles rows=[{"places":"1|2-3|4"}]
			manager addEvent lear plan=TOR:row
			ann putOrder orderID=o lear*2
			bob holdSeat lear*2`) {
			s.shorthandStep(strings.Fields(line))
		}

		for _, read := range []string{"ann getOrder orderID=o", "bob getBookingSchedule"} {
			query := cluster.Query{Kind: cluster.OperationQuery, Command: s.shorthandCommand(strings.Fields(read))}
			for _, plan := range []string{"TOR:aisles", "TOR:row"} {
				before, picture := s.machine.Query(&query), s.machine.Picture()
				s.shorthandStep(strings.Fields("manager addEvent lear plan=" + plan))

				after := s.machine.Query(&query)
				if bytes.Equal(after.Result, before.Result) || after.Version <= before.Version {
					t.Errorf("level %d, %s with %s: %+v after %+v, want another answer and version", level, read, plan, after, before)
				}
				if picture.HasPlansOf(s.machine) {
					t.Errorf("level %d: an older picture claims to have the plan %s", level, plan)
				}
			}
		}
	}
}
