package rest

import (
	"context"
	"sync/atomic"

	"dems"
	"dems/frontend/rest/internal/api"
)

// knownCatalogue caches the names that requests may use: the cluster's cities and event types. It implements api.Names.
//
// Types are never removed, and once a name is accepted, it always refers to the same type. The cached types therefore
// stay valid, and need to be read again only when a request uses an unknown name. Unknown names aren't cached.
type knownCatalogue struct {
	cities   *knownCities
	cluster  catalogueSource
	reads    *sharedRead[catalogueState]
	last     atomic.Pointer[catalogueState] // the result of the last read; nil before the first
	hasAsked atomic.Bool                    // readOnce has started its read
}

type catalogueSource interface {
	Catalogue(ctx context.Context) (dems.Catalogue, error)
}

// catalogueState is a cluster's types, zones and settings.
type catalogueState struct {
	dems.Catalogue
	zonesHeader []string // the value of Dems-Zones; set only in knownCatalogue.last
}

func newKnownCatalogue(source catalogueSource, cities *knownCities) *knownCatalogue {
	k := &knownCatalogue{cities: cities, cluster: source}
	k.reads = newSharedRead(k.read)
	return k
}

// read fetches the catalogue from the nodes, and caches it.
func (k *knownCatalogue) read(ctx context.Context) (catalogueState, error) {
	catalogue, err := k.cluster.Catalogue(ctx)
	if err != nil {
		return catalogueState{}, err
	}

	k.last.Store(&catalogueState{Catalogue: catalogue, zonesHeader: zonesHeader(catalogue.Zones)})
	return catalogueState{Catalogue: catalogue}, nil
}

// types returns the cached types. It returns nil, which dems.Catalogue takes for the built-in types, before the first
// read.
func (k *knownCatalogue) types() []dems.NamedType {
	if last := k.last.Load(); last != nil {
		return last.Types
	}
	return nil
}

// fresh returns the catalogue with every change that was acknowledged before the call. It has no cities.
func (k *knownCatalogue) fresh(ctx context.Context) (catalogueState, error) {
	return k.reads.fresh(ctx)
}

// get returns the cached cities and types. If one of the wanted cities isn't cached, it first asks the nodes.
func (k *knownCatalogue) get(ctx context.Context, wanted ...dems.City) (dems.Catalogue, error) {
	cities, err := k.cities.get(ctx, wanted...)
	if err == nil {
		k.readOnce(ctx)
	}
	return dems.Catalogue{Cities: cities, Types: k.types()}, err
}

// readOnce fills the cache during the first request. That way, if the majority is lost later, FreshTypes already
// knows whether the cluster has any custom types.
func (k *knownCatalogue) readOnce(ctx context.Context) {
	if k.hasAsked.Load() || k.hasAsked.Swap(true) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, newNameTimeout)
	defer cancel()
	_, _ = k.fresh(ctx) // on failure, FreshTypes returns Unavailable until a later read succeeds
}

// Cities implements api.Names.
func (k *knownCatalogue) Cities(ctx context.Context, wanted ...dems.City) (dems.Cities, error) {
	return k.cities.get(ctx, wanted...)
}

// FreshTypes implements api.Names. If the nodes can't be read and the cluster had no custom types at the last read, it
// assumes that there are still none. An unknown type is then rejected as invalid, instead of with Unavailable.
func (k *knownCatalogue) FreshTypes(ctx context.Context) ([]dems.NamedType, error) {
	ctx, cancel := context.WithTimeout(ctx, newNameTimeout)
	defer cancel()

	state, err := k.fresh(ctx)
	if err == nil {
		return state.Types, nil
	}
	if known := k.types(); len(known) == len(dems.EventTypes) {
		return known, nil
	}
	return nil, dems.Errorf(dems.Unavailable,
		"This front end does not know the event type in the request, and cannot reach a majority of the nodes to check whether "+
			"it was added recently. Check the type, or retry.")
}

// parseBrowse checks the parameters of a request for events.
func (k *knownCatalogue) parseBrowse(ctx context.Context, request *dems.Request) (dems.Browse, error) {
	known, err := k.get(ctx)
	if err != nil {
		return dems.Browse{}, err
	}
	return api.ParseBrowse(ctx, &known, k, request)
}
