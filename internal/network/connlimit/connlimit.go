// Package connlimit bounds the connections of an HTTP server, so they never take the last file
// descriptors of the process, or more memory than it has. It starts no goroutine.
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

// These end the warning that a limit is reached.
const (
	idleAreClosed = ": idle ones are closed for new ones"
	newAreClosed  = ", and none is idle: new ones are closed"
)

// Limits are the limits of one server.
type Limits struct {
	// Total is how many connections the server keeps. One more takes the place of the one that has
	// been idle for longest. If none is idle, it is closed at once.
	Total int
	// OfAddress is how many connections one address may have; 0: any number. One more takes the
	// place of an idle one of that address in the same way.
	OfAddress int
	// IsProxy reports whether an address connects for many clients, so that OfAddress doesn't apply to it. It may be nil.
	IsProxy func(netip.Addr) bool
}

// Enforce returns the http.Server.ConnState that enforces limits. The server calls it before it accepts
// the next connection, so it never has more than one descriptor beyond the total.
func Enforce(limits Limits, logger *slog.Logger) func(net.Conn, http.ConnState) {
	return New(limits, logger, Hooks{IsCrowded: func(bool) bool { return false }, TurnedAway: func() {}}).Note
}

// Hooks tie the limits to the rest of a server. The first two are required.
type Hooks struct {
	// IsCrowded reports whether new connections have to wait: those with a staff address (see NoteStaff), or the others.
	// Then none of that kind takes the place of one that is in use.
	IsCrowded func(hasStaffAddress bool) bool
	// TurnedAway is called for each connection that is closed before its first request, or the preface of HTTP/2.
	TurnedAway func()
	// Capacity returns how many connections fit into the memory. If it is nil, any number does.
	Capacity func() int
	// OverCapacity is called for each connection that is closed because of Capacity.
	OverCapacity func()
	// AllBusy is called for each new connection that is closed because the server is full, and none is idle.
	AllBusy func()
}

// Relayed is a connection whose client has an address only after its first bytes, as behind a load balancer.
type Relayed interface {
	// OnAddress is called before the first read. The connection calls tell once, from a later read.
	OnAddress(tell func(net.Addr))
}

// New returns a Limiter without connections.
func New(limits Limits, logger *slog.Logger, hooks Hooks) *Limiter {
	return &Limiter{
		limits: limits, hooks: hooks, warnings: &Warnings{Logger: logger}, all: &pool{limit: limits.Total},
		open: map[net.Conn]*connection{}, addresses: map[netip.Prefix]*pool{}, staffSeen: map[netip.Prefix]time.Time{},
		closing: map[net.Conn]bool{},
	}
}

// Limiter keeps the open connections of a server within their limits. It is safe for concurrent use.
type Limiter struct {
	limits   Limits
	hooks    Hooks
	warnings *Warnings

	mu        sync.Mutex
	open      map[net.Conn]*connection
	all       *pool
	addresses map[netip.Prefix]*pool
	staffSeen map[netip.Prefix]time.Time // when each address last had a request of staff
	closing   map[net.Conn]bool          // closed for lack of memory, which the server has not released yet
	unwanted  []net.Conn                 // see releaseLocked
}

type connection struct {
	conn      net.Conn
	address   netip.Prefix // zero while it is unknown
	ofAll     member
	ofAddress member    // without a pool while its address is not counted
	since     time.Time // when it became idle
	served    bool      // it has had an answer, or has begun HTTP/2
	isStaff   bool      // see NoteStaff
	isCheck   bool      // it is a load balancer's health check, which counts as coming from a staff address
}

// Note is an http.Server.ConnState. A listener may report a connection before the server does.
func (l *Limiter) Note(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.releaseLocked()
	known := l.open[conn]
	switch {
	case l.closing[conn] && state == http.StateClosed:
		delete(l.closing, conn)
	case l.closing[conn]:
	case known == nil && state == http.StateNew:
		l.addLocked(conn)
	case known == nil: // was refused
	case state == http.StateIdle, state == http.StateNew:
		known.served = known.served || state == http.StateIdle
		if known.ofAll.idle.queue == nil { // HTTP/2 may say so twice
			known.since = time.Now()
			known.ofAll.rest(known)
			known.ofAddress.rest(known)
		}
		l.shrinkLocked()
	case state == http.StateActive:
		known.ofAll.wake()
		known.ofAddress.wake()
	default:
		l.removeLocked(known)
	}
}

