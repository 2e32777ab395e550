package quorum

import (
	"testing"

	"dems"
	"dems/cluster"
)

// encode returns the encoded results of a batch, with one command for each number. The numbers only tell results apart.
func encode(capacities ...uint32) []byte {
	results := make([]dems.Result, len(capacities))
	for i, capacity := range capacities {
		results[i] = dems.Result{Sequence: 1, Event: dems.EventView{Capacity: capacity}}
	}
	return cluster.AppendResults(nil, results)
}

// ballot returns the ballot of a node (1 is n1) on the entry at index 1. disclosed is withResults or digestOnly. In
// these tests, "s" names the right state, "x" and "y" name wrong ones, and "" means that the node has forgotten its
// state.
func ballot(node int, results []byte, disclosed bool, stateName string) Ballot {
	vote := cluster.Vote{Node: id(node), Incarnation: 1, Index: 1, Results: cluster.DigestOf(results), State: state(stateName)}
	if !disclosed {
		results = nil
	}
	return NewBallot(&vote, results)
}

func tallyOf(ballots ...Ballot) *Tally {
	var tally Tally
	for _, b := range ballots {
		tally.Add(b)
	}
	return &tally
}

// decide decides a tally that has a majority.
func decide(t *testing.T, tally *Tally, voters Voters) Decision {
	t.Helper()
	count := tally.Count(voters)
	if !count.Won {
		t.Fatalf("no majority: %+v", count)
	}
	return tally.Decide(voters, &count)
}

