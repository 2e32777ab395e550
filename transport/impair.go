package transport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
)

// lookupTimeout bounds looking up the nodes' addresses.
const lookupTimeout = time.Second

// Impair drops or delays the datagrams between this server and its peers, as fault describes. It replaces any earlier
// fault of the same kind. The fault takes effect after faulty.StartDelay, so that the caller's response usually gets
// through. It lasts until fault.Lasts has passed, or until Heal or Close is called. The error's message is meant for
// the operator.
func (e *Endpoint) Impair(ctx context.Context, fault cluster.Fault) error {
	if e.network == nil {
		return errors.New("network faults cannot be injected into this server: it was not started for drills")
	}
	for _, peer := range fault.Peers {
		switch {
		case peer == e.config.Credentials.name:
			return fmt.Errorf("%s is the node itself: specify the peers to cut it off from", peer)
		case peer != cluster.FrontEnds && !slices.Contains(e.nodes(), cluster.NodeID(peer)):
			return fmt.Errorf("there is no node %s: peers are nodes of the cluster, and %s", peer, cluster.FrontEnds)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addressesOf := func(ctx context.Context, node cluster.NodeID) (found []net.Addr) {
		if addresses, err := e.resolve(node); err == nil {
			found, _ = resolveAny(ctx, e.config.PacketConn, addresses) // if the lookup fails, the node is not running
		}
		return found
	}
	nodes := maps.Collect(ask.All(ctx, e.nodes(), addressesOf))

	e.mu.Lock()
	defer e.mu.Unlock()
	for connection, who := range e.connections {
		// A node may have dialled from a port other than its own (see detour.go), and the fault must cover that address
		// too.
		if id := cluster.NodeID(who.name); who.role == RoleNode {
			nodes[id] = append(nodes[id], connection.RemoteAddr())
		}
	}
	e.network.Inject(fault, nodes)
	return nil
}

// Heal removes the faults that Impair has injected. Datagrams that are already being delayed are still delivered after
// their delay.
func (e *Endpoint) Heal() { e.network.Heal() }
