package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
)

// FaultKind says how a node or its network misbehaves in a failure drill.
type FaultKind uint8

// The faults. Their numbers are sent between servers of different versions: append, never renumber.
const (
	NoFault      FaultKind = iota
	WrongResults           // the node returns wrong results, although its state is correct
	WrongState             // the node's state is corrupted once
	Slow                   // the node responds late
	Mute                   // the node does not respond
	Partition              // datagrams to and from peers are lost
	Latency                // datagrams to and from peers are delayed
	Bug                    // the order with the ID BugOrderID panics halfway, and HangOrderID hangs
	faultKindCount
)

var faultNames = [faultKindCount]string{
	"none", "wrong-results", "wrong-state", "slow", "mute", "partition", "latency", "bug",
}

// The order IDs that trigger the fault Bug.
const (
	BugOrderID  = "shared-bug"
	HangOrderID = "shared-hang"
)

// String returns the name that the API uses for k.
func (k FaultKind) String() string { return dems.NameOf(faultNames[:], k) }

// FaultKinds returns every fault but NoFault, in the order of their numbers.
func FaultKinds() []FaultKind { return allBelow(faultKindCount) }

// ParseFaultKind returns the kind of fault with the given name. It reports false for an unknown name, and for NoFault.
func ParseFaultKind(name string) (FaultKind, bool) {
	kind, _ := dems.Named[FaultKind](faultNames[:], name)
	return kind, kind != NoFault
}

// OfNetwork reports whether k is a fault of the node's network, rather than of the node itself.
func (k FaultKind) OfNetwork() bool { return k == Partition || k == Latency }

// Direction says which datagrams a fault of the network affects, seen from the node with the fault.
type Direction uint8

// The directions. Their numbers are sent between servers of different versions: append, never
// renumber.
const (
	BothWays Direction = iota
	Incoming           // from peers to the node
	Outgoing           // from the node to peers
	directionCount
)

var directionNames = [directionCount]string{"both", "incoming", "outgoing"}

// String returns the name that the API uses for d.
func (d Direction) String() string { return dems.NameOf(directionNames[:], d) }

// ParseDirection returns the direction with that name.
func ParseDirection(name string) (Direction, bool) {
	return dems.Named[Direction](directionNames[:], name)
}

// FrontEnds stands for all front ends in Fault.Peers. No node may have this ID.
const FrontEnds = "frontends"

// Fault describes a fault that a drill injects into a node or its network. Check defines which fields each kind uses.
type Fault struct {
	Kind      FaultKind     // NoFault clears all faults
	Requests  int           // the fault stops after this many requests; 0 means no limit
	Delay     time.Duration // added to each response or datagram
	Jitter    time.Duration // largest random addition to Delay
	Peers     []string      // the affected peers: node IDs or FrontEnds; empty means all
	Direction Direction     // of the affected datagrams
	Lasts     time.Duration // the fault stops after this time; 0 means no limit
}

// FaultBody is the JSON form of a Fault, in a client's request and in the front end's response. Zero values are
// omitted.
type FaultBody struct {
	Node               NodeID   `json:"node"`
	Kind               string   `json:"kind"`
	Requests           uint32   `json:"requests,omitzero"`
	Milliseconds       uint32   `json:"milliseconds,omitzero"` // Delay
	JitterMilliseconds uint32   `json:"jitterMilliseconds,omitzero"`
	Peers              []string `json:"peers,omitzero"`
	Direction          string   `json:"direction,omitzero"`
	LastsMilliseconds  uint32   `json:"lastsMilliseconds,omitzero"`
}

// Body returns the JSON form of f as a fault of node.
func (f *Fault) Body(node NodeID) FaultBody {
	body := FaultBody{
		Node: node, Kind: f.Kind.String(), Requests: uint32(f.Requests), Milliseconds: uint32(f.Delay.Milliseconds()),
		JitterMilliseconds: uint32(f.Jitter.Milliseconds()), Peers: f.Peers,
		LastsMilliseconds: uint32(f.Lasts.Milliseconds()),
	}
	if f.Kind.OfNetwork() {
		body.Direction = f.Direction.String()
	}
	return body
}

