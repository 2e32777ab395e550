package transport

import (
	"context"
	"errors"
	"time"

	"dems/cluster"
)

// The procedures in this file let nodes find out which process is at an address, and tell each other about new
// addresses. Only nodes may call them. In their implementations, who is the calling node, and who.called is the
// endpoint that has received the call.

func addressField(c *cluster.Codec, address *string) { cluster.Text(c, address, cluster.MaxNameBytes) }

var callBackRPC = betweenNodes("call back", addressField, (*cluster.Codec).Flag,
	func(ctx context.Context, who caller, address string) (bool, error) {
		_, err := who.called.Probe(ctx, cluster.NodeID(who.name), address)
		return !errors.Is(err, ErrAbsent), nil
	})

// CallBack asks the node to dial address, and reports whether it found a server with the caller's certificate there. A
// new node uses this to check that it is reachable before it is added to the cluster.
func (r *Replica) CallBack(ctx context.Context, address string) (bool, error) {
	return callBackRPC.ask(ctx, r, address)
}

// Process identifies one running node process. It distinguishes a node from its clones, which have the same certificate
// and the same files.
type Process struct {
	Node cluster.NodeID `json:"node"`
	Mark [16]byte       `json:"mark"` // chosen at random each time the process starts
}

var identifyRPC = betweenNodes("identify", nothingFields, processFields,
	func(_ context.Context, who caller, _ nothing) (Process, error) {
		return Process{cluster.NodeID(who.called.config.Credentials.name), who.called.mark}, nil
	})

func processFields(c *cluster.Codec, process *Process) {
	c.AnyNode(&process.Node)
	c.Fixed(process.Mark[:])
}

// Identify returns the identity of the process that r is connected to.
func (r *Replica) Identify(ctx context.Context) (Process, error) {
	return identifyRPC.ask(ctx, r, nothing{})
}

var identifyAtRPC = betweenNodes("identify at", addressField, processFields,
	func(ctx context.Context, who caller, address string) (Process, error) {
		visited := who.called.Visit(address)
		defer visited.Close()

		process, _ := visited.Identify(ctx) // zero after an error
		return process, nil
	})

// IdentifyAt asks the node to dial address, and returns the process that it reaches there, or the zero Process if it
// reaches none.
func (r *Replica) IdentifyAt(ctx context.Context, address string) (Process, error) {
	return identifyAtRPC.ask(ctx, r, address)
}

// introductionLifetime is how long a node keeps dialling the addresses that it received through Introduce. That is long
// enough for the cluster to record them in its topology.
const introductionLifetime = 10 * time.Minute

// NodeAddress is an address at which a node can be dialled.
type NodeAddress struct {
	Node    cluster.NodeID
	Address string
}

// introduction holds the additional peer addresses from one call of Introduce. It is immutable.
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

// Introduce tells the node to dial its peers at addresses as well as at their recorded addresses, for the next ten
// minutes. If the nodes have moved and can no longer reach each other, this lets them elect a leader, which can then
// record the new addresses. A wrong address does no harm, because a peer must still present its certificate.
func (r *Replica) Introduce(ctx context.Context, addresses []NodeAddress) error {
	_, err := introduceRPC.ask(ctx, r, addresses)
	return err
}

// introducedAddresses returns the addresses for the node id from the last call of Introduce, unless they have expired.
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
