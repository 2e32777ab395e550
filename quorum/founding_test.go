package quorum

import (
	"testing"

	"dems/cluster"
)

// n3 has no log, and wants to bootstrap a cluster with n1 and n2. StandingOf classifies the status of one of those
// peers. A Fresh peer has no log either: it is empty, or was just restored from a backup.
func TestStandingOf(t *testing.T) {
	type status = cluster.NodeStatus
	var none cluster.BackupID
	backup, other := cluster.BackupID{Index: 7, Digest: digest('a')}, cluster.BackupID{Index: 7, Digest: digest('b')}
	running := topologyAt(5, "1 2 3") // a topology at any index; it has a cluster ID
	expelled := []cluster.MemberStatus{{Node: "n3", Incarnation: 2, Condition: cluster.Expelled}}

	for name, test := range map[string]struct {
		peer status
		own  cluster.BackupID // the backup from which n3 was restored
		want Standing
	}{
		"empty":                      {status{Fresh: true, Incarnation: 1}, none, PeerEmpty},
		"empty, with other founders": {status{Fresh: true, Incarnation: 1, Founders: nodeIDs("1 2")}, none, PeerOtherCluster},
		// A second incarnation was replaced, so there is a cluster already, of which it knows nothing yet.
		"emptied by its cluster": {status{Fresh: true, Incarnation: 2}, none, PeerUnready},
		"not ready":              {status{Members: voters(3)}, none, PeerUnready},
		"has founded":            {status{Ready: true, Members: voters(3)}, none, PeerFounded},
		"has fewer nodes":        {status{Ready: true, Members: voters(2)}, none, PeerOtherCluster},
		"has more nodes":         {status{Ready: true, Members: voters(4)}, none, PeerOtherCluster},
		"has expelled the node": {
			status{Ready: true, Members: voters(2), MemberStatuses: expelled}, none, PeerRemovedNode,
		},
		"has an ID":               {status{Topology: running}, none, PeerRunning},
		"empty, with an ID":       {status{Fresh: true, Incarnation: 1, Topology: running}, none, PeerRunning},
		"restored, with an ID":    {status{Topology: running, Backup: backup}, none, PeerRunning},
		"same backup, with an ID": {status{Topology: running, Backup: backup}, backup, PeerRunning},
		"no backup, with an ID":   {status{Topology: running}, backup, PeerOtherBackup},
		"same backup":             {status{Fresh: true, Incarnation: 1, Backup: backup}, backup, PeerEmpty},
		"other backup":            {status{Fresh: true, Incarnation: 1, Backup: other}, backup, PeerOtherBackup},
		"only it is restored":     {status{Fresh: true, Incarnation: 1, Backup: backup}, none, PeerOtherBackup},
		// A restored log begins after the backup's index 7 with another entry, so its own configuration is at 9.
		"restored with other nodes": {
			status{Fresh: true, Incarnation: 1, Backup: backup, Configuration: 9, Members: voters(2)},
			backup, PeerOtherCluster,
		},
		// n9 belonged to the cluster that the backup was taken of, which does not matter.
		"restored from a cluster of other nodes": {
			status{
				Fresh: true, Incarnation: 1, Backup: backup, Configuration: 9, Members: voters(3),
				MemberStatuses: []cluster.MemberStatus{{Node: "n9"}},
			},
			backup, PeerEmpty,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if test.peer.Fresh && test.peer.Founders == nil {
				test.peer.Founders = nodeIDs("1 2 3")
			}
			equal(t, test.want, StandingOf(&test.peer, "n3", nodeIDs("3 1 2"), test.own))
		})
	}
}

func TestFoundingNeedsEveryNode(t *testing.T) {
	for _, test := range []struct {
		consenting, founders int
		want                 bool
	}{
		{consenting: 1, founders: 1, want: true},
		{consenting: 3, founders: 3, want: true},
		{consenting: 2, founders: 3, want: false},
		{consenting: 4, founders: 5, want: false},
	} {
		if got := MayFound(test.consenting, test.founders); got != test.want {
			t.Errorf("%d of %d consent: got %t, want %t", test.consenting, test.founders, got, test.want)
		}
	}
}

// All initial nodes have to register before the first front end may. A later incarnation is not an initial node.
func TestAwaitedFounders(t *testing.T) {
	all := []cluster.Registration{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}
	replaced := voters(3)
	replaced[2].Incarnation = 2

	for name, test := range map[string]struct {
		members  []cluster.Member
		registry cluster.Registry
		want     string // the numbers of the nodes that are still awaited
	}{
		"none has registered":    {voters(3), cluster.Registry{}, "1 2 3"},
		"a majority has":         {voters(3), cluster.Registry{Nodes: all[:2]}, "3"},
		"all have":               {voters(3), cluster.Registry{Nodes: all}, ""},
		"a later incarnation":    {replaced, cluster.Registry{Nodes: all[:2]}, ""},
		"the cluster has served": {voters(3), cluster.Registry{FrontEnds: []cluster.Registration{{ID: "fe1"}}}, ""},
	} {
		t.Run(name, func(t *testing.T) { equal(t, nodeIDs(test.want), AwaitedFounders(test.members, &test.registry)) })
	}
}
