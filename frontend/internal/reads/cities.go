package reads

import (
	"context"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/wait"
)

// Cities returns the cluster's cities, and waits until they are known. It reports false if ctx is done or the front end
// stops first, or if the nodes are too old.
//
// It reads the registry only once. After that, the polls keep the cities up to date in the view.
func (r *Reader) Cities(ctx context.Context) (dems.Cities, bool) {
	if cities := r.cities.Load(); cities != nil {
		if newest := r.members.View().Cities; newest != nil {
			return newest, true
		}
		return *cities, true
	}
	ctx, cancel := r.workers.Bind(ctx)
	defer cancel()
	for ctx.Err() == nil && !r.members.View().IsTooOld() {
		// Until the first node has registered, the registry does not have the cluster's cities yet.
		if registry, err := r.Registry(ctx); err == nil && len(registry.Nodes) > 0 {
			r.cities.Store(&registry.Cities)
			return registry.Cities, true
		}
		wait.For(ctx, 5*members.RetryPause)
	}
	return nil, false
}

// LearnCities returns once the cities are known, or when ctx is done.
func (r *Reader) LearnCities(ctx context.Context) {
	for {
		if _, known := r.Cities(ctx); known || !wait.For(ctx, members.PollInterval) {
			return
		}
	}
}

// FreshCities is like Cities, but reads from the nodes.
func (r *Reader) FreshCities(ctx context.Context) (dems.Cities, error) {
	registry, err := r.Registry(ctx)
	return registry.Cities, err
}

// FirstCities returns the cities that the registry had when it was first read, or nil before that.
func (r *Reader) FirstCities() *dems.Cities { return r.cities.Load() }

// LatestIndex returns a log index that covers every write that any front end acknowledged before the call. It sends a
// read through the log, and returns the index of its entry.
func (r *Reader) LatestIndex(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, members.NodeTimeout)
	defer cancel()
	cities, known := r.Cities(ctx)
	if !known {
		return 0, r.members.Unavailable()
	}
	if !r.members.View().HasFloor() {
		return r.latestIndexWithoutWriting(ctx)
	}
	reply, err := r.log.Order(ctx, AnyRead(cities))
	if dems.CodeOf(err) == dems.Indeterminate { // a read changes nothing, so its outcome does not matter
		err = r.members.Unavailable()
	}
	return reply.Sequence, err
}

// latestIndexWithoutWriting is LatestIndex for a cluster below the floor, to which this front end sends no entries. It
// asks the leader. Unlike the index of an entry, that is only one node's claim, so it is raised to the index that a
// majority has applied.
func (r *Reader) latestIndexWithoutWriting(ctx context.Context) (uint64, error) {
	for {
		view, ok := r.members.Await(ctx, (*members.View).HasLeader)
		if !ok {
			return 0, r.members.Unavailable()
		}
		claimed, err := view.Leader.Replica.ReadIndex(ctx)
		if err != nil {
			r.members.Fail(view.Leader)
			r.members.Refresh()
			view.AwaitChange(ctx)
			continue
		}

		_, reply, err := readAndDecode(ctx, r, cluster.Query{Kind: cluster.RegistryQuery}, cluster.DecodeRegistry)
		return max(claimed, reply.Sequence), err
	}
}

// AnyRead returns a read for callers that only need to send some command through the log. It asks for another
// customer's booking. So the nodes reject it before they read anything, and a node whose reads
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