// addLocked adds a new connection, which is idle until its first request. Its address makes room first, so an address
// at its limit never takes the place of another's connection.
func (l *Limiter) addLocked(conn net.Conn) {
	known := &connection{conn: conn, since: time.Now()}
	l.resizeLocked()
	relayed, isRelayed := innermost(conn).(Relayed)
	if isRelayed {
		relayed.OnAddress(func(remote net.Addr) { l.noteAddress(known, remote) })
	} else if !l.countAddressLocked(known, conn.RemoteAddr()) {
		return
	}

	// Only its header shows whether a relayed connection is a door's or a health check. It needs little memory until
	// then, so the capacity is applied later.
	isDeferred := isRelayed && l.isLimitedByMemoryLocked(l.all) && len(l.open)-l.all.size < l.limits.Total-l.staffLimitLocked()
	if isDeferred || l.enterLocked(known, &known.ofAll, l.all) {
		l.open[conn] = known
	}
}

// noteAddress applies the limits that had to wait for the header of a Relayed connection.
func (l *Limiter) noteAddress(known *connection, remote net.Addr) {
	l.mu.Lock()
	defer l.releaseLocked()

	check, ok := innermost(known.conn).(interface{ IsCheck() bool })
	known.isCheck = ok && check.IsCheck()
	if l.open[known.conn] == known && l.countAddressLocked(known, remote) && known.ofAll.pool == nil {
		l.enterLocked(known, &known.ofAll, l.all)
	}
}

// countAddressLocked counts known towards the limit of remote, and reports whether it stays open. Loopback
// addresses and proxies have no limit.
func (l *Limiter) countAddressLocked(known *connection, remote net.Addr) bool {
	address := networkOf(remote)
	known.address = address
	if !address.IsValid() || address.Addr().IsLoopback() || l.limits.OfAddress == 0 {
		return true
	}
	if l.limits.IsProxy != nil && l.limits.IsProxy(addressOf(remote)) {
		return true
	}

	own := l.addresses[address]
	if own == nil {
		own = &pool{address: address}
	}
	own.limit = l.addressLimitLocked()
	if !l.enterLocked(known, &known.ofAddress, own) {
		return false
	}
	l.addresses[address] = own
	return true
}

// enterLocked makes known a member of p, and reports whether it has. If p is full, it closes an idle connection of p, or
// else known.
func (l *Limiter) enterLocked(known *connection, as *member, p *pool) bool {
	if p.size >= l.limitForLocked(known, p) {
		spare := l.spareForLocked(known, p)
		if spare == nil {
			if p == l.all && p.idle.size == 0 && l.hooks.AllBusy != nil {
				l.hooks.AllBusy()
			}
			l.turnAwayLocked(known, p, newAreClosed)
			return false
		}

		effect := idleAreClosed
		if !spare.served {
			effect += ", so clients are turned away before their first request"
		}
		l.turnAwayLocked(spare, p, effect)
	}
	as.enter(p, known)
	return true
}

// turnAwayLocked removes known because p is full, and leaves it to releaseLocked.
func (l *Limiter) turnAwayLocked(known *connection, p *pool, effect string) {
	switch {
	case p.address.IsValid():
		l.warnings.Log(warningPeriod, "an address has too many connections"+effect, "address", p.address, "limit", p.limit)
	case l.isLimitedByMemoryLocked(p):
		l.warnings.Log(warningPeriod, "there is no memory for more connections"+effect, "capacity", p.limit)
		l.hooks.OverCapacity()
		if known.served {
			l.closing[known.conn] = true
		}
	default:
		l.warnings.Log(warningPeriod, "the limit on connections is reached"+effect, "limit", p.limit)
	}
	if !known.served {
		l.hooks.TurnedAway()
	}
	l.removeLocked(known)
	l.unwanted = append(l.unwanted, known.conn)
}

// releaseLocked unlocks mu, and then closes the connections that were turned away. Closing waits for the goroutine
// that reads a connection, and every request needs mu. It does without a farewell, for which TLS could wait.
func (l *Limiter) releaseLocked() {
	unwanted := l.unwanted
	l.unwanted = nil
	l.mu.Unlock()

	for _, conn := range unwanted {
		_ = innermost(conn).Close()
	}
}

// removeLocked forgets a connection.
func (l *Limiter) removeLocked(known *connection) {
	if own := known.ofAddress.pool; own != nil && own.size == 1 {
		delete(l.addresses, own.address)
	}
	known.ofAll.leave()
	known.ofAddress.leave()
	delete(l.open, known.conn)
}

// networkOf returns the address by which a connection is counted. Of IPv6, one network of 64 bits
// counts as one, because it often belongs to one machine.
func networkOf(remote net.Addr) netip.Prefix {
	address := addressOf(remote)
	switch {
	case !address.IsValid():
		return netip.Prefix{}
	case address.IsLoopback(): // the first 64 bits of ::1 would not be a loopback address
		return netip.PrefixFrom(address, address.BitLen())
	}
	prefix, _ := address.Prefix(min(address.BitLen(), 64))
	return prefix
}

// addressOf returns the IP address of remote, or the zero Addr if it has none.
func addressOf(remote net.Addr) netip.Addr {
	parsed, _ := netip.ParseAddrPort(remote.String())
	return parsed.Addr().Unmap().WithZone("")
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
