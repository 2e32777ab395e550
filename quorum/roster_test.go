package quorum

import (
	"testing"

	"dems/cluster"
)

// The members are n1 to n3, each in incarnation 1. A roster is settled if no replacement is due or under way.
func TestRoster(t *testing.T) {
	r := Roster{Members: voters(3), MemberStatuses: []cluster.MemberStatus{{Node: "n2", Incarnation: 1}}}
	if !r.Has(cluster.Incarnation{Node: "n2", Number: 1}) {
		t.Error("n2 is not found among the members")
	}
	for _, who := range []cluster.Incarnation{{Node: "n2", Number: 2}, {Node: "n2"}, {Node: "n4", Number: 1}, {Number: 1}} {
		if r.Has(who) {
			t.Errorf("%s is taken for a member", who)
		}
	}
	if _, known := r.Of("n3"); known || !r.Settled() {
		t.Error("want no status of n3, and a settled roster")
	}
	r.MemberStatuses[0].Condition = cluster.Expelled
	if r.Settled() {
		t.Error("the roster is settled, although n2 was removed for a replacement and has not returned")
	}
}
