package quorum

import (
	"slices"
	"strings"
	"testing"

	"dems/cluster"
	"dems/test/removed"
)

// n1 empties its data directory only with proof that its incarnation was removed. removed.Nodes is n1, n2 and n3.
// removed.Status and removed.Statuses return what the given peers report after that removal. Their numeric argument is
// the incarnation of n1 that is to come next, and MemberStatuses[0] is about n1.

// statusByNode has the peers' responses.
type statusByNode = map[cluster.NodeID]cluster.NodeStatus

// changeStatus changes the response of one peer.
type changeStatus = func(cluster.NodeID, func(*cluster.NodeStatus))

func TestRemovalIsProvenByAMajority(t *testing.T) {
	removal, err := ProveRemoval("n1", firstIncarnation, removed.Nodes(), removed.Statuses(2, "n2", "n3"))
	if err != nil {
		t.Fatal(err)
	}
	if removal.ID != "n1" || removal.Incarnation != 1 || removal.Next != 2 || !slices.Equal(removal.Peers, []cluster.NodeID{"n2", "n3"}) {
		t.Errorf("got %+v, want n1's incarnation 1 removed and 2 next, according to n2 and n3", removal)
	}
	// A later incarnation exists already, and may have acknowledged entries. A second, empty copy would lose them.
	rejoining := removed.Statuses(4, "n2", "n3")
	for id, status := range rejoining {
		status.MemberStatuses[0].Condition = cluster.Rejoining
		status.Members = append(status.Members, cluster.Member{ID: "n1", Incarnation: 4, Suffrage: cluster.Nonvoter})
		rejoining[id] = status
	}
	if removal, err := ProveRemoval("n1", firstIncarnation, removed.Nodes(), rejoining); err == nil {
		t.Errorf("got the proof %+v, want an error because incarnation 4 of n1 is already rejoining", removal)
	}
	// Three of five agree on the next incarnation, which is enough.
	five := append(removed.Nodes(), "n5", "n4")
	mixed := removed.Statuses(2, "n2", "n3", "n5")
	mixed["n4"] = removed.Status("n4", 3) // ahead of the others, or wrong
	if removal, err := ProveRemoval("n1", firstIncarnation, five, mixed); err != nil || removal.Next != 2 || len(removal.Peers) != 3 {
		t.Errorf("got %+v and %v, want a proof from 3 peers that incarnation 2 is next", removal, err)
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
	if removal, err := ProveRemoval("n1", firstIncarnation, removed.Nodes(), statuses); err == nil {
		t.Errorf("got the proof %+v, want an error because the peers come from different backups", removal)
	}
	restore("n3")
	if removal, err := ProveRemoval("n1", firstIncarnation, removed.Nodes(), statuses); err != nil || removal.Backup != backup {
		t.Errorf("got %+v and %v, want the backup %v", removal, err, backup)
	}
}

// TestRemovalThatIsNotProven has answers that prove no removal, each for another reason.
func TestRemovalThatIsNotProven(t *testing.T) {
	for name, test := range map[string]struct {
		change func(statuses statusByNode, change changeStatus)
		want   string
	}{
		"one does not answer": {func(all statusByNode, _ changeStatus) {
			delete(all, "n3")
		}, "n3 has not responded"},
		"none answers": {func(all statusByNode, _ changeStatus) {
			clear(all)
		}, "0 of 3 nodes say so, but 2 are needed"},
		"the node itself says so": {func(all statusByNode, _ changeStatus) {
			delete(all, "n3")
			all["n1"] = removed.Status("n1", 2)
		}, "n3 has not responded"},
		"a stranger says so": {func(all statusByNode, _ changeStatus) {
			delete(all, "n3")
			all["n9"] = removed.Status("n9", 2)
		}, "n3 has not responded"},
		"one says it twice": {func(all statusByNode, _ changeStatus) {
			all["n3"] = all["n2"]
		}, `n3 responds as "n2"`},
		"the node says it for another": {func(all statusByNode, _ changeStatus) {
			all["n3"] = removed.Status("n1", 2)
		}, `n3 responds as "n1"`},
		"one is not ready": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) { s.Ready = false })
		}, "n2 is not ready"},
		"one knows no members": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) { s.Members = nil })
		}, "n2 has no configuration"},
		"one knows no configuration": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) { s.Configuration = 0 })
		}, "n2 has no configuration"},
		"one knows nothing of it": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) { s.MemberStatuses = s.MemberStatuses[1:] })
		}, "n2 has 0 statuses of it"},
		"one knows two things of it": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) { s.MemberStatuses = append(s.MemberStatuses, s.MemberStatuses[0]) })
		}, "n2 has 2 statuses of it"},
		"it is still a voter": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) {
				s.Members = append(s.Members, cluster.Member{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter})
			})
		}, "n2 has incarnation 1 as a member (voter)"},
		"it is still a nonvoter": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) {
				s.Members = append(s.Members, cluster.Member{ID: "n1", Incarnation: 1, Suffrage: cluster.Nonvoter})
			})
		}, "n2 has incarnation 1 as a member (nonvoter)"},
		"it is a member of no incarnation": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) {
				s.Members = append(s.Members, cluster.Member{ID: "n1", Suffrage: cluster.Nonvoter})
			})
		}, "n2 has incarnation 0 as a member"},
		"the next is a voter already": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) {
				s.Members = append(s.Members, cluster.Member{ID: "n1", Incarnation: 2, Suffrage: cluster.Voter})
			})
		}, "n2 has incarnation 2 as a member (voter)"},
		"the same incarnation": {func(_ statusByNode, change changeStatus) {
			change("n2", func(s *cluster.NodeStatus) { s.MemberStatuses[0].Incarnation = 1 })
		}, "n2 says that incarnation 1 is to come"},
		"each says another incarnation": {func(all statusByNode, _ changeStatus) {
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
			wantNoProof(t, "n1", firstIncarnation, removed.Nodes(), all, test.want)
		})
	}
	for _, condition := range []cluster.Condition{cluster.Correct, cluster.Convicted, cluster.Quarantined} {
		all := removed.Statuses(2, "n2", "n3")
		all["n3"].MemberStatuses[0].Condition = condition
		wantNoProof(t, "n1", firstIncarnation, removed.Nodes(), all, "n3 says that incarnation 2 is "+condition.String())
	}
}

