package reads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/members"
)

// Read executes a command that changes nothing. Callers may share the lists of the result, and must not change them.
func (r *Reader) Read(ctx context.Context, command dems.Command) (members.Reply, error) {
	return copyOf(r.readPage(ctx, &command, dems.EventKey{}, 0))
}

// ReadSchedule is like Read for one page of a schedule: up to limit events that follow the cursor after.
func (r *Reader) ReadSchedule(ctx context.Context, command dems.Command, after dems.EventKey, limit int) (members.Reply, error) {
	return copyOf(r.readPage(ctx, &command, after, limit))
}

func copyOf(shared *members.Reply, err error) (members.Reply, error) {
	if err != nil {
		return members.Reply{}, err
	}
	return *shared, nil
}

// readPage implements ReadSchedule. If limit is 0, command can be any read, and the whole result is returned.
//
// Callers may share the reply, and must not modify it. Thousands of goroutines can wait here at the same time, so
// command and the reply are passed as pointers, which keeps their stacks small.
func (r *Reader) readPage(
	ctx context.Context, command *dems.Command, after dems.EventKey, limit int,
) (*members.Reply, error) {
	if err := r.level.Admit(ctx, command); err != nil {
		return nil, err
	}

	key := readKey{command: *command, after: after, limit: limit, isBrief: cost.IsBrief(ctx), isLogged: !cost.IsUnlogged(ctx)}
	key.command.Time = time.Time{}
	return r.share(ctx, &key, command.Time)
}

// readOperation answers query, which holds an operation, and also returns the version of the result. It first sends it
// as a brief read. If the nodes decline that as expensive, or if the data changes so fast that no majority has the same
// version, the nodes meet at an index: each waits for the same future log entry, and answers from its state after it.
func (r *Reader) readOperation(ctx context.Context, query cluster.Query) (reply members.Reply, version uint64, err error) {
	query.Brief = true
	answer, reply, err := r.read(ctx, query)

	query.Kind = cluster.ListQuery
	switch {
	case errors.Is(err, errUndecided):
		r.metrics.Ordered.Inc()
		query.Log = false // the nodes have already recorded the read in the city logs
		query.Period = firstBriefPeriod
		answer, reply, err = r.readUntilAgreed(ctx, query)
	case errors.Is(err, cost.ErrLong):
		query.Brief = false
		query.Period = firstPeriod
		answer, reply, err = r.readUntilAgreed(ctx, query)
	}
	if err != nil {
		return members.Reply{}, 0, err
	}

	reply.Result, err = decodeAnswer(r, &query, answer.Result, decodeResult)
	return reply, answer.Version, err
}

// ReadUnlogged is like Read, but is not recorded in the city logs.
func (r *Reader) ReadUnlogged(ctx context.Context, command dems.Command) (dems.Result, error) {
	if err := r.level.Admit(ctx, &command); err != nil {
		return dems.Result{}, err
	}

	reply, _, err := r.readOperation(ctx, cluster.Query{Kind: cluster.OperationQuery, Command: command})
	return reply.Result, err
}

// Peek executes a brief read that is not recorded in the city logs, and never waits for the nodes to meet. If command is a
// getEvent, and the event changes too fast for the nodes to agree, Peek falls back to browseEvent.
func (r *Reader) Peek(ctx context.Context, command dems.Command) (dems.Result, error) {
	if err := r.level.Admit(ctx, &command); err != nil {
		return dems.Result{}, err
	}

	query := cluster.Query{Kind: cluster.OperationQuery, Command: command, Brief: true}
	answer, _, err := r.read(ctx, query)
	if err == nil {
		return decodeAnswer(r, &query, answer.Result, decodeResult)
	}
	if !errors.Is(err, errUndecided) || command.Op != dems.GetEvent {
		return dems.Result{}, err
	}
	return r.browseEvent(ctx, command.Event)
}

