package transport

import (
	"context"
	"time"

	"dems"
	"dems/cluster"
)

const (
	// maxPeriod and maxSharers bound Query.Period and Query.Sharers. Sharers counts the requests that wait for the same
	// answer, and no front end ever has maxSharers requests in progress.
	maxPeriod  = time.Second
	maxSharers = 1 << 16
)

var readRPC = unary("read", queriesFields, answersFields, answerQueries)

// answerQueries is the node's side of readRPC. It rejects a batch whose answers would not fit in one reply,
// allowing 16 bytes per query for the fields other than the results.
func answerQueries(handler Handler, ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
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
	reply, err := readRPC.ask(ctx, r, batch)
	if err == nil && len(reply.Answers) != len(batch.Queries) {
		return cluster.QueryReply{}, malformedReply("%d answers to %d queries", len(reply.Answers), len(batch.Queries))
	}
	return reply, err
}

// queryOptionFields encodes or decodes the fields of query that queryFields omits.
func queryOptionFields(c *cluster.Codec, query *cluster.Query) {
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
		cursorStartFields(c, &page.After)
	}
}
