package rest

import (
	"container/list"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"sync"
)

const (
	// maxConnections is how many connections a server keeps. One more takes the place of the one
	// that has been idle for longest. Each takes a file descriptor and about 20 KiB.
	maxConnections = 16384
	// maxOfAddress is how many connections one address may have.
	maxOfAddress = 1024
)

// connections bounds the connections of a server. One beyond a limit is closed at once.
type connections struct {
	ofAddress int // how many one address may have; 0: any number

	mu        sync.Mutex
	open      map[net.Conn]*connection
	idle      list.List // of net.Conn without a request, the longest idle first
	addresses map[netip.Prefix]int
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
	if address.IsValid() && c.addresses[address] >= c.ofAddress {
		closeNow(conn)
		return
	}
	if len(c.open) >= maxConnections {
		longest := c.idle.Front()
		if longest == nil {
			closeNow(conn)
			return
		}
		other := c.idle.Remove(longest).(net.Conn)
		c.removeLocked(other, c.open[other])
		closeNow(other)
	}
	c.open[conn] = &connection{address, c.idle.PushBack(conn)}
	if address.IsValid() {
		c.addresses[address]++
	}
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
	if err != nil || c.ofAddress == 0 || address.IsLoopback() {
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
