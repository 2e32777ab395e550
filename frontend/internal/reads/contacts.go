package reads

import (
	"context"
	"errors"
	"slices"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/members"
)

// Contacts returns the contacts that search selects.
func (r *Reader) Contacts(ctx context.Context, search cluster.ContactSearch) (cluster.FoundContacts, members.Reply, error) {
	if err := r.level.RequireFloor(ctx); err != nil {
		return cluster.FoundContacts{}, members.Reply{}, err
	}

	search.Customers = slices.Clone(search.Customers) // a slow node may be asked after this call has returned
	query := cluster.Query{Kind: cluster.ContactQuery, Contacts: &search, Brief: !search.Scans()}

	// The nodes would reject an oversized search together with the other reads in its request.
	encoded := cluster.NewWriter(nil)
	cluster.ContactSearchFields(encoded, &query.Contacts)
	if encoded.Err() != nil {
		return cluster.FoundContacts{}, members.Reply{}, dems.Errorf(dems.MalformedRequest, "The search for contacts is too large.")
	}

	answer, reply, err := r.readOrMeet(ctx, query, cluster.ContactListQuery)
	if err != nil {
		return cluster.FoundContacts{}, members.Reply{}, err
	}
	found, err := decodeAnswer(r, &query, answer.Result, cluster.DecodeFoundContacts)
	return found, reply, err
}

// Outbox returns the part of the outbox that search selects.
func (r *Reader) Outbox(ctx context.Context, search cluster.OutboxSearch) (cluster.OutboxView, error) {
	if err := r.level.RequireFloor(ctx); err != nil {
		return cluster.OutboxView{}, err
	}

	query := cluster.Query{Kind: cluster.OutboxQuery, Outbox: &search, Brief: true}
	answer, _, err := r.readOrMeet(ctx, query, cluster.OutboxListQuery)
	if err != nil {
		return cluster.OutboxView{}, err
	}
	return decodeAnswer(r, &query, answer.Result, cluster.DecodeOutboxView)
}

// readOrMeet has the nodes meet at an index, with the kind meeting, only if they don't agree otherwise, or if a second
// attempt would be expensive.
func (r *Reader) readOrMeet(ctx context.Context, query cluster.Query, meeting cluster.QueryKind) (cluster.Answer, members.Reply, error) {
	if query.Brief {
		answer, reply, err := r.read(ctx, query)
		if !errors.Is(err, errUndecided) && !errors.Is(err, cost.ErrLong) {
			return answer, reply, err
		}
		query.Brief = errors.Is(err, errUndecided)
	}

	query.Kind = meeting
	query.Period = firstPeriod
	return r.readUntilAgreed(ctx, query)
}
