package drill

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems/client"
	"dems/cluster"
	"dems/drill/report"
)

// TestLeaders derives who led when from answers about the nodes and from incidents.
func TestLeaders(t *testing.T) {
	type heard struct {
		asked, came int // seconds; asked is negative for an incident
		node        cluster.NodeID
		term        uint64
	}
	for name, test := range map[string]struct {
		heard []heard
		want  []report.Leader
	}{
		"one and then another": {
			[]heard{{0, 1, "n1", 2}, {2, 3, "n1", 2}, {4, 5, "n2", 3}},
			[]report.Leader{{Node: "n1", Term: 2, From: 1, To: 5}, {Node: "n2", Term: 3, From: 5}},
		},
		"nobody in between": {
			[]heard{{0, 1, "n1", 2}, {2, 3, "", 2}, {4, 5, "", 2}, {6, 7, "n2", 3}},
			[]report.Leader{{Node: "n1", Term: 2, From: 1, To: 3}, {From: 3, To: 7}, {Node: "n2", Term: 3, From: 7}},
		},
		"an incident comes first, and answers from before say nothing": {
			[]heard{{0, 1, "n1", 2}, {-1, 3, "n2", 0}, {2, 4, "n1", 2}, {2, 4, "", 0}, {5, 6, "n2", 3}},
			[]report.Leader{{Node: "n1", Term: 2, From: 1, To: 3}, {Node: "n2", Term: 3, From: 3}},
		},
		"an incident comes last": {
			[]heard{{0, 1, "n1", 2}, {2, 3, "n2", 3}, {-1, 4, "n2", 0}},
			[]report.Leader{{Node: "n1", Term: 2, From: 1, To: 3}, {Node: "n2", Term: 3, From: 3}},
		},
		"nobody at first": {
			[]heard{{0, 1, "", 0}, {2, 3, "n1", 2}},
			[]report.Leader{{From: 1, To: 3}, {Node: "n1", Term: 2, From: 3}},
		},
	} {
		o := newWatch(nil, nil).seen
		for i, h := range test.heard {
			came := time.Duration(h.came) * time.Second
			if h.asked >= 0 {
				o.takeView(&client.ClusterView{Status: cluster.Status{Leader: h.node, Term: h.term}}, time.Duration(h.asked)*time.Second, came)
			} else {
				o.takeIncidents([]cluster.Incident{{Sequence: uint64(i), Kind: cluster.LeaderChangeIncident, Node: h.node}}, came)
			}
		}
		if diff := cmp.Diff(test.want, o.leaders); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestUnwell(t *testing.T) {
	well := func(id cluster.NodeID) cluster.NodeView {
		return cluster.NodeView{ID: id, State: "healthy", Suffrage: cluster.Voter, Applied: 7, Digest: cluster.Digest{1}}
	}
	nodes := []cluster.NodeID{"n1", "n2"}
	for name, test := range map[string]struct {
		change func(view *client.ClusterView)
		said   string
	}{
		"all is well":         {func(*client.ClusterView) {}, ""},
		"a node is not known": {func(v *client.ClusterView) { v.Nodes = v.Nodes[:1] }, "n2 is not known"},
		"a node is down":      {func(v *client.ClusterView) { v.Nodes[1].State = "down" }, "n2 is down"},
		"a node is suspected": {func(v *client.ClusterView) { v.Nodes[0].State = "suspected" }, "n1 is suspected"},
		"a node does not vote": {func(v *client.ClusterView) { v.Nodes[0].Suffrage = cluster.Nonvoter },
			"suffrage nonvoter"},
		"a node is behind": {func(v *client.ClusterView) { v.Nodes[0].Applied = 6 }, "n1 has applied 6 of 7"},
		"there is another node": {func(v *client.ClusterView) { v.Nodes = append(v.Nodes, well("n3")) },
			"there are 3 nodes"},
		"nobody leads":          {func(v *client.ClusterView) { v.Leader = "" }, "no leader is known"},
		"an unknown node leads": {func(v *client.ClusterView) { v.Leader = "n9" }, "no leader is known"},
	} {
		view := client.ClusterView{Status: cluster.Status{Leader: "n1", Term: 2, Nodes: []cluster.NodeView{well("n1"), well("n2")}}}
		test.change(&view)
		s := observation{view: view}
		if got := s.unwell(nodes, 0, 7); !strings.Contains(got, test.said) || (got == "") != (test.said == "") {
			t.Errorf("%s: %q", name, got)
		}
	}
	if problem := (&observation{view: client.ClusterView{}}).unwell(nodes, 0, 0); problem == "" {
		t.Error("a cluster without a status is well")
	}
}

// TestStates shows that states are compared at equal indexes, whenever they are seen.
func TestStates(t *testing.T) {
	node := func(id cluster.NodeID, incarnation, applied uint64, digest string) cluster.NodeView {
		return cluster.NodeView{ID: id, Incarnation: incarnation, Applied: applied, Digest: cluster.DigestOf([]byte(digest))}
	}
	o := newWatch(nil, nil).seen
	take := func(differing int, nodes ...cluster.NodeView) {
		t.Helper()
		o.takeView(&client.ClusterView{Status: cluster.Status{Nodes: nodes}}, 0, 0)
		if len(o.differing) != differing {
			t.Errorf("want %d differences: %v", differing, o.differing)
		}
	}
	take(0, node("n1", 1, 5, "a"), node("n2", 1, 4, "x"), node("n3", 1, 0, "none"))
	take(0, node("n1", 1, 6, "b"), node("n2", 1, 5, "a"), node("n3", 1, 4, "x"))
	take(1, node("n3", 1, 6, "c"))
	take(1, node("n3", 1, 6, "c"), node("n2", 1, 6, "b")) // the same once more
	if said := o.differing[6]; said != fmt.Sprintf("at index 6 n1/1 has the state %s and n3/1 has %s",
		cluster.DigestOf([]byte("b")), cluster.DigestOf([]byte("c"))) {
		t.Error(said)
	}
	o.wrong[cluster.Incarnation{Node: "n3", Number: 1}] = true
	take(1, node("n3", 1, 8, "wrong"), node("n1", 1, 8, "h"))
	take(2, node("n3", 2, 8, "wrong in its next incarnation"))
	for index := range uint64(2 * maxStates) {
		take(2, node("n1", 1, 100+index, "z"))
	}
	if len(o.states) > maxStates+1 {
		t.Errorf("%d states are kept", len(o.states))
	}
}
