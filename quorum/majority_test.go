package quorum

import "testing"

func TestConvicts(t *testing.T) {
	// With two voters, the only other one cannot cast the two verdicts that are needed.
	for voters, needed := range map[int]int{2: 2, 3: 2, 4: 2, 5: 3, 6: 3, 7: 4} {
		if Convicts(needed-1, voters) || !Convicts(needed, voters) {
			t.Errorf("%d voters: want a conviction from %d verdicts on", voters, needed)
		}
	}
}

func TestIsMajority(t *testing.T) {
	for nodes, want := range map[string]bool{"": false, "1 2": false, "1 2 4": true, "1 2 2": false, "1 2 9": false} {
		if got := votersOf(4).IsMajority(nodeIDs(nodes)); got != want {
			t.Errorf("nodes %q of four voters: got %t, want %t", nodes, got, want)
		}
	}
}
