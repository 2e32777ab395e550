package reads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/feature"
	"dems/internal/wait"
)

// Read executes a command that changes nothing.
//
// If the data changes so fast that no majority answers for the same version, the read is ordered through
// the log like a write. A list is too long for the log.
func (r *Reader) Read(ctx context.Context, command dems.Command) (members.Reply, error) {
	if err := r.RequireLevel(ctx, cluster.LevelOfCommand(&command)); err != nil {
		return members.Reply{}, err
	}

	query := cluster.Query{Kind: cluster.OperationQuery, Log: true, Command: command}
	encoded, reply, err := r.read(ctx, query)
	switch {
	case errors.Is(err, errUndecided) && query.IsList():
		query.Kind, query.Log = cluster.ListQuery, false // the nodes have recorded it
		return r.readSettled(ctx, query)
	case errors.Is(err, errUndecided):
		r.metrics.Ordered.Inc()
		return r.readInOrder(ctx, command)
	case err != nil:
		return members.Reply{}, err
	}
	if reply.Result, err = decodeResult(encoded); err != nil {
		return members.Reply{}, &dems.Error{Code: dems.Internal}
	}
	return reply, nil
}

// readSettled does a read that nodes answer for an index that they have in common, so that a
// majority agrees although the data changes.
func (r *Reader) readSettled(ctx context.Context, query cluster.Query) (members.Reply, error) {
	result, reply, err := readAgain(ctx, r, query, decodeResult)
	reply.Result = result
	return reply, err
}

func decodeResult(data []byte) (dems.Result, error) {
	results, err := cluster.DecodeResults(data)
	if err != nil || len(results) != 1 {
		return dems.Result{}, fmt.Errorf("%d results: %w", len(results), cmp.Or(err, cluster.ErrMalformed))
	}
	return results[0], nil
}

// readInOrder has a read ordered through the log like a write.
func (r *Reader) readInOrder(ctx context.Context, command dems.Command) (members.Reply, error) {
	reply, err := r.log.Order(ctx, command)
	if dems.CodeOf(err) == dems.Indeterminate { // a read changes nothing, so its outcome does not matter
		err = r.members.Unavailable()
	}
	return reply, err
}

// Browse returns a page of events.
//
// Nodes answer with events of a moment ago, so they agree although the data changes.
func (r *Reader) Browse(ctx context.Context, browse dems.Browse) (members.Reply, error) {
	// Below its level, ShortOnly would leave nothing out. But the view may be older than a raise.
	if browse.ShortOnly && !feature.Has(r.members.View().Level(), feature.Catalogue) {
		all := browse
		all.ShortOnly = false

		reply, err := r.browse(ctx, all)
		if !slices.ContainsFunc(reply.Result.Events, func(event dems.EventView) bool { return !event.Key.IsShort() }) {
			return reply, err
		}
	}
	return r.browse(ctx, browse)
}

func (r *Reader) browse(ctx context.Context, browse dems.Browse) (members.Reply, error) {
	if err := r.RequireLevel(ctx, cluster.Level(browse.Level())); err != nil {
		return members.Reply{}, err
	}

	reply, err := r.readSettled(ctx, cluster.Query{Kind: cluster.BrowseQuery, Browse: browse})
	reply.Sequence = reply.Result.Sequence
	return reply, err
}

// Registry returns the registered nodes, front ends and cities.
func (r *Reader) Registry(ctx context.Context) (cluster.Registry, error) {
	registry, _, err := readAgain(ctx, r, cluster.Query{Kind: cluster.RegistryQuery}, cluster.DecodeRegistry)
	return registry, err
}

// Catalogue returns the types, the zones and the settings.
func (r *Reader) Catalogue(ctx context.Context) (dems.Catalogue, error) {
	err := r.Require(ctx, feature.Catalogue)
	if err == errFounding { // callers then use the defaults, so the registry can show which founder is missing
		err = &dems.Error{Code: dems.UpgradeRequired}
	}
	if err != nil {
		return dems.Catalogue{}, err
	}

	catalogue, _, err := readAgain(ctx, r, cluster.Query{Kind: cluster.CatalogueQuery}, cluster.DecodeCatalogue)
	return catalogue, err
}

// Incidents returns the incidents from a log index on.
func (r *Reader) Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error) {
	query := cluster.Query{Kind: cluster.IncidentsQuery, From: from}
	incidents, _, err := readAgain(ctx, r, query, cluster.DecodeIncidents)
	return incidents, err
}

// Revocations returns the revocations by subject.
func (r *Reader) Revocations(ctx context.Context) ([]cluster.Revocation, error) {
	revocations, _, err := readAgain(ctx, r, cluster.Query{Kind: cluster.RevocationsQuery}, cluster.DecodeRevocations)
	return revocations, err
}

// readAgain repeats a read until a majority agrees, which is soon if the data changes rarely.
func readAgain[T any](
	ctx context.Context, r *Reader, query cluster.Query, decode func([]byte) (T, error),
) (value T, reply members.Reply, err error) {
	encoded, reply, err := r.read(ctx, query)
	for errors.Is(err, errUndecided) {
		if !wait.For(ctx, 10*members.RetryPause) {
			return value, reply, r.members.Unavailable()
		}
		encoded, reply, err = r.read(ctx, query)
	}
	if err != nil {
		return value, reply, err
	}
	if value, err = decode(encoded); err != nil {
		r.logger.Error("a majority gives an answer that cannot be decoded", "query", query.Kind, "error", err)
		return value, reply, &dems.Error{Code: dems.Internal}
	}
	return value, reply, nil
}
