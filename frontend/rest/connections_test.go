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
	from   string
	noted  net.Conn // itself, or TLS over it
	closed bool
}

func (c *fakeConn) RemoteAddr() net.Addr { return fakeAddress(c.from) }
func (c *fakeConn) Close() error         { c.closed = true; return nil }

type fakeAddress string

func (fakeAddress) Network() string  { return "tcp" }
func (a fakeAddress) String() string { return string(a) }

// connectFrom opens connections from an address, and returns them and how many the server keeps.
func connectFrom(note func(net.Conn, http.ConnState), from string, count int) (all []*fakeConn, kept int) {
	for range count {
		conn := &fakeConn{from: from}
		conn.noted = conn
		if all = append(all, conn); len(all)%2 == 0 { // TLS makes no difference
			conn.noted = tls.Server(conn, nil)
		}
		note(conn.noted, http.StateNew)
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

func TestConnectionsOfOneAddress(t *testing.T) {
	for from, want := range map[string]int{
		"192.0.2.1:1": maxOfAddress, "[2001:db8::1]:1": maxOfAddress, "[fe80::1%eth0]:1": maxOfAddress,
		"127.0.0.1:1": 2000, "[::1]:1": 2000, "[::ffff:127.0.0.1]:1": 2000, "pipe": 2000,
	} {
		if _, kept := connectFrom(enforce(Config{}), from, 2000); kept != want {
			t.Errorf("%s keeps %d connections, want %d", from, kept, want)
		}
		if _, kept := connectFrom(enforce(Config{SharedAddress: true}), from, 2000); kept != 2000 {
			t.Errorf("%s behind a proxy keeps %d connections", from, kept)
		}
	}
	note := enforce(Config{})
	all, _ := connectFrom(note, "[2001:db8::1]:1", maxOfAddress)
	for _, conn := range all {
		note(conn.noted, http.StateActive)
	}
	if _, kept := connectFrom(note, "[2001:db8::ffff:2]:1", 1); kept != 0 {
		t.Error("a connection from another address of the same network is accepted")
	}
	if _, kept := connectFrom(note, "[2001:db8:0:1::1]:1", 1); kept != 1 {
		t.Error("a connection from another network is refused")
	}
	note(all[0], http.StateClosed)
	if _, kept := connectFrom(note, "[2001:db8::1]:1", 2); kept != 1 {
		t.Errorf("%d connections replace one that has ended", kept)
	}
}

// TestIdleConnections shows that a new connection replaces the one that has been idle for longest.
func TestIdleConnections(t *testing.T) {
	note := enforce(Config{})
	var all []*fakeConn
	for i := range maxConnections {
		conn := &fakeConn{from: fmt.Sprintf("10.0.%d.%d:1", i>>8, i&0xff)}
		all = append(all, conn)
		note(conn, http.StateNew)
		if i < 10 {
			note(conn, http.StateActive)
		}
	}
	note(all[5], http.StateIdle)
	if _, kept := connectFrom(note, "192.0.2.1:1", 100); kept != 100 {
		t.Errorf("%d of 100 connections are accepted", kept)
	}
	for i, conn := range all {
		if conn.closed != (i >= 10 && i < 110) {
			t.Fatalf("connection %d is closed: %t; those that were idle for longest should be", i, conn.closed)
		}
	}
	for _, conn := range all {
		note(conn, http.StateActive)
	}
	connectFrom(note, "192.0.2.2:1", 1)
	for _, conn := range all {
		note(conn, http.StateClosed)
		note(conn, http.StateClosed) // has no effect
	}
	if _, kept := connectFrom(note, "192.0.2.3:1", 100); kept != 100 {
		t.Errorf("%d of 100 connections are accepted afterwards", kept)
	}
}
