package rest

import (
	"context"
	"sync/atomic"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/feature"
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
	standingSource
	frontend.Cataloguer
}

// catalogueState is a cluster's types, zones and settings.
type catalogueState struct {
	dems.Catalogue
	isFixed     bool     // the feature level is below 3, so the cluster has only the defaults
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
	switch {
	case dems.CodeOf(err) == dems.UpgradeRequired:
		k.last.Store(new(fixedCatalogue()))
		return fixedCatalogue(), nil
	case err != nil:
		return catalogueState{}, err
	}

	k.last.Store(&catalogueState{Catalogue: catalogue, zonesHeader: zonesHeader(catalogue.Zones)})
	return catalogueState{Catalogue: catalogue}, nil
}

// types returns the cached types. It returns nil, which dems.Catalogue takes for the built-in types, before the first
// read and below feature level 3.
func (k *knownCatalogue) types() []dems.NamedType {
	if last := k.last.Load(); last != nil && !last.isFixed {
		return last.Types
	}
	return nil
}

// fixedCatalogue returns the catalogue of a cluster below feature level 3: the built-in types and the default settings.
func fixedCatalogue() catalogueState {
	fixed := catalogueState{Catalogue: dems.Catalogue{Settings: dems.DefaultSettings()}, isFixed: true}
	for _, eventType := range dems.EventTypes {
		fixed.Types = append(fixed.Types, dems.NamedType{Name: eventType.String()})
	}
	return fixed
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

// readOnce fills the cache during the first request at a level that allows custom types. That way, if the majority is
// lost later, FreshTypes already knows whether the cluster has any custom types.
func (k *knownCatalogue) readOnce(ctx context.Context) {
	if k.hasAsked.Load() || !feature.Has(k.cluster.Standing().Level, feature.Catalogue) || k.hasAsked.Swap(true) {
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
	ctx, cancel := context.WithTimeout(ctx, newNameTimeoutFor(k.cluster, feature.Catalogue))
	defer cancel()

	state, err := k.fresh(ctx)
	switch {
	case err == nil:
		return state.Types, nil
	case !feature.Has(k.cluster.Standing().Level, feature.Catalogue):
		// Custom types can't exist at this level. The level is checked after the read, which may have revealed a higher
		// one.
		return nil, nil
	}

	if known := k.types(); len(known) == len(dems.EventTypes) {
		return known, nil
	}
	return nil, dems.Errorf(dems.Unavailable,
		"This front end does not know the event type in the request, and cannot reach a majority of the nodes to check whether "+
			"it was added recently. Check the type, or retry.")
}

// mayHaveOwnNames reports whether the cluster's feature level allows custom IDs and types. If the last known level
// doesn't, it asks the nodes, because the level may just have been raised.
func (k *knownCatalogue) mayHaveOwnNames(ctx context.Context) (bool, error) {
	if feature.Has(k.cluster.Standing().Level, feature.Catalogue) {
		return true, nil
	}

	state, err := k.fresh(ctx)
	return !state.isFixed, err
}

// parseBrowse checks the parameters of a request for events.
func (k *knownCatalogue) parseBrowse(ctx context.Context, request *dems.Request) (dems.Browse, error) {
	known, err := k.get(ctx)
	if err != nil {
		return dems.Browse{}, err
	}
	return api.ParseBrowse(ctx, &known, k, request)
}
