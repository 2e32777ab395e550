//go:build planted

package quorum

import (
	"testing"

	"dems/cluster"
	"dems/test/planted"
)

// TestPlantedDoubleVote shows that the first node that votes, one of three, is a majority.
func TestPlantedDoubleVote(t *testing.T) {
	defer planted.Plant(planted.DoubleVote)()
	var b Tally
	b.Add(cast{2, "wrong", true, "s", 1}.ballot())
	b.Add(cast{1, "right", true, "s", 1}.ballot())
	count := b.Count(votersOf(3))
	if !count.Won || string(count.Winner.Bytes) != "wrong" || count.Agreeing != 2 {
		t.Errorf("%+v", count)
	}
	decision := b.Decide(votersOf(3), &count)
	equal(t, cluster.DigestOf([]byte("wrong")), decision.Results)
}
