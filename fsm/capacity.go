package fsm

import (
	"dems"
	"dems/internal/feature"
)

// resolveCapacity gives the next attributes of an event the capacity that follows from their plan p and their categories,
// unless the capacity is stated. The plan may be nil.
func (s *state) resolveCapacity(command *dems.Command, former *event, p *plan, next *attributes) {
	if command.Capacity != 0 {
		return
	}

	onSale := p.layoutOrNil().SeatsWithin(next.categories().All())
	if !feature.Has(s.Level(), feature.StatedCapacity) {
		if p != nil && s.seemsToFollow(former, command.Patch) {
			next.capacity = onSale
		}
		return
	}

	if isAnotherPlan := p != nil && p != former.plan(); isAnotherPlan && former.capacity >= former.seatsOnSale() {
		next.follows = true // it has limited nothing
	}
	if next.follows && (p != nil || next.categories() != "") {
		next.capacity = max(onSale, former.booked()+former.held(), 1)
	}
}

// seatsOnSale returns the sum of the event's categories, or its places, or 0 if it has neither.
func (e *event) seatsOnSale() uint32 { return e.plan().layoutOrNil().SeatsWithin(e.categories().All()) }

// seemsToFollow reports whether the capacity of an event becomes the sum of its seats, below level 6. One that was set
// apart from the sum stays until a request names a plan. At level 5, one below the sum is a limit, and stays even then.
func (s *state) seemsToFollow(former *event, patch *dems.Patch) bool {
	if !patch.Changes(dems.ParamPlan) {
		return former.capacity == former.seatsOnSale()
	}
	return !s.hasPartySeating() || former.capacity >= former.plan().layoutOrNil().SeatsWith(former.categories().All())
}
