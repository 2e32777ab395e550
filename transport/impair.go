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
	"dems/internal/wait"
	"dems/transport/faulty"
)

// A network fault can cut a node off from the front end that injects it, and would then drop its own confirmation. So
// the front end sends the request on a control connection, which it dials from a new port and uses for nothing else.
// The node starts the fault before it responds, and exempts only that port. The fault has therefore begun when the
// response arrives, and QUIC can retransmit the response if it is lost. The node waits for nothing from the caller.
//
// If the front end's socket cannot open another port, the request uses the ordinary connection, and the node postpones
// the fault by faulty.StartDelay.

// impairProcedure is the same call as InjectProcedure, but tells the node that it is made on a control connection.
const impairProcedure = "impair"

var impairRPC = command(impairProcedure, faultFields, Handler.Inject).withToken()

// nameForGate returns the name that Gate.Admit receives for a call of procedure.
func nameForGate(procedure string) string {
	if procedure == impairProcedure {
		return InjectProcedure
	}
	return procedure
}

// injectNetworkFault injects a partition or a latency, and returns once it has begun.
func (r *Replica) injectNetworkFault(ctx context.Context, fault cluster.Fault) error {
	err := r.injectOnControlConnection(ctx, fault)
	if !errors.Is(err, errors.ErrUnsupported) { // a simulated socket may be unable to open another port
		return err
	}

	if _, err := injectRPC.ask(ctx, r, fault); err != nil {
		return err
	}
	wait.For(ctx, faulty.StartDelay) // the node has accepted the fault, even if ctx ends first
	return nil
}

func (r *Replica) injectOnControlConnection(ctx context.Context, fault cluster.Fault) error {
	// The address of r may resolve to several nodes, so dial the one that r is connected to.
	ordinary, err := r.connector.get(ctx)
	if err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, markRejection(err))
	}
	address := func() ([]string, error) { return []string{ordinary.quic.RemoteAddr().String()}, nil }

	control := &Replica{endpoint: r.endpoint, connector: newConnector(r.connector.ctx, r.endpoint, ordinary.node, address)}
	defer control.Close()
	control.connector.isControl = true
	control.Expect(r.clusterID())

	_, err = impairRPC.ask(ctx, control, fault)
	return err
}

// lookupTimeout bounds looking up the nodes' addresses.
const lookupTimeout = time.Second

// Impair drops or delays the datagrams between this server and its peers, as fault describes. It replaces any earlier
// fault of the same kind. The fault lasts until fault.Lasts has passed, or until Heal or Close is called. The error's
// message is meant for the operator.
//
// The fault is in force when Impair returns. A handler of Inject must pass the context of its call, so that the
// response gets through. If that call has no control connection, the fault begins after faulty.StartDelay instead.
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

	injector, isRemote := ctx.Value(callerKey{}).(caller)
	hasControl := injector.procedure == impairProcedure
	var control faulty.Connection

	e.mu.Lock()
	defer e.mu.Unlock()
	for connection, who := range e.connections {
		// A node may have dialled from a port other than its own (see detour.go), and the fault must cover that address
		// too.
		if id := cluster.NodeID(who.name); who.role == RoleNode {
			nodes[id] = append(nodes[id], connection.RemoteAddr())
		}
		if hasControl && who.from == injector.from {
			control = connection
		}
	}

	if isRemote && !hasControl {
		e.network.Inject(fault, nodes)
	} else {
		e.network.InjectNow(fault, nodes, control)
	}
	return nil
}

// Heal removes the faults that Impair has injected. Datagrams that are already being delayed are still delivered after
// their delay.
func (e *Endpoint) Heal() { e.network.Heal() }
