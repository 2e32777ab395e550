// Package balancer takes a client's address from the PROXY header that a load balancer sends before the client's bytes.
//
// go-proxyproto parses the header. This package decides whose header counts. It starts no goroutine: a connection reads
// its header when it is first used, so a silent one never holds up the listener.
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
	// headerTimeout is how long RemoteAddr waits for the header. The specification asks for at least 3 s.
	headerTimeout = 5 * time.Second
	// bufferBytes holds a header of version 1, which the library needs in one piece.
	bufferBytes   = 128
	warningPeriod = time.Minute
)

// Networks are the addresses of the balancers.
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

// Listen returns a listener whose connections from the balancers have the address of their client. Others stay as they
// are, so a header from elsewhere is a malformed request.
//
// A balancer has to send the header, unless isOptional is set for a port that does not use the address. Programs on the
// server's own machine, such as demsd health, never need one.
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
	tell        func(net.Addr) // nil: nobody has asked

	header  sync.Once // sets the rest
	client  net.Addr
	isCheck bool
	failure error
}

// IsCheck reports whether the balancer has opened the connection for itself. It is false before the first read.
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

// RemoteAddr waits for the header. Package net/http calls it before it sets a deadline.
func (c *conn) RemoteAddr() net.Addr {
	c.header.Do(func() {
		_ = c.SetReadDeadline(time.Now().Add(headerTimeout)) // the read notices if it is closed
		c.readHeader()
		_ = c.SetReadDeadline(time.Time{})
	})
	return c.client
}

// CloseWrite lets net/http end an answer before it closes, so that the client gets it.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// awaitLine waits for the end of a header of version 1. The library refuses one that arrives in pieces.
func (c *conn) awaitLine() {
	for {
		got, _ := c.reader.Peek(c.reader.Buffered())
		isBegun := bytes.HasPrefix(got, proxyproto.SIGV1) || bytes.HasPrefix(proxyproto.SIGV1, got)
		if !isBegun || bytes.Contains(got, []byte("\n")) {
			return
		}
		if _, err := c.reader.Peek(len(got) + 1); err != nil {
			return // the library says what is wrong
		}
	}
}

func (c *conn) readHeader() {
	if _, c.failure = c.reader.Peek(1); c.failure != nil { // a check of the port sends nothing
		return
	}

	c.awaitLine()
	header, err := proxyproto.Read(c.reader)
	switch {
	case errors.Is(err, proxyproto.ErrNoProxyProtocol) && !c.needsHeader:
	case err != nil:
		c.warnings.Log(warningPeriod, "a connection from an address in --proxy-protocol has no valid PROXY header, and is "+
			"closed; have the balancer send one, also in its health checks", "address", c.client, "error", err)
		c.failure = io.EOF // net/http then closes it without an answer
		return
	case header.Command.IsLocal():
		c.isCheck = true
	default:
		// A header may name no TCP client, and then the balancer's address stays.
		if client, isTCP := header.SourceAddr.(*net.TCPAddr); isTCP {
			c.client = client
		}
	}

	if c.tell != nil {
		c.tell(c.client)
	}
}
