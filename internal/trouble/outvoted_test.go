package trouble

import (
	"slices"
	"strings"
	"testing"

	"dems/cluster"
)

func TestOneWrongNodeIsOnlyOneWrongNode(t *testing.T) {
	view := func(state cluster.NodeState, codes ...cluster.ProblemCode) cluster.NodeView {
		var problems []cluster.Problem
		for _, code := range codes {
			problems = append(problems, cluster.Problem{Code: code, Detail: "stop all nodes"})
		}
		return cluster.NodeView{ID: "n3", State: state, Suffrage: cluster.Voter, Problems: cluster.NewProblems(problems...)}
	}
	sound, broken := view(cluster.Healthy), view(cluster.Healthy, cluster.BrokenState)
	convicted := view(cluster.Incorrect, cluster.BrokenState, cluster.HistoryLost, cluster.SnapshotsFailing)
	suspected := view(cluster.Suspected, cluster.BrokenState, cluster.HistoryLost, cluster.SnapshotsFailing)

	for name, test := range map[string]struct {
		nodes []cluster.NodeView
		words []string
	}{
		"convicted":                      {[]cluster.NodeView{sound, sound, convicted}, []string{serverDown}},
		"suspected":                      {[]cluster.NodeView{sound, sound, suspected}, []string{serverFaulty}},
		"one wrong check":                {[]cluster.NodeView{sound, sound, broken}, []string{serverFaulty}},
		"a majority":                     {[]cluster.NodeView{sound, broken, broken}, []string{dataDamaged}},
		"a single server":                {[]cluster.NodeView{broken}, []string{dataDamaged}},
		"one beside a convicted":         {[]cluster.NodeView{sound, broken, convicted}, []string{serverDown, serverFaulty}},
		"the only one trusted":           {[]cluster.NodeView{suspected, broken, suspected}, []string{serverFaulty}},
		"a single server with a new one": {[]cluster.NodeView{broken, {Phase: cluster.Joining}}, []string{dataDamaged}},
		"two beside a convicted":         {[]cluster.NodeView{broken, broken, convicted}, []string{dataDamaged, serverDown}},
	} {
		words := Words(cluster.Status{Nodes: test.nodes})
		if !slices.Equal(words, test.words) || IsStateBroken(test.nodes) != (test.words[0] == dataDamaged) {
			t.Errorf("%s: %q, broken: %v", name, words, IsStateBroken(test.nodes))
		}
	}

	for _, outvoted := range []cluster.NodeView{convicted, suspected} {
		nodes := []cluster.NodeView{broken, outvoted}
		AdviseOnOutvoted(nodes)
		advice := nodes[1].Problems.All()
		if nodes[0] != broken || !strings.Contains(advice[0].Detail, "cluster replace n3") || advice[1].Detail != advice[0].Detail {
			t.Errorf("%+v", nodes)
		}
	}
}

func TestSecondNodeIsNotToBeReplaced(t *testing.T) {
	joining := cluster.NodeView{
		ID: "n9", Phase: cluster.Joining, State: cluster.Incorrect, Problems: problemsOf(cluster.BrokenState),
	}
	for members, want := range map[int]string{1: "cluster remove n9", 3: "cluster replace n9"} {
		nodes := append(make([]cluster.NodeView, members), joining)
		AdviseOnOutvoted(nodes)
		AdviseOnSecondNode(nodes)
		if got := nodes[members].Problems.String(); !strings.Contains(got, want) {
			t.Errorf("beside %d members: got %q, want %q", members, got, want)
		}
	}
}
