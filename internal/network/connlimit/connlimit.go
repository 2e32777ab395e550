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

const (
	// warningPeriod is the least time between two warnings that a limit is reached.
	warningPeriod = time.Minute
	// inUseFor is how long after a request a connection keeps its place against silent ones, and in a crowd.
	inUseFor = 5 * time.Second
	// One in muteShare connections may be silent without going first, because each newcomer is for a moment.
	muteShare = 64
)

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
	return EnforceWith(limits, logger, Hooks{IsCrowded: func() bool { return false }, TurnedAway: func() {}})
}

// Hooks tie the limits to the rest of a server. Both are required.
type Hooks struct {
	// IsCrowded reports whether new connections have to wait. Then none takes the place of one that is in use.
	IsCrowded func() bool
	// TurnedAway is called for each connection that is closed before its first request, or the preface of HTTP/2.
	TurnedAway func()
}

// EnforceWith is Enforce with hooks. A listener may report a connection before the server does.
func EnforceWith(limits Limits, logger *slog.Logger, hooks Hooks) func(net.Conn, http.ConnState) {
	c := &connections{
		limits: limits, hooks: hooks, warnings: &Warnings{Logger: logger},
		open: map[net.Conn]*connection{}, addresses: map[netip.Prefix]int{},
	}
	return c.note
}

// connections are the open connections of a server.
type connections struct {
	limits   Limits
	hooks    Hooks
	warnings *Warnings

	mu        sync.Mutex
	open      map[net.Conn]*connection
	idle      list.List // of net.Conn without a request, the longest idle first
	mute      list.List // those of them that have said nothing yet
	addresses map[netip.Prefix]int
}

type connection struct {
	address netip.Prefix  // the zero Prefix is not counted
	idle    *list.Element // nil: a request is arriving or in progress
	mute    *list.Element
	since   time.Time // it is idle
	served  bool      // it has had an answer, or has begun HTTP/2
}

// note is an http.Server.ConnState.
func (c *connections) note(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.open[conn]
	switch {
	case known == nil && state == http.StateNew:
		c.addLocked(conn)
	case known == nil: // was refused
	case state == http.StateIdle, state == http.StateNew:
		known.served = known.served || state == http.StateIdle
		if known.idle == nil { // HTTP/2 may say so twice
			known.idle, known.since = c.idle.PushBack(conn), time.Now()
		}
	case state == http.StateActive:
		c.wakeLocked(known)
	default:
		c.removeLocked(conn, known)
	}
}

// addLocked adds a new connection, which is idle until its first request.
func (c *connections) addLocked(conn net.Conn) {
	refuse := func(message string, attributes ...any) {
		c.warnings.Log(warningPeriod, message, attributes...)
		c.hooks.TurnedAway()
		closeNow(conn)
	}

	address := c.addressOf(conn)
	if address.IsValid() && c.addresses[address] >= c.limits.OfAddress {
		refuse("an address has too many connections: its new ones are closed", "address", address, "limit", c.limits.OfAddress)
		return
	}
	if len(c.open) >= c.limits.Total && !c.makeRoomLocked() {
		refuse("the limit on connections is reached, and none is idle: new ones are closed", "limit", c.limits.Total)
		return
	}

	c.open[conn] = &connection{address: address, idle: c.idle.PushBack(conn), mute: c.mute.PushBack(conn), since: time.Now()}
	if address.IsValid() {
		c.addresses[address]++
	}
}

// makeRoomLocked closes an idle connection, and reports whether there was one to spare.
func (c *connections) makeRoomLocked() bool {
	spare := c.idle.Front()
	isInUse := spare != nil && time.Since(c.open[spare.Value.(net.Conn)].since) < inUseFor
	if isInUse && (c.mute.Len() > c.limits.Total/muteShare || c.hooks.IsCrowded()) {
		spare = c.mute.Front() // a buyer is idle between the page and the order, too
	}
	if spare == nil {
		return false
	}

	conn, message := spare.Value.(net.Conn), "the limit on connections is reached: idle ones are closed for new ones"
	if !c.open[conn].served {
		message += ", so clients are turned away before their first request"
		c.hooks.TurnedAway()
	}
	c.warnings.Log(warningPeriod, message, "limit", c.limits.Total)
	c.removeLocked(conn, c.open[conn])
	closeNow(conn)
	return true
}

// wakeLocked ends the idleness of a connection.
func (c *connections) wakeLocked(known *connection) {
	if known.idle != nil {
		c.idle.Remove(known.idle)
	}
	if known.mute != nil {
		c.mute.Remove(known.mute)
	}
	known.idle, known.mute = nil, nil
}

// removeLocked forgets a connection.
func (c *connections) removeLocked(conn net.Conn, known *connection) {
	c.wakeLocked(known)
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
