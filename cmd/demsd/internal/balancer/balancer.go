// Package balancer implements the PROXY protocol, in which a load balancer sends the client's address in a header at
// the start of each connection.
//
// go-proxyproto parses the header, and this package decides which peers are trusted to send one. It starts no
// goroutine. A connection reads its header when it is first used instead of in Accept, so a peer that sends nothing
// never blocks the listener.
package balancer

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pires/go-proxyproto"

	"dems/internal/network/connlimit"
)

const (
	// headerTimeout is how long RemoteAddr waits for the header. The PROXY protocol's specification asks for at least
	// three seconds.
	headerTimeout = 5 * time.Second
	// bufferBytes is large enough for a version 1 header, which go-proxyproto needs to find in the buffer in one piece.
	bufferBytes   = 128
	warningPeriod = time.Minute
)

// Networks are the address ranges of the trusted load balancers.
type Networks []netip.Prefix

// ParseNetworks parses networks in CIDR notation, and single addresses.
func ParseNetworks(typed []string) (networks Networks, err error) {
	for _, text := range typed {
		text = strings.TrimSpace(text)
		network, err := netip.ParsePrefix(text)
		if address, wrong := netip.ParseAddr(text); wrong == nil {
			network, err = address.Unmap().Prefix(address.Unmap().BitLen())
		}

		switch {
		case text == "":
		case err != nil || network.Addr().Is4In6():
			return nil, fmt.Errorf("%q is not an address or network: use a value such as 10.0.0.5 or 10.0.0.0/24", text)
		default:
			networks = append(networks, network)
		}
	}
	return networks, nil
}

// Listen wraps inner so that connections from the networks in n report the client's address as their RemoteAddr. Other
// connections are not changed, so a header from an untrusted peer is treated as a malformed request.
//
// A balancer must send the header unless isOptional is true, which is meant for a port that does not use the client's
// address. Connections from this machine, such as those of demsd health, never need a header.
//
// Both exceptions depart from the PROXY specification, which forbids an optional header. Port 80 uses isOptional, so
// that certificate challenges succeed whether or not the balancer sends a header there.
func (n Networks) Listen(inner net.Listener, isOptional bool, logger *slog.Logger) net.Listener {
	if len(n) == 0 {
		return inner
	}
	return &listener{Listener: inner, balancers: n, isOptional: isOptional, warnings: &connlimit.Warnings{Logger: logger}}
}

type listener struct {
	net.Listener
	balancers  Networks
	isOptional bool
	warnings   *connlimit.Warnings
}

func (l *listener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}

	peer := addressOf(accepted.RemoteAddr())
	if !slices.ContainsFunc(l.balancers, func(network netip.Prefix) bool { return network.Contains(peer) }) {
		return accepted, nil
	}
	isOwn := peer.IsLoopback() || peer == addressOf(accepted.LocalAddr())
	return &conn{
		Conn: accepted, reader: bufio.NewReaderSize(accepted, bufferBytes), client: accepted.RemoteAddr(),
		needsHeader: !l.isOptional && !isOwn, warnings: l.warnings,
	}, nil
}

func addressOf(address net.Addr) netip.Addr {
	parsed, _ := netip.ParseAddrPort(address.String()) // the zero Addr is in no network
	return parsed.Addr().Unmap().WithZone("")
}

// conn is a connection from a balancer.
type conn struct {
	net.Conn
	reader      *bufio.Reader
	needsHeader bool
	warnings    *connlimit.Warnings
	tell        func(net.Addr) // set by OnAddress, and called once the header has been read; may be nil

	header  sync.Once // runs readHeader, which sets the following fields
	client  net.Addr
	isCheck bool
	failure error
}

// IsCheck reports whether the connection is the balancer's own, such as a health check, and not relayed for a client.
// It returns false until the header has been read.
func (c *conn) IsCheck() bool { return c.isCheck }

// OnAddress implements connlimit.Relayed.
func (c *conn) OnAddress(tell func(net.Addr)) { c.tell = tell }

// Read reads the header first, under the caller's deadline.
func (c *conn) Read(data []byte) (int, error) {
	c.header.Do(c.readHeader)
	if c.failure != nil {
		return 0, c.failure
	}
	return c.reader.Read(data)
}

// RemoteAddr waits for the header, and returns the client's address. It needs its own timeout, because net/http calls
// it before setting any deadline.
func (c *conn) RemoteAddr() net.Addr {
	c.header.Do(func() {
		_ = c.SetReadDeadline(time.Now().Add(headerTimeout)) // if the connection is closed, the read fails too
		c.readHeader()
		_ = c.SetReadDeadline(time.Time{})
	})
	return c.client
}

// CloseWrite passes the call on to the TCP connection. net/http shuts down the sending side before it closes a
// connection, so that the client receives the whole response.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// awaitLine waits until a version 1 header, which is one line of text, is completely in the buffer. go-proxyproto
// rejects a header that arrives in pieces. awaitLine returns immediately if the data begins with anything else.
func (c *conn) awaitLine() {
	for {
		got, _ := c.reader.Peek(c.reader.Buffered())
		isBegun := bytes.HasPrefix(got, proxyproto.SIGV1) || bytes.HasPrefix(proxyproto.SIGV1, got)
		if !isBegun || bytes.Contains(got, []byte("\n")) {
			return
		}
		if _, err := c.reader.Peek(len(got) + 1); err != nil {
			return // proxyproto.Read reports the error
		}
	}
}

func (c *conn) readHeader() {
	_, c.failure = c.reader.Peek(1)
	if c.failure != nil { // a TCP health check closes without sending anything
		return
	}

	c.awaitLine()
	header, err := proxyproto.Read(c.reader)
	switch {
	case errors.Is(err, proxyproto.ErrNoProxyProtocol) && !c.needsHeader:
	case err != nil:
		c.warnings.Log(warningPeriod, "a connection from an address in --proxy-protocol has no valid PROXY header, and is "+
			"closed; have the balancer send one, also in its health checks", "address", c.client, "error", err)
		c.failure = io.EOF // net/http then closes the connection without a response
		return
	case header.Command.IsLocal():
		c.isCheck = true
	default:
		// If the header has no TCP source address, keep the balancer's address.
		if client, isTCP := header.SourceAddr.(*net.TCPAddr); isTCP {
			c.client = client
		}
	}

	if c.tell != nil {
		c.tell(c.client)
	}
}
