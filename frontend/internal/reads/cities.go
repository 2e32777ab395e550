package reads

import (
	"context"
	"time"

	"dems"
	"dems/frontend/internal/members"
	"dems/internal/wait"
)

// Cities returns the cluster's cities, and waits until they are known. It reports false if ctx is done or the front end
// stops first.
//
// It reads the registry only once. Cities can be added only from feature level 2, where the polls keep them up to date
// in the view.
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
		// Until the first node has registered, the registry does not have the cluster's cities yet.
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

// LatestIndex sends a read through the log, and returns the index of its entry. Every write that any front end
// acknowledged before the call has a lower index.
func (r *Reader) LatestIndex(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, members.NodeTimeout)
	defer cancel()
	cities, known := r.Cities(ctx)
	if !known {
		return 0, &dems.Error{Code: dems.Unavailable}
	}
	reply, err := r.log.Order(ctx, AnyRead(cities))
	if dems.CodeOf(err) == dems.Indeterminate { // a read changes nothing, so its outcome does not matter
		err = r.members.Unavailable()
	}
	return reply.Sequence, err
}

// AnyRead returns a read for callers that only need to send some command through the log. It asks for another
// customer's booking. So at every feature level, the nodes reject it before they read anything, and a node whose reads
// are wrong stores the same result as the others. cities must not be empty.
func AnyRead(cities dems.Cities) dems.Command {
	city := cities[0].City
	anybody := dems.UserID{City: city, Role: dems.Customer}
	other := dems.UserID{City: city, Role: dems.Customer, Number: 1}
	id := dems.EventID{City: city, Slot: dems.Morning, Date: dems.Date{Month: 1, Day: 1}}
	return dems.Command{
		Op: dems.GetBooking, By: anybody, Customer: other, Event: dems.EventKey{Type: dems.Seminar, ID: id},
		Time: time.Now(),
	}
}
