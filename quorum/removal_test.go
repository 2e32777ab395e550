package quorum

import (
	"slices"
	"strings"
	"testing"

	"dems/cluster"
	"dems/test/removed"
)

func TestRemovalIsProvenByAMajority(t *testing.T) {
	removal, err := ProveRemoval("n1", 1, removed.Nodes(), removed.Statuses(2, "n2", "n3"))
	if err != nil {
		t.Fatal(err)
	}
	if removal.ID != "n1" || removal.Incarnation != 1 || removal.Next != 2 || !slices.Equal(removal.Peers, []cluster.NodeID{"n2", "n3"}) {
		t.Errorf("%+v", removal)
	}
	rejoining := removed.Statuses(4, "n2", "n3")
	for id, status := range rejoining {
		status.MemberStatuses[0].Condition = cluster.Rejoining
		status.Members = append(status.Members, cluster.Member{ID: "n1", Incarnation: 4, Suffrage: cluster.Nonvoter})
		rejoining[id] = status
	}
	if removal, err := ProveRemoval("n1", 1, removed.Nodes(), rejoining); err == nil {
		t.Errorf("the next incarnation is rejoining, and another folder would replace it: %+v", removal)
	}
	five := append(removed.Nodes(), "n5", "n4")
	mixed := removed.Statuses(2, "n2", "n3", "n5")
	mixed["n4"] = removed.Status("n4", 3) // ahead of the others, or wrong
	if removal, err := ProveRemoval("n1", 1, five, mixed); err != nil || removal.Next != 2 || len(removal.Peers) != 3 {
		t.Errorf("%+v %v", removal, err)
	}
}

// The next incarnation has to join the cluster from the same backup, so the peers must agree on it.
func TestRemovalHasTheBackupOfItsPeers(t *testing.T) {
	backup, statuses := cluster.BackupID{Index: 7}, removed.Statuses(2, "n2", "n3")
	restore := func(id cluster.NodeID) {
		status := statuses[id]
		status.Backup = backup
		statuses[id] = status
	}

	restore("n2")
	if removal, err := ProveRemoval("n1", 1, removed.Nodes(), statuses); err == nil {
		t.Errorf("peers from different backups prove %+v", removal)
	}
	restore("n3")
	if removal, err := ProveRemoval("n1", 1, removed.Nodes(), statuses); err != nil || removal.Backup != backup {
		t.Errorf("got %+v and %v, want the backup %v", removal, err, backup)
	}
}

// TestRemovalThatIsNotProven has answers that prove no removal, each for another reason.
func TestRemovalThatIsNotProven(t *testing.T) {
	for name, test := range map[string]struct {
		change func(statuses map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus)))
		want   string
	}{
		"one does not answer": {func(all map[cluster.NodeID]cluster.NodeStatus, _ func(cluster.NodeID, func(*cluster.NodeStatus))) {
			delete(all, "n3")
		}, "n3 has not responded"},
		"none answers": {func(all map[cluster.NodeID]cluster.NodeStatus, _ func(cluster.NodeID, func(*cluster.NodeStatus))) {
			clear(all)
		}, "0 of 3 nodes say so, but 2 are needed"},
		"the node itself says so": {func(all map[cluster.NodeID]cluster.NodeStatus, _ func(cluster.NodeID, func(*cluster.NodeStatus))) {
			delete(all, "n3")
			all["n1"] = removed.Status("n1", 2)
		}, "n3 has not responded"},
		"a stranger says so": {func(all map[cluster.NodeID]cluster.NodeStatus, _ func(cluster.NodeID, func(*cluster.NodeStatus))) {
			delete(all, "n3")
			all["n9"] = removed.Status("n9", 2)
		}, "n3 has not responded"},
		"one says it twice": {func(all map[cluster.NodeID]cluster.NodeStatus, _ func(cluster.NodeID, func(*cluster.NodeStatus))) {
			all["n3"] = all["n2"]
		}, `n3 responds as "n2"`},
		"the node says it for another": {func(all map[cluster.NodeID]cluster.NodeStatus, _ func(cluster.NodeID, func(*cluster.NodeStatus))) {
			all["n3"] = removed.Status("n1", 2)
		}, `n3 responds as "n1"`},
		"one is not ready": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) { s.Ready = false })
		}, "n2 is not ready"},
		"one knows no members": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) { s.Members = nil })
		}, "n2 has no configuration"},
		"one knows no configuration": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) { s.Configuration = 0 })
		}, "n2 has no configuration"},
		"one knows nothing of it": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) { s.MemberStatuses = s.MemberStatuses[1:] })
		}, "n2 has 0 statuses of it"},
		"one knows two things of it": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) { s.MemberStatuses = append(s.MemberStatuses, s.MemberStatuses[0]) })
		}, "n2 has 2 statuses of it"},
		"it is still a voter": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) {
				s.Members = append(s.Members, cluster.Member{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter})
			})
		}, "n2 has incarnation 1 as a member (voter)"},
		"it is still a nonvoter": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) {
				s.Members = append(s.Members, cluster.Member{ID: "n1", Incarnation: 1, Suffrage: cluster.Nonvoter})
			})
		}, "n2 has incarnation 1 as a member (nonvoter)"},
		"it is a member of no incarnation": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) {
				s.Members = append(s.Members, cluster.Member{ID: "n1", Suffrage: cluster.Nonvoter})
			})
		}, "n2 has incarnation 0 as a member"},
		"the next is a voter already": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) {
				s.Members = append(s.Members, cluster.Member{ID: "n1", Incarnation: 2, Suffrage: cluster.Voter})
			})
		}, "n2 has incarnation 2 as a member (voter)"},
		"the same incarnation": {func(_ map[cluster.NodeID]cluster.NodeStatus, change func(cluster.NodeID, func(*cluster.NodeStatus))) {
			change("n2", func(s *cluster.NodeStatus) { s.MemberStatuses[0].Incarnation = 1 })
		}, "n2 says that incarnation 1 is to come"},
		"each says another incarnation": {func(all map[cluster.NodeID]cluster.NodeStatus, _ func(cluster.NodeID, func(*cluster.NodeStatus))) {
			all["n3"] = removed.Status("n3", 3)
		}, "1 of 3 nodes say so"},
	} {
		t.Run(name, func(t *testing.T) {
			all := removed.Statuses(2, "n2", "n3")
			test.change(all, func(id cluster.NodeID, change func(*cluster.NodeStatus)) {
				status := all[id]
				change(&status)
				all[id] = status
			})
			refuse(t, "n1", 1, removed.Nodes(), all, test.want)
		})
	}
	for _, condition := range []cluster.Condition{cluster.Correct, cluster.Convicted, cluster.Quarantined} {
		all := removed.Statuses(2, "n2", "n3")
		all["n3"].MemberStatuses[0].Condition = condition
		refuse(t, "n1", 1, removed.Nodes(), all, "n3 says that incarnation 2 is "+condition.String())
	}
}

