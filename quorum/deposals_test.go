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
	overloaded := quorum.Delay{Excess: 1500 * time.Millisecond, IsStrained: true}

	for name, test := range map[string]struct {
		voters  quorum.Voters
		charge  cluster.Charge
		delay   quorum.Delay
		outcome cluster.DeposalOutcome
		want    []int
	}{
		"a bug on three nodes":    {threeVoters, cluster.FailsWrite, never, cluster.Uncured, []int{0, 1, 3, 7, 15}},
		"a bug on five nodes":     {fiveVoters, cluster.FailsWrite, never, cluster.Uncured, []int{0, 0, 1, 1, 3, 3, 7, 7, 15, 15}},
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

func TestOnlyAsManyNodesAreBarredAsMayBeFaulty(t *testing.T) {
	var deposals quorum.Deposals
	deposals.Add(complaintAbout("n1", 1, cluster.FailsWrite), judgedAt)
	deposals.Add(complaintAbout("n2", 2, cluster.FailsWrite), judgedAt)

	if deposals.Bars("n1", threeVoters, judgedAt) || !deposals.Has("n1", judgedAt) || !deposals.Bars("n2", threeVoters, judgedAt) {
		t.Error("of three voters, want n2 barred, and n1 only avoided")
	}
	if !deposals.Bars("n1", fiveVoters, judgedAt) || deposals.Bars("n3", fiveVoters, judgedAt) {
		t.Error("of five voters, want n1 barred, and n3 not")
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
