package batch

import (
	"context"

	"dems"
	"dems/frontend/rest/internal/api"
)

// streamNames implements api.Names for one stream. It reports a city or a type as unknown only if the cluster didn't
// have it when the line arrived. Lines that arrived in the same read of the request body share one query to the nodes,
// so a file full of wrong names doesn't cause a query for each line.
type streamNames struct {
	stream *stream
	known  dems.Catalogue

	// citiesAt and typesAt are the values of stream.reads when the nodes were last asked for the cities and the types.
	// While stream.reads is unchanged, no new lines have arrived, so known is recent enough. Zero forces a new query.
	citiesAt, typesAt int64
	lastAddType       int // the number of the last line with addType
}

// Cities implements api.Names.
func (n *streamNames) Cities(ctx context.Context, wanted ...dems.City) (dems.Cities, error) {
	if n.citiesAt == n.stream.reads.Load() {
		return n.known.Cities, nil
	}

	ctx, cancel := context.WithTimeout(ctx, n.stream.config.Deadline)
	defer cancel()
	cities, err := n.stream.config.Names.Cities(ctx, wanted...)
	if err == nil && api.LacksCity(cities, wanted...) { // only a missing city proves that the nodes were asked
		n.citiesAt = n.stream.reads.Load()
	}
	return cities, err
}

// expectType records that the line with the number line may add a type, which later lines can then use.
func (n *streamNames) expectType(line int) { n.lastAddType, n.typesAt = line, 0 }

// FreshTypes implements api.Names. Lines are parsed before earlier ones have been executed, so it first waits until all
// earlier addType lines have been answered.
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
