package connlimit

import (
	"net/netip"
	"time"
)

const (
	// inUseFor is how long after a request a connection keeps its place against silent ones, and in a crowd.
	inUseFor = 5 * time.Second
	// One in muteShare connections may be silent without going first, because each newcomer is for a moment.
	muteShare = 64
	// speakWithin is how long a new connection on a full server may be silent before it gives way.
	speakWithin = 100 * time.Millisecond
)

// pool is the connections under one limit: all of a server, or those of one address.
type pool struct {
	address     netip.Prefix // zero unless it is that of an address
	size, limit int
	idle        queue // the connections without a request, the longest idle first
	mute        queue // those of them that have said nothing yet
	idleStaff   queue // like idle, which leaves these out
}

// longestIdle returns the connection that has been idle for longest, or nil. It passes over those of staff while they
// are within their share.
func (p *pool) longestIdle() *connection {
	other, staff := p.idle.first(), p.idleStaff.first()
	if p.idleStaff.size > p.limit/staffShare && (other == nil || staff.since.Before(other.since)) {
		return staff
	}
	return other
}

// spare returns the connection that gives way to a new one, or nil. Among all, it protects those that are in use. At one
// address, the longest idle always goes: its newcomers are the same people.
func (p *pool) spare(isCrowded bool) *connection {
	spare := p.longestIdle()
	isInUse := spare != nil && !p.address.IsValid() && time.Since(spare.since) < inUseFor
	if isInUse && (p.mute.size > p.limit/muteShare || isCrowded) {
		return p.mute.first() // a buyer is idle between the page and the order, too
	}
	return spare
}

// member is the part of a connection in one pool. The zero value is in none.
type member struct {
	pool *pool
	idle link // in no queue while a request is arriving or in progress
	mute link
}

// enter adds c, which has said nothing yet, to p.
func (m *member) enter(p *pool, c *connection) {
	p.size++
	m.pool = p
	p.idle.push(&m.idle, c)
	p.mute.push(&m.mute, c)
}

// rest marks c as idle.
func (m *member) rest(c *connection) {
	switch {
	case m.pool == nil || m.idle.queue != nil:
	case c.isStaff:
		m.pool.idleStaff.push(&m.idle, c)
	default:
		m.pool.idle.push(&m.idle, c)
	}
}

// wake ends the idleness of the connection.
func (m *member) wake() {
	m.idle.remove()
	m.mute.remove()
}

func (m *member) leave() {
	if m.pool != nil {
		m.wake()
		m.pool.size--
		m.pool = nil
	}
}
