package quorum

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dems/cluster"
)

func equal(t *testing.T, want, got any) {
	t.Helper()
	if difference := cmp.Diff(want, got); difference != "" {
		t.Errorf("-want +got:\n%s", difference)
	}
}

// A ballot carries either the full results or only their digest.
const (
	withResults = true
	digestOnly  = false
)

// cast is one ballot of a test. The letters for its results and its state only matter for being equal or different.
type cast struct {
	node    int // 1 is n1
	results string
	form    bool   // withResults or digestOnly
	state   string // "" is not known
	index   uint64 // of the log entry
}

func id(node int) cluster.NodeID { return cluster.NodeID(fmt.Sprint("n", node)) }

// state returns the digest that stands for a named state.
func state(name string) cluster.Digest {
	if name == "" {
		return cluster.Digest{}
	}
	return cluster.DigestOf([]byte("state " + name))
}

func (c cast) ballot() Ballot {
	encoded := []byte(c.results)
	vote := cluster.Vote{Node: id(c.node), Incarnation: 1, Index: c.index, Results: cluster.DigestOf(encoded), State: state(c.state)}
	if c.form == digestOnly {
		encoded = nil
	}
	return NewBallot(&vote, encoded)
}

func votersOf(number int) Voters {
	var voters Voters
	for i := range number {
		voters = append(voters, cluster.Incarnation{Node: id(i + 1), Number: 1})
	}
	return voters
}

// tallyCase has some ballots, and the count that is expected of them.
type tallyCase struct {
	voters    int
	casts     []cast
	winner    string // the majority's results, once a voter has sent them in full
	index     uint64 // of the winner
	agreeing  int    // the size of the majority, or 0
	missing   []int  // the nodes to ask for their full results
	split     bool   // no majority is possible any more
	scattered bool   // all have voted, but at different indexes
}

func checkTallies(t *testing.T, cases map[string]tallyCase) {
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			var tally Tally
			for _, c := range test.casts {
				tally.Add(c.ballot())
			}
			got := tally.Count(votersOf(test.voters))
			if got.Won != (test.winner != "") || string(got.Winner.Bytes) != test.winner || got.Winner.Index != test.index {
				t.Errorf("winner %+v, want %q at %d", got.Winner, test.winner, test.index)
			}
			if got.Agreeing != test.agreeing || got.Split != test.split || got.Scattered != test.scattered {
				t.Errorf("got %+v", got)
			}
			var missing []int
			for _, node := range got.Missing {
				missing = append(missing, slices.Index([]cluster.NodeID{"n1", "n2", "n3", "n4", "n5"}, node)+1)
			}
			equal(t, test.missing, missing)
		})
	}
}

func TestTally(t *testing.T) {
	checkTallies(t, map[string]tallyCase{
		"nothing": {voters: 3},
		"one of three": {
			voters: 3,
			casts:  []cast{{node: 1, results: "a", form: withResults, state: "s", index: 1}},
		},
		"one of one": {
			voters: 1,
			casts:  []cast{{node: 1, results: "a", form: withResults, state: "s", index: 1}},
			winner: "a", index: 1, agreeing: 1,
		},
		"two of three": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: digestOnly, state: "s", index: 1},
			},
			winner: "a", index: 1, agreeing: 2,
		},
		"two without results": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 3, results: "a", form: digestOnly, state: "s", index: 1},
			},
			agreeing: 2, missing: []int{1, 3},
		},
		"three of three": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 1},
				{node: 3, results: "a", form: digestOnly, state: "s", index: 1},
			},
			winner: "a", index: 1, agreeing: 3,
		},
		"two against one": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "b", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 1},
				{node: 3, results: "a", form: digestOnly, state: "s", index: 1},
			},
			winner: "a", index: 1, agreeing: 2,
		},
		"one against one": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "b", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 1},
			},
		},
		"three different": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "b", form: digestOnly, state: "s", index: 1},
				{node: 3, results: "c", form: withResults, state: "s", index: 1},
			},
			split: true, missing: []int{2},
		},
		"one against one of two": {
			voters: 2,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "b", form: withResults, state: "s", index: 1},
			},
			split: true,
		},
		"two of four": {
			voters: 4,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 1},
				{node: 3, results: "b", form: withResults, state: "s", index: 1},
			},
		},
		"two against two": {
			voters: 4,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 1},
				{node: 3, results: "b", form: withResults, state: "s", index: 1},
				{node: 4, results: "b", form: withResults, state: "s", index: 1},
			},
			split: true,
		},
		"two against two of five": {
			voters: 5,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 1},
				{node: 3, results: "b", form: withResults, state: "s", index: 1},
				{node: 4, results: "b", form: withResults, state: "s", index: 1},
			},
		},
		"split before the last of five": {
			voters: 5,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "b", form: withResults, state: "s", index: 1},
				{node: 3, results: "c", form: withResults, state: "s", index: 1},
				{node: 4, results: "d", form: withResults, state: "s", index: 1},
			},
			split: true,
		},
		"a node that is no voter": {
			voters: 3,
			casts: []cast{
				{node: 4, results: "a", form: withResults, state: "s", index: 1},
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
			},
		},
		"results from no voter": {
			voters: 3,
			casts: []cast{
				{node: 4, results: "a", form: withResults, state: "s", index: 1},
				{node: 1, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 2, results: "a", form: digestOnly, state: "s", index: 1},
			},
			agreeing: 2, missing: []int{1, 2},
		},
		"the same node twice": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
			},
		},
		"a node's first results stay": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 1, results: "b", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 1},
			},
			winner: "a", index: 1, agreeing: 2,
		},
		"results later": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 2, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 1},
			},
			winner: "a", index: 1, agreeing: 2,
		},
		"results replace a bare digest": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 2, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 2, results: "b", form: withResults, state: "s", index: 1},
			},
		},
		"no voters": {
			voters: 0,
			casts:  []cast{{node: 1, results: "a", form: withResults, state: "s", index: 1}},
		},
	})
}

