package model

import (
	"time"

	"dems"
	"dems/internal/feature"
)

// Observer holds the clock and the counters of a cluster whose commands the model sees in full. With it, the model
// predicts ticket numbers, revisions and times exactly.
//
// All states that derive from Observer.State update the same Observer, so only the newest may be used. Even a command
// that changes nothing can update it, and the caller then restores a copy.
type Observer struct {
	AtLeast, AtMost time.Time // the bounds of the confirmed time
	MaxWaiting      int       // the length of a full waiting list
	LastTicket      uint64

	Effects []dems.SeatEffect // side effects on holds and waiting-list entries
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

// after returns the time that is the given seconds from now. Without an observer, it is only a lower bound.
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

// nextTicket returns the number of a new ticket, or 0 if it has to be learned from a response.
func (s State) nextTicket() uint64 {
	if s.observer == nil {
		return 0
	}
	s.observer.LastTicket++
	return s.observer.LastTicket
}

// revision is that of an event or an order.
type revision struct {
	last   uint64 // the last known revision
	isOpen bool   // there is a higher one, which no response has shown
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
