package handover

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"dems/cluster"
	"dems/node/internal/lifecycle"
	"dems/quorum"
)

// applied is the index that the leader has applied.
const applied = 10

// situation describes another node, as the leader sees it.
type situation int

const (
	following situation = iota
	down
	lagging
	convicted
	leaving
	nonvoter
)

// fakeCluster is the replicated state and the peers of the leader n0.
type fakeCluster struct {
	cluster.Directory
	roster quorum.Roster
	peers  map[cluster.NodeID]cluster.Replica
}

func newFakeCluster(others []situation) *fakeCluster {
	c := &fakeCluster{peers: map[cluster.NodeID]cluster.Replica{}}
	for i, is := range slices.Concat([]situation{following}, others) {
		id := cluster.NodeID(fmt.Sprint("n", i))
		member := cluster.Member{ID: id, Incarnation: 1, Suffrage: cluster.Voter}
		peer := fakePeer{status: cluster.NodeStatus{Incarnation: 1, Ready: true, Applied: applied}}
		switch is {
		case following:
		case down:
			peer.err = context.DeadlineExceeded
		case lagging:
			peer.status.Applied--
		case convicted:
			c.roster.MemberStatuses = append(c.roster.MemberStatuses, cluster.MemberStatus{Node: id, Condition: cluster.Convicted})
		case leaving:
			c.roster.Topology.Sites = append(c.roster.Topology.Sites, cluster.Site{Node: id, Phase: cluster.Leaving})
		case nonvoter:
			member.Suffrage = cluster.Nonvoter
		}
		c.roster.Members = append(c.roster.Members, member)
		c.peers[id] = peer
	}
	return c
}

func (c *fakeCluster) Applied() uint64                        { return applied }
func (c *fakeCluster) Voters() quorum.Voters                  { return quorum.VotersOf(c.roster.Members) }
func (c *fakeCluster) Roster() quorum.Roster                  { return c.roster }
func (c *fakeCluster) Peer(id cluster.NodeID) cluster.Replica { return c.peers[id] }

type fakePeer struct {
	cluster.Replica
	status cluster.NodeStatus
	err    error
}

func (p fakePeer) Status(context.Context) (cluster.NodeStatus, error) { return p.status, p.err }

// TestOthersAreAMajority checks whether the healthy followers are a majority of the voters without the leader. The
// sizes in the names of the cases include the leader.
func TestOthersAreAMajority(t *testing.T) {
	for name, c := range map[string]struct {
		others []situation
		want   bool
	}{
		"a single node":              {nil, false},
		"two nodes":                  {[]situation{following}, false},
		"three nodes":                {[]situation{following, following}, true},
		"one of three is down":       {[]situation{following, down}, false},
		"one of three lags":          {[]situation{following, lagging}, false},
		"one of three is convicted":  {[]situation{following, convicted}, false},
		"one of three is leaving":    {[]situation{following, leaving}, false},
		"one of three is a nonvoter": {[]situation{following, nonvoter}, false},
		"four nodes":                 {[]situation{following, following, following}, true},
		"one of four is convicted":   {[]situation{following, following, convicted}, false},
		"one of five is down":        {[]situation{following, following, following, down}, true},
		"one of five is convicted":   {[]situation{following, following, following, convicted}, true},
		"two of five are missing":    {[]situation{following, following, convicted, down}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fake := newFakeCluster(c.others)
				followers := Followers{Self: "n0", Raft: lifecycle.NewRaft(nil), Peers: fake, State: fake}
				if got := followers.areOthersAMajority(t.Context()); got != c.want {
					t.Errorf("got %t, want %t", got, c.want)
				}
			})
		})
	}
}
