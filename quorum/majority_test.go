package quorum

import "testing"

func TestConvicts(t *testing.T) {
	// It takes verdicts from more than half of the other voters, and from at least two. So of two voters, neither is
	// ever convicted.
	for voters, needed := range map[int]int{2: 2, 3: 2, 4: 2, 5: 3, 6: 3, 7: 4} {
		if Convicts(needed-1, voters) || !Convicts(needed, voters) {
			t.Errorf("%d voters: want a conviction from %d verdicts on", voters, needed)
		}
	}
}

func TestIsMajority(t *testing.T) {
	// "1 2" stands for n1 and n2. It takes three different nodes of the voters n1 to n4.
	for nodes, want := range map[string]bool{"": false, "1 2": false, "1 2 4": true, "1 2 2": false, "1 2 9": false} {
		if got := votersOf(4).IsMajority(nodeIDs(nodes)); got != want {
			t.Errorf("nodes %q of four voters: got %t, want %t", nodes, got, want)
		}
	}
}
