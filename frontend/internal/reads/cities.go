package reads

import (
	"context"
	"time"

	"dems"
	"dems/frontend/internal/members"
	"dems/internal/wait"
)

// Cities returns the cluster's cities, and waits until they are known. It reports false if ctx or the workers
// end first. The registry is read only once: cities change with the topology.
func (r *Reader) Cities(ctx context.Context) (dems.Cities, bool) {
	if cities := r.cities.Load(); cities != nil {
		if newest := r.members.View().Cities; newest != nil {
			return newest, true
		}
		return *cities, true
	}
	ctx, cancel := r.workers.Bind(ctx)
	defer cancel()
	for ctx.Err() == nil {
		if registry, err := r.Registry(ctx); err == nil && len(registry.Nodes) > 0 {
			r.cities.Store(&registry.Cities)
			return registry.Cities, true
		}
		wait.For(ctx, 5*members.RetryPause)
	}
	return nil, false
}

// FirstCities returns the cities that the registry had when it was first read, or nil before that.
func (r *Reader) FirstCities() *dems.Cities { return r.cities.Load() }

// LatestIndex has a read ordered through the log and returns its index. Every write that was
// acknowledged before the call, through any front end, has a lower one.
func (r *Reader) LatestIndex(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, members.NodeTimeout)
	defer cancel()
	cities, known := r.Cities(ctx)
	if !known {
		return 0, &dems.Error{Code: dems.Unavailable}
	}
	reply, err := r.readInOrder(ctx, AnyRead(cities))
	return reply.Sequence, err
}

// AnyRead returns a read for callers that only need something ordered through the log. Its answer is short in any
// state.
func AnyRead(cities dems.Cities) dems.Command {
	city := cities[0].City
	anybody := dems.UserID{City: city, Role: dems.Customer}
	id := dems.EventID{City: city, Slot: dems.Morning, Date: dems.Date{Month: 1, Day: 1}}
	return dems.Command{
		Op: dems.GetBooking, By: anybody, Customer: anybody, Event: dems.EventKey{Type: dems.Seminar, ID: id},
		Time: time.Now(),
	}
}
