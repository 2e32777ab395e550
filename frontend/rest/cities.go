package rest

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dems"
	"dems/frontend"
	"dems/internal/feature"
)

// A front end learns of a new city with its next poll, and a client can be faster than that. So
// before a request is refused for an unknown city, the nodes are asked for theirs.

const (
	// citiesTimeout is how long a request waits to learn whether an unknown city is a new one.
	citiesTimeout = 2 * time.Second
	// level1CitiesTimeout replaces it at level 1, where a city is new only if the raise is, too.
	level1CitiesTimeout = 100 * time.Millisecond
)

// cityReads reads the cities, one read at a time. All requests that have waited for a read share it,
// so wrong cities cost the nodes little, however many requests name one.
type cityReads struct {
	begun atomic.Uint64 // how many reads

	turn   chan struct{} // full while a request uses the fields below
	number uint64        // of the last read that succeeded
	cities dems.Cities   // its result
}

// fresh returns the result of a read that began after the call.
func (r *cityReads) fresh(ctx context.Context, changer frontend.Changer) (dems.Cities, error) {
	before := r.begun.Load()
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if r.number > before {
		return r.cities, nil
	}

	number := r.begun.Add(1)
	cities, err := changer.FreshCities(ctx)
	if err == nil {
		r.number, r.cities = number, cities
	}
	return cities, err
}

// cities returns the cluster's cities. A wanted one is missing only if the cluster does not have it.
func (h *Handler) cities(ctx context.Context, wanted ...dems.City) (dems.Cities, error) {
	cities, known := h.cluster.Cities(ctx)
	if !known {
		return nil, &dems.Error{Code: dems.Unavailable}
	}
	return h.complete(ctx, cities, wanted...)
}

// complete returns the known cities, or those of the nodes if a well-formed one is missing.
func (h *Handler) complete(ctx context.Context, known dems.Cities, wanted ...dems.City) (dems.Cities, error) {
	isMissing := func(city dems.City) bool { return city.Valid() && !known.Has(city) }
	changer, changes := h.cluster.(frontend.Changer)
	if !changes || !slices.ContainsFunc(wanted, isMissing) {
		return known, nil
	}

	timeout := citiesTimeout
	if !feature.Has(h.standing().Level, feature.Topology) {
		timeout = level1CitiesTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	fresh, err := h.cityReads.fresh(ctx, changer)
	switch {
	case err == nil:
		return fresh, nil
	case !feature.Has(h.standing().Level, feature.Topology): // the read may have shown a raise
		return known, nil
	}
	return nil, dems.Errorf(dems.Unavailable,
		"The request names a city that this front end does not know, and no majority says whether it is new; "+
			"check the city, or ask again.")
}

// parse checks the syntax of an operation.
func (h *Handler) parse(ctx context.Context, x *exchange) (dems.Command, error) {
	cities, err := h.cities(ctx)
	if err != nil {
		return dems.Command{}, err
	}

	request := x.operation()
	command, err := cities.Parse(request)
	if code := dems.CodeOf(err); code != dems.InvalidUserID && code != dems.InvalidEventID {
		return command, err
	}

	cities, err = h.complete(ctx, cities, citiesOf(x.route.op, request)...)
	if err != nil {
		return dems.Command{}, err
	}
	return cities.Parse(request)
}

// citiesOf returns the cities of the well-formed user IDs and event IDs in a request.
func citiesOf(op dems.Op, request dems.Request) (cities []dems.City) {
	values := []string{request.By}
	for p := range op.Parameters().All() {
		values = append(values, *request.Field(p))
	}

	for _, value := range values {
		if user, ok := dems.ParseUserID(value); ok {
			cities = append(cities, user.City)
		}
		if event, ok := dems.ParseEventID(value); ok {
			cities = append(cities, event.City)
		}
	}
	return cities
}

// verifyNewcomer checks a user's refused token again, because its city may be new. A read succeeds
// only when the front end knows the topology of the answers, so the verifier has their cities then.
func (h *Handler) verifyNewcomer(x *exchange) error {
	now, cancel := context.WithCancel(x.request.Context())
	cancel() // no token is refused for its city while none is known, so there is nothing to wait for

	if cities, known := h.cluster.Cities(now); known {
		if _, err := h.complete(x.request.Context(), cities, x.who.User.City); err != nil {
			return err
		}
	}

	_, err := h.config.Verify(x.token)
	return err
}
