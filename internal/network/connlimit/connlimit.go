// Package connlimit bounds the connections of an HTTP server, so they never take the last file
// descriptors of the process. It starts no goroutine.
package connlimit

import (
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
	// OfAddress is how many connections one address may have; 0: any number. One more takes the
	// place of an idle one of that address in the same way.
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

// Relayed is a connection whose client has an address only after its first bytes, as behind a load balancer.
type Relayed interface {
	// OnAddress is called before the first read. The connection calls tell once, from a later read.
	OnAddress(tell func(net.Addr))
}

// EnforceWith is Enforce with hooks. A listener may report a connection before the server does.
func EnforceWith(limits Limits, logger *slog.Logger, hooks Hooks) func(net.Conn, http.ConnState) {
	c := &connections{
		limits: limits, hooks: hooks, warnings: &Warnings{Logger: logger}, all: &pool{limit: limits.Total},
		open: map[net.Conn]*connection{}, addresses: map[netip.Prefix]*pool{},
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
	all       *pool
	addresses map[netip.Prefix]*pool
}

type connection struct {
	conn      net.Conn
	ofAll     member
	ofAddress member    // without a pool while its address is not counted
	since     time.Time // it is idle
	served    bool      // it has had an answer, or has begun HTTP/2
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
		if known.ofAll.idle == nil { // HTTP/2 may say so twice
			known.since = time.Now()
			known.ofAll.rest(known)
			known.ofAddress.rest(known)
		}
	case state == http.StateActive:
		known.ofAll.wake()
		known.ofAddress.wake()
	default:
		c.removeLocked(known)
	}
}

// addLocked adds a new connection, which is idle until its first request. Its address makes room first, so an address
// at its limit never takes the place of another's connection.
func (c *connections) addLocked(conn net.Conn) {
	known := &connection{conn: conn, since: time.Now()}
	if relayed, ok := innermost(conn).(Relayed); ok {
		relayed.OnAddress(func(remote net.Addr) {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.open[conn] == known {
				c.countAddressLocked(known, remote)
			}
		})
	} else if !c.countAddressLocked(known, conn.RemoteAddr()) {
		return
	}

	if c.enterLocked(known, &known.ofAll, c.all) {
		c.open[conn] = known
	}
}

// countAddressLocked counts known towards the limit of remote, and reports whether it stays open.
func (c *connections) countAddressLocked(known *connection, remote net.Addr) bool {
	address := networkOf(remote)
	if !address.IsValid() || c.limits.OfAddress == 0 {
		return true
	}

	own := c.addresses[address]
	if own == nil {
		own = &pool{limit: c.limits.OfAddress, address: address}
	}
	if !c.enterLocked(known, &known.ofAddress, own) {
		return false
	}
	c.addresses[address] = own
	return true
}

// enterLocked makes known a member of p, and reports whether it has. If p is full, it closes an idle connection of p, or
// else known.
func (c *connections) enterLocked(known *connection, as *member, p *pool) bool {
	if p.size >= p.limit {
		spare := p.spare(c.hooks.IsCrowded)
		if spare == nil {
			c.turnAwayLocked(known, p, ", and none is idle: new ones are closed")
			return false
		}

		effect := ": idle ones are closed for new ones"
		if !spare.served {
			effect += ", so clients are turned away before their first request"
		}
		c.turnAwayLocked(spare, p, effect)
	}
	as.enter(p, known)
	return true
}

// turnAwayLocked closes known because p is full. It does without a farewell, for which TLS could wait.
func (c *connections) turnAwayLocked(known *connection, p *pool, effect string) {
	if p.address.IsValid() {
		c.warnings.Log(warningPeriod, "an address has too many connections"+effect, "address", p.address, "limit", p.limit)
	} else {
		c.warnings.Log(warningPeriod, "the limit on connections is reached"+effect, "limit", p.limit)
	}
	if !known.served {
		c.hooks.TurnedAway()
	}
	c.removeLocked(known)
	_ = innermost(known.conn).Close()
}

// removeLocked forgets a connection.
func (c *connections) removeLocked(known *connection) {
	if own := known.ofAddress.pool; own != nil && own.size == 1 {
		delete(c.addresses, own.address)
	}
	known.ofAll.leave()
	known.ofAddress.leave()
	delete(c.open, known.conn)
}

// networkOf returns the address by which a connection is counted. Of IPv6, one network of 64 bits
// counts as one, because it often belongs to one machine. Loopback addresses are not counted.
func networkOf(remote net.Addr) netip.Prefix {
	parsed, err := netip.ParseAddrPort(remote.String())
	address := parsed.Addr().Unmap().WithZone("")
	if err != nil || address.IsLoopback() {
		return netip.Prefix{}
	}
	prefix, _ := address.Prefix(min(address.BitLen(), 64))
	return prefix
}

// innermost returns the connection under TLS and its like.
func innermost(conn net.Conn) net.Conn {
	for {
		outer, ok := conn.(interface{ NetConn() net.Conn })
		if !ok {
			return conn
		}
		conn = outer.NetConn()
	}
}
