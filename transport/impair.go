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

// Impair cuts or slows the network between this server and others, in place of an earlier fault of
// the same kind. The fault begins a moment after Impair has returned, so that the caller gets an
// answer. It ends after fault.Lasts, with Heal or with Close. The error is for people.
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
			found, _ = resolveAny(ctx, e.config.PacketConn, addresses) // none: the node does not run
		}
		return found
	}
	nodes := maps.Collect(ask.All(ctx, e.nodes(), addressesOf))

	e.mu.Lock()
	defer e.mu.Unlock()
	for connection, who := range e.connections {
		if id := cluster.NodeID(who.name); who.role == RoleNode { // it may have come on a detour
			nodes[id] = append(nodes[id], connection.RemoteAddr())
		}
	}
	e.network.Inject(fault, nodes)
	return nil
}

// Heal ends what Impair began. Datagrams that are late already still arrive late.
func (e *Endpoint) Heal() { e.network.Heal() }
