package quorum_test

import (
	"slices"
	"testing"
	"time"

	"dems/cluster"
	"dems/quorum"
)

var (
	threeVoters = votersNamed("n1", "n2", "n3")
	fiveVoters  = votersNamed("n1", "n2", "n3", "n4", "n5")
)

// deposalMinutes deposes a leader whenever that is permitted, for half an hour. It returns the minutes in which it did.
func deposalMinutes(voters quorum.Voters, charge cluster.Charge, delay quorum.Delay, outcome cluster.DeposalOutcome) (minutes []int) {
	var deposals quorum.Deposals
	for passed := time.Duration(0); passed < 30*time.Minute; passed += 2 * time.Second {
		if now := judgedAt.Add(passed); deposals.Permits(charge, delay, voters, now) {
			complaint := complaintAbout(voters[len(minutes)%len(voters)].Node, uint64(1+len(minutes)), charge)
			deposals.Add(complaint, now)
			deposals.Conclude(complaint.Against, outcome)
			minutes = append(minutes, int(passed.Minutes()))
		}
	}
	return minutes
}

func TestProblemOfAllNodesCausesFewElections(t *testing.T) {
	never := quorum.Delay{Excess: 5 * time.Second}
	late := quorum.Delay{Excess: quorum.SlowMargin}
	overloaded := quorum.Delay{Excess: 4 * time.Second, IsStrained: true}

	for name, test := range map[string]struct {
		voters  quorum.Voters
		charge  cluster.Charge
		delay   quorum.Delay
		outcome cluster.DeposalOutcome
		want    []int
	}{
		"a bug on three nodes":    {threeVoters, cluster.FailsWrite, never, cluster.Uncured, []int{0, 1, 3, 7, 15}},
		"a bug on five nodes":     {fiveVoters, cluster.FailsWrite, never, cluster.Uncured, []int{0, 0, 1, 1, 3, 3, 7, 7, 15, 15}},
		"cures that don't last":   {threeVoters, cluster.FailsWrite, never, cluster.Cured, []int{0, 0, 1, 3, 7, 15}},
		"three slow nodes":        {threeVoters, cluster.DelaysWrites, late, cluster.Uncured, []int{0, 10, 20}},
		"overload on three nodes": {threeVoters, cluster.FailsWrite, overloaded, cluster.Cured, []int{0, 10, 20}},
		"overload on five nodes":  {fiveVoters, cluster.FailsWrite, overloaded, cluster.Cured, []int{0, 10, 20}},
	} {
		if got := deposalMinutes(test.voters, test.charge, test.delay, test.outcome); !slices.Equal(got, test.want) {
			t.Errorf("%s: elections in the minutes %v, want %v", name, got, test.want)
		}
	}
}

func TestCureEndsThePause(t *testing.T) {
	var deposals quorum.Deposals
	first, soon := complaintAbout("n1", 1, cluster.FailsWrite), judgedAt.Add(5*time.Second)
	failing := quorum.Delay{Excess: 2 * time.Second}

	deposals.Add(first, judgedAt)
	if deposals.Permits(cluster.FailsWrite, failing, threeVoters, soon) {
		t.Error("a second deposal is permitted without a cure")
	}
	if !deposals.Permits(cluster.FailsTransfer, quorum.Delay{}, threeVoters, soon) {
		t.Error("an operator has to wait for the end of the pause")
	}

	deposals.Conclude(first.Against, cluster.Cured)
	if !deposals.Permits(cluster.FailsWrite, failing, threeVoters, soon) {
		t.Error("after a cure, the next faulty leader may not be deposed")
	}
}

func TestOnlyAsManyNodesStayBarredAsMayBeFaulty(t *testing.T) {
	for name, test := range map[string]struct {
		voters  quorum.Voters
		outcome cluster.DeposalOutcome // of the deposal of n1, which n2's follows
		after   time.Duration
		want    []cluster.NodeID
	}{
		"during the election":    {threeVoters, cluster.ProvenFaulty, 0, []cluster.NodeID{"n1", "n2"}},
		"the later of two":       {threeVoters, cluster.Cured, time.Minute, []cluster.NodeID{"n2"}},
		"the one that is faulty": {threeVoters, cluster.ProvenFaulty, time.Minute, []cluster.NodeID{"n1"}},
		"two of five":            {fiveVoters, cluster.Cured, time.Minute, []cluster.NodeID{"n1", "n2"}},
	} {
		var deposals quorum.Deposals
		first := complaintAbout("n1", 1, cluster.FailsWrite)
		deposals.Add(first, judgedAt)
		deposals.Conclude(first.Against, test.outcome)
		deposals.Add(complaintAbout("n2", 2, cluster.FailsWrite), judgedAt)

		var barred []cluster.NodeID
		for _, voter := range test.voters {
			if deposals.Bars(voter.Node, test.voters, judgedAt.Add(test.after)) {
				barred = append(barred, voter.Node)
			}
		}
		if !slices.Equal(barred, test.want) {
			t.Errorf("%s: %v are barred, want %v", name, barred, test.want)
		}
	}
}

