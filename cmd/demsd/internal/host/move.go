package host

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dems/access"
	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/transport"
)

// Move records the new addresses of servers in the cluster. It finds out which node is at each of the addresses. It
// works even if the nodes can no longer reach each other and have no leader, because it first tells each of them the
// others' new addresses.
func (h *Host) Move(ctx context.Context, addresses []string) error {
	lock, err := h.lockMachine(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()

	c, err := h.readConfig()
	if err != nil {
		return err
	}
	record := h.membership(c)
	if c.node == "" || record.Members[record.Node] == "" {
		return errors.New("this server is not a member: run demsd move on one that has finished demsd setup or " +
			"demsd join")
	}

	members, err := dialNodes(h.pkiFolder(c), c.nodeID(), record.Cluster, record.Members)
	if err != nil {
		return err
	}
	defer members.endpoint.Close()
	if members.signer, err = access.LoadSigner(h.Root + tokenKey); err != nil {
		return err
	}

	var moves []transport.NodeAddress
	present := maps.Clone(record.Members)
	for _, address := range addresses {
		move, err := members.findMoved(ctx, withPort(address, nodePort), c)
		if err != nil {
			return unchanged(err)
		}
		moves, present[move.Node] = append(moves, move), move.Address
	}
	members.addresses = present

	for _, move := range moves {
		if err := retry(ctx, h.Timeout, func() error { return members.move(ctx, move) }); err != nil {
			return fmt.Errorf("%w\nNothing is lost. Fix the cause, and run demsd move again", err)
		}
		fmt.Fprintf(h.Out, "moved: %s is at %s.\n", move.Node, move.Address)
	}
	outdated := "the domain's DNS records"
	if c.isBehindBalancer() {
		outdated = "the servers' addresses in your load balancer"
	}
	_, err = fmt.Fprintf(h.Out, "Next: update %s if necessary. Give every server a fixed address.\n", outdated)
	return err
}

// findMoved finds out which member responds at address. It fails if another process still responds as that member at
// its recorded address, because one of the two is then a copy.
func (n *nodes) findMoved(ctx context.Context, address string, c *config) (move transport.NodeAddress, err error) {
	if err := checkNotSharedDomain(address, c); err != nil {
		return move, err
	}
	if len(n.addresses) > 1 && isLoopback(address) && !slices.ContainsFunc(slices.Collect(maps.Values(n.addresses)), isLoopback) {
		return move, fmt.Errorf("the other servers cannot reach %s: specify this server's own address", address)
	}

	var found transport.Process
	err = retry(ctx, silenceTimeout, func() (err error) {
		found, err = n.identify(ctx, address)
		return err
	})
	if err != nil {
		return move, fmt.Errorf("no node of this version responds at %s (%w).\n"+
			"Start it, and open UDP port %s in its firewall",
			address, err, portOf(address))
	}

	recorded := n.addresses[found.Node]
	if recorded == "" {
		return move, fmt.Errorf("%s responds at %s, but the members are %v", found.Node, address, n.ids())
	}
	if original, _ := n.identify(ctx, recorded); original.Node == found.Node && original != found {
		return move, fmt.Errorf("%s responds at both %s and %s, so one is a copy: first run %s on the copy",
			found.Node, recorded, address, stopServices)
	}
	return transport.NodeAddress{Node: found.Node, Address: address}, nil
}

// move tells all nodes each other's addresses, and asks the leader to record the new address in move. It fails if the
// nodes have not elected a leader yet, so the caller retries.
func (n *nodes) move(ctx context.Context, move transport.NodeAddress) error {
	var all []transport.NodeAddress
	for _, id := range n.ids() {
		all = append(all, transport.NodeAddress{Node: id, Address: n.addresses[id]})
	}

	failures := errors.New("the nodes have no leader: specify the new address of every server that has moved")
	var leader string
	introduce := func(ctx context.Context, id cluster.NodeID) (got answer) {
		got.err = n.call(n.addresses[id], func(node *transport.Replica) (err error) {
			if err = node.Introduce(ctx, all); err == nil {
				got.NodeStatus, err = node.Status(ctx)
			}
			return err
		})
		return got
	}
	for id, got := range ask.All(ctx, n.ids(), introduce) {
		if got.err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s at %s: %w", id, n.addresses[id], got.err))
		} else if got.Leader == id {
			leader = n.addresses[id]
		}
	}

	if leader == "" {
		return failures
	}
	return n.change(ctx, leader, cluster.Change{Kind: cluster.PutNode, Node: move.Node, Address: move.Address})
}