// A ballot is Wrong as a whole if its state differs, or if it contradicts itself. If only its results differ, it is
// Different, and Compare has to find the commands that are wrong.
func TestJudge(t *testing.T) {
	right := encode(1, 2)
	d := decide(t, tallyOf(ballot(1, right, withResults, "s"), ballot(2, right, digestOnly, "s")), votersOf(3))
	contradicted := ballot(3, right, digestOnly, "s")
	contradicted.merge(&Ballot{Index: 1, Results: cluster.DigestOf(encode(7))}) // n3 votes again, for other results
	elsewhere := ballot(3, encode(9, 9), withResults, "x")
	elsewhere.Index = 2
	for name, test := range map[string]struct {
		ballot Ballot
		want   Judgment
	}{
		"the same":                  {ballot(3, right, digestOnly, "s"), Right},
		"state forgotten":           {ballot(3, right, digestOnly, ""), Right},
		"other state":               {ballot(3, right, digestOnly, "x"), Wrong},
		"other results":             {ballot(3, encode(1, 3), digestOnly, "s"), Different},
		"other results and state":   {ballot(3, encode(1, 3), withResults, "x"), Wrong},
		"other results, no state":   {ballot(3, encode(1, 3), withResults, ""), Different},
		"other bytes than its vote": {contradicted, Wrong},
		"another entry":             {elsewhere, Unrelated},
	} {
		if got := d.Judge(&test.ballot); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

// One node of the majority has forgotten its state. So no state has a majority, and that of n3 cannot be called wrong.
func TestUnknownStatesConvictNobody(t *testing.T) {
	right := encode(1)
	d := decide(t, tallyOf(ballot(1, right, withResults, "s"), ballot(2, right, digestOnly, "")), votersOf(3))
	other := ballot(3, right, withResults, "x")
	if got := d.Judge(&other); got != Right {
		t.Errorf("Judge = %v, want Right", got)
	}
}

func TestCompare(t *testing.T) {
	right := encode(1, 2, 3)
	d := decide(t, tallyOf(ballot(1, right, withResults, "s"), ballot(2, right, digestOnly, "s")), votersOf(3))
	for name, test := range map[string]struct {
		results []byte
		want    []Judgment
	}{
		"equal":    {right, []Judgment{Right, Right, Right}},
		"one":      {encode(1, 9, 3), []Judgment{Right, Wrong, Right}},
		"all":      {encode(4, 9, 8), []Judgment{Wrong, Wrong, Wrong}},
		"too few":  {encode(1, 2), []Judgment{Wrong, Wrong, Wrong}},
		"too many": {encode(1, 2, 3, 4), []Judgment{Wrong, Wrong, Wrong}},
		"rubbish":  {[]byte("rubbish"), []Judgment{Wrong, Wrong, Wrong}},
		"nothing":  {nil, []Judgment{Wrong, Wrong, Wrong}},
	} {
		got := d.Compare(test.results)
		findings := make([]Judgment, len(got))
		for i := range got {
			findings[i] = got[i].Judgment
			if got[i].Judgment == Wrong && got[i].Expected.Event.Capacity != uint32(i+1) { // the right results are 1, 2 and 3
				t.Errorf("%s: expected %+v", name, got[i].Expected)
			}
		}
		equal(t, test.want, findings)
	}
}

// The nodes execute nothing of a batch whose session they do not know. Such a batch has no results, and is judged as a
// whole.
func TestCompareNoResults(t *testing.T) {
	none := cluster.AppendResults(nil, nil)
	d := decide(t, tallyOf(ballot(1, none, withResults, "s"), ballot(2, none, digestOnly, "s")), votersOf(3))
	equal(t, []Comparison{{Judgment: Right}}, d.Compare(none))
	equal(t, []Comparison{{Judgment: Wrong}}, d.Compare(encode(1, 2)))
}

// Without a majority for the whole batch, each command is decided separately. The right results are 1 and 2. A ballot
// counts only if it has the most common state or has forgotten its own, and has a result for each command.
func TestDecideEach(t *testing.T) {
	const commands = 2
	for name, test := range map[string]struct {
		voters   int
		ballots  []Ballot
		agreeing []int // for each of the two commands, the size of its majority, or 0 if it has none
	}{
		"wrong about different commands": {
			voters: 3,
			ballots: []Ballot{
				ballot(1, encode(9, 2), withResults, "s"), ballot(2, encode(1, 9), withResults, "s"), ballot(3, encode(1, 2), withResults, "s"),
			},
			agreeing: []int{2, 2},
		},
		"one command open": {
			voters: 3,
			ballots: []Ballot{
				ballot(1, encode(9, 2), withResults, "s"), ballot(2, encode(8, 2), withResults, "s"), ballot(3, encode(1, 2), withResults, "s"),
			},
			agreeing: []int{0, 3},
		},
		"another state has no say": {
			voters: 3,
			ballots: []Ballot{
				ballot(1, encode(9, 2), withResults, "x"), ballot(2, encode(9, 2), withResults, "s"), ballot(3, encode(1, 2), withResults, "s"),
			},
			agreeing: []int{0, 2},
		},
		"three states": {
			voters: 3,
			ballots: []Ballot{
				ballot(1, encode(1, 2), withResults, "x"), ballot(2, encode(1, 2), withResults, "y"), ballot(3, encode(1, 2), withResults, "s"),
			},
			agreeing: []int{0, 0},
		},
		// n1 counts with n2, whose state is the first of two equally common ones. They agree only on the second
		// command.
		"a forgotten state": {
			voters: 3,
			ballots: []Ballot{
				ballot(1, encode(9, 2), withResults, ""), ballot(2, encode(1, 2), withResults, "y"), ballot(3, encode(1, 3), withResults, "s"),
			},
			agreeing: []int{0, 2},
		},
		"undisclosed": {
			voters: 3,
			ballots: []Ballot{
				ballot(1, encode(9, 2), digestOnly, "s"), ballot(2, encode(1, 9), withResults, "s"), ballot(3, encode(1, 2), withResults, "s"),
			},
			agreeing: []int{2, 0},
		},
		"does not fit": {
			voters: 3,
			ballots: []Ballot{
				ballot(1, encode(1, 2, 3), withResults, "s"), ballot(2, encode(1, 9), withResults, "s"), ballot(3, encode(1, 2), withResults, "s"),
			},
			agreeing: []int{2, 0},
		},
		"nobody": {voters: 3, agreeing: []int{0, 0}},
		"of five": {
			voters: 5,
			ballots: []Ballot{
				ballot(1, encode(9, 2), withResults, "s"), ballot(2, encode(1, 9), withResults, "s"), ballot(3, encode(1, 2), withResults, "s"),
				ballot(4, encode(1, 8), withResults, "s"), ballot(5, encode(7, 2), withResults, "s"),
			},
			agreeing: []int{3, 3},
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := tallyOf(test.ballots...).DecideEach(votersOf(test.voters), cluster.Digest{}, commands)
			var agreeing []int
			for _, command := range d.Each {
				agreeing = append(agreeing, command.Agreeing)
			}
			equal(t, test.agreeing, agreeing)
			if d.Decided() != (agreeing[0]+agreeing[1] > 0) {
				t.Errorf("decided: %v", d.Decided())
			}
		})
	}
}

// The majority has 1 for the first command, 2 for the second, and there is none for the third. So n1, with 9, 2 and 5,
// is wrong, right, and neither.
func TestJudgeEach(t *testing.T) {
	const commands = 3
	d := tallyOf(
		ballot(1, encode(9, 2, 5), withResults, "s"), ballot(2, encode(1, 9, 6), withResults, "s"), ballot(3, encode(1, 2, 7), withResults, "s"),
	).DecideEach(votersOf(3), cluster.Digest{}, commands)
	first := ballot(1, encode(9, 2, 5), withResults, "s")
	if got := d.Judge(&first); got != Different {
		t.Errorf("Judge = %v, want Different", got)
	}
	var findings []Judgment
	for _, c := range d.Compare(first.Bytes) {
		findings = append(findings, c.Judgment)
	}
	equal(t, []Judgment{Wrong, Right, Unrelated}, findings)
	undecided := tallyOf(first).DecideEach(votersOf(3), cluster.Digest{}, commands)
	if got := undecided.Judge(&first); got != Unrelated {
		t.Errorf("Judge = %v without a decision, want Unrelated", got)
	}
}
