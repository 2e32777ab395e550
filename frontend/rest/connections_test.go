package rest

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"dems/internal/network/connlimit"
)

// fakeConn is a connection from an address.
type fakeConn struct {
	net.Conn
	from     string
	reported net.Conn // what the ConnState hook gets: this connection, or TLS over it
	closed   bool
}

func (c *fakeConn) RemoteAddr() net.Addr { return fakeAddress(c.from) }
func (c *fakeConn) Close() error         { c.closed = true; return nil }

type fakeAddress string

func (fakeAddress) Network() string  { return "tcp" }
func (a fakeAddress) String() string { return string(a) }

// connectFrom opens connections from an address, and returns them and how many the server keeps.
func connectFrom(connState func(net.Conn, http.ConnState), from string, count int) (all []*fakeConn, kept int) {
	for range count {
		conn := &fakeConn{from: from}
		conn.reported = conn
		if all = append(all, conn); len(all)%2 == 0 { // every second one uses TLS, which must make no difference
			conn.reported = tls.Server(conn, nil)
		}
		connState(conn.reported, http.StateNew)
	}
	for _, conn := range all {
		if !conn.closed {
			kept++
		}
	}
	return all, kept
}

// enforce returns the ConnState of a server that has file descriptors enough.
func enforce(config Config) func(net.Conn, http.ConnState) {
	config = config.withDefaults()
	return connlimit.Enforce(config.connectionLimits(1<<20), config.Logger)
}

// Of the file descriptors, 64 (spareDescriptors) but at most half are kept free. The rest may be connections, up to
// 16,384 (maxConnections).
func TestConnectionsFollowTheDescriptors(t *testing.T) {
	for descriptors, want := range map[int]int{32: 16, 256: 192, 16447: 16383, 16448: 16384, 1 << 20: 16384} {
		var log strings.Builder
		limits := Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}.connectionLimits(descriptors)

		warned := strings.Contains(log.String(), "ulimit -n")
		if limits.Total != want || warned != (want < maxConnections) {
			t.Errorf("%d descriptors allow %d connections, want %d; logged %q", descriptors, limits.Total, want, &log)
		}
	}
}

// An address may keep maxOfAddress connections, unless it is local or a proxy. An IPv6 /64 network counts as one
// address.
func TestConnectionsOfOneAddress(t *testing.T) {
	const opened = 2000 // more than maxOfAddress
	for from, want := range map[string]int{
		"192.0.2.1:1": maxOfAddress, "[2001:db8::1]:1": maxOfAddress, "[fe80::1%eth0]:1": maxOfAddress,
		"127.0.0.1:1": opened, "[::1]:1": opened, "[::ffff:127.0.0.1]:1": opened, "pipe": opened,
	} {
		if _, kept := connectFrom(enforce(Config{}), from, opened); kept != want {
			t.Errorf("%s keeps %d connections, want %d", from, kept, want)
		}
	}
	for from, want := range map[string]int{"10.0.0.1:1": opened, "192.0.2.1:1": opened, "192.0.2.2:1": maxOfAddress} {
		if _, kept := connectFrom(enforce(Config{SharedAddress: true, TrustedProxies: testProxy}), from, opened); kept != want {
			t.Errorf("with proxies, %s keeps %d connections, want %d", from, kept, want)
		}
	}
	connState := enforce(Config{})
	all, _ := connectFrom(connState, "[2001:db8::1]:1", maxOfAddress)
	for _, conn := range all {
		connState(conn.reported, http.StateActive) // so that none can be replaced
	}
	if _, kept := connectFrom(connState, "[2001:db8::ffff:2]:1", 1); kept != 0 {
		t.Error("a connection from another address of the same network is accepted")
	}
	if _, kept := connectFrom(connState, "[2001:db8:0:1::1]:1", 1); kept != 1 {
		t.Error("a connection from another network is refused")
	}
	connState(all[0], http.StateClosed)
	if _, kept := connectFrom(connState, "[2001:db8::1]:1", 2); kept != 1 {
		t.Errorf("%d connections replace one that has ended", kept)
	}
}

// TestIdleConnections shows that a new connection replaces the one that has been idle for longest.
func TestIdleConnections(t *testing.T) {
	connState := enforce(Config{})
	var all []*fakeConn
	for i := range maxConnections {
		conn := &fakeConn{from: fmt.Sprintf("10.0.%d.%d:1", i>>8, i&0xff)}
		all = append(all, conn)
		connState(conn, http.StateNew)
		if i < 10 {
			connState(conn, http.StateActive)
		}
	}
	// Connections 0 to 9 are active. Number 5 now becomes the most recently idle, so the 100 new ones replace 10 to
	// 109.
	connState(all[5], http.StateIdle)
	newer, kept := connectFrom(connState, "192.0.2.1:1", 100)
	if kept != 100 {
		t.Errorf("%d of 100 connections are accepted", kept)
	}
	for i, conn := range all {
		if conn.closed != (i >= 10 && i < 110) {
			t.Fatalf("connection %d is closed: %t; those that were idle for longest should be", i, conn.closed)
		}
	}

	// Reports about connections that were already replaced or closed must not upset the count.
	for _, conn := range all {
		connState(conn, http.StateActive)
	}
	// The server is still full, and only the 100 newer connections are idle. One more replaces the first of them.
	if _, kept := connectFrom(connState, "192.0.2.2:1", 1); kept != 1 {
		t.Error("a connection is rejected although others are idle")
	}
	for i, conn := range newer {
		if conn.closed != (i == 0) {
			t.Fatalf("newer connection %d is closed: %t; only the first should be", i, conn.closed)
		}
	}
	for _, conn := range all {
		connState(conn, http.StateClosed)
		connState(conn, http.StateClosed) // has no effect
	}
	if _, kept := connectFrom(connState, "192.0.2.3:1", 100); kept != 100 {
		t.Errorf("%d of 100 connections are accepted afterwards", kept)
	}
}
