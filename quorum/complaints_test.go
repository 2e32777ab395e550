package quorum_test

import (
	"testing"
	"time"

	"dems/cluster"
	"dems/quorum"
)

var judgedAt = time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)

func votersNamed(ids ...cluster.NodeID) (voters quorum.Voters) {
	for _, id := range ids {
		voters = append(voters, cluster.Incarnation{Node: id, Number: 1})
	}
	return voters
}

func complaintAbout(leader cluster.NodeID, term uint64, charge cluster.Charge) cluster.Complaint {
	return cluster.Complaint{Against: cluster.Suspicion{Leader: leader, Term: term}, Charge: charge}
}

func TestStopwatchAllowsForTheFollowersOwnEffort(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		effort    quorum.Effort
		tolerance time.Duration
		want      quorum.Delay // after a second
	}{
		"no effort":        {want: quorum.Delay{Excess: 1000 * ms}},
		"distance":         {effort: quorum.Effort{RoundTrip: 80 * ms}, want: quorum.Delay{Excess: 760 * ms}},
		"a large write":    {effort: quorum.Effort{Bytes: 1_000_000}, want: quorum.Delay{Excess: 700 * ms}},
		"a slow disk":      {effort: quorum.Effort{Disk: 100 * ms}, want: quorum.Delay{Excess: 400 * ms, IsStrained: true}}, // two writes
		"a long execution": {effort: quorum.Effort{Execution: 400 * ms}, want: quorum.Delay{Excess: -200 * ms, IsStrained: true}},
		"its own pause":    {effort: quorum.Effort{Pause: 300 * ms}, want: quorum.Delay{Excess: 100 * ms, IsStrained: true}},
		"a long timeout":   {tolerance: 2000 * ms, want: quorum.Delay{Excess: -1000 * ms}},
	} {
		watch := quorum.Stopwatch{Started: judgedAt, Tolerance: test.tolerance}
		watch.Read(judgedAt.Add(500*ms), test.effort)

		// The effort still counts, although it is over.
		if got := watch.Read(judgedAt.Add(time.Second), quorum.Effort{}); got != test.want {
			t.Errorf("%s: %+v, want %+v", name, got, test.want)
		}
	}
}

func TestBackloggedFollowerNeverFindsAWriteLate(t *testing.T) {
	watch := quorum.Stopwatch{Started: judgedAt}
	for passed := 25 * time.Millisecond; passed < time.Minute; passed += 25 * time.Millisecond {
		if got := watch.Read(judgedAt.Add(passed), quorum.Effort{IsBacklogged: true}); got.Excess >= quorum.SlowMargin {
			t.Fatalf("after %v: %+v, want the write on time", passed, got)
		}
	}
}

func TestComplaintLastsOnlyWhileAWriteIsOverdue(t *testing.T) {
	var evidence quorum.Complaints
	expect := func(after time.Duration, want cluster.Charge) {
		t.Helper()
		if got, _ := evidence.Charge(judgedAt.Add(after)); got != want {
			t.Errorf("after %v: %q, want %q", after, got, want)
		}
	}

	evidence.Waiting(cluster.FailsVerdict, quorum.Delay{Excess: quorum.FailureMargin - 1}, judgedAt)
	expect(0, cluster.NoCharge)

	evidence.Waiting(cluster.FailsVerdict, quorum.Delay{Excess: quorum.FailureMargin}, judgedAt)
	evidence.Executed(judgedAt, quorum.Delay{}, 0, judgedAt) // another write excuses nothing
	expect(0, cluster.FailsVerdict)
	expect(time.Second, cluster.NoCharge)
}

func TestSlowLeaderNeedsSeveralSeparateDelays(t *testing.T) {
	for name, test := range map[string]struct {
		late, onTime int
		period       time.Duration // between the late writes, each of which takes 300 ms
		untimed      uint64        // how many entries lie between them
		isStrained   bool
		want         cluster.Charge
	}{
		"five late writes":        {late: 5, period: time.Second, untimed: 100, want: cluster.DelaysWrites},
		"four":                    {late: 4, period: time.Second},
		"one stall":               {late: 20, period: time.Millisecond},
		"spread over 12 seconds":  {late: 5, period: 3 * time.Second, untimed: 100},
		"three rare writes":       {late: 3, period: time.Hour, untimed: 2, want: cluster.DelaysWrites},
		"two rare writes":         {late: 2, period: time.Hour, untimed: 2},
		"a slow follower":         {late: 3, period: time.Hour, untimed: 2, isStrained: true},
		"every third write":       {late: 5, onTime: 10, period: time.Second, untimed: 100, want: cluster.DelaysWrites},
		"fewer than one in three": {late: 5, onTime: 11, period: time.Second, untimed: 100},
	} {
		var evidence quorum.Complaints
		var logEnd uint64
		now := judgedAt
		for i := range uint64(test.late) {
			logEnd = i * (1 + test.untimed)
			now = now.Add(test.period)
			evidence.Executed(now.Add(-300*time.Millisecond), quorum.Delay{Excess: quorum.SlowMargin, IsStrained: test.isStrained}, logEnd, now)
		}
		for range test.onTime {
			evidence.Executed(now, quorum.Delay{Excess: quorum.SlowMargin - 1}, logEnd, now)
		}

		if got, _ := evidence.Charge(now); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

func TestOnlyAMajorityOfAllVotersDeposes(t *testing.T) {
	own := complaintAbout("n1", 2, cluster.FailsWrite)
	for name, test := range map[string]struct {
		by        cluster.NodeID // complains besides n2
		complaint cluster.Complaint
		want      bool
	}{
		"the other follower": {"n3", complaintAbout("n1", 2, cluster.DelaysWrites), true},
		"without a charge":   {"n3", complaintAbout("n1", 2, cluster.NoCharge), false},
		"in another term":    {"n3", complaintAbout("n1", 1, cluster.FailsWrite), false},
		"a nonvoter":         {"n4", own, false},
		"the leader itself":  {"n1", own, false},
	} {
		complaints := map[cluster.NodeID]cluster.Complaint{"n2": own, test.by: test.complaint}
		if got := quorum.Deposes(votersNamed("n1", "n2", "n3"), own.Against, complaints); got != test.want {
			t.Errorf("%s: %t, want %t", name, got, test.want)
		}
	}
}
