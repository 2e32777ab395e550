package faultnet

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// Addr is an address on a Network, for example n1:7000. It implements net.Addr.
type Addr string

func (Addr) Network() string  { return "faultnet" }
func (a Addr) String() string { return string(a) }

// conn is a socket on a Network. As with UDP, sending to an unused address is no error.
type conn struct {
	network *Network
	address Addr
	queue   chan packet
	ctx     context.Context // ends with Close
	cancel  context.CancelCauseFunc

	mu      sync.Mutex
	reading context.Context // ends at the deadline for reading, and when there is another one
	stop    context.CancelFunc
}

func (n *Network) newConn(address Addr) *conn {
	c := &conn{network: n, address: address, queue: make(chan packet, queuePackets)}
	c.ctx, c.cancel = context.WithCancelCause(n.ctx)
	c.reading, c.stop = context.WithCancel(c.ctx)
	return c
}

// ReadFrom implements net.PacketConn.
func (c *conn) ReadFrom(data []byte) (int, net.Addr, error) {
	for {
		c.mu.Lock()
		reading := c.reading
		c.mu.Unlock()
		if reading.Err() == nil {
			select {
			case arrived := <-c.queue:
				return copy(data, arrived.data), arrived.from, nil
			case <-reading.Done():
			}
		}
		if err := cmp.Or(context.Cause(c.ctx), context.Cause(reading)); !errors.Is(err, context.Canceled) {
			return 0, nil, err
		}
	}
}

// WriteTo implements net.PacketConn. It never blocks.
func (c *conn) WriteTo(data []byte, to net.Addr) (int, error) {
	if c.ctx.Err() != nil {
		return 0, net.ErrClosed
	}
	c.network.send(c.address, to.String(), data)
	return len(data), nil
}

// Close implements net.PacketConn. The address is free afterwards.
func (c *conn) Close() error {
	c.cancel(net.ErrClosed)
	return nil
}

// SetReadDeadline implements net.PacketConn.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stop()
	if t.IsZero() {
		c.reading, c.stop = context.WithCancel(c.ctx)
	} else {
		c.reading, c.stop = context.WithDeadlineCause(c.ctx, t, os.ErrDeadlineExceeded)
	}
	return nil
}

// The rest of net.PacketConn. Writes never block.
func (c *conn) LocalAddr() net.Addr                { return c.address }
func (c *conn) SetDeadline(t time.Time) error      { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(t time.Time) error { return nil }

// QUIC needs these methods of a UDP socket, too. Buffers keep their size.
func (c *conn) ResolveAddr(address string) (net.Addr, error) { return c.network.resolve(address), nil }
func (c *conn) SetReadBuffer(int) error                      { return nil }
func (c *conn) SetWriteBuffer(int) error                     { return nil }
