package connlimit

import (
	"net"
	"time"
)

const (
	// One in staffShare connections of a pool may be an idle one of staff without giving way. Beyond that, they are like
	// any other, so that a shop's idle connections can't keep visitors out.
	staffShare = 4
	// Staff addresses may exceed the capacity by one part in staffExcess, so they get in even if no connection is idle.
	staffExcess = 32
	// staffAddressTime is how long an address is remembered after a request of staff, and maxStaffAddresses how many are.
	staffAddressTime  = 24 * time.Hour
	maxStaffAddresses = 1024
)

// NoteStaff records that the current request on conn is from somebody who must get through a crowd. From then on, conn
// doesn't give way to others. Its address is remembered too, because nothing else tells who is behind a new connection.
func (l *Limiter) NoteStaff(conn net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()

	known := l.open[conn]
	if known == nil {
		return
	}
	known.isStaff = true
	if !known.address.IsValid() {
		return
	}
	if _, has := l.staffSeen[known.address]; !has && len(l.staffSeen) == maxStaffAddresses {
		for other := range l.staffSeen { // any will do: if it is still in use, its next request adds it again
			delete(l.staffSeen, other)
			break
		}
	}
	l.staffSeen[known.address] = time.Now()
}

// HasStaffAddress reports whether conn comes from an address that NoteStaff has recently seen.
func (l *Limiter) HasStaffAddress(conn net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	known := l.open[conn]
	return known != nil && l.hasStaffAddressLocked(known)
}

func (l *Limiter) hasStaffAddressLocked(known *connection) bool {
	return known.isCheck || time.Since(l.staffSeen[known.address]) < staffAddressTime
}

// limitForLocked returns the size of p from which newcomer needs the place of another connection.
func (l *Limiter) limitForLocked(newcomer *connection, p *pool) int {
	if l.isLimitedByMemoryLocked(p) && l.hasStaffAddressLocked(newcomer) {
		return l.staffLimitLocked()
	}
	return p.limit
}

func (l *Limiter) staffLimitLocked() int {
	return min(l.all.limit+l.all.limit/staffExcess, l.limits.Total)
}

// spareForLocked returns the connection of p that gives way to newcomer, or nil.
func (l *Limiter) spareForLocked(newcomer *connection, p *pool) *connection {
	if len(l.closing) >= maxClosing {
		return nil
	}
	hasStaffAddress := l.hasStaffAddressLocked(newcomer)
	spare := p.spare(l.hooks.IsCrowded(hasStaffAddress))
	if l.isLimitedByMemoryLocked(p) && p.mute.size > p.limit/muteShare {
		// Most of a burst will be turned away. It must not first displace the visitors who are about to order. And if
		// each newcomer displaced the one before, none would get to speak.
		spare = p.mute.first()
		outranks := hasStaffAddress && !l.hasStaffAddressLocked(spare)
		if time.Since(spare.since) < speakWithin && !outranks {
			return nil
		}
	}

	// A door that has just connected is silent for a moment, in which a crowd would push it out again.
	isArriving := spare != nil && !spare.served && time.Since(spare.since) < inUseFor
	if isArriving && !hasStaffAddress && l.hasStaffAddressLocked(spare) {
		return nil
	}
	return spare
}
