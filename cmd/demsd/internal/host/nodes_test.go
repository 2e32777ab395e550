package host

import (
	"context"
	"net"
	"testing"
	"time"

	"dems/cluster"
	"dems/transport"
)

// electingNode is a fake node that reports n1 as the leader from the time elected, and no leader before that. n2 fails to
// respond for the last five seconds of the election.
type electingNode struct {
	transport.Handler
	id       cluster.NodeID
	topology cluster.Topology
	elected  time.Time
}

func (e electingNode) Status(context.Context) (cluster.NodeStatus, error) {
	if left := time.Until(e.elected); e.id == "n2" && 0 < left && left < 5*time.Second {
		return cluster.NodeStatus{}, context.DeadlineExceeded
	}

	status := cluster.NodeStatus{ID: e.id, Ready: true, Topology: e.topology}
	if time.Now().After(e.elected) {
		status.Leader = "n1"
	}
	return status, nil
}

// The election takes twice as long as a silent member is tolerated. It is only worth waiting for if a majority responds.
func TestJoinWaitsForASlowElection(t *testing.T) {
	for name, test := range map[string]struct {
		running    int
		wantLeader cluster.NodeID
	}{
		"majority": {running: 2, wantLeader: "n1"},
		"minority": {running: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client := startElection(t, test.running, time.Now().Add(2*silenceTimeout))

			leader, err := client.leader(t.Context())
			if leader.ID != test.wantLeader || (err != nil) != (test.wantLeader == "") {
				t.Errorf("the leader is %q, want %q: %v", leader.ID, test.wantLeader, err)
			}
		})
	}
}

// startElection returns a client for three members. running is the number of members that respond.
func startElection(t *testing.T, running int, elected time.Time) *nodes {
	dir := t.TempDir()
	if err := transport.CreateAuthority(dir); err != nil {
		t.Fatal(err)
	}
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { silent.Close() })

	client, _ := startNode(t, dir, "n4")
	client.addresses = map[cluster.NodeID]string{}
	topology := cluster.Topology{Level: cluster.Level2, Cluster: cluster.ID{1}}
	servers := map[cluster.NodeID]*transport.Endpoint{}
	for i, id := range []cluster.NodeID{"n1", "n2", "n3"} {
		address := silent.LocalAddr().String()
		if i < running {
			_, servers[id] = startNode(t, dir, id)
			address = servers[id].Addr().String()
		}
		client.addresses[id] = address
		topology.Sites = append(topology.Sites, cluster.Site{Node: id, Phase: cluster.Joined, Address: address, First: address})
	}

	for id, server := range servers {
		server.Serve(electingNode{id: id, topology: topology, elected: elected})
	}
	return client
}