// wantNoProof expects that statuses prove no removal, and an error that says why.
func wantNoProof(t *testing.T, id cluster.NodeID, incarnation uint64, cluster []cluster.NodeID, statuses statusByNode, want string) {
	t.Helper()
	removal, err := ProveRemoval(id, incarnation, cluster, statuses)
	if err == nil || removal != nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%+v, %v\nwant %q", removal, err, want)
	}
}

func TestRemovalFromAnImpossibleCluster(t *testing.T) {
	all := removed.Statuses(2, "n1", "n2", "n3", "n4", "n5")
	wantNoProof(t, "n1", firstIncarnation, []cluster.NodeID{"n2", "n3", "n4"}, all, "not a cluster with n1 in it")
	wantNoProof(t, "n1", firstIncarnation, []cluster.NodeID{"n1", "n2", "n2"}, all, "cannot confirm")
	wantNoProof(t, "n1", firstIncarnation, []cluster.NodeID{"n1", "n1", "n2", "n3"}, all, "not a cluster")
	wantNoProof(t, "n1", firstIncarnation, []cluster.NodeID{"n1"}, all, "0 of 1 nodes")
	wantNoProof(t, "n1", firstIncarnation, []cluster.NodeID{"n1", "n2"}, all, "1 of 2 nodes say so, but 2 are needed")
	wantNoProof(t, "n1", 0, removed.Nodes(), all, "does not specify the node")  // incarnations count from 1
	wantNoProof(t, "N 1", 1, append(removed.Nodes(), "N 1"), all, "0 statuses") // an invalid ID, which no peer knows
	four := append(removed.Nodes(), "n4")
	wantNoProof(t, "n1", firstIncarnation, four, removed.Statuses(2, "n2", "n3"), "2 of 4 nodes say so, but 3 are needed")
	if _, err := ProveRemoval("n1", firstIncarnation, four, removed.Statuses(2, "n2", "n3", "n4")); err != nil {
		t.Error(err)
	}
}

// One peer is enough to claim that n1 is being replaced. Denying it takes answers from a majority of the cluster, or
// from all peers if they are too few for that. A quarantine is no replacement.
func TestBeingReplaced(t *testing.T) {
	type conditions = []cluster.Condition
	for _, test := range []struct {
		peers           int
		answers         conditions // that of n1, according to each peer that responds
		claimed, denied bool
	}{
		{peers: 0, denied: true},
		{peers: 2},
		{peers: 2, answers: conditions{cluster.Correct}},
		{peers: 2, answers: conditions{cluster.Correct, cluster.Quarantined}, denied: true},
		{peers: 2, answers: conditions{cluster.Correct, cluster.Convicted}, claimed: true},
		{peers: 4, answers: conditions{cluster.Expelled}, claimed: true},
		{peers: 4, answers: conditions{cluster.Correct, cluster.Correct}},
		{peers: 4, answers: conditions{cluster.Correct, cluster.Correct, cluster.Correct}, denied: true},
	} {
		statuses := statusByNode{}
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
