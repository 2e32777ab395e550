// Package connlimit bounds the connections of an HTTP server, so they never take the last file
// descriptors of the process. It starts no goroutine.
package connlimit

import (
	"container/list"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

// warningPeriod is the least time between two warnings that a limit is reached.
const warningPeriod = time.Minute

// Limits are the limits of one server.
type Limits struct {
	// Total is how many connections the server keeps. One more takes the place of the one that has
	// been idle for longest. If none is idle, it is closed at once.
	Total int
	// OfAddress is how many connections one address may have; 0: any number. One more is closed at once.
	OfAddress int
}

// Enforce returns the http.Server.ConnState that enforces limits. The server calls it before it accepts
// the next connection, so it never has more than one descriptor beyond the total.
func Enforce(limits Limits, logger *slog.Logger) func(net.Conn, http.ConnState) {
	c := &connections{
		limits: limits, logger: logger, open: map[net.Conn]*connection{}, addresses: map[netip.Prefix]int{},
		warned: map[string]time.Time{},
	}
	return c.note
}

// connections are the open connections of a server.
type connections struct {
	limits Limits
	logger *slog.Logger

	mu        sync.Mutex
	open      map[net.Conn]*connection
	idle      list.List // of net.Conn without a request, the longest idle first
	addresses map[netip.Prefix]int
	warned    map[string]time.Time // when each warning was last logged
}

type connection struct {
	address netip.Prefix  // the zero Prefix is not counted
	idle    *list.Element // nil: a request is arriving or in progress
}

// note is an http.Server.ConnState.
func (c *connections) note(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.open[conn]
	switch {
	case state == http.StateNew:
		c.addLocked(conn)
	case known == nil: // was refused
	case state == http.StateIdle:
		if known.idle == nil { // HTTP/2 may say so twice
			known.idle = c.idle.PushBack(conn)
		}
	default:
		if known.idle != nil {
			c.idle.Remove(known.idle)
			known.idle = nil
		}
		if state != http.StateActive {
			c.removeLocked(conn, known)
		}
	}
}

// addLocked adds a new connection, which is idle until its first request.
func (c *connections) addLocked(conn net.Conn) {
	address := c.addressOf(conn)
	if address.IsValid() && c.addresses[address] >= c.limits.OfAddress {
		c.warnLocked("an address has too many connections: its new ones are closed",
			"address", address, "limit", c.limits.OfAddress)
		closeNow(conn)
		return
	}
	if len(c.open) >= c.limits.Total {
		longest := c.idle.Front()
		if longest == nil {
			c.warnLocked("the limit on connections is reached, and none is idle: new ones are closed",
				"limit", c.limits.Total)
			closeNow(conn)
			return
		}

		c.warnLocked("the limit on connections is reached: idle ones are closed for new ones", "limit", c.limits.Total)
		other := c.idle.Remove(longest).(net.Conn)
		c.removeLocked(other, c.open[other])
		closeNow(other)
	}
	c.open[conn] = &connection{address, c.idle.PushBack(conn)}
	if address.IsValid() {
		c.addresses[address]++
	}
}

// warnLocked logs a warning, unless it has just been logged.
func (c *connections) warnLocked(message string, attributes ...any) {
	if time.Since(c.warned[message]) < warningPeriod {
		return
	}

	c.warned[message] = time.Now()
	c.logger.Warn(message, attributes...)
}

// removeLocked forgets a connection.
func (c *connections) removeLocked(conn net.Conn, known *connection) {
	delete(c.open, conn)
	if !known.address.IsValid() {
		return
	}
	if c.addresses[known.address]--; c.addresses[known.address] == 0 {
		delete(c.addresses, known.address)
	}
}

// addressOf returns the address by which a connection is counted. Of IPv6, one network of 64 bits
// counts as one, because it often belongs to one machine. Loopback addresses are not counted.
func (c *connections) addressOf(conn net.Conn) netip.Prefix {
	remote, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	address := remote.Addr().Unmap().WithZone("")
	if err != nil || c.limits.OfAddress == 0 || address.IsLoopback() {
		return netip.Prefix{}
	}
	bits := 32
	if address.Is6() {
		bits = 64
	}
	prefix, _ := address.Prefix(bits)
	return prefix
}

// closeNow closes a connection without a farewell, for which TLS could wait.
func closeNow(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	_ = conn.Close()
}