// A majority must also agree on the state. A ballot with an unknown state agrees with any state.
func TestTallyComparesStates(t *testing.T) {
	checkTallies(t, map[string]tallyCase{
		"another state": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "x", index: 1},
			},
		},
		"another state in the end": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "x", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 1},
				{node: 3, results: "a", form: digestOnly, state: "s", index: 1},
			},
			winner: "a", index: 1, agreeing: 2,
		},
		"three states, equal results": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: digestOnly, state: "x", index: 1},
				{node: 3, results: "a", form: withResults, state: "y", index: 1},
			},
			split: true,
		},
		"a forgotten state": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "", index: 1},
				{node: 2, results: "a", form: digestOnly, state: "s", index: 1},
			},
			winner: "a", index: 1, agreeing: 2,
		},
		"forgotten by all": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "", index: 1},
				{node: 2, results: "a", form: digestOnly, state: "", index: 1},
			},
			winner: "a", index: 1, agreeing: 2,
		},
		"remembered later": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "", index: 1},
				{node: 1, results: "a", form: digestOnly, state: "x", index: 1},
				{node: 2, results: "a", form: digestOnly, state: "s", index: 1},
			},
		},
		"states split of five": {
			voters: 5,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "x", index: 1},
				{node: 3, results: "a", form: withResults, state: "s", index: 1},
				{node: 4, results: "a", form: withResults, state: "x", index: 1},
			},
		},
	})
}

// A batch that is proposed again can be in the log at several indexes. Only ballots at the same index are compared, and
// of two majorities the earlier one wins.
func TestTallyCountsEachEntrySeparately(t *testing.T) {
	checkTallies(t, map[string]tallyCase{
		"one entry each": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 2},
			},
		},
		"an entry each, of all": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "s", index: 2},
				{node: 3, results: "a", form: withResults, state: "s", index: 3},
			},
			scattered: true,
		},
		"the second entry agrees": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "a", form: withResults, state: "t", index: 2},
				{node: 1, results: "a", form: digestOnly, state: "t", index: 2},
			},
			winner: "a", index: 2, agreeing: 2,
		},
		"both agree, the first counts": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "b", form: withResults, state: "t", index: 2},
				{node: 2, results: "b", form: withResults, state: "t", index: 2},
				{node: 3, results: "b", form: withResults, state: "t", index: 2},
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 3, results: "a", form: withResults, state: "s", index: 1},
			},
			winner: "a", index: 1, agreeing: 2,
		},
		"one vote on an earlier entry": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "b", form: withResults, state: "t", index: 2},
				{node: 2, results: "b", form: withResults, state: "t", index: 2},
				{node: 3, results: "a", form: withResults, state: "s", index: 1},
			},
			winner: "b", index: 2, agreeing: 2,
		},
		"split on one, open on other": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1},
				{node: 2, results: "b", form: withResults, state: "s", index: 1},
				{node: 3, results: "c", form: withResults, state: "s", index: 1},
				{node: 1, results: "a", form: withResults, state: "t", index: 2},
			},
			scattered: true,
		},
		"results from the second entry": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 3, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 1, results: "a", form: withResults, state: "t", index: 2},
			},
			winner: "a", index: 1, agreeing: 2,
		},
		"the second has other results": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 3, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 1, results: "b", form: withResults, state: "t", index: 2},
			},
			agreeing: 2, missing: []int{1, 3},
		},
		"made up for another entry": {
			voters: 3,
			casts: []cast{
				{node: 1, results: "a", form: withResults, state: "s", index: 1 << 60},
				{node: 2, results: "a", form: digestOnly, state: "s", index: 1},
				{node: 3, results: "a", form: withResults, state: "s", index: 1},
			},
			winner: "a", index: 1, agreeing: 2,
		},
	})
}

