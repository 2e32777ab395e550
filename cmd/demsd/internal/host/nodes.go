package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net"
	"slices"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/stored/memberfile"
	"dems/internal/wait"
	"dems/transport"
)

// silenceTimeout is how long a node may fail to respond before it counts as absent. It is longer than a restart takes.
const silenceTimeout = 6 * time.Second

// leaderTimeout is how long to wait for a leader once a majority, which can elect one, has responded. It allows for
// several rounds of an election, even with an --election-timeout of a few seconds.
const leaderTimeout = 30 * time.Second

// nodes is a client for the nodes of one cluster. It calls their UDP ports directly, so it needs no front end, DNS
// record or HTTPS certificate.
type nodes struct {
	cluster     cluster.ID
	addresses   map[cluster.NodeID]string // of the members; the map is replaced, never modified
	index       uint64                    // of the topology that addresses was taken from, or 0
	vacated     cluster.NodeID            // a member that is about to be removed, and is not asked
	credentials *transport.Credentials
	endpoint    *transport.Endpoint
	signer      *access.Signer // signs an operator's token; needed only by the method change
}

// dialNodes returns a client for the cluster id, whose members are at addresses. It authenticates with the certificate
// of the node self in dir. The caller must close the client's endpoint.
func dialNodes(dir string, self cluster.NodeID, id cluster.ID, addresses map[cluster.NodeID]string) (*nodes, error) {
	credentials, err := transport.LoadCredentials(dir, transport.RoleNode, string(self))
	if err != nil {
		return nil, err
	}
	n := &nodes{cluster: id, addresses: addresses, credentials: credentials}
	n.endpoint, err = n.listen(":0")
	return n, err
}

func (n *nodes) listen(address string) (*transport.Endpoint, error) {
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, explainPort(err)
	}
	return transport.Listen(transport.Config{Credentials: n.credentials, PacketConn: socket})
}

func (n *nodes) ids() []cluster.NodeID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(n.addresses)), func(id cluster.NodeID) bool { return id == n.vacated })
}

// identify returns the process at address, whatever its cluster.
func (n *nodes) identify(ctx context.Context, address string) (transport.Process, error) {
	visited := n.endpoint.Visit(address)
	defer visited.Close()
	return visited.Identify(ctx)
}

// call connects to the node at address, and passes the connection to do. If the node belongs to a cluster other than
// n.cluster, it rejects the calls.
func (n *nodes) call(address string, do func(*transport.Replica) error) error {
	node := n.endpoint.Replica(address)
	defer node.Close()
	node.Expect(n.cluster)
	return do(node)
}

// retry calls try until it succeeds or timeout has passed, but at least once. It returns the last error.
func retry(ctx context.Context, timeout time.Duration, try func() error) error {
	for deadline := time.Now().Add(timeout); ; {
		err := try()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		if !wait.For(ctx, askInterval) {
			return errInterrupted
		}
	}
}

// answer is a node's status, or the error that prevented getting it. asked and answered are the local times before and
// after the last request, for checkClock.
type answer struct {
	cluster.NodeStatus
	asked, answered time.Time
	err             error
}

// status asks node id at address for its status, and retries for up to silenceTimeout.
func (n *nodes) status(ctx context.Context, id cluster.NodeID, address string) answer {
	return n.statusWithin(ctx, silenceTimeout, id, address)
}

// statusWithin is like status, but retries for up to timeout.
func (n *nodes) statusWithin(ctx context.Context, timeout time.Duration, id cluster.NodeID, address string) (got answer) {
	got.err = n.call(address, func(node *transport.Replica) error {
		return retry(ctx, timeout, func() (err error) {
			got.asked = time.Now()
			got.NodeStatus, err = node.Status(ctx)
			got.answered = time.Now()
			return err
		})
	})
	if got.err == nil && got.ID != id {
		got.err = fmt.Errorf("node %s responds there", got.ID)
	}
	return got
}

// statuses asks all members for their status concurrently.
func (n *nodes) statuses(ctx context.Context) iter.Seq2[cluster.NodeID, answer] {
	addresses := n.addresses
	return ask.All(ctx, n.ids(), func(ctx context.Context, id cluster.NodeID) answer { return n.status(ctx, id, addresses[id]) })
}

// leader finds the leader, and returns its status. It updates n.addresses from the newest topology that it sees, so an
// invitation still works after the members have changed.
func (n *nodes) leader(ctx context.Context) (cluster.NodeStatus, error) {
	began := time.Now()
	timeout := silenceTimeout
	for {
		leader, responses, err := n.askForLeader(ctx)
		if responses > len(n.addresses)/2 {
			timeout = leaderTimeout // it stays, because a stalled member may miss a later round
		}
		if err == nil || time.Since(began) > timeout {
			return leader, err
		}
		if !wait.For(ctx, askInterval) {
			return leader, errInterrupted
		}
	}
}

// askForLeader asks each member once. Retrying a dead leader would use up the time before the other nodes could report
// its successor. If it finds no leader, responses is the number of members that could take part in an election.
func (n *nodes) askForLeader(ctx context.Context) (leader cluster.NodeStatus, responses int, err error) {
	var failures error
	asked := n.addresses

	askOnce := func(ctx context.Context, id cluster.NodeID) answer { return n.statusWithin(ctx, 0, id, asked[id]) }
	for id, got := range ask.All(ctx, n.ids(), askOnce) {
		if got.err != nil {
			failures = errors.Join(failures, explainSilence(id, asked[id], got.err))
			continue
		}

		// Ignore a node whose topology lacks a known member. Its server was rolled back to before that member
		// joined, and it may now lead a separate cluster with the same cluster ID.
		if slices.ContainsFunc(n.ids(), func(id cluster.NodeID) bool { return got.Topology.Site(id).Phase == "" }) {
			continue
		}
		responses++

		if got.Topology.Index > n.index {
			n.index, n.addresses = got.Topology.Index, memberfile.Of("", &got.Topology).Members
		}
		if got.Leader == id && got.Ready && got.Topology.Index == n.index {
			return got.NodeStatus, responses, nil
		}
	}
	return leader, responses, cmp.Or(failures, errors.New("the cluster has no leader: see demsctl cluster status on a member"))
}

// explainSilence adds the likely causes and remedies to err, the error of a call to the member id at address.
func explainSilence(id cluster.NodeID, address string, err error) error {
	if why := transport.Stranger(err); why != "" {
		return fmt.Errorf("%s at %s: %s (%w).\n"+
			"Check this server's clock, and create a new invitation", id, address, why, err)
	}
	return fmt.Errorf("%[1]s does not respond at %[2]s (%[3]w).\n"+
		"Open UDP port %[4]s in its firewall. If it is the only server and that address is wrong, pass the "+
		"correct one to demsd invite with --address.\n"+
		"If it has a new address, run demsd move with that address on a member.\n"+
		"If it is permanently lost, first run this on a member: demsctl cluster remove %[1]s --yes", id, address, err, portOf(address))
}

// change asks the leader at address to change the membership, as demsctl cluster add, move and remove do through a
// front end.
func (n *nodes) change(ctx context.Context, address string, change cluster.Change) error {
	token, err := n.signer.Sign(access.Identity{Role: access.Operator, Name: "root"}, time.Minute)
	if err != nil {
		return err
	}

	return n.call(address, func(leader *transport.Replica) error {
		changed, err := leader.Change(access.WithBearer(ctx, token), change)
		if err == nil && changed.Code != dems.OK {
			return errors.New(changed.Detail)
		}
		return err
	})
}
