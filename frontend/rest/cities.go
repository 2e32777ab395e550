package rest

import (
	"context"
	"time"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/feature"
)

// A front end learns of a new city with its next poll, and a client can be faster than that. So
// before a request is refused for an unknown city, the nodes are asked for theirs.

const (
	// newNameTimeout is how long a request waits to learn whether an unknown city or type is a new one.
	newNameTimeout = 2 * time.Second
	// newLevelTimeout replaces it without a majority, at a level at which the name is new only if a raise is, too.
	newLevelTimeout = 100 * time.Millisecond
)

// newNameTimeoutFor returns the timeout for a name that only a cluster with a feature can have added.
func newNameTimeoutFor(cluster standingSource, needed feature.Feature) time.Duration {
	// A restored cluster seems to be at level 1 for its first moments. While it responds, the read finds that out.
	if standing := cluster.Standing(); standing.InTouch || feature.Has(standing.Level, needed) {
		return newNameTimeout
	}
	return newLevelTimeout
}

// knownCities are the cluster's cities.
type knownCities struct {
	cluster citySource
	reads   *sharedRead[dems.Cities]
}

type citySource interface {
	standingSource
	Cities(ctx context.Context) (dems.Cities, bool)
	FreshCities(ctx context.Context) (dems.Cities, error)
}

func newKnownCities(source citySource) *knownCities {
	return &knownCities{cluster: source, reads: newSharedRead(source.FreshCities)}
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
	if !api.LacksCity(known, wanted...) {
		return known, nil
	}

	ctx, cancel := context.WithTimeout(ctx, newNameTimeoutFor(k.cluster, feature.Topology))
	defer cancel()

	fresh, err := k.reads.fresh(ctx)
	switch {
	case err == nil:
		return fresh, nil
	case !feature.Has(k.cluster.Standing().Level, feature.Topology): // the read may have shown a raise
		return known, nil
	}
	return nil, dems.Errorf(dems.Unavailable,
		"This front end does not know the city in the request, and cannot reach a majority of the nodes to check whether it was "+
			"added recently. Check the city, or retry.")
}

// withoutWaiting returns the cities that the front end knows now, and whether it knows any. It does not wait.
func (k *knownCities) withoutWaiting(ctx context.Context) (dems.Cities, bool) {
	now, cancel := context.WithCancel(ctx)
	cancel()
	return k.cluster.Cities(now)
}

// learn asks the nodes for their cities if a well-formed one is missing. It does nothing while none is known.
func (k *knownCities) learn(ctx context.Context, wanted dems.City) error {
	cities, known := k.withoutWaiting(ctx) // no token is refused for its city while none is known
	if !known {
		return nil
	}
	_, err := k.complete(ctx, cities, wanted)
	return err
}
