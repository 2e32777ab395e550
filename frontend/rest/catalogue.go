package rest

import (
	"context"
	"sync/atomic"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/feature"
)

// knownCatalogue has the names that requests may use: the cluster's cities and types. It implements api.Names.
//
// No type is ever removed, and a name that is accepted once always stands for the same type. So the types of the
// last read serve until a request names another one. Nothing is kept of such a name.
type knownCatalogue struct {
	cities   *knownCities
	cluster  catalogueSource
	reads    *sharedRead[catalogueState]
	last     atomic.Pointer[catalogueState] // of the last read; nil before the first
	hasAsked atomic.Bool                    // a request has had the types read
}

type catalogueSource interface {
	standingSource
	frontend.Cataloguer
}

// catalogueState is a cluster's types, zones and settings.
type catalogueState struct {
	dems.Catalogue
	isFixed bool // the level is too low for anything but the defaults
}

func newKnownCatalogue(source catalogueSource, cities *knownCities) *knownCatalogue {
	k := &knownCatalogue{cities: cities, cluster: source}
	k.reads = newSharedRead(k.read)
	return k
}

// read asks the nodes, and keeps their types.
func (k *knownCatalogue) read(ctx context.Context) (catalogueState, error) {
	catalogue, err := k.cluster.Catalogue(ctx)
	switch {
	case dems.CodeOf(err) == dems.UpgradeRequired:
		k.last.Store(new(fixedCatalogue()))
		return fixedCatalogue(), nil
	case err != nil:
		return catalogueState{}, err
	}

	k.last.Store(&catalogueState{Catalogue: catalogue})
	return catalogueState{Catalogue: catalogue}, nil
}

// types returns the types of the last read. There are none before the first, or if the level has no catalogue.
func (k *knownCatalogue) types() []dems.NamedType {
	if last := k.last.Load(); last != nil && !last.isFixed {
		return last.Types
	}
	return nil
}

// fixedCatalogue returns what a cluster has before it can have more.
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

// get returns the cities and the types as far as they are known, and the wanted cities if the cluster has them.
func (k *knownCatalogue) get(ctx context.Context, wanted ...dems.City) (dems.Catalogue, error) {
	cities, err := k.cities.get(ctx, wanted...)
	if err == nil {
		k.readOnce(ctx)
	}
	return dems.Catalogue{Cities: cities, Types: k.types()}, err
}

// readOnce has the first request read the types. So the front end knows whether its cluster has own ones
// before a majority is lost.
func (k *knownCatalogue) readOnce(ctx context.Context) {
	if k.hasAsked.Load() || !feature.Has(k.cluster.Standing().Level, feature.Catalogue) || k.hasAsked.Swap(true) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, newNameTimeout)
	defer cancel()
	_, _ = k.fresh(ctx) // without the types, FreshTypes refuses no name on its own
}

// Cities implements api.Names.
func (k *knownCatalogue) Cities(ctx context.Context, wanted ...dems.City) (dems.Cities, error) {
	return k.cities.get(ctx, wanted...)
}

// FreshTypes implements api.Names. Without a majority, a cluster that has had only the three types is taken to
// have no others.
func (k *knownCatalogue) FreshTypes(ctx context.Context) ([]dems.NamedType, error) {
	ctx, cancel := context.WithTimeout(ctx, newNameTimeoutFor(k.cluster, feature.Catalogue))
	defer cancel()

	state, err := k.fresh(ctx)
	switch {
	case err == nil:
		return state.Types, nil
	case !feature.Has(k.cluster.Standing().Level, feature.Catalogue): // the read may have shown a raise
		return nil, nil
	}

	if known := k.types(); len(known) == len(dems.EventTypes) {
		return known, nil
	}
	return nil, dems.Errorf(dems.Unavailable,
		"This front end does not know the event type in the request, and cannot reach a majority of the nodes to check whether "+
			"it was added recently. Check the type, or retry.")
}

// mayHaveOwnNames reports whether the cluster's level allows own IDs and types.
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
