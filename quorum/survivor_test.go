package quorum

import (
	"testing"

	"dems/cluster"
)

func TestLostMajority(t *testing.T) {
	type status = cluster.NodeStatus
	for name, test := range map[string]struct {
		change func(n1 *status, n2 *Peer)
		empty  int
	}{
		"no snapshot":           {func(*status, *Peer) {}, 2},
		"never stopped":         {func(n1 *status, _ *Peer) { n1.Ready, n1.Applied = true, 9 }, 2},
		"one of two":            {func(n1 *status, _ *Peer) { n1.Members = n1.Members[:2] }, 1},
		"founder that starts":   {func(n1 *status, _ *Peer) { n1.Term = 1 }, 0},
		"founder that is ready": {func(n1 *status, _ *Peer) { n1.Ready = true }, 0},
		"restored first":        {func(n1 *status, _ *Peer) { n1.Fresh = true }, 0},
		"led":                   {func(n1 *status, _ *Peer) { n1.Leader = "n1" }, 0},
		"others being added":    {func(n1 *status, _ *Peer) { n1.Members = n1.Members[:1] }, 0},
		"peer restored":         {func(_ *status, n2 *Peer) { n2.Status.Backup.Index = 9 }, 0},
		"peer with data":        {func(_ *status, n2 *Peer) { n2.Status.Fresh = false }, 0},
		"peer silent":           {func(_ *status, n2 *Peer) { n2.Answers = false }, 0},
	} {
		w := newWatched(3)
		w.peers[0].Status = status{Term: 2, Members: w.configuration.Members}
		w.peers[1].Status = status{Fresh: true}
		w.peers[2].Status = status{Fresh: true}
		test.change(&w.peers[0].Status, &w.peers[1])

		if got := lostMajority(w.peers, &w.peers[0].Status); len(got) != test.empty {
			t.Errorf("%s: %v are empty, want %d", name, got, test.empty)
		}
	}
}
