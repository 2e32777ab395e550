package rest

import (
	"context"
	"slices"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// maxTags limits the number of tags in If-Match. A retried request may need one log entry for each tag (see doIfAny).
const maxTags = 32

// doChange executes command, which is a write. It also handles an If-Match header with several revisions.
func (o *operations) doChange(ctx context.Context, x *exchange, command dems.Command) (frontend.Reply, error) {
	if command.If.Revision == 0 {
		return o.cluster.Do(ctx, command)
	}

	value := x.precondition("If-Match")
	if len(api.OriginalTags(value)) > maxTags {
		return frontend.Reply{}, api.Malformed("If-Match can have at most %d tags. Send only the newest one.", maxTags)
	}

	if _, revisions := api.ReadIfMatch(value); len(revisions) > 1 {
		return o.doIfAny(ctx, command, revisions)
	}
	return o.cluster.Do(ctx, command)
}

// doIfAny executes command on condition that its event or order has one of revisions, which are sorted highest first.
//
// A command can carry only one revision, so doIfAny reads the current revision to choose it. The nodes still check it
// when they apply the command, and revisions are never reused, so no change since the read is overwritten.
//
// A retry may choose a different revision than the first attempt did. The nodes then see a different command with the
// same idempotency key, and reject it with IdempotencyKeyReused, which has no effect. doIfAny then tries the other
// revisions. One of them reproduces the original command, and returns its stored result.
func (o *operations) doIfAny(ctx context.Context, command dems.Command, revisions []uint64) (frontend.Reply, error) {
	reply, err := o.cluster.Read(ctx, command.Lookup())
	if err != nil {
		return reply, err
	}

	// Start with the current revision if it is listed. Otherwise, start with the highest revision below it, which is
	// the most likely one for an earlier attempt to have used.
	present := revisionOf(&reply.Result)
	first := max(0, slices.IndexFunc(revisions, func(revision uint64) bool { return revision <= present }))

	for _, revision := range slices.Concat(revisions[first:], revisions[:first]) {
		command.If.Revision = revision
		reply, err = o.cluster.Do(ctx, command)
		if err != nil || reply.Result.Code != dems.IdempotencyKeyReused {
			break
		}
	}
	return reply, err
}

// revisionOf returns the revision of the order or event in result, or 0 if there is none.
func revisionOf(result *dems.Result) uint64 {
	if result.Order != nil {
		return result.Order.Revision
	}
	return result.Event.Revision
}