// browseEvent returns what getEvent would have returned for key a moment ago, without the blocked seats.
func (r *Reader) browseEvent(ctx context.Context, key dems.EventKey) (dems.Result, error) {
	browse := dems.Browse{City: key.ID.City, Type: key.Type, TypeName: key.TypeName, ID: key.ID, Limit: dems.DefaultPage}
	page, err := r.Browse(ctx, browse)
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

// Browse returns a page of events.
//
// The nodes answer from a picture of the events that they all took after the same entry, a moment ago. So they agree
// even while the events keep changing.
func (r *Reader) Browse(ctx context.Context, browse dems.Browse) (members.Reply, error) {
	if err := r.level.Require(ctx, cluster.Level(browse.Level())); err != nil {
		return members.Reply{}, err
	}

	result, reply, err := readAndDecode(ctx, r, cluster.Query{Kind: cluster.BrowseQuery, Browse: browse}, decodeResult)
	reply.Result = result
	reply.Sequence = result.Sequence
	return reply, err
}

// SearchTickets returns the tickets that match search. It is sent as a long read from the start.
func (r *Reader) SearchTickets(ctx context.Context, search cluster.TicketSearch) (members.Reply, error) {
	if err := r.level.RequireFloor(ctx); err != nil {
		return members.Reply{}, err
	}

	query := cluster.Query{Kind: cluster.TicketQuery, Search: &search, Period: firstPeriod}
	answer, reply, err := r.readUntilAgreed(ctx, query)
	if err == nil {
		reply.Result, err = decodeAnswer(r, &query, answer.Result, decodeResult)
	}
	return reply, err
}

// DoorList returns the door list of event. Like a search for tickets, it is a long read.
func (r *Reader) DoorList(ctx context.Context, event dems.EventKey) (cluster.DoorList, members.Reply, error) {
	if err := r.level.RequireFloor(ctx); err != nil {
		return cluster.DoorList{}, members.Reply{}, err
	}

	query := cluster.Query{Kind: cluster.DoorListQuery, Command: dems.Command{Event: event}, Period: firstPeriod}
	answer, reply, err := r.readUntilAgreed(ctx, query)
	if err != nil {
		return cluster.DoorList{}, members.Reply{}, err
	}
	list, err := decodeAnswer(r, &query, answer.Result, cluster.DecodeDoorList)
	return list, reply, err
}

// Registry returns the registered nodes, front ends and cities.
func (r *Reader) Registry(ctx context.Context) (cluster.Registry, error) {
	registry, _, err := readAndDecode(ctx, r, cluster.Query{Kind: cluster.RegistryQuery}, cluster.DecodeRegistry)
	return registry, err
}

// Catalogue returns the types, the zones and the settings.
func (r *Reader) Catalogue(ctx context.Context) (dems.Catalogue, error) {
	catalogue, _, err := readAndDecode(ctx, r, cluster.Query{Kind: cluster.CatalogueQuery}, cluster.DecodeCatalogue)
	return catalogue, err
}

// Incidents returns the incidents whose log index is at least from.
func (r *Reader) Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error) {
	query := cluster.Query{Kind: cluster.IncidentsQuery, From: from}
	incidents, _, err := readAndDecode(ctx, r, query, cluster.DecodeIncidents)
	return incidents, err
}

// Revocations returns the revocations, sorted by subject.
func (r *Reader) Revocations(ctx context.Context) ([]cluster.Revocation, error) {
	revocations, _, err := readAndDecode(ctx, r, cluster.Query{Kind: cluster.RevocationsQuery}, cluster.DecodeRevocations)
	return revocations, err
}

// readAndDecode answers a query that is not an operation, and decodes the result with decode. The nodes needn't meet
// at an index: the data either changes rarely or comes from a picture, so a majority soon agrees.
func readAndDecode[T any](
	ctx context.Context, r *Reader, query cluster.Query, decode func([]byte) (T, error),
) (value T, reply members.Reply, err error) {
	query.Brief = true
	answer, reply, err := r.readUntilAgreed(ctx, query)
	if err == nil {
		value, err = decodeAnswer(r, &query, answer.Result, decode)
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
