package reads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/members"
	"dems/internal/feature"
)

// Read executes a command that changes nothing. Callers may share the lists of the result, and must not change them.
func (r *Reader) Read(ctx context.Context, command dems.Command) (members.Reply, error) {
	reply, err := r.ReadPage(ctx, &command, dems.EventKey{}, 0)
	if err != nil {
		return members.Reply{}, err
	}
	return *reply, nil
}

// ReadPage is Read for the first events of a schedule after a cursor, or with the limit 0 for any command. Callers may
// share the reply. Thousands wait here at once, so it keeps large values off their stacks.
func (r *Reader) ReadPage(
	ctx context.Context, command *dems.Command, after dems.EventKey, limit int,
) (*members.Reply, error) {
	if err := r.RequireLevel(ctx, cluster.LevelOfCommand(command)); err != nil {
		return nil, err
	}

	key := readKey{command: *command, after: after, limit: limit, isBrief: cost.IsBrief(ctx)}
	key.command.Time = time.Time{}
	return r.share(ctx, &key, command.Time)
}

// readOperation answers a query for an operation. If the data changes so fast that no majority answers for the same
// version, a short read is ordered through the log like a write. The nodes meet at an index for any other.
func (r *Reader) readOperation(ctx context.Context, query cluster.Query) (members.Reply, error) {
	query.Brief = true
	encoded, reply, err := r.read(ctx, query)

	if errors.Is(err, errUndecided) {
		query.Log = false // the nodes have recorded it

		// Every node keeps the results of the log's last batches, so an answer that can be large stays out of it.
		fitsInLog := !query.Command.Op.Describe().Large && !query.IsSchedulePage()
		if errors.Is(err, errUndecidedShort) && fitsInLog {
			r.metrics.Ordered.Inc()
			return r.readInOrder(ctx, query.Command)
		}
	}
	if errors.Is(err, errUndecided) || errors.Is(err, cost.ErrLong) {
		query.Kind = cluster.ListQuery
		query.Brief = errors.Is(err, errUndecided) // unless the nodes have declined it as long
		query.Period = firstPeriod
		encoded, reply, err = r.readUntilAgreed(ctx, query)
	}
	if err != nil {
		return members.Reply{}, err
	}

	reply.Result, err = decodeAnswer(r, &query, encoded, decodeResult)
	return reply, err
}

// Peek executes a short read that the nodes neither record nor order. If they cannot agree on an event, because it
// changes too fast, it browses the event.
func (r *Reader) Peek(ctx context.Context, command dems.Command) (dems.Result, error) {
	if err := r.RequireLevel(ctx, cluster.LevelOfCommand(&command)); err != nil {
		return dems.Result{}, err
	}

	query := cluster.Query{Kind: cluster.OperationQuery, Command: command, Brief: true}
	encoded, _, err := r.read(ctx, query)
	if err == nil {
		return decodeAnswer(r, &query, encoded, decodeResult)
	}
	if !errors.Is(err, errUndecided) || command.Op != dems.GetEvent {
		return dems.Result{}, err
	}
	return r.browseEvent(ctx, command.Event)
}

// browseEvent returns what getEvent would have returned a moment ago, without the blocked places.
func (r *Reader) browseEvent(ctx context.Context, key dems.EventKey) (dems.Result, error) {
	browse := dems.Browse{City: key.ID.City, Type: key.Type, TypeName: key.TypeName, Limit: dems.DefaultPage}
	if feature.Has(r.members.View().Level(), feature.Catalogue) {
		browse.ID = key.ID
	} else { // a day has at most three events of a type
		browse.From = key.ID.Date
		browse.Until = key.ID.Date
	}

	page, err := r.browse(ctx, browse)
	for _, event := range page.Result.Events {
		if event.Key == key {
			return dems.Result{Event: event}, nil
		}
	}
	return dems.Result{Code: dems.EventNotFound}, err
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

	result, reply, err := readAndDecode(ctx, r, cluster.Query{Kind: cluster.BrowseQuery, Browse: browse}, decodeResult)
	reply.Result = result
	reply.Sequence = result.Sequence
	return reply, err
}

// SearchTickets returns the tickets that match a search. It is a long read from the start, and never enters the log, not
// even to check a node that has answered wrongly.
func (r *Reader) SearchTickets(ctx context.Context, search cluster.TicketSearch) (members.Reply, error) {
	if err := r.Require(ctx, feature.TicketSearch); err != nil {
		return members.Reply{}, err
	}

	query := cluster.Query{Kind: cluster.TicketQuery, Search: &search, Period: firstPeriod}
	encoded, reply, err := r.readUntilAgreed(ctx, query)
	if err == nil {
		reply.Result, err = decodeAnswer(r, &query, encoded, decodeResult)
	}
	return reply, err
}

// Registry returns the registered nodes, front ends and cities.
func (r *Reader) Registry(ctx context.Context) (cluster.Registry, error) {
	registry, _, err := readAndDecode(ctx, r, cluster.Query{Kind: cluster.RegistryQuery}, cluster.DecodeRegistry)
	return registry, err
}

// Catalogue returns the types, the zones and the settings.
func (r *Reader) Catalogue(ctx context.Context) (dems.Catalogue, error) {
	err := r.Require(ctx, feature.Catalogue)
	if err == errBootstrapping { // callers then use the defaults, so the registry can show which founder is missing
		err = &dems.Error{Code: dems.UpgradeRequired}
	}
	if err != nil {
		return dems.Catalogue{}, err
	}

	catalogue, _, err := readAndDecode(ctx, r, cluster.Query{Kind: cluster.CatalogueQuery}, cluster.DecodeCatalogue)
	return catalogue, err
}

// Incidents returns the incidents from a log index on.
func (r *Reader) Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error) {
	query := cluster.Query{Kind: cluster.IncidentsQuery, From: from}
	incidents, _, err := readAndDecode(ctx, r, query, cluster.DecodeIncidents)
	return incidents, err
}

// Revocations returns the revocations by subject.
func (r *Reader) Revocations(ctx context.Context) ([]cluster.Revocation, error) {
	revocations, _, err := readAndDecode(ctx, r, cluster.Query{Kind: cluster.RevocationsQuery}, cluster.DecodeRevocations)
	return revocations, err
}

// readAndDecode answers a query that is no operation. A majority agrees soon, because the data changes rarely or is
// that of a moment ago.
func readAndDecode[T any](
	ctx context.Context, r *Reader, query cluster.Query, decode func([]byte) (T, error),
) (value T, reply members.Reply, err error) {
	query.Brief = true
	encoded, reply, err := r.readUntilAgreed(ctx, query)
	if err == nil {
		value, err = decodeAnswer(r, &query, encoded, decode)
	}
	return value, reply, err
}

func decodeAnswer[T any](r *Reader, query *cluster.Query, encoded []byte, decode func([]byte) (T, error)) (T, error) {
	value, err := decode(encoded)
	if err != nil {
		r.undecodable.Occur(r.logger, slog.LevelError, "a read failed, because the majority's result cannot be decoded",
			"query", query.Kind, "error", err)
		return value, &dems.Error{Code: dems.Internal}
	}
	return value, nil
}
