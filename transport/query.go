package transport

import (
	"context"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/peer/replica"
)

const (
	// olderNodeTime is how long a client uses queryRPC after a node has rejected readRPC as unknown. It then tries
	// readRPC again, because the node may have been upgraded.
	olderNodeTime = time.Second
	// maxPeriod and maxSharers bound Query.Period and Query.Sharers. Sharers counts the requests that wait for the same
	// answer, and no front end ever has maxSharers requests in progress.
	maxPeriod  = time.Second
	maxSharers = 1 << 16
)

// readRPC carries all fields of a query. Nodes before version 0.4.0 support only queryRPC, which lacks those that
// readsFields adds.
var (
	readRPC  = unary("read", readsFields, readAnswersFields, answerQueries)
	queryRPC = unary("query", queriesFields, answersFields, answerQueries)
)

func isQuery(procedure string) bool { return procedure == readRPC.name || procedure == queryRPC.name }

// answerQueries is the node's side of both procedures. It rejects a batch whose answers would not fit in one reply,
// allowing 16 bytes per query for the fields other than the results.
func answerQueries(handler replica.Server, ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	reply, err := handler.Query(ctx, batch)
	total := 0
	for i := range reply.Answers {
		total += len(reply.Answers[i].Result)
	}
	if err == nil && total > maxReplyBytes-16*cluster.MaxQueries {
		err = badRequest("the results total %d bytes, which is too large to send: send fewer queries at a time", total)
	}
	return reply, err
}

// Query implements cluster.Replica.
func (r *Replica) Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	if refused := r.lacksRead.Load(); refused == nil || time.Since(*refused) >= olderNodeTime {
		reply, err := r.askQueries(ctx, readRPC, batch)
		if !isUnknownProcedure(err) {
			return reply, err
		}
		r.lacksRead.Store(new(time.Now()))
	}
	return r.askOlderNode(ctx, batch)
}

// isUnknownProcedure reports whether a node has rejected a call because its version lacks the procedure. There is no
// error kind for that, but all versions use the same message (see Endpoint.perform).
func isUnknownProcedure(err error) bool {
	return cluster.KindOf(err) == cluster.BadRequest && strings.Contains(err.Error(), "knows no procedure")
}

// askOlderNode sends batch with queryRPC, and adapts the queries to a node before version 0.4.0:
//
//   - The node ignores Brief, which asks it to decline a slow query, and always answers in full.
//   - It supports ListQuery only for lists of events, so other operations are sent as OperationQuery.
//   - It cannot return one page of a customer's schedule, and would return all of it. Such a query is therefore not
//     sent, and its answer is marked as declined.
func (r *Replica) askOlderNode(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	asked := batch.Queries
	batch.Queries = slices.Clone(asked)
	for i := range batch.Queries {
		switch q := &batch.Queries[i]; {
		case q.IsSchedulePage():
			*q = cluster.Query{Kind: cluster.RegistryQuery} // a placeholder, so the other answers keep their indexes
		case q.Kind == cluster.ListQuery && !q.IsList():
			q.Kind = cluster.OperationQuery
		}
	}

	reply, err := r.askQueries(ctx, queryRPC, batch)
	if err != nil {
		return cluster.QueryReply{}, err
	}
	for i := range asked {
		if asked[i].IsSchedulePage() {
			reply.Answers[i] = cluster.Answer{Declined: cluster.DeclinedNew}
		}
	}
	return reply, nil
}

func (r *Replica) askQueries(
	ctx context.Context, p *procedure[cluster.QueryBatch, cluster.QueryReply], batch cluster.QueryBatch,
) (cluster.QueryReply, error) {
	reply, err := p.ask(ctx, r, batch)
	if err == nil && len(reply.Answers) != len(batch.Queries) {
		return cluster.QueryReply{}, malformedReply("%d answers to %d queries", len(reply.Answers), len(batch.Queries))
	}
	return reply, err
}

// readsFields encodes or decodes the request of readRPC: queriesFields, followed by the newer fields of each query.
func readsFields(c *cluster.Codec, batch *cluster.QueryBatch) {
	queriesFields(c, batch)
	for i := range batch.Queries {
		newerQueryFields(c, &batch.Queries[i])
	}
}

func newerQueryFields(c *cluster.Codec, query *cluster.Query) {
	c.Flag(&query.Brief)
	cluster.Integer(c, &query.Sharers, maxSharers)

	if query.Kind.Meets() { // the nodes answer at a common log index, which Period helps them to choose
		milliseconds := int(query.Period.Milliseconds())
		cluster.Integer(c, &milliseconds, int(maxPeriod.Milliseconds()))
		if c.Reading() {
			query.Period = time.Duration(milliseconds) * time.Millisecond
		}
	}
	if query.Command.Op == dems.GetBookingSchedule {
		schedulePageFields(c, &query.Browse)
	}
}

func schedulePageFields(c *cluster.Codec, page *dems.Browse) {
	cluster.Integer(c, &page.Limit, dems.MaxPage)
	if page.Limit > 0 {
		c.Event(&page.After)
		cursorPlaceFields(c, &page.After)
	}
}

// readAnswersFields encodes or decodes the reply of readRPC: answersFields, followed by Declined for each answer.
func readAnswersFields(c *cluster.Codec, reply *cluster.QueryReply) {
	answersFields(c, reply)
	for i := range reply.Answers {
		cluster.Integer(c, &reply.Answers[i].Declined, int(cluster.DeclinedLong))
	}
}
