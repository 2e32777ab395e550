package batch

import (
	"context"

	"dems"
	"dems/frontend/rest/internal/api"
)

// streamNames is the api.Names of a stream. A city or a type is unknown only if the cluster did not have it when
// the line arrived. All lines that arrived together share one read, so a file of wrong names is not slow.
type streamNames struct {
	stream *stream
	known  dems.Catalogue

	// These are the values of stream.reads when the nodes were last asked; 0: they have to be.
	citiesAt, typesAt int64
	lastAddType       int // number of that line
}

// Cities implements api.Names.
func (n *streamNames) Cities(ctx context.Context, wanted ...dems.City) (dems.Cities, error) {
	if n.citiesAt == n.stream.reads.Load() {
		return n.known.Cities, nil
	}

	ctx, cancel := context.WithTimeout(ctx, n.stream.config.Deadline)
	defer cancel()
	cities, err := n.stream.config.Names.Cities(ctx, wanted...)
	if err == nil && api.LacksCity(cities, wanted...) { // otherwise the nodes may not have been asked
		n.citiesAt = n.stream.reads.Load()
	}
	return cities, err
}

// expectType notes that a line may add a type, which later lines can then use.
func (n *streamNames) expectType(line int) { n.lastAddType, n.typesAt = line, 0 }

// FreshTypes implements api.Names. Lines are read ahead, so it first waits for those that add a type.
func (n *streamNames) FreshTypes(ctx context.Context) ([]dems.NamedType, error) {
	if n.typesAt == n.stream.reads.Load() {
		return n.known.Types, nil
	}

	for n.stream.answered.Load() < int64(n.lastAddType) {
		if !await(ctx, n.stream.advanced) {
			return nil, context.Cause(ctx)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, n.stream.config.Deadline)
	defer cancel()
	types, err := n.stream.config.Names.FreshTypes(ctx)
	if err == nil {
		n.typesAt = n.stream.reads.Load()
	}
	return types, err
}
