package quorum

import (
	"testing"

	"dems"
	"dems/cluster"
)

// encode returns the encoded results of a batch whose commands gave events of those capacities.
func encode(capacities ...uint32) []byte {
	results := make([]dems.Result, len(capacities))
	for i, capacity := range capacities {
		results[i] = dems.Result{Sequence: 1, Event: dems.EventView{Capacity: capacity}}
	}
	return cluster.AppendResults(nil, results)
}

// ballot returns the ballot of a node with those results.
func ballot(node int, results []byte, disclosed bool, in string) Ballot {
	vote := cluster.Vote{Node: id(node), Incarnation: 1, Index: 1, Results: cluster.DigestOf(results), State: state(in)}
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

func TestJudge(t *testing.T) {
	right := encode(1, 2)
	d := decide(t, tallyOf(ballot(1, right, true, "s"), ballot(2, right, false, "s")), votersOf(3))
	contradicted := ballot(3, right, false, "s")
	contradicted.merge(&Ballot{Index: 1, Results: cluster.DigestOf(encode(7))})
	elsewhere := ballot(3, encode(9, 9), true, "x")
	elsewhere.Index = 2
	for name, test := range map[string]struct {
		ballot Ballot
		want   Judgment
	}{
		"the same":                  {ballot(3, right, false, "s"), Right},
		"state forgotten":           {ballot(3, right, false, ""), Right},
		"other state":               {ballot(3, right, false, "x"), Wrong},
		"other results":             {ballot(3, encode(1, 3), false, "s"), Different},
		"other results and state":   {ballot(3, encode(1, 3), true, "x"), Wrong},
		"other results, no state":   {ballot(3, encode(1, 3), true, ""), Different},
		"other bytes than its vote": {contradicted, Wrong},
		"another entry":             {elsewhere, Unrelated},
	} {
		if got := d.Judge(&test.ballot); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

// TestUnknownStatesConvictNobody has a majority of which one node does not know its state.
func TestUnknownStatesConvictNobody(t *testing.T) {
	right := encode(1)
	d := decide(t, tallyOf(ballot(1, right, true, "s"), ballot(2, right, false, "")), votersOf(3))
	other := ballot(3, right, true, "x")
	if got := d.Judge(&other); got != Right {
		t.Errorf("got %v", got)
	}
}

func TestCompare(t *testing.T) {
	right := encode(1, 2, 3)
	d := decide(t, tallyOf(ballot(1, right, true, "s"), ballot(2, right, false, "s")), votersOf(3))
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
			if got[i].Judgment == Wrong && got[i].Expected.Event.Capacity != uint32(i+1) {
				t.Errorf("%s: expected %+v", name, got[i].Expected)
			}
		}
		equal(t, test.want, findings)
	}
}

// TestCompareNoResults has the nodes not know the session. There are no results of commands, so the
// batch is judged as a whole.
func TestCompareNoResults(t *testing.T) {
	none := cluster.AppendResults(nil, nil)
	d := decide(t, tallyOf(ballot(1, none, true, "s"), ballot(2, none, false, "s")), votersOf(3))
	equal(t, []Comparison{{Judgment: Right}}, d.Compare(none))
	equal(t, []Comparison{{Judgment: Wrong}}, d.Compare(encode(1, 2)))
}

func TestDecideEach(t *testing.T) {
	for name, test := range map[string]struct {
		voters   int
		ballots  []Ballot
		agreeing []int
	}{
		"wrong about different commands": {3, []Ballot{
			ballot(1, encode(9, 2), true, "s"), ballot(2, encode(1, 9), true, "s"), ballot(3, encode(1, 2), true, "s"),
		}, []int{2, 2}},
		"one command open": {3, []Ballot{
			ballot(1, encode(9, 2), true, "s"), ballot(2, encode(8, 2), true, "s"), ballot(3, encode(1, 2), true, "s"),
		}, []int{0, 3}},
		"another state has no say": {3, []Ballot{
			ballot(1, encode(9, 2), true, "x"), ballot(2, encode(9, 2), true, "s"), ballot(3, encode(1, 2), true, "s"),
		}, []int{0, 2}},
		"three states": {3, []Ballot{
			ballot(1, encode(1, 2), true, "x"), ballot(2, encode(1, 2), true, "y"), ballot(3, encode(1, 2), true, "s"),
		}, []int{0, 0}},
		"a forgotten state": {3, []Ballot{
			ballot(1, encode(9, 2), true, ""), ballot(2, encode(1, 2), true, "y"), ballot(3, encode(1, 3), true, "s"),
		}, []int{0, 2}},
		"undisclosed": {3, []Ballot{
			ballot(1, encode(9, 2), false, "s"), ballot(2, encode(1, 9), true, "s"), ballot(3, encode(1, 2), true, "s"),
		}, []int{2, 0}},
		"does not fit": {3, []Ballot{
			ballot(1, encode(1, 2, 3), true, "s"), ballot(2, encode(1, 9), true, "s"), ballot(3, encode(1, 2), true, "s"),
		}, []int{2, 0}},
		"nobody": {3, nil, []int{0, 0}},
		"of five": {5, []Ballot{
			ballot(1, encode(9, 2), true, "s"), ballot(2, encode(1, 9), true, "s"), ballot(3, encode(1, 2), true, "s"),
			ballot(4, encode(1, 8), true, "s"), ballot(5, encode(7, 2), true, "s"),
		}, []int{3, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			d := tallyOf(test.ballots...).DecideEach(votersOf(test.voters), cluster.Digest{}, 2)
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

func TestJudgeEach(t *testing.T) {
	d := tallyOf(
		ballot(1, encode(9, 2, 5), true, "s"), ballot(2, encode(1, 9, 6), true, "s"), ballot(3, encode(1, 2, 7), true, "s"),
	).DecideEach(votersOf(3), cluster.Digest{}, 3)
	first := ballot(1, encode(9, 2, 5), true, "s")
	if got := d.Judge(&first); got != Different {
		t.Errorf("got %v", got)
	}
	var findings []Judgment
	for _, c := range d.Compare(first.Bytes) {
		findings = append(findings, c.Judgment)
	}
	equal(t, []Judgment{Wrong, Right, Unrelated}, findings)
	undecided := tallyOf(first).DecideEach(votersOf(3), cluster.Digest{}, 3)
	if got := undecided.Judge(&first); got != Unrelated {
		t.Errorf("judged without a decision: %v", got)
	}
}
