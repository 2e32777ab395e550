// Package faulty gives a server's socket a network that can be cut and slowed while it runs, for
// drills: datagrams to and from others are lost or late as if the cable were to blame. It needs no
// privileges and does not know what datagrams mean.
//
// It owns no socket: the caller opens and closes it. It starts no goroutines but those of timers.
// While a Network has no faults, a datagram costs one atomic load.
package faulty

import (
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
	// StartDelay is how long after its injection a fault begins, so that the answer to the
	// injection still gets through.
	StartDelay = 50 * time.Millisecond
	// maxLateBytes is how many bytes can be late at once. Further datagrams are lost, as in a
	// router whose queue is full.
	maxLateBytes = 32 << 20
)

// Network is the network between one socket and all others. It is safe for concurrent use. A nil
// Network has no faults.
type Network struct {
	socket net.PacketConn
	late   *delay.Line
	faults atomic.Pointer[[]timedFault] // at most one of each kind; never changed in place; nil: none

	mu sync.Mutex // held while faults is replaced
}

// timedFault is a fault with the time in which it is in force.
type timedFault struct {
	cluster.Fault
	begin, end time.Time         // no end: until Heal
	names      map[string]string // the node at an address, by key
}

// New returns the network of a socket; it has no fault.
func New(socket net.PacketConn) *Network {
	return &Network{socket: socket, late: delay.NewLine(maxLateBytes)}
}

// Inject starts a partition or a latency, in place of one of the same kind. It begins after
// StartDelay. Nodes are all nodes of the cluster with every address that they may send from: a peer
// that sends from none of these counts as a front end.
func (n *Network) Inject(fault cluster.Fault, nodes map[cluster.NodeID][]net.Addr) {
	timed := timedFault{Fault: fault, begin: time.Now().Add(StartDelay), names: make(map[string]string)}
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

// Heal ends all faults. Datagrams that are late already still arrive late.
func (n *Network) Heal() {
	if n != nil {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.faults.Store(nil)
	}
}

// Close ends all faults and delivers at once what is late. The socket must still be open.
func (n *Network) Close() {
	if n != nil {
		n.Heal()
		n.late.Close()
	}
}

// Evades reports whether a node would escape a fault that names it, because it sends from an address that the fault
// does not know.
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

// fate says what happens to a datagram in a direction, to or from an address.
func (n *Network) fate(direction cluster.Direction, address net.Addr) (lost bool, delay time.Duration) {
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
			len(fault.Peers) > 0 && !slices.Contains(fault.Peers, name):
		case fault.Kind == cluster.Partition:
			return true, 0
		default:
			delay = fault.Delay + time.Duration(rand.Int64N(int64(fault.Jitter)+1))
		}
	}
	return false, delay
}

// key tells addresses apart: an IPv4 address has the same one however it is written.
func key(address net.Addr) string {
	if udp, ok := address.(*net.UDPAddr); ok {
		ip := udp.AddrPort().Addr().Unmap().WithZone("")
		return netip.AddrPortFrom(ip, udp.AddrPort().Port()).String()
	}
	return address.String()
}
