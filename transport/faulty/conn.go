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

// conn is a socket whose datagrams go through a Network. One goroutine reads at a time, as quic-go
// does; everything else may be called concurrently.
type conn struct {
	net.PacketConn
	network   *Network
	readBatch func(messages []ipv4.Message, flags int) (int, error) // of the socket

	mu       sync.Mutex
	deadline time.Time      // for reading, as set by SetReadDeadline
	arrived  []ipv4.Message // datagrams that were late; until they are read, the socket's deadline is over
}

// udpConn is a conn that can do what makes quic-go fast: read many datagrams with one system call,
// and send many with one, which the kernel divides.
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

// batchReader is a socket with its own way to read many datagrams.
type batchReader interface {
	ReadBatch(messages []ipv4.Message, flags int) (int, error)
}

// Conn returns the socket as it is on this network.
func (n *Network) Conn() net.PacketConn { return n.Wrap(n.socket) }

// Wrap returns any socket of the same server as it is on this network.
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

// WriteTo implements net.PacketConn. A datagram that is lost on the way is no error.
func (c *conn) WriteTo(data []byte, to net.Addr) (int, error) {
	lost, delay := c.network.fate(cluster.Outgoing, to)
	if !lost && delay == 0 {
		return c.PacketConn.WriteTo(data, to)
	}
	if !lost {
		late := slices.Clone(data)
		c.network.late.Add(delay, len(data), func() { c.PacketConn.WriteTo(late, to) })
	}
	return len(data), nil
}

// WriteMsgUDP is that of net.UDPConn. A datagram that is lost on the way is no error.
func (c udpConn) WriteMsgUDP(data, control []byte, to *net.UDPAddr) (size, controlSize int, err error) {
	lost, delay := c.faulty.network.fate(cluster.Outgoing, to)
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

// ReadBatch is that of ipv4.PacketConn.
func (c udpConn) ReadBatch(messages []ipv4.Message, flags int) (int, error) {
	return c.faulty.ReadBatch(messages, flags)
}

// ReadBatch is that of ipv4.PacketConn: it returns at least one message, or an error.
func (c *conn) ReadBatch(messages []ipv4.Message, flags int) (int, error) {
	for {
		count, err := c.readBatch(messages, flags)
		if err != nil {
			if late := c.takeArrived(messages); late > 0 {
				return late, nil
			}
			return 0, err
		}
		if count = c.sift(messages[:count]); count > 0 {
			return count, nil
		}
	}
}

// sift moves the messages that arrive now to the front and returns how many they are. Their buffers
// stay where they are, because the caller knows each by its place.
func (c *conn) sift(messages []ipv4.Message) int {
	kept := 0
	for i := range messages {
		m := &messages[i]
		lost, delay := c.network.fate(cluster.Incoming, m.Addr)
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

// fill copies a message as the kernel would: what does not fit is cut off.
func fill(to, from *ipv4.Message) {
	to.N, to.NN = copy(to.Buffers[0], from.Buffers[0][:from.N]), copy(to.OOB, from.OOB[:from.NN])
	to.Flags, to.Addr = from.Flags, from.Addr
}

// arrive hands the reader a message that was late.
func (c *conn) arrive(message ipv4.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.arrived = append(c.arrived, message)
	c.PacketConn.SetReadDeadline(time.Unix(1, 0)) // wakes the reader
}

// takeArrived reads messages that were late.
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