// refuse expects that statuses prove no removal, and an error that says why.
func refuse(t *testing.T, id cluster.NodeID, incarnation uint64, cluster []cluster.NodeID, statuses map[cluster.NodeID]cluster.NodeStatus, want string) {
	t.Helper()
	removal, err := ProveRemoval(id, incarnation, cluster, statuses)
	if err == nil || removal != nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%+v, %v\nwant %q", removal, err, want)
	}
}

func TestRemovalFromAnImpossibleCluster(t *testing.T) {
	all := removed.Statuses(2, "n1", "n2", "n3", "n4", "n5")
	refuse(t, "n1", 1, []cluster.NodeID{"n2", "n3", "n4"}, all, "not a cluster with n1 in it")
	refuse(t, "n1", 1, []cluster.NodeID{"n1", "n2", "n2"}, all, "cannot confirm")
	refuse(t, "n1", 1, []cluster.NodeID{"n1", "n1", "n2", "n3"}, all, "not a cluster")
	refuse(t, "n1", 1, []cluster.NodeID{"n1"}, all, "0 of 1 nodes")
	refuse(t, "n1", 1, []cluster.NodeID{"n1", "n2"}, all, "1 of 2 nodes say so, but 2 are needed")
	refuse(t, "n1", 0, removed.Nodes(), all, "does not specify the node")
	refuse(t, "N 1", 1, append(removed.Nodes(), "N 1"), all, "0 statuses")
	four := append(removed.Nodes(), "n4")
	refuse(t, "n1", 1, four, removed.Statuses(2, "n2", "n3"), "2 of 4 nodes say so, but 3 are needed")
	if _, err := ProveRemoval("n1", 1, four, removed.Statuses(2, "n2", "n3", "n4")); err != nil {
		t.Error(err)
	}
}

func TestBeingReplaced(t *testing.T) {
	type conditions = []cluster.Condition
	for _, test := range []struct {
		peers           int
		answers         conditions
		claimed, denied bool
	}{
		{0, nil, false, true},
		{2, nil, false, false},
		{2, conditions{cluster.Correct}, false, false},
		{2, conditions{cluster.Correct, cluster.Quarantined}, false, true},
		{2, conditions{cluster.Correct, cluster.Convicted}, true, false},
		{4, conditions{cluster.Expelled}, true, false},
		{4, conditions{cluster.Correct, cluster.Correct}, false, false},
		{4, conditions{cluster.Correct, cluster.Correct, cluster.Correct}, false, true},
	} {
		statuses := map[cluster.NodeID]cluster.NodeStatus{}
		for i, condition := range test.answers {
			peer := []cluster.NodeID{"n2", "n3", "n4"}[i]
			statuses[peer] = removed.Status(peer, 2)
			statuses[peer].MemberStatuses[0].Condition = condition
		}
		if claimed, denied := BeingReplaced("n1", test.peers, statuses); claimed != test.claimed || denied != test.denied {
			t.Errorf("%v of %d peers: claimed %t, denied %t", test.answers, test.peers, claimed, denied)
		}
	}
}
