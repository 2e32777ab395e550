package quorum

import (
	"testing"

	"dems/cluster"
)

func TestDeletedLogIsReplacedOnlyBesideAnIntactMajority(t *testing.T) {
	for name, test := range map[string]struct {
		view *View
		id   cluster.NodeID
		want bool
	}{
		"a voter":                 {leaderView("1 2 3", "n3 deleted"), "n3", true},
		"beside an unknown log":   {leaderView("1 2 3", "n3 deleted", "n2 unverified"), "n3", false},
		"a nonvoter":              {leaderView("1 2 3 4+", "n4 nonvoter", "n4 deleted", "n3 deleted"), "n4", true},
		"beside two deleted logs": {leaderView("1 2 3 4+", "n4 nonvoter", "n4 deleted", "n3 deleted", "n2 deleted"), "n4", false},
	} {
		if got := test.view.CanReplaceDeleted(test.id); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
