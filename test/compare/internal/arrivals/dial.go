package arrivals

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"syscall"
	"time"

	"golang.org/x/net/http2"

	"dems/internal/network/delay"
)

// connectTimeout limits the handshake of TCP, and then that of TLS.
const connectTimeout = 30 * time.Second

// browserTLS offers Go's key exchanges, which are those of browsers. Checking the chain would only cost the load time.
var browserTLS = &tls.Config{InsecureSkipVerify: true, ServerName: "localhost", NextProtos: []string{http2.NextProtoTLS}}

// lateConn connects at its first write. So a client makes its keys before the measurement, as if on its own machine.
type lateConn struct {
	net.Conn
	dial func() (net.Conn, error) // is called once
	err  error
}

func (c *lateConn) Write(data []byte) (int, error) {
	if c.Conn == nil && c.err == nil {
		c.Conn, c.err = c.dial()
	}
	if c.err != nil {
		return 0, c.err
	}
	return c.Conn.Write(data)
}

// farConn is a connection over a distance. It delays each write by the whole round trip.
type farConn struct {
	net.Conn
	roundTrip time.Duration
	line      *delay.Line
}

func (c *farConn) Write(data []byte) (int, error) {
	data = bytes.Clone(data)
	c.line.Add(c.roundTrip, 0, func() { _, _ = c.Conn.Write(data) }) // the next read notices a failure
	return len(data), nil
}

// deafConn never reads an answer.
type deafConn struct{ net.Conn }

var errDeaf = errors.New("it does not read")

func (deafConn) Read([]byte) (int, error) { return 0, errDeaf }

// stall opens a connection that sends a ClientHello, and then nothing.
func stall(ctx context.Context, address string) error {
	plain, err := dial(ctx, crowdDialer(), address)
	if err != nil {
		return err
	}
	if err := tls.Client(deafConn{plain}, browserTLS).Handshake(); !errors.Is(err, errDeaf) {
		return err
	}
	return nil
}

// crowdDialer returns a dialer with one of many loopback addresses, none of which is that of the shop and the door. From
// a single address, a crowd would use so many ports that the kernel spends its time searching for a free one.
func crowdDialer() net.Dialer {
	const bindAddressNoPort = 24 // Linux's IP_BIND_ADDRESS_NO_PORT, which leaves choosing the port to connect

	return net.Dialer{
		LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, 0, 1+rand.N[byte](250))},
		Control: func(_, _ string, raw syscall.RawConn) error {
			return raw.Control(func(socket uintptr) {
				_ = syscall.SetsockoptInt(int(socket), syscall.IPPROTO_IP, bindAddressNoPort, 1) // it only saves time
			})
		},
	}
}

// dial returns a connection that ends with ctx.
func dial(ctx context.Context, dialer net.Dialer, address string) (net.Conn, error) {
	dialer.KeepAlive = -1
	dialer.Timeout = connectTimeout
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() {
		_ = conn.(*net.TCPConn).SetLinger(0) // the next round needs the port
		_ = conn.Close()
	})
	return conn, nil
}
