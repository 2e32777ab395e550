package rest

import (
	"context"
	"time"

	"dems"
	"dems/frontend/rest/internal/api"
)

// A front end learns of a new city when it next polls the nodes, but a client may use the city before that. So before
// it rejects a request because of an unknown city, the front end reads the current cities from the nodes.

// newNameTimeout is how long a request waits for the nodes to say whether an unknown city or type was just added.
const newNameTimeout = 2 * time.Second

// knownCities provides the cluster's cities. It reads them from the nodes only if a request uses an unknown one.
type knownCities struct {
	cluster citySource
	reads   *sharedRead[dems.Cities]
}

type citySource interface {
	Cities(ctx context.Context) (dems.Cities, bool)
	FreshCities(ctx context.Context) (dems.Cities, error)
}

func newKnownCities(source citySource) *knownCities {
	return &knownCities{cluster: source, reads: newSharedRead(source.FreshCities)}
}

// get returns the cluster's cities. If one of wanted is missing from the result, the cluster doesn't have it.
func (k *knownCities) get(ctx context.Context, wanted ...dems.City) (dems.Cities, error) {
	cities, known := k.cluster.Cities(ctx)
	if !known {
		return nil, &dems.Error{Code: dems.Unavailable}
	}
	return k.complete(ctx, cities, wanted...)
}

// complete returns known if it contains every well-formed city in wanted. Otherwise, it reads the cities from the
// nodes.
func (k *knownCities) complete(ctx context.Context, known dems.Cities, wanted ...dems.City) (dems.Cities, error) {
	if !api.LacksCity(known, wanted...) {
		return known, nil
	}

	ctx, cancel := context.WithTimeout(ctx, newNameTimeout)
	defer cancel()

	if fresh, err := k.reads.fresh(ctx); err == nil {
		return fresh, nil
	}
	return nil, dems.Errorf(dems.Unavailable,
		"This front end does not know the city in the request, and cannot reach a majority of the nodes to check whether it was "+
			"added recently. Check the city, or retry.")
}

// withoutWaiting returns the cities that the front end already knows, and whether it knows any. Cluster.Cities waits
// until it knows them or its context is done, so it is called with a cancelled context.
func (k *knownCities) withoutWaiting(ctx context.Context) (dems.Cities, bool) {
	now, cancel := context.WithCancel(ctx)
	cancel()
	return k.cluster.Cities(now)
}

// learn reads the cities from the nodes if wanted is well formed but unknown. It does nothing if the front end doesn't
// know any cities yet.
func (k *knownCities) learn(ctx context.Context, wanted dems.City) error {
	cities, known := k.withoutWaiting(ctx) // until the cities are known, no token is rejected because of its city
	if !known {
		return nil
	}
	_, err := k.complete(ctx, cities, wanted)
	return err
}
