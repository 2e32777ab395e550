package connlimit

import (
	"container/list"
	"net/netip"
	"time"
)

const (
	// inUseFor is how long after a request a connection keeps its place against silent ones, and in a crowd.
	inUseFor = 5 * time.Second
	// One in muteShare connections may be silent without going first, because each newcomer is for a moment.
	muteShare = 64
)

// pool is the connections under one limit: all of a server, its established ones, or those of one address.
type pool struct {
	address     netip.Prefix // zero unless it is that of an address
	size, limit int
	idle        list.List // of *connection without a request, the longest idle first
	mute        list.List // those of them that have said nothing yet
	idleStaff   list.List // like idle, which leaves these out
}

// first returns the first of connections, or nil.
func first(connections *list.List) *connection {
	if connections.Len() == 0 {
		return nil
	}
	return connections.Front().Value.(*connection)
}

// longestIdle returns the connection that has been idle for longest, or nil. It passes over those of staff while they
// are within their share.
func (p *pool) longestIdle() *connection {
	other, staff := first(&p.idle), first(&p.idleStaff)
	if p.idleStaff.Len() > p.limit/staffShare && (other == nil || staff.since.Before(other.since)) {
		return staff
	}
	return other
}

// spare returns the connection that gives way to a new one, or nil. Among all, it protects those that are in use. At one
// address, the longest idle always goes: its newcomers are the same people.
func (p *pool) spare(isCrowded bool) *connection {
	spare := p.longestIdle()
	isInUse := spare != nil && !p.address.IsValid() && time.Since(spare.since) < inUseFor
	if isInUse && (p.mute.Len() > p.limit/muteShare || isCrowded) {
		return first(&p.mute) // a buyer is idle between the page and the order, too
	}
	return spare
}

// member is the part of a connection in one pool. The zero value is in none.
type member struct {
	pool *pool
	idle *list.Element // nil: a request is arriving or in progress
	mute *list.Element
}

// enter adds c, which has said nothing yet, to p.
func (m *member) enter(p *pool, c *connection) {
	p.size++
	*m = member{pool: p, idle: p.idle.PushBack(c), mute: p.mute.PushBack(c)}
}

// rest marks c as idle.
func (m *member) rest(c *connection) {
	switch {
	case m.pool == nil || m.idle != nil:
	case c.isStaff:
		m.idle = m.pool.idleStaff.PushBack(c)
	default:
		m.idle = m.pool.idle.PushBack(c)
	}
}

// wake ends the idleness of the connection.
func (m *member) wake() {
	if m.idle != nil {
		// A list ignores an element of another list.
		m.pool.idle.Remove(m.idle)
		m.pool.idleStaff.Remove(m.idle)
	}
	if m.mute != nil {
		m.pool.mute.Remove(m.mute)
	}
	m.idle, m.mute = nil, nil
}

func (m *member) leave() {
	if m.pool != nil {
		m.wake()
		m.pool.size--
		m.pool = nil
	}
}
