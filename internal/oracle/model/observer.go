package model

import (
	"time"

	"dems"
	"dems/internal/feature"
)

// Observer sees every command of a cluster, and its clock. The states that follow from State count and note in it, so
// only the newest one may be used. They also do that for a command that changes nothing: the caller then restores a copy.
type Observer struct {
	AtLeast, AtMost time.Time // the confirmed time
	MaxWaiting      int       // the length of a full waiting list
	LastTicket      uint64

	Effects []dems.SeatEffect // on holds and waits that no command has named
	Orders  []dems.Order      // that have changed or ended, with only customer and ID

	Regrouped []dems.Regrouped

	lastHold, eventRevision, orderRevision uint64
}

// State returns the empty state of the observer's cluster.
func (o *Observer) State() State {
	o.orderRevision = 1
	return State{observer: o}
}

// at returns the state for a step at a client's time. An observer has the cluster's time instead.
func (s State) at(now time.Time) State {
	if s.observer != nil {
		now = s.observer.AtLeast
	}
	s.now = instantOf(now)
	return s
}

// after returns the end of something that begins now. Without an observer it is the earliest end.
func (s State) after(seconds uint32) instant {
	if s.observer != nil {
		s.now = instantOf(s.observer.AtMost)
	}
	return s.now + 1000*instant(seconds)
}

func (s State) maxWaiting() int {
	if s.observer == nil {
		return 100_000
	}
	return s.observer.MaxWaiting
}

// nextTicket returns the number of a new ticket, or 0 if that is open.
func (s State) nextTicket() uint64 {
	if s.observer == nil {
		return 0
	}
	s.observer.LastTicket++
	return s.observer.LastTicket
}

// revision is that of an event or an order.
type revision struct {
	last   uint64 // that is known
	isOpen bool   // there is a higher one, which no answer has shown
}

func (r revision) known() uint64 {
	if r.isOpen {
		return 0
	}
	return r.last
}

// nextOfEvent returns the revision of an event that changes.
func (s State) nextOfEvent(r revision) revision {
	if s.observer == nil || !s.has(feature.BoxOffice) {
		return revision{last: r.last, isOpen: true}
	}
	s.observer.eventRevision++
	return revision{last: s.observer.eventRevision}
}

// nextOfOrder returns the revision of an order that changes.
func (s State) nextOfOrder(r revision) revision {
	if s.observer == nil || !s.has(feature.Tickets) {
		return revision{last: r.last, isOpen: s.has(feature.Tickets)}
	}
	s.observer.orderRevision++
	return revision{last: s.observer.orderRevision}
}

func (s State) note(effects ...dems.SeatEffect) {
	if s.observer != nil {
		s.observer.Effects = append(s.observer.Effects, effects...)
	}
}

func (s State) noteOrder(o *order) {
	if s.observer != nil {
		s.observer.Orders = append(s.observer.Orders, dems.Order{Customer: o.customer, ID: o.id})
	}
}
