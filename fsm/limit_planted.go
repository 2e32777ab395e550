//go:build planted

package fsm

import (
	"dems"
	"dems/internal/planted"
)

// plantedCount counts foreign events by month, and never counts down. The bug monthly-limit counts each
// booking in it, and the bug former-month the month from which an event has moved.
type plantedCount struct {
	months map[int]int
}

func (p *plantedCount) add(user dems.UserID, e *event) {
	if planted.Has(planted.MonthlyLimit) {
		p.count(user, e)
	}
}

func (p *plantedCount) moved(user dems.UserID, former *event) {
	if planted.Has(planted.FormerMonth) {
		p.count(user, former)
	}
}

func (p *plantedCount) count(user dems.UserID, e *event) {
	if !e.key.IsForeign(user) {
		return
	}
	if p.months == nil {
		p.months = make(map[int]int)
	}
	p.months[e.place.month()]++
}

func (p *plantedCount) reached(e *event, limit int) bool {
	return p.months != nil && p.months[e.place.month()] >= limit
}
