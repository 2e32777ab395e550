package quorum

import (
	"strings"
	"testing"

	"dems/cluster"
)

// members returns a view of a leader n1 among voters that all answer.
func members(count int) *View {
	v := &View{Roster: Roster{Members: voters(count)}, Self: "n1", Statuses: map[cluster.NodeID]cluster.NodeStatus{}}
	for _, member := range v.Members {
		v.MemberStatuses = append(v.MemberStatuses, cluster.MemberStatus{Node: member.ID, Incarnation: 1})
		if member.ID != v.Self {
			v.Statuses[member.ID] = cluster.NodeStatus{ID: member.ID, Incarnation: 1, Ready: true}
		}
	}
	return v
}

// setStatus sets a node's status.
func setStatus(v *View, node int, condition cluster.Condition, incarnation, since uint64) {
	s := &v.MemberStatuses[node-1]
	s.Condition, s.Incarnation, s.Since = condition, incarnation, since
}

// removeMember takes a node out of the configuration.
func removeMember(v *View, node int) {
	v.Members = append(v.Members[:node-1:node-1], v.Members[node:]...)
}

func TestPlan(t *testing.T) {
	for name, test := range map[string]struct {
		nodes  int
		change func(v *View)
		want   string // action, node, incarnation, reason
	}{
		"nothing to do":           {3, func(*View) {}, "wait"},
		"a follower is convicted": {3, func(v *View) { setStatus(v, 2, cluster.Convicted, 1, 9) }, "remove n2.1"},
		"the leader is convicted": {3, func(v *View) { setStatus(v, 1, cluster.Convicted, 1, 9) }, "hand over n1.1 to n2"},
		"convicted while another is down": {3, func(v *View) {
			setStatus(v, 2, cluster.Convicted, 1, 9)
			delete(v.Statuses, "n3")
		}, "wait n2.1: 1 of the other 2 voting members are healthy, but 2 are needed"},
		"convicted while another catches up": {3, func(v *View) {
			setStatus(v, 2, cluster.Convicted, 1, 9)
			v.Statuses["n3"] = cluster.NodeStatus{ID: "n3", Incarnation: 1}
		}, "wait n2.1: 1 of the other 2 voting members are healthy, but 2 are needed"},
		"convicted and down itself": {3, func(v *View) {
			setStatus(v, 2, cluster.Convicted, 1, 9)
			delete(v.Statuses, "n2")
		}, "remove n2.1"},
		"five, one convicted and one down": {5, func(v *View) {
			setStatus(v, 2, cluster.Convicted, 1, 9)
			delete(v.Statuses, "n5")
		}, "remove n2.1"},
		"five, one convicted and two down": {5, func(v *View) {
			setStatus(v, 2, cluster.Convicted, 1, 9)
			delete(v.Statuses, "n5")
			delete(v.Statuses, "n4")
		}, "wait n2.1: 2 of the other 4 voting members are healthy, but 3 are needed"},
		"five, two convicted": {5, func(v *View) {
			setStatus(v, 3, cluster.Convicted, 1, 9)
			setStatus(v, 2, cluster.Convicted, 1, 10)
		}, "remove n3.1"},
		"one is to be replaced by hand, another one is wrong": {3, func(v *View) {
			setStatus(v, 3, cluster.Convicted, 1, 9)
			v.MemberStatuses[2].ByHand = true
			setStatus(v, 2, cluster.Convicted, 1, 10)
		}, "remove n2.1"},
		"the leader is convicted while another one is replaced": {5, func(v *View) {
			setStatus(v, 2, cluster.Expelled, 2, 8)
			removeMember(v, 2)
			setStatus(v, 1, cluster.Convicted, 1, 9)
		}, "hand over n1.1 to n3"},
		"two of three are convicted": {3, func(v *View) {
			setStatus(v, 3, cluster.Convicted, 1, 9)
			setStatus(v, 2, cluster.Convicted, 1, 10)
		}, "wait n3.1: 1 of the other 2 voting members are healthy, but 2 are needed"},
		"two of three are convicted, an operator wants the one with a wrong state replaced": {3, func(v *View) {
			setStatus(v, 2, cluster.Convicted, 1, 9)
			setStatus(v, 3, cluster.Convicted, 1, 10)
			v.MemberStatuses[2].ByHand = true
			v.Contradicted = map[cluster.NodeID]bool{"n3": true}
		}, "remove n3.1"},
		"a convicted nonvoter": {3, func(v *View) {
			setStatus(v, 2, cluster.Convicted, 2, 9)
			v.Members[1].Suffrage, v.Members[1].Incarnation = cluster.Nonvoter, 2
			delete(v.Statuses, "n3")
		}, "remove n2.2"},
		"removed and dead": {3, func(v *View) {
			setStatus(v, 2, cluster.Expelled, 2, 9)
			removeMember(v, 2)
			delete(v.Statuses, "n2")
		}, "wait n2.2: n2 does not respond"},
		"removed and not emptied": {3, func(v *View) {
			setStatus(v, 2, cluster.Expelled, 2, 9)
			removeMember(v, 2)
		}, "wait n2.2: n2 has not been emptied yet"},
		"emptied, and then sent entries by a leader that could not add it": {3, func(v *View) {
			setStatus(v, 2, cluster.Expelled, 2, 9)
			removeMember(v, 2)
			v.Statuses["n2"] = cluster.NodeStatus{ID: "n2", Incarnation: 2}
		}, "add nonvoter n2.2"},
		"emptied": {3, func(v *View) {
			setStatus(v, 2, cluster.Expelled, 2, 9)
			removeMember(v, 2)
			v.Statuses["n2"] = cluster.NodeStatus{ID: "n2", Incarnation: 2, Fresh: true}
		}, "add nonvoter n2.2"},
		"catching up": {3, func(v *View) {
			setStatus(v, 2, cluster.Rejoining, 2, 9)
			v.Members[1].Suffrage, v.Members[1].Incarnation = cluster.Nonvoter, 2
		}, "compare n2.2"},
		"one at a time": {5, func(v *View) {
			setStatus(v, 3, cluster.Convicted, 1, 3)
			setStatus(v, 2, cluster.Rejoining, 2, 9)
			v.Members[1].Suffrage, v.Members[1].Incarnation = cluster.Nonvoter, 2
		}, "compare n2.2"},
		"in quarantine": {3, func(v *View) {
			setStatus(v, 2, cluster.Quarantined, 5, 9)
			removeMember(v, 2)
		}, "wait"},
		"another is in quarantine": {5, func(v *View) {
			setStatus(v, 3, cluster.Convicted, 1, 10)
			setStatus(v, 2, cluster.Quarantined, 5, 9)
			removeMember(v, 2)
		}, "remove n3.1"},
		"the only node": {1, func(v *View) { setStatus(v, 1, cluster.Convicted, 1, 9) }, "wait n1.1: no other node can lead"},
	} {
		t.Run(name, func(t *testing.T) {
			v := members(test.nodes)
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

func TestCannotSpare(t *testing.T) {
	v := members(3)
	if reason := v.CannotSpare("n3", false); reason != "" {
		t.Errorf("n3 of three healthy ones: %s", reason)
	}
	if reason := v.CannotSpare("n9", false); reason != "" {
		t.Errorf("a node that is no member: %s", reason)
	}
	v.Statuses["n2"] = cluster.NodeStatus{ID: "n2", Incarnation: 2, Ready: true}
	if reason := v.CannotSpare("n3", false); !strings.Contains(reason, "1 of the other 2") {
		t.Errorf("n2 answers as another incarnation: %q", reason)
	}
	if reason := members(1).CannotSpare("n1", false); reason == "" {
		t.Error("the only node can be spared")
	}
}

// TestCannotSpareByHand counts the nodes that have the majority's state now, whatever was found
// before.
func TestCannotSpareByHand(t *testing.T) {
	v := members(3)
	setStatus(v, 2, cluster.Convicted, 1, 9)
	if reason := v.CannotSpare("n3", true); reason != "" {
		t.Errorf("n2 was convicted and is right: %s", reason)
	}
	v.Contradicted = map[cluster.NodeID]bool{"n2": true}
	if reason := v.CannotSpare("n3", true); !strings.Contains(reason, "1 of the other 2") {
		t.Errorf("n2 is wrong: %q", reason)
	}
	if reason := v.CannotSpare("n2", true); reason != "" {
		t.Errorf("the wrong one: %s", reason)
	}
}

func TestLeavingNodeCarriesNoReplacementByHand(t *testing.T) {
	if reason := leaderView("1 2 3 4 5", "n2 silent").CannotSpare("n3", true); reason != "" {
		t.Errorf("beside a silent node: %s", reason)
	}
	if reason := leaderView("1 2 3 4 5-").CannotSpare("n3", true); reason != "" {
		t.Errorf("beside a leaving node: %s", reason)
	}
	if reason := leaderView("1 2 3 4 5-", "n2 silent").CannotSpare("n3", true); !strings.Contains(reason, "2 of the other 4") {
		t.Errorf("beside both: %q", reason)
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
