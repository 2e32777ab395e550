package transport

import (
	"context"
	"errors"
	"time"

	"dems/cluster"
)

// The procedures of this file find out, and say, which process is at which address. Only nodes may call them.

func addressField(c *cluster.Codec, address *string) { cluster.Text(c, address, cluster.MaxNameBytes) }

var callBackRPC = betweenNodes("call back", addressField, (*cluster.Codec).Flag,
	func(ctx context.Context, who caller, address string) (bool, error) {
		_, err := who.called.Probe(ctx, cluster.NodeID(who.name), address)
		return !errors.Is(err, ErrAbsent), nil
	})

// CallBack reports whether the node reaches the caller's certificate at address. With it, a new node checks the
// network before it is added.
func (r *Replica) CallBack(ctx context.Context, address string) (bool, error) {
	return callBackRPC.ask(ctx, r, address)
}

// Process tells a running node from its copies, which have the same certificate and the same files.
type Process struct {
	Node cluster.NodeID `json:"node"`
	Mark [16]byte       `json:"mark"` // random, and new at each start
}

var identifyRPC = betweenNodes("identify", nothingFields, processFields,
	func(_ context.Context, who caller, _ nothing) (Process, error) {
		return Process{cluster.NodeID(who.called.config.Credentials.name), who.called.mark}, nil
	})

func processFields(c *cluster.Codec, process *Process) {
	c.AnyNode(&process.Node)
	c.Fixed(process.Mark[:])
}

// Identify returns the process that answers.
func (r *Replica) Identify(ctx context.Context) (Process, error) {
	return identifyRPC.ask(ctx, r, nothing{})
}

var identifyAtRPC = betweenNodes("identify at", addressField, processFields,
	func(ctx context.Context, who caller, address string) (Process, error) {
		visited := who.called.Visit(address)
		defer visited.Close()

		process, err := visited.Identify(ctx)
		if cluster.KindOf(err) == cluster.BadRequest {
			return Process{}, err
		}
		return process, nil
	})

// IdentifyAt returns the process that the node reaches at address, or the zero Process. The error is a BadRequest if
// one of them is too old to say.
func (r *Replica) IdentifyAt(ctx context.Context, address string) (Process, error) {
	return identifyAtRPC.ask(ctx, r, address)
}

// introductionLifetime is how long the addresses of an introduction are dialled. By then the cluster has recorded them.
const introductionLifetime = 10 * time.Minute

// NodeAddress says where a node is.
type NodeAddress struct {
	Node    cluster.NodeID
	Address string
}

// introduction has further addresses of an endpoint's peers. It is never changed.
type introduction struct {
	addresses []NodeAddress
	received  time.Time
}

var introduceRPC = betweenNodes("introduce", nodeAddressesFields, nothingFields,
	func(_ context.Context, who caller, addresses []NodeAddress) (nothing, error) {
		who.called.introduced.Store(&introduction{addresses, time.Now()})
		return nothing{}, nil
	})

func nodeAddressesFields(c *cluster.Codec, addresses *[]NodeAddress) {
	cluster.List(c, addresses, cluster.MaxNodes, 1, func(c *cluster.Codec, each *NodeAddress) {
		c.Node(&each.Node)
		addressField(c, &each.Address)
	})
}

// Introduce has the node dial its peers at addresses, too, for a while. Nodes that have lost each other can then elect
// a leader, which records the addresses. A wrong address does no harm: the recorded ones are still dialled, and a peer
// has to show its certificate.
func (r *Replica) Introduce(ctx context.Context, addresses []NodeAddress) error {
	_, err := introduceRPC.ask(ctx, r, addresses)
	return err
}

// introducedAddresses returns the addresses that the last introduction has for the node id.
func (e *Endpoint) introducedAddresses(id cluster.NodeID) (addresses []string) {
	last := e.introduced.Load()
	if last == nil || time.Since(last.received) > introductionLifetime {
		return nil
	}
	for _, each := range last.addresses {
		if each.Node == id {
			addresses = append(addresses, each.Address)
		}
	}
	return addresses
}
