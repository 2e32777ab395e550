package faulty

import (
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"dems/cluster"

	"golang.org/x/net/ipv4"
)

// conn is a socket whose datagrams are subject to the faults of a Network. Only one goroutine may read at a time, which
// is how quic-go uses a socket. All other methods may be called concurrently.
type conn struct {
	net.PacketConn
	network   *Network
	readBatch func(messages []ipv4.Message, flags int) (int, error) // reads from the underlying socket

	mu       sync.Mutex
	deadline time.Time // the read deadline that the user of the conn has set
	// arrived holds incoming datagrams whose delay is over. While it is not empty, the underlying socket has a read
	// deadline in the past. That makes a blocked read return, so that ReadBatch can deliver them.
	arrived []ipv4.Message
}

// udpConn is a conn for a UDP socket. It has the additional methods with which quic-go receives and sends many
// datagrams in one system call.
type udpConn struct {
	udpSocket
	faulty *conn
}

// udpSocket is a *net.UDPConn, or something that stands in for one.
type udpSocket interface {
	net.Conn
	net.PacketConn
	syscall.Conn
	SetReadBuffer(bytes int) error
	SetWriteBuffer(bytes int) error
	ReadMsgUDP(data, control []byte) (size, controlSize, flags int, from *net.UDPAddr, err error)
	WriteMsgUDP(data, control []byte, to *net.UDPAddr) (size, controlSize int, err error)
}

// batchReader is a socket that has its own implementation of reading many datagrams in one call.
type batchReader interface {
	ReadBatch(messages []ipv4.Message, flags int) (int, error)
}

// Conn returns the socket that was passed to New, wrapped so that the faults of n apply to it.
func (n *Network) Conn() net.PacketConn { return n.Wrap(n.socket) }

// Wrap wraps socket, which may be any socket of the same server, so that the faults of n apply to it. If n is nil, it
// returns socket unchanged.
func (n *Network) Wrap(socket net.PacketConn) net.PacketConn {
	if n == nil {
		return socket
	}

	c := &conn{PacketConn: socket, network: n}
	if udp, ok := socket.(udpSocket); ok {
		reader, ok := udp.(batchReader)
		if !ok {
			reader = ipv4.NewPacketConn(udp)
		}
		c.readBatch = reader.ReadBatch
		return udpConn{udp, c}
	}
	c.readBatch = func(messages []ipv4.Message, _ int) (int, error) {
		var err error
		messages[0].N, messages[0].Addr, err = socket.ReadFrom(messages[0].Buffers[0])
		return 1, err
	}
	return c
}

// WriteTo implements net.PacketConn. It reports success even if a fault drops the datagram.
func (c *conn) WriteTo(data []byte, to net.Addr) (int, error) {
	lost, delay := c.network.effectOn(cluster.Outgoing, to)
	if !lost && delay == 0 {
		return c.PacketConn.WriteTo(data, to)
	}
	if !lost {
		late := slices.Clone(data)
		c.network.late.Add(delay, len(data), func() { c.PacketConn.WriteTo(late, to) })
	}
	return len(data), nil
}

// WriteMsgUDP is like net.UDPConn.WriteMsgUDP. It reports success even if a fault drops the datagram.
func (c udpConn) WriteMsgUDP(data, control []byte, to *net.UDPAddr) (size, controlSize int, err error) {
	lost, delay := c.faulty.network.effectOn(cluster.Outgoing, to)
	if !lost && delay == 0 {
		return c.udpSocket.WriteMsgUDP(data, control, to)
	}
	if !lost {
		late, lateControl := slices.Clone(data), slices.Clone(control)
		c.faulty.network.late.Add(delay, len(data), func() { c.udpSocket.WriteMsgUDP(late, lateControl, to) })
	}
	return len(data), len(control), nil
}

func (c *conn) ReadFrom(data []byte) (int, net.Addr, error) {
	messages := []ipv4.Message{{Buffers: [][]byte{data}}}
	_, err := c.ReadBatch(messages, 0)
	return messages[0].N, messages[0].Addr, err
}

// ReadBatch is like ipv4.PacketConn.ReadBatch.
func (c udpConn) ReadBatch(messages []ipv4.Message, flags int) (int, error) {
	return c.faulty.ReadBatch(messages, flags)
}

// ReadBatch is like ipv4.PacketConn.ReadBatch. It returns at least one message, or an error.
func (c *conn) ReadBatch(messages []ipv4.Message, flags int) (int, error) {
	for {
		count, err := c.readBatch(messages, flags)
		if err != nil {
			// The error may be the timeout with which arrive has interrupted the read.
			if late := c.takeArrived(messages); late > 0 {
				return late, nil
			}
			return 0, err
		}
		count = c.applyIncomingFaults(messages[:count])
		if count > 0 {
			return count, nil
		}
	}
}

// applyIncomingFaults applies the faults to messages, which were just received. It drops or delays those that a fault
// affects, moves the others to the front, and returns their number. It copies the data instead of swapping buffers,
// because quic-go expects each buffer to stay at its index.
func (c *conn) applyIncomingFaults(messages []ipv4.Message) int {
	kept := 0
	for i := range messages {
		m := &messages[i]
		lost, delay := c.network.effectOn(cluster.Incoming, m.Addr)
		switch {
		case lost:
		case delay > 0:
			late := ipv4.Message{Buffers: [][]byte{make([]byte, m.N)}, OOB: make([]byte, m.NN)}
			fill(&late, m)
			c.network.late.Add(delay, m.N, func() { c.arrive(late) })
		default:
			if kept < i {
				fill(&messages[kept], m)
			}
			kept++
		}
	}
	return kept
}

// fill copies one message into another's existing buffers. Like the kernel, it truncates data that does not fit.
func fill(to, from *ipv4.Message) {
	to.N, to.NN = copy(to.Buffers[0], from.Buffers[0][:from.N]), copy(to.OOB, from.OOB[:from.NN])
	to.Flags, to.Addr = from.Flags, from.Addr
}

// arrive queues a message whose delay is over, and wakes the reader.
func (c *conn) arrive(message ipv4.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.arrived = append(c.arrived, message)
	c.PacketConn.SetReadDeadline(time.Unix(1, 0)) // a deadline in the past interrupts a blocked read
}

// takeArrived moves messages from c.arrived into messages, and returns their number. Once none are left, it restores
// the user's read deadline.
func (c *conn) takeArrived(messages []ipv4.Message) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	count := min(len(messages), len(c.arrived))
	for i := range count {
		fill(&messages[i], &c.arrived[i])
	}
	c.arrived = slices.Delete(c.arrived, 0, count)
	if len(c.arrived) == 0 {
		c.PacketConn.SetReadDeadline(c.deadline)
	}
	return count
}

// SetReadDeadline implements net.PacketConn. While c.arrived is not empty, it only records t, which takeArrived applies
// later.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = t
	if len(c.arrived) > 0 {
		return nil
	}
	return c.PacketConn.SetReadDeadline(t)
}

func (c udpConn) SetReadDeadline(t time.Time) error { return c.faulty.SetReadDeadline(t) }
