package rest

import (
	"context"
	"slices"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// maxTags bounds the tags of If-Match. A repeated request may cost a log entry for each.
const maxTags = 32

// doChange has the cluster do a command that changes something.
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

// doIfAny does a command if its event or order has one of some revisions, which are sorted highest first.
//
// A command has room for one revision, so a read chooses it. The nodes still check it when they apply the
// command, and revisions are never reused, so no change since the read is overwritten.
//
// A repeated request may read another revision than the first attempt did. The nodes then refuse the command as
// a reuse of its key, which has no effect. One of the other revisions gives the stored answer.
func (o *operations) doIfAny(ctx context.Context, command dems.Command, revisions []uint64) (frontend.Reply, error) {
	reply, err := o.cluster.Read(ctx, command.Lookup())
	if err != nil {
		return reply, err
	}

	// The present revision goes first, and else the one that a first attempt has most likely replaced.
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

// revisionOf returns the revision of the order or the event that a result has, or 0.
func revisionOf(result *dems.Result) uint64 {
	if result.Order != nil {
		return result.Order.Revision
	}
	return result.Event.Revision
}
