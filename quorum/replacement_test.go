package quorum

import (
	"slices"
	"strings"
	"testing"

	"dems/cluster"
)

// healthyView returns a view of a leader n1 among voters that all answer.
func healthyView(count int) *View {
	v := &View{Roster: Roster{Members: voters(count)}, Self: "n1", Statuses: map[cluster.NodeID]cluster.NodeStatus{}}
	for _, member := range v.Members {
		v.MemberStatuses = append(v.MemberStatuses, cluster.MemberStatus{Node: member.ID, Incarnation: 1})
		if member.ID != v.Self {
			v.Statuses[member.ID] = cluster.NodeStatus{ID: member.ID, Incarnation: 1, Ready: true}
		}
	}
	return v
}

// setStatus replaces the status of the node status.Node. Its field Since is the log index of the change, and only
// decides which of two nodes has waited longer.
func setStatus(v *View, status cluster.MemberStatus) {
	at := slices.IndexFunc(v.MemberStatuses, func(s cluster.MemberStatus) bool { return s.Node == status.Node })
	v.MemberStatuses[at] = status
}

// removeMember takes a node (1 is n1) out of the configuration.
func removeMember(v *View, node int) {
	v.Members = append(v.Members[:node-1:node-1], v.Members[node:]...)
}

// A replacement removes a convicted node, which is then expelled and empties its data directory. The leader adds its
// next incarnation as a nonvoter, which is then rejoining, and finally compares its state with the majority's. ByHand
// marks a replacement that an operator has asked for. "n2.1" is incarnation 1 of n2.
func TestPlan(t *testing.T) {
	for name, test := range map[string]struct {
		nodes  int
		change func(v *View)
		want   string // action, node, incarnation, reason
	}{
		"nothing to do": {3, func(*View) {}, "wait"},
		"a follower is convicted": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
		}, "remove n2.1"},
		"the leader is convicted": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n1", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
		}, "hand over n1.1 to n2"},
		"convicted while another is down": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
			delete(v.Statuses, "n3")
		}, "wait n2.1: 1 of the other 2 voting members are healthy, but 2 are needed"},
		"convicted while another catches up": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
			v.Statuses["n3"] = cluster.NodeStatus{ID: "n3", Incarnation: 1}
		}, "wait n2.1: 1 of the other 2 voting members are healthy, but 2 are needed"},
		"convicted and down itself": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
			delete(v.Statuses, "n2")
		}, "remove n2.1"},
		"five, one convicted and one down": {5, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
			delete(v.Statuses, "n5")
		}, "remove n2.1"},
		"five, one convicted and two down": {5, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
			delete(v.Statuses, "n5")
			delete(v.Statuses, "n4")
		}, "wait n2.1: 2 of the other 4 voting members are healthy, but 3 are needed"},
		"five, two convicted": {5, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n3", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 10})
		}, "remove n3.1"},
		"one is to be replaced by hand, another one is wrong": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n3", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
			v.MemberStatuses[2].ByHand = true
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 10})
		}, "remove n2.1"},
		"the leader is convicted while another one is replaced": {5, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Expelled, Incarnation: 2, Since: 8})
			removeMember(v, 2)
			setStatus(v, cluster.MemberStatus{Node: "n1", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
		}, "hand over n1.1 to n3"},
		"two of three are convicted": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n3", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 10})
		}, "wait n3.1: 1 of the other 2 voting members are healthy, but 2 are needed"},
		"two of three are convicted, an operator wants the one with a wrong state replaced": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
			setStatus(v, cluster.MemberStatus{Node: "n3", Condition: cluster.Convicted, Incarnation: 1, Since: 10})
			v.MemberStatuses[2].ByHand = true
			v.Contradicted = map[cluster.NodeID]bool{"n3": true}
		}, "remove n3.1"},
		"a convicted nonvoter": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 2, Since: 9})
			v.Members[1].Suffrage, v.Members[1].Incarnation = cluster.Nonvoter, 2
			delete(v.Statuses, "n3")
		}, "remove n2.2"},
		"removed and dead": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Expelled, Incarnation: 2, Since: 9})
			removeMember(v, 2)
			delete(v.Statuses, "n2")
		}, "wait n2.2: n2 does not respond"},
		"removed and not emptied": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Expelled, Incarnation: 2, Since: 9})
			removeMember(v, 2)
		}, "wait n2.2: n2 has not been emptied yet"},
		"emptied, and then sent entries by a leader that could not add it": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Expelled, Incarnation: 2, Since: 9})
			removeMember(v, 2)
			v.Statuses["n2"] = cluster.NodeStatus{ID: "n2", Incarnation: 2}
		}, "add nonvoter n2.2"},
		"emptied": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Expelled, Incarnation: 2, Since: 9})
			removeMember(v, 2)
			v.Statuses["n2"] = cluster.NodeStatus{ID: "n2", Incarnation: 2, Fresh: true}
		}, "add nonvoter n2.2"},
		"catching up": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Rejoining, Incarnation: 2, Since: 9})
			v.Members[1].Suffrage, v.Members[1].Incarnation = cluster.Nonvoter, 2
		}, "compare n2.2"},
		"one at a time": {5, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n3", Condition: cluster.Convicted, Incarnation: 1, Since: 3})
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Rejoining, Incarnation: 2, Since: 9})
			v.Members[1].Suffrage, v.Members[1].Incarnation = cluster.Nonvoter, 2
		}, "compare n2.2"},
		"in quarantine": {3, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Quarantined, Incarnation: 5, Since: 9})
			removeMember(v, 2)
		}, "wait"},
		"another is in quarantine": {5, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n3", Condition: cluster.Convicted, Incarnation: 1, Since: 10})
			setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Quarantined, Incarnation: 5, Since: 9})
			removeMember(v, 2)
		}, "remove n3.1"},
		"the only node": {1, func(v *View) {
			setStatus(v, cluster.MemberStatus{Node: "n1", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
		}, "wait n1.1: no other node can lead"},
	} {
		t.Run(name, func(t *testing.T) {
			v := healthyView(test.nodes)
			test.change(v)
			step := Plan(v)
			got := step.Action.String()
			if step.Node != "" {
				got += " " + string(step.Node) + "." + string('0'+rune(step.Incarnation))
			}
			if step.To != "" {
				got += " to " + string(step.To)
			}
			if step.Reason != "" {
				got += ": " + step.Reason
			}
			if got != test.want {
				t.Errorf("%q, want %q", got, test.want)
			}
		})
	}
}

