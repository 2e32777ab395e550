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

// silenceTimeout is how long a node may be silent until it counts as absent. That outlasts a restart and an election.
const silenceTimeout = 6 * time.Second

// nodes asks the nodes of one cluster over their own ports, so it needs no front end, DNS record or public certificate.
type nodes struct {
	cluster     cluster.ID
	addresses   map[cluster.NodeID]string // of the members; never changed in place
	index       uint64                    // of the topology that has named them
	vacated     cluster.NodeID            // a member that is about to be removed, and is not asked
	credentials *transport.Credentials
	endpoint    *transport.Endpoint
	signer      *access.Signer // only change needs it
}

// dialNodes returns a client that shows the certificate of the node self in dir. The caller closes its endpoint.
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

// call gives do a connection to the node at address. A node of another cluster refuses its calls.
func (n *nodes) call(address string, do func(*transport.Replica) error) error {
	node := n.endpoint.Replica(address)
	defer node.Close()
	node.Expect(n.cluster)
	return do(node)
}

// retry calls try until it succeeds, for about patience. It returns the last error.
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

// answer is the status of a node, or why there is none.
type answer struct {
	cluster.NodeStatus
	asked, answered time.Time
	err             error
}

// status asks the node id at address, until it answers or counts as absent.
func (n *nodes) status(ctx context.Context, id cluster.NodeID, address string) answer {
	return n.statusWithin(ctx, silenceTimeout, id, address)
}

// statusWithin is like status, but repeats the question only for patience.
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

// statuses asks all nodes side by side.
func (n *nodes) statuses(ctx context.Context) iter.Seq2[cluster.NodeID, answer] {
	addresses := n.addresses
	return ask.All(ctx, n.ids(), func(ctx context.Context, id cluster.NodeID) answer { return n.status(ctx, id, addresses[id]) })
}

// leader returns the leader's status. It follows changes of the members, so an old invitation stays of use.
func (n *nodes) leader(ctx context.Context) (leader cluster.NodeStatus, err error) {
	err = retry(ctx, silenceTimeout, func() error {
		var failures error
		asked := n.addresses

		// A round asks each node once. Waiting for a dead leader would leave no time to hear of the next one.
		askOnce := func(ctx context.Context, id cluster.NodeID) answer { return n.statusWithin(ctx, 0, id, asked[id]) }
		for id, got := range ask.All(ctx, n.ids(), askOnce) {
			if got.err != nil {
				failures = errors.Join(failures, explainSilence(id, asked[id], got.err))
				continue
			}

			// A server that has gone back to before a join leads a cluster with the same ID.
			if slices.ContainsFunc(n.ids(), func(id cluster.NodeID) bool { return got.Topology.Site(id).Phase == "" }) {
				continue
			}
			if got.Topology.Index > n.index {
				n.index, n.addresses = got.Topology.Index, memberfile.Of("", &got.Topology).Members
			}
			if got.Leader == id && got.Ready && got.Topology.Index == n.index {
				leader = got.NodeStatus
				return nil
			}
		}
		return cmp.Or(failures, errors.New("the cluster has no leader: see demsctl cluster status on a member"))
	})
	return leader, err
}

// explainSilence says why a member may not have answered.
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

// change asks the leader at address for a change, as demsctl cluster add, move and remove do through a front end.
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