// Fault converts b to a Fault and validates it. problem is an error message for the client, or "" if b is valid.
func (b *FaultBody) Fault() (fault Fault, problem string) {
	fault = Fault{
		Requests: int(b.Requests), Peers: b.Peers, Delay: time.Duration(b.Milliseconds) * time.Millisecond,
		Jitter: time.Duration(b.JitterMilliseconds) * time.Millisecond,
		Lasts:  time.Duration(b.LastsMilliseconds) * time.Millisecond,
	}
	var ok bool
	if fault.Kind, ok = ParseFaultKind(b.Kind); !ok {
		fault.Kind = faultKindCount // makes Check fail with a message that lists the valid kinds
	}
	if fault.Direction, ok = ParseDirection(b.Direction); !ok && b.Direction != "" {
		return fault, "The direction is incoming, outgoing or both; leave it out for both."
	}
	if b.Peers != nil && len(b.Peers) == 0 {
		return fault, "The list of peers has at least one entry; leave it out for all peers."
	}
	return fault, fault.Check()
}

// Check returns an error message for the client if f is invalid, and "" otherwise.
func (f *Fault) Check() string {
	switch {
	case f.Kind >= faultKindCount:
		return "The kind is " + strings.Join(faultNames[WrongResults:faultKindCount-1], ", ") + " or " +
			faultNames[faultKindCount-1] + "."
	case f.Requests < 0 || f.Requests > MaxFaultRequests:
		return fmt.Sprintf("The number of requests is 0 to %d.", MaxFaultRequests)
	case f.Kind == WrongState && f.Requests != 0:
		return "The state is altered once: wrong-state takes no number of requests."
	case f.Kind == Slow && (f.Delay <= 0 || f.Delay > MaxFaultDelay):
		return fmt.Sprintf("A slow node needs milliseconds from 1 to %d.", MaxFaultDelay.Milliseconds())
	case f.Kind == Latency && (f.Delay <= 0 || f.Delay > MaxFaultDelay):
		return fmt.Sprintf("Latency needs milliseconds from 1 to %d.", MaxFaultDelay.Milliseconds())
	case f.Kind != Slow && f.Kind != Latency && f.Delay != 0:
		return "Only a slow node and latency take milliseconds."
	}
	return f.checkNetwork()
}

// checkNetwork checks the fields that only faults of the network have.
func (f *Fault) checkNetwork() string {
	if !f.Kind.OfNetwork() {
		if len(f.Peers) > 0 || f.Direction != BothWays || f.Lasts != 0 || f.Jitter != 0 {
			return "Only partition and latency take peers, a direction, a jitter and how long they last."
		}
		return ""
	}
	switch {
	case f.Requests != 0:
		return "A fault of the network ends after a time, not after a number of requests."
	case f.Direction >= directionCount:
		return "The direction is incoming, outgoing or both."
	case f.Kind == Partition && (f.Lasts <= 0 || f.Lasts > MaxFaultLasts):
		return fmt.Sprintf("A partition needs how long it lasts, from 1 to %d milliseconds.",
			MaxFaultLasts.Milliseconds())
	case f.Lasts < 0 || f.Lasts > MaxFaultLasts:
		return fmt.Sprintf("Latency lasts for 1 to %d milliseconds.", MaxFaultLasts.Milliseconds())
	case f.Kind == Partition && f.Jitter != 0:
		return "Only latency takes a jitter."
	case f.Jitter < 0 || f.Jitter > MaxFaultDelay-f.Delay:
		return fmt.Sprintf("Delay and jitter together are at most %d milliseconds.", MaxFaultDelay.Milliseconds())
	case len(f.Peers) > MaxFaultPeers:
		return fmt.Sprintf("At most %d peers.", MaxFaultPeers)
	}
	for i, peer := range f.Peers {
		switch {
		case !ValidName(peer):
			return fmt.Sprintf("Peers are IDs of nodes, and %s: %.40q is neither.", FrontEnds, peer)
		case slices.Contains(f.Peers[:i], peer):
			return fmt.Sprintf("The peer %s is listed twice.", peer)
		}
	}
	return ""
}
