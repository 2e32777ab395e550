// Package faulty injects network faults into a running server, for failure drills. It wraps the server's socket, and
// drops or delays the datagrams to and from chosen peers. It needs no privileges, and never looks at the contents of
// datagrams.
//
// The caller opens and closes the socket. The package starts no goroutines, except for timer callbacks. While a Network
// has no faults, the overhead for each datagram is one atomic load.
package faulty

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/network/delay"
)

const (
	// StartDelay is how long after Inject a fault takes effect, so that the response to the request that injected it
	// still gets through. A server that stalls for longer can lose that response. InjectNow has no such risk.
	StartDelay = 50 * time.Millisecond
	// maxLateBytes is the maximum total size of the datagrams that are currently being delayed. Additional ones are
	// dropped, as by a router whose queue is full.
	maxLateBytes = 32 << 20
)

// Network holds the faults between one server and its peers. It is safe for concurrent use. A nil Network has no
// faults.
type Network struct {
	socket net.PacketConn
	late   *delay.Line                  // delivers the delayed datagrams
	faults atomic.Pointer[[]timedFault] // at most one of each kind, or nil; the slice is replaced, never modified

	mu sync.Mutex // held while faults is replaced
}

// timedFault is a fault with the time in which it is in force.
type timedFault struct {
	cluster.Fault
	begin, end time.Time         // if end is zero, the fault lasts until Heal
	names      map[string]string // maps the key of an address to the ID of the node there
	exempt     Connection        // is not affected while it is open; may be nil
}

// Connection is a connection to a peer, such as a *quic.Conn.
type Connection interface {
	RemoteAddr() net.Addr
	Context() context.Context // ends when the connection is closed
}

// New returns a Network without faults for socket.
func New(socket net.PacketConn) *Network {
	return &Network{socket: socket, late: delay.NewLine(maxLateBytes)}
}

// Inject adds fault, a partition or a latency, and replaces any earlier fault of the same kind. It takes effect after
// StartDelay. nodes must list all nodes of the cluster, with every address that they may send from. A peer at any other
// address is treated as a front end.
func (n *Network) Inject(fault cluster.Fault, nodes map[cluster.NodeID][]net.Addr) {
	n.add(fault, nodes, time.Now().Add(StartDelay), nil)
}

// InjectNow is like Inject, but fault is in force when it returns. If exempt is not nil, fault does not apply to its
// remote address until it is closed. That connection can therefore still confirm the injection.
func (n *Network) InjectNow(fault cluster.Fault, nodes map[cluster.NodeID][]net.Addr, exempt Connection) {
	n.add(fault, nodes, time.Now(), exempt)
}

func (n *Network) add(fault cluster.Fault, nodes map[cluster.NodeID][]net.Addr, begin time.Time, exempt Connection) {
	timed := timedFault{Fault: fault, begin: begin, names: make(map[string]string), exempt: exempt}
	if fault.Lasts > 0 {
		timed.end = timed.begin.Add(fault.Lasts)
	}
	for node, addresses := range nodes {
		for _, address := range addresses {
			timed.names[key(address)] = string(node)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	faults := []timedFault{timed}
	if earlier := n.faults.Load(); earlier != nil {
		faults = append(faults, slices.DeleteFunc(slices.Clone(*earlier), func(f timedFault) bool {
			return f.Kind == fault.Kind
		})...)
	}
	n.faults.Store(&faults)
}

// Heal removes all faults. Datagrams that are already being delayed are still delivered after their delay.
func (n *Network) Heal() {
	if n != nil {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.faults.Store(nil)
	}
}

// Close removes all faults, and delivers the delayed datagrams immediately. The socket must still be open.
func (n *Network) Close() {
	if n != nil {
		n.Heal()
		n.late.Close()
	}
}

// Evades reports whether node would bypass a fault by sending from address. That is the case if the fault lists node
// among its Peers, but address was not one of the node's addresses when the fault was injected.
func (n *Network) Evades(node cluster.NodeID, address net.Addr) bool {
	if n == nil {
		return false
	}
	faults := n.faults.Load()
	return faults != nil && slices.ContainsFunc(*faults, func(fault timedFault) bool {
		isNamed := slices.Contains(fault.Peers, string(node))
		return isNamed && !fault.hasEnded(time.Now()) && fault.names[key(address)] != string(node)
	})
}

func (f *timedFault) hasEnded(now time.Time) bool { return !f.end.IsZero() && !now.Before(f.end) }

// exempts reports whether addressKey belongs to the exempt connection. Once that is closed, its port may be reused for
// ordinary traffic.
func (f *timedFault) exempts(addressKey string) bool {
	return f.exempt != nil && f.exempt.Context().Err() == nil && key(f.exempt.RemoteAddr()) == addressKey
}

// effectOn reports whether the faults drop a datagram, and otherwise how long they delay it. address is its sender if
// direction is Incoming, and its destination otherwise.
func (n *Network) effectOn(direction cluster.Direction, address net.Addr) (lost bool, delay time.Duration) {
	faults := n.faults.Load()
	if faults == nil {
		return false, 0
	}
	now, from := time.Now(), key(address)
	for i := range *faults {
		fault := &(*faults)[i]
		name, isNode := fault.names[from]
		if !isNode {
			name = cluster.FrontEnds
		}
		switch {
		case now.Before(fault.begin) || fault.hasEnded(now),
			fault.Direction != cluster.BothWays && fault.Direction != direction,
			len(fault.Peers) > 0 && !slices.Contains(fault.Peers, name),
			fault.exempts(from):
			// The fault is not in force, or does not apply to this direction or peer.
		case fault.Kind == cluster.Partition:
			return true, 0
		default:
			delay = fault.Delay + time.Duration(rand.Int64N(int64(fault.Jitter)+1))
		}
	}
	return false, delay
}

// key returns a map key for address. An IPv4 address and its IPv4-mapped IPv6 form have the same key.
func key(address net.Addr) string {
	if udp, ok := address.(*net.UDPAddr); ok {
		ip := udp.AddrPort().Addr().Unmap().WithZone("")
		return netip.AddrPortFrom(ip, udp.AddrPort().Port()).String()
	}
	return address.String()
}
