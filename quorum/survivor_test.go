package quorum

import (
	"testing"

	"dems/cluster"
)

// A survivor is a node that holds data, but can form no majority because too many voters are empty. lostMajority must
// not take a node of a new or restored cluster for one.
//
// Before the change of each case, n1 has seen an election, is not ready, and has no leader. n2 and n3 respond with
// empty data directories (Fresh).
func TestLostMajority(t *testing.T) {
	type status = cluster.NodeStatus
	for name, test := range map[string]struct {
		change func(n1 *status, n2 *Peer)
		empty  int // how many empty voters are reported; 0 unless n1 is a survivor that has lost its majority
	}{
		// Without a snapshot, a restarted node has applied nothing, but its log keeps it from being ready.
		"no snapshot":     {change: func(*status, *Peer) {}, empty: 2},
		"never stopped":   {change: func(n1 *status, _ *Peer) { n1.Ready, n1.Applied = true, 9 }, empty: 2},
		"only two voters": {change: func(n1 *status, _ *Peer) { n1.Members = n1.Members[:2] }, empty: 1},
		// The initial node of a new cluster has seen no election, or is ready without having applied anything.
		"founder that starts":   {change: func(n1 *status, _ *Peer) { n1.Term = 1 }, empty: 0},
		"founder that is ready": {change: func(n1 *status, _ *Peer) { n1.Ready = true }, empty: 0},
		"restored first":        {change: func(n1 *status, _ *Peer) { n1.Fresh = true }, empty: 0},
		"with a leader":         {change: func(n1 *status, _ *Peer) { n1.Leader = "n1" }, empty: 0},
		"others being added":    {change: func(n1 *status, _ *Peer) { n1.Members = n1.Members[:1] }, empty: 0},
		// In the remaining cases, only n3 is known to be empty, so n1 and n2 may still form a majority.
		"peer restored":  {change: func(_ *status, n2 *Peer) { n2.Status.Backup.Index = 9 }, empty: 0},
		"peer with data": {change: func(_ *status, n2 *Peer) { n2.Status.Fresh = false }, empty: 0},
		"peer silent":    {change: func(_ *status, n2 *Peer) { n2.Answers = false }, empty: 0},
	} {
		c := newPolledCluster(3)
		c.peers[0].Status = status{Term: 2, Members: c.configuration.Members}
		c.peers[1].Status = status{Fresh: true}
		c.peers[2].Status = status{Fresh: true}
		test.change(&c.peers[0].Status, &c.peers[1])

		if got := lostMajority(c.peers, &c.peers[0].Status); len(got) != test.empty {
			t.Errorf("%s: %v are empty, want %d", name, got, test.empty)
		}
	}
}
