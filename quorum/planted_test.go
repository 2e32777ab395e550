//go:build planted

package quorum

import (
	"testing"

	"dems/cluster"
	"dems/test/planted"
)

// The planted bug DoubleVote counts the first ballot twice. This test shows that the bug takes effect: one wrong node
// of three becomes a majority.
func TestPlantedDoubleVote(t *testing.T) {
	defer planted.Plant(planted.DoubleVote)()
	var tally Tally
	tally.Add(cast{node: 2, results: "wrong", form: withResults, state: "s", index: 1}.ballot())
	tally.Add(cast{node: 1, results: "right", form: withResults, state: "s", index: 1}.ballot())
	count := tally.Count(votersOf(3))
	if !count.Won || string(count.Winner.Bytes) != "wrong" || count.Agreeing != 2 {
		t.Errorf("got %+v, want the wrong result to win with 2 votes", count)
	}
	decision := tally.Decide(votersOf(3), &count)
	equal(t, cluster.DigestOf([]byte("wrong")), decision.Results)
}
