package quorum

import (
	"testing"

	"dems/cluster"
)

// A node whose Raft log was deleted while it ran may hold one of the last copies of the data in memory. So it is
// replaced only if a majority of the voters is known to have intact logs.
//
// "1 2 3 4+" is the voters n1 to n3, and n4, which is joining. An "unverified" node has not said whether its log is
// intact.
func TestDeletedLogIsReplacedOnlyBesideAnIntactMajority(t *testing.T) {
	for name, test := range map[string]struct {
		view *View
		id   cluster.NodeID
		want bool
	}{
		"a voter":               {view: leaderView("1 2 3", "n3 deleted"), id: "n3", want: true},
		"beside an unknown log": {view: leaderView("1 2 3", "n3 deleted", "n2 unverified"), id: "n3", want: false},
		"a nonvoter":            {view: leaderView("1 2 3 4+", "n4 nonvoter", "n4 deleted", "n3 deleted"), id: "n4", want: true},
		"beside two deleted logs": {
			view: leaderView("1 2 3 4+", "n4 nonvoter", "n4 deleted", "n3 deleted", "n2 deleted"),
			id:   "n4",
			want: false,
		},
	} {
		if got := test.view.CanReplaceDeleted(test.id); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