// TestDeliveredResultsCount has n1 vote for the majority's results and deliver others. Clients must not get those.
func TestDeliveredResultsCount(t *testing.T) {
	claim := cluster.Vote{Node: "n1", Incarnation: 1, Index: 1, Results: cluster.DigestOf([]byte("a")), State: state("s")}
	equal(t, false, NewBallot(&claim, []byte("a")).Contradicted)
	lie := NewBallot(&claim, []byte("b"))
	equal(t, true, lie.Contradicted)

	var tally Tally
	tally.Add(lie)
	tally.Add(cast{node: 2, results: "a", form: digestOnly, state: "s", index: 1}.ballot())
	equal(t, false, tally.Count(votersOf(3)).Won)

	tally.Add(cast{node: 3, results: "a", form: withResults, state: "s", index: 1}.ballot())
	count := tally.Count(votersOf(3))
	equal(t, "a", string(count.Winner.Bytes))
	equal(t, 2, count.Agreeing)
}

func TestTallyIgnoresOtherIncarnations(t *testing.T) {
	voters := Voters{{Node: "n1", Number: 2}, {Node: "n2", Number: 1}, {Node: "n3"}} // that of n3 is unknown, so any counts
	var tally Tally
	vote := func(node int, incarnation uint64) {
		vote := cluster.Vote{Node: id(node), Incarnation: incarnation, Index: 1, Results: cluster.DigestOf([]byte("a"))}
		tally.Add(NewBallot(&vote, []byte("a")))
	}
	vote(1, 1)
	vote(2, 2)
	if got := tally.Count(voters); got.Won {
		t.Errorf("earlier and later incarnations count: %+v", got)
	}
	equal(t, []cluster.NodeID{"n1", "n2", "n3"}, tally.Silent(voters))
	vote(3, 7)
	vote(1, 2)
	if got := tally.Count(voters); !got.Won || got.Agreeing != 2 {
		t.Errorf("got %+v", got)
	}
	equal(t, []cluster.NodeID{"n2"}, tally.Silent(voters))
}

// TestTallyIsBounded has a node vote on entries that it has made up. It fills only its own share.
func TestTallyIsBounded(t *testing.T) {
	var tally Tally
	for index := range uint64(1000) {
		tally.Add(cast{node: 1, results: "a", form: withResults, state: "s", index: index + 10}.ballot())
	}
	tally.Add(cast{node: 2, results: "a", form: withResults, state: "s", index: 1}.ballot())
	tally.Add(cast{node: 3, results: "a", form: withResults, state: "s", index: 1}.ballot())
	if n := len(tally.Ballots()); n != maxBallots+2 { // the share of n1, and one each of n2 and n3
		t.Errorf("%d ballots", n)
	}
	if got := tally.Count(votersOf(3)); !got.Won || got.Winner.Index != 1 {
		t.Errorf("got %+v", got)
	}
}

// TestSilent shows that a node counts as silent if it has not voted on the entry that most others
// voted on.
func TestSilent(t *testing.T) {
	var tally Tally
	equal(t, []cluster.NodeID{"n1", "n2", "n3"}, tally.Silent(votersOf(3)))
	tally.Add(cast{node: 1, results: "a", form: withResults, state: "s", index: 9}.ballot())
	tally.Add(cast{node: 2, results: "a", form: withResults, state: "s", index: 5}.ballot())
	equal(t, []cluster.NodeID{"n1", "n3"}, tally.Silent(votersOf(3))) // of two entries with one vote each, the earlier counts
	tally.Add(cast{node: 1, results: "a", form: withResults, state: "s", index: 5}.ballot())
	equal(t, []cluster.NodeID{"n3"}, tally.Silent(votersOf(3)))
}

func BenchmarkTally(b *testing.B) {
	for _, number := range []int{3, 5} {
		b.Run(fmt.Sprint(number), func(b *testing.B) {
			voters := votersOf(number)
			var ballots []Ballot
			for i := range number {
				vote := cast{node: i + 1, results: "a", form: digestOnly, state: "s", index: 1}
				if i == 0 { // one copy of the results is enough to win
					vote.form = withResults
				}
				ballots = append(ballots, vote.ballot())
			}
			b.ReportAllocs()
			for b.Loop() {
				var tally Tally
				for _, ballot := range ballots {
					tally.Add(ballot)
					if tally.Count(voters).Won {
						break
					}
				}
			}
		})
	}
}
