package rest

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dems"
	"dems/frontend"
)

// maxTags bounds the tags of If-Match. A repeated request may cost a log entry for each.
const maxTags = 32

var (
	// listedTag matches the first tag of a list. Old versions of Apache put the coding after the quote.
	listedTag = regexp.MustCompile(`^(?:W/)?"([^"]*)"(?:-gzip)?[ \t]*(?:,[ \t,]*|$)`)
	// codings matches what proxies that compress append to a tag.
	codings = regexp.MustCompile(`(?:(?:--?|[;+])(?:gzip|br|deflate|zstd))+$`)
)

// originalTags returns the tags of a conditional header as a front end has sent them, without their quotes. It
// returns nil unless the value is one tag or a list of tags.
func originalTags(value string) (tags []string) {
	for rest := strings.TrimLeft(value, " \t,"); rest != ""; {
		found := listedTag.FindStringSubmatch(rest)
		if found == nil {
			return nil
		}

		tags, rest = append(tags, codings.ReplaceAllString(found[1], "")), rest[len(found[0]):]
	}
	return tags
}

// readIfMatch returns the revisions that a value of If-Match names, highest first, and a value with only the
// first of them, which Cities.Parse reads. Anything but tags is left to that.
func readIfMatch(value string) (single string, revisions []uint64) {
	tags := originalTags(value)
	if tags == nil {
		return value, nil
	}

	for _, tag := range tags {
		if revision, err := strconv.ParseUint(tag, 10, 64); err == nil && revision != 0 {
			revisions = append(revisions, revision)
		}
	}
	if len(revisions) == 0 {
		return dems.ETag(0), nil // which no event has
	}

	slices.Sort(revisions)
	slices.Reverse(revisions)
	return dems.ETag(revisions[0]), slices.Compact(revisions)
}

// doChange has the cluster do a command that changes something.
func (h *Handler) doChange(ctx context.Context, x *exchange, command dems.Command) (frontend.Reply, error) {
	if command.If.Revision == 0 {
		return h.cluster.Do(ctx, command)
	}

	value := x.precondition("If-Match")
	if len(originalTags(value)) > maxTags {
		return frontend.Reply{}, malformed("If-Match has at most %d tags; send the newest one.", maxTags)
	}

	if _, revisions := readIfMatch(value); len(revisions) > 1 {
		return h.doIfAny(ctx, command, revisions)
	}
	return h.cluster.Do(ctx, command)
}

// doIfAny does a command if its event has one of some revisions, which are sorted highest first.
//
// A command has room for one revision, so a read chooses it. The nodes still check it when they apply the
// command, and revisions are never reused, so no change since the read is overwritten.
//
// A repeated request may read another revision than the first attempt did. The nodes then refuse the command as
// a reuse of its key, which has no effect. One of the other revisions gives the stored answer.
func (h *Handler) doIfAny(ctx context.Context, command dems.Command, revisions []uint64) (frontend.Reply, error) {
	read := dems.Command{Op: dems.GetEvent, By: command.By, Event: command.Event, Time: command.Time}
	reply, err := h.cluster.Read(ctx, read)
	if err != nil {
		return reply, err
	}

	// The present revision goes first, and else the one that a first attempt has most likely replaced.
	present := reply.Result.Event.Revision
	first := max(0, slices.IndexFunc(revisions, func(revision uint64) bool { return revision <= present }))

	for _, revision := range slices.Concat(revisions[first:], revisions[:first]) {
		command.If.Revision = revision
		reply, err = h.cluster.Do(ctx, command)
		if err != nil || reply.Result.Code != dems.IdempotencyKeyReused {
			break
		}
	}
	return reply, err
}
