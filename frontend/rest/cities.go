package rest

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dems"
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

// knownCities are the cluster's cities. It reads fresh ones, one read at a time. All requests that have waited
// for a read share it, so wrong cities cost the nodes little, however many requests name one.
type knownCities struct {
	cluster citySource
	begun   atomic.Uint64 // how many reads

	turn   chan struct{} // full while a request uses the fields below
	number uint64        // of the last read that succeeded
	last   dems.Cities   // its result
}

type citySource interface {
	standingTeller
	Cities(ctx context.Context) (dems.Cities, bool)
	FreshCities(ctx context.Context) (dems.Cities, error)
}

func newKnownCities(source citySource) *knownCities {
	return &knownCities{cluster: source, turn: make(chan struct{}, 1)}
}

// fresh returns the result of a read that began after the call.
func (k *knownCities) fresh(ctx context.Context) (dems.Cities, error) {
	before := k.begun.Load()
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if k.number > before {
		return k.last, nil
	}

	number := k.begun.Add(1)
	cities, err := k.cluster.FreshCities(ctx)
	if err == nil {
		k.number, k.last = number, cities
	}
	return cities, err
}

// get returns the cluster's cities. A wanted one is missing only if the cluster does not have it.
func (k *knownCities) get(ctx context.Context, wanted ...dems.City) (dems.Cities, error) {
	cities, known := k.cluster.Cities(ctx)
	if !known {
		return nil, &dems.Error{Code: dems.Unavailable}
	}
	return k.complete(ctx, cities, wanted...)
}

// complete returns the known cities, or those of the nodes if a well-formed one is missing.
func (k *knownCities) complete(ctx context.Context, known dems.Cities, wanted ...dems.City) (dems.Cities, error) {
	isMissing := func(city dems.City) bool { return city.Valid() && !known.Has(city) }
	if !slices.ContainsFunc(wanted, isMissing) {
		return known, nil
	}

	timeout := citiesTimeout
	if !feature.Has(k.cluster.Standing().Level, feature.Topology) {
		timeout = level1CitiesTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	fresh, err := k.fresh(ctx)
	switch {
	case err == nil:
		return fresh, nil
	case !feature.Has(k.cluster.Standing().Level, feature.Topology): // the read may have shown a raise
		return known, nil
	}
	return nil, dems.Errorf(dems.Unavailable,
		"The request names a city that this front end does not know, and no majority says whether it is new; "+
			"check the city, or ask again.")
}

// learn asks the nodes for their cities if a well-formed one is missing. It does nothing while none is known.
func (k *knownCities) learn(ctx context.Context, wanted dems.City) error {
	now, cancel := context.WithCancel(ctx)
	cancel() // no token is refused for its city while none is known, so there is nothing to wait for

	cities, known := k.cluster.Cities(now)
	if !known {
		return nil
	}
	_, err := k.complete(ctx, cities, wanted)
	return err
}
