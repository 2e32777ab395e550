// Package faultnet is a packet network in memory, for tests of protocols over UDP: packets can be
// lost, delayed and reordered, and links cut, in one direction or both, while it runs. It does not
// interpret the packets.
//
// It starts no goroutines but those of timers, which deliver delayed packets, and those of a
// PublishedPort. It works inside a testing/synctest bubble, where delays and deadlines cost no real
// time. (A bubble's clock begins in the year 2000: certificates that are used in it have to be made
// in it.)
package faultnet

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems/internal/network/delay"
)

const (
	// queuePackets is how many packets wait for one reader. Further packets are dropped, as with
	// UDP.
	queuePackets = 2048
	// maxDelayedBytes bounds the packets in transit. Further packets are dropped.
	maxDelayedBytes = 64 << 20
	// headerBytes is what IPv6 and UDP add to a datagram. IPv4 adds less.
	headerBytes = 40 + 8
)

// Link describes the faults of the packets from one address to another. The zero Link delivers all
// packets at once.
type Link struct {
	Loss   float64       // the share of packets that are lost, 0 to 1
	Delay  time.Duration // how long a packet takes
	Jitter time.Duration // the most that is randomly added to Delay, so that packets overtake each other
	Cut    bool          // nothing arrives
}

// Network connects the sockets that were opened with Listen. It is safe for concurrent use. Losses
// and delays are drawn from the seed, in the order in which packets are sent: two runs are equal if
// the goroutines are scheduled equally.
type Network struct {
	Sent    atomic.Uint64 // packets, lost ones among them
	delayed *delay.Line
	ctx     context.Context // ends with Close
	cancel  context.CancelCauseFunc

	mu       sync.Mutex
	random   *rand.Rand
	sockets  map[string]*conn  // the last one at each address
	names    map[string]string // see SetName
	standard Link
	links    map[[2]string]Link // from one address to another
	mtu      int                // 0: no limit
}

type packet struct {
	from Addr
	data []byte
}

// New returns a network without faults.
func New(seed uint64) *Network {
	n := &Network{
		delayed: delay.NewLine(maxDelayedBytes), random: rand.New(rand.NewPCG(seed, 0)),
		sockets: make(map[string]*conn), links: make(map[[2]string]Link), names: make(map[string]string),
	}
	n.ctx, n.cancel = context.WithCancelCause(context.Background())
	return n
}

// Listen opens a socket with an unused address, for example n1:7000.
func (n *Network) Listen(address string) (net.PacketConn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if before := n.sockets[address]; before != nil && before.ctx.Err() == nil {
		return nil, fmt.Errorf("faultnet: address %s is in use", address)
	}
	n.sockets[address] = n.newConn(Addr(address))
	return n.sockets[address], context.Cause(n.ctx)
}

// SetName has a name resolve to an address from now on, as DNS does. Any other name resolves to itself.
func (n *Network) SetName(name, address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[name] = address
}

func (n *Network) resolve(name string) Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	return Addr(cmp.Or(n.names[name], name))
}

// SetLink sets the faults of the packets from one address to another.
func (n *Network) SetLink(from, to string, link Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.links[[2]string{from, to}] = link
}

// SetAll sets the faults of every link without faults of its own.
func (n *Network) SetAll(link Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.standard = link
}

// Partition removes the faults of single links, and cuts every link between addresses of different
// groups. Addresses in no group reach all others.
func (n *Network) Partition(groups ...[]string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.links)
	for _, group := range groups {
		for _, other := range slices.Concat(groups...) {
			for _, address := range group {
				if !slices.Contains(group, other) {
					n.links[[2]string{address, other}] = Link{Cut: true}
				}
			}
		}
	}
}

// SetMTU makes every link silently drop the datagrams that do not fit into an IPv6 packet of that
// many bytes. Zero removes the limit. A small MTU is no fault, so Heal leaves it.
func (n *Network) SetMTU(bytes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mtu = bytes
}

// Heal removes every fault. Packets in transit keep their delay.
func (n *Network) Heal() {
	n.Partition()
	n.SetAll(Link{})
}

// Close closes every socket and drops the packets in transit.
func (n *Network) Close() {
	n.cancel(net.ErrClosed)
	n.delayed.Close()
}

// send sends a copy of the data.
func (n *Network) send(from Addr, to string, data []byte) {
	n.Sent.Add(1)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mtu > 0 && headerBytes+len(data) > n.mtu {
		return
	}

	link, ok := n.links[[2]string{string(from), to}]
	if !ok {
		link = n.standard
	}
	receiver := n.sockets[to]
	if receiver == nil || link.Cut || link.Loss > 0 && n.random.Float64() < link.Loss {
		return
	}
	sent := packet{from, slices.Clone(data)}
	deliver := func() {
		select {
		case receiver.queue <- sent:
		default:
		}
	}
	takes := link.Delay
	if link.Jitter > 0 {
		takes += time.Duration(n.random.Int64N(int64(link.Jitter)))
	}
	if takes > 0 {
		n.delayed.Add(takes, len(data), deliver)
	} else {
		deliver()
	}
}