func TestDeposalIsLearnedOnlyFromAMajority(t *testing.T) {
	type reports = map[cluster.NodeID]cluster.LeaderReport
	reporting := func(outcomes ...cluster.DeposalOutcome) (report cluster.LeaderReport) {
		for _, outcome := range outcomes {
			deposal := cluster.Deposal{Complaint: complaintAbout("n1", 4, cluster.FailsWrite), Outcome: outcome, Age: time.Minute}
			report.Deposals = append(report.Deposals, deposal)
		}
		return report
	}
	faulty, cured := reporting(cluster.ProvenFaulty), reporting(cluster.Cured)

	for name, test := range map[string]struct {
		reports reports
		later   time.Duration
		want    cluster.ProblemCode // of n1
	}{
		"both followers":         {reports{"n2": faulty, "n3": faulty}, 0, cluster.CannotLead},
		"a year later":           {reports{"n2": faulty, "n3": faulty}, 365 * 24 * time.Hour, cluster.CannotLead},
		"one follower, twice":    {reports{"n2": reporting(cluster.ProvenFaulty, cluster.ProvenFaulty)}, 0, ""},
		"one, and a nonvoter":    {reports{"n2": faulty, "n4": faulty}, 0, ""},
		"one exaggerates":        {reports{"n2": faulty, "n3": cured}, 0, cluster.Deposed},
		"a stall, long ago":      {reports{"n2": cured, "n3": cured}, 9 * time.Minute, ""},
		"the node still runs":    {reports{"n1": {Uptime: time.Hour}, "n2": faulty, "n3": faulty}, 0, cluster.CannotLead},
		"the node has restarted": {reports{"n1": {Uptime: time.Second}, "n2": faulty, "n3": faulty}, 0, ""},
		"it restarted at once":   {reports{"n1": {Uptime: time.Minute}, "n2": faulty, "n3": faulty}, 0, ""},
	} {
		var deposals quorum.Deposals
		deposals.Learn(threeVoters, test.reports, judgedAt)

		var got cluster.ProblemCode
		for _, problem := range deposals.Problems("n1", judgedAt.Add(test.later)) {
			got += problem.Code
		}
		if got != test.want {
			t.Errorf("%s: the problem %q, want %q", name, got, test.want)
		}
	}
}

func TestNodeThatIsDeposedTwiceDisplacesNoOther(t *testing.T) {
	var deposals quorum.Deposals
	for term, leader := range []cluster.NodeID{"n1", "n2", "n2"} {
		deposals.Add(complaintAbout(leader, uint64(1+term), cluster.FailsWrite), judgedAt)
	}

	if !deposals.Bars("n1", fiveVoters, judgedAt.Add(time.Minute)) {
		t.Error("n1 is not barred, although five voters may have two faulty ones")
	}
}

func TestOverloadIsNoRelapse(t *testing.T) {
	var deposals quorum.Deposals
	deposals.Add(complaintAbout("n1", 2, cluster.DelaysWrites), judgedAt)

	for name, test := range map[string]struct {
		leader           cluster.NodeID
		isStrained, want bool
	}{
		"the deposed node":    {leader: "n1", want: true},
		"a strained follower": {leader: "n1", isStrained: true},
		"another node":        {leader: "n2"},
	} {
		complaint := complaintAbout(test.leader, 4, cluster.DelaysWrites)
		delay := quorum.Delay{Excess: quorum.SlowMargin, IsStrained: test.isStrained}
		if got := deposals.IsRelapse(complaint, delay, votersNamed("n1", "n2", "n3"), judgedAt); got != test.want {
			t.Errorf("%s: %t, want %t", name, got, test.want)
		}
	}
}

func TestResignationDoesNotProtectTheNextLeader(t *testing.T) {
	var deposals quorum.Deposals
	deposals.Add(complaintAbout("n1", 2, cluster.Resigns), judgedAt)

	if !deposals.Permits(cluster.DelaysWrites, quorum.Delay{Excess: quorum.SlowMargin}, votersNamed("n1", "n2", "n3"), judgedAt) {
		t.Error("a follower may not complain about the next leader")
	}
}

func TestFaultyNodeIsNeitherExcusedByStrainNorForgotten(t *testing.T) {
	var deposals quorum.Deposals
	first := complaintAbout("n1", 2, cluster.FailsWrite)
	deposals.Add(first, judgedAt)
	deposals.Conclude(first.Against, cluster.ProvenFaulty)
	for i := range uint64(cluster.MaxDeposals) {
		deposals.Add(complaintAbout("n2", 3+i, cluster.Resigns), judgedAt)
	}

	delay := quorum.Delay{Excess: quorum.FailureMargin, IsStrained: true}
	if !deposals.IsRelapse(complaintAbout("n1", 100, cluster.FailsWrite), delay, votersNamed("n1", "n2", "n3"), judgedAt) {
		t.Error("its next failure is no relapse")
	}
}

func TestResignationNeedsItsOwnMajority(t *testing.T) {
	reportOf := func(charge cluster.Charge) cluster.LeaderReport {
		return cluster.LeaderReport{Deposals: []cluster.Deposal{{Complaint: complaintAbout("n1", 2, charge)}}}
	}
	for second, want := range map[cluster.Charge]bool{cluster.Resigns: true, cluster.FailsWrite: false} {
		var deposals quorum.Deposals
		reports := map[cluster.NodeID]cluster.LeaderReport{"n2": reportOf(cluster.Resigns), "n3": reportOf(second)}
		deposals.Learn(votersNamed("n1", "n2", "n3"), reports, judgedAt)

		if got := deposals.Has("n1", judgedAt); got != want {
			t.Errorf("the second witness says %q: deposed is %t, want %t", second, got, want)
		}
	}
}