// These say who wants a node replaced: an operator, or the other nodes.
const byOperator, automatically = true, false

// CannotSpare returns why a node cannot be taken out for a replacement now, or "" if it can.
func TestCannotSpare(t *testing.T) {
	v := healthyView(3)
	if reason := v.CannotSpare("n3", automatically); reason != "" {
		t.Errorf("three healthy nodes: CannotSpare(n3) = %q, want no objection", reason)
	}
	if reason := v.CannotSpare("n9", automatically); reason != "" {
		t.Errorf("n9 is not a member: CannotSpare(n9) = %q, want no objection", reason)
	}
	v.Statuses["n2"] = cluster.NodeStatus{ID: "n2", Incarnation: 2, Ready: true}
	if reason := v.CannotSpare("n3", automatically); !strings.Contains(reason, "1 of the other 2") {
		t.Errorf("n2 answers as another incarnation: CannotSpare(n3) = %q, want it to count 1 of the other 2", reason)
	}
	if reason := healthyView(1).CannotSpare("n1", automatically); reason == "" {
		t.Error("the only node can be spared")
	}
}

// TestCannotSpareByHand counts the nodes that have the majority's state now, whatever was found
// before.
func TestCannotSpareByHand(t *testing.T) {
	v := healthyView(3)
	setStatus(v, cluster.MemberStatus{Node: "n2", Condition: cluster.Convicted, Incarnation: 1, Since: 9})
	if reason := v.CannotSpare("n3", byOperator); reason != "" {
		t.Errorf("n2 is convicted but right: CannotSpare(n3) = %q, want no objection", reason)
	}
	v.Contradicted = map[cluster.NodeID]bool{"n2": true} // its state differs from the majority's
	if reason := v.CannotSpare("n3", byOperator); !strings.Contains(reason, "1 of the other 2") {
		t.Errorf("n2 is wrong: CannotSpare(n3) = %q, want it to count 1 of the other 2", reason)
	}
	if reason := v.CannotSpare("n2", byOperator); reason != "" {
		t.Errorf("n2 is wrong: CannotSpare(n2) = %q, want no objection", reason)
	}
}

// "5-" means that n5 is leaving. It counts as healthy for an operator's replacement only while all others are healthy,
// too.
func TestLeavingNodeCarriesNoReplacementByHand(t *testing.T) {
	if reason := leaderView("1 2 3 4 5", "n2 silent").CannotSpare("n3", byOperator); reason != "" {
		t.Errorf("n2 is silent: CannotSpare(n3) = %q, want no objection", reason)
	}
	if reason := leaderView("1 2 3 4 5-").CannotSpare("n3", byOperator); reason != "" {
		t.Errorf("n5 is leaving: CannotSpare(n3) = %q, want no objection", reason)
	}
	if reason := leaderView("1 2 3 4 5-", "n2 silent").CannotSpare("n3", byOperator); !strings.Contains(reason, "2 of the other 4") {
		t.Errorf("n2 is silent and n5 is leaving: CannotSpare(n3) = %q, want it to count 2 of the other 4", reason)
	}
}

func TestActionNames(t *testing.T) {
	for action := Wait; action <= Compare; action++ {
		if action.String() == "unknown" {
			t.Errorf("action %d has no name", action)
		}
	}
	if Action(99).String() != "unknown" {
		t.Error("an action that is none has a name")
	}
}
