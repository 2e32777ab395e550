package fsm

import (
	"dems"
	"dems/internal/feature"
)

// resolveCapacity calculates next.capacity from the seating plan p and the categories, if the capacity is automatic.
// former is the event before command, and next has its attributes afterwards. p may be nil. If the event gets a plan
// with more seats than its fixed capacity, which then stays, offSale is the difference.
func (s *state) resolveCapacity(command *dems.Command, former *event, p *plan, next *attributes) (offSale uint32) {
	// A capacity in the command is a fixed one, so there is nothing to calculate.
	if command.Capacity != 0 {
		return 0
	}

	onSale := p.layoutOrNil().SeatsWithin(next.categories().All())
	if !feature.Has(s.Level(), feature.StatedCapacity) {
		if p != nil && s.seemsToFollow(former, command.Patch) {
			next.capacity = onSale
		}
		return 0
	}

	isAnotherPlan := p != nil && p != former.plan()
	isSmaller := !next.follows && former.capacity != 0 && former.capacity < onSale // a new event has no capacity yet
	if isAnotherPlan && isSmaller && feature.Has(s.Level(), feature.KeptCapacity) {
		return min(onSale-former.capacity, dems.MaxCapacity)
	}

	// Otherwise, a new plan makes a fixed capacity automatic, unless that capacity was limiting sales. For example, if the
	// old plan had 300 seats, a capacity of 300 becomes automatic, and one of 250 stays fixed.
	if isAnotherPlan && former.capacity >= former.seatsOnSale() {
		next.follows = true
	}
	if next.follows && (p != nil || next.categories() != "") {
		// The capacity must cover the seats that are already taken, and 0 is not a valid one (see attributes.check).
		next.capacity = max(onSale, former.booked()+former.held(), 1)
	}
	return 0
}

// seatsOnSale returns how many seats the categories and the seating plan of e provide, whatever its capacity is. It is
// 0 if e has neither.
func (e *event) seatsOnSale() uint32 { return e.plan().layoutOrNil().SeatsWithin(e.categories().All()) }

// seemsToFollow guesses whether the capacity of former is automatic, which the levels below 6 do not record.
//
// If patch does not set the plan, the capacity is automatic if it equals seatsOnSale. If patch sets the plan, the
// capacity is always recalculated, except at level 5: there, a capacity below the event's previous number of seats
// counts as a deliberate limit, and stays. Unlike seatsOnSale, that number ignores the quotas of numbered categories.
func (s *state) seemsToFollow(former *event, patch *dems.Patch) bool {
	if !patch.Changes(dems.ParamPlan) {
		return former.capacity == former.seatsOnSale()
	}
	return !s.hasPartySeating() || former.capacity >= former.plan().layoutOrNil().SeatsWith(former.categories().All())
}
