package quorum

import (
	"testing"

	"dems/cluster"
)

func TestStandingOf(t *testing.T) {
	type status = cluster.NodeStatus
	var none cluster.BackupID
	backup, other := cluster.BackupID{Index: 7, Digest: digest('a')}, cluster.BackupID{Index: 7, Digest: digest('b')}
	running := topologyAt(5, "1 2 3")
	expelled := []cluster.MemberStatus{{Node: "n3", Incarnation: 2, Condition: cluster.Expelled}}

	for name, test := range map[string]struct {
		peer status
		own  cluster.BackupID
		want Standing
	}{
		"empty":                  {status{Fresh: true, Incarnation: 1}, none, PeerEmpty},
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
		"restored with other nodes": {
			status{Fresh: true, Incarnation: 1, Backup: backup, Configuration: 9, Members: voters(2)},
			backup, PeerOtherCluster,
		},
		"restored from a cluster of other nodes": {
			status{
				Fresh: true, Incarnation: 1, Backup: backup, Configuration: 9, Members: voters(3),
				MemberStatuses: []cluster.MemberStatus{{Node: "n9"}},
			},
			backup, PeerEmpty,
		},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, test.want, StandingOf(&test.peer, "n3", nodeIDs("3 1 2"), test.own))
		})
	}
}

func TestFoundingNeedsEveryNode(t *testing.T) {
	equal(t, true, MayFound(1, 1))
	equal(t, true, MayFound(3, 3))
	equal(t, false, MayFound(2, 3))
	equal(t, false, MayFound(4, 5))
}

func TestAwaitedFounders(t *testing.T) {
	all := []cluster.Registration{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}
	replaced := voters(3)
	replaced[2].Incarnation = 2

	for name, test := range map[string]struct {
		members  []cluster.Member
		registry cluster.Registry
		want     string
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
