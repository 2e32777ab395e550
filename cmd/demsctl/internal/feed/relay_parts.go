package feed

import (
	"context"
	"errors"
	"fmt"

	"dems/cmd/demsctl/internal/webhook"
)

const (
	// refusedPartBytes is the largest part size to try after a receiver has rejected a message as too large. Common web
	// frameworks accept 100 KB or more.
	refusedPartBytes = 64 << 10
	// minPartBytes is the smallest part size. A receiver that rejects even that is broken.
	minPartBytes = 512
)

// dividedLists are the JSON lists in a change that can be long, and are therefore divided among its parts.
var dividedLists = []string{"affected", "effects", "holders", "waitlist", "archived.orders"}

// partsSent is the progress of a change that is sent in parts. Splitting is deterministic, so size is enough to
// recreate the same parts after a restart.
type partsSent struct {
	change   string // the change's bookmark
	size     int    // the size limit for a part, in bytes; 0 if the change is sent whole
	accepted int    // the number of parts that the receiver has accepted
}

// send posts the change in body, whole or in parts. After each 413 response, it starts over with smaller parts.
func (r *relay) send(ctx context.Context, id, bookmark string, body []byte, place *cursor) error {
	at := place.parts
	if at.change != bookmark {
		at = partsSent{change: bookmark}
		if r.partBytes > 0 && len(body) > r.partBytes {
			at.size = r.partBytes
		}
	}

	for {
		refused, err := r.sendAs(ctx, id, body, at, place)
		if !errors.Is(err, webhook.ErrTooLarge) {
			return err
		}

		at.size, at.accepted = smallerSize(refused), 0
		r.log("%s responded with 413 to %d bytes of %s; sending "+
			"parts of at most %d bytes", r.sender.Receiver(), refused, id,
			at.size)
	}
}

// sendAs splits body according to at.size, and posts the parts that have not been accepted yet. If the error is
// ErrTooLarge, it also returns the size of the rejected message.
func (r *relay) sendAs(ctx context.Context, id string, body []byte, at partsSent, place *cursor) (int, error) {
	var parts [][]byte
	if at.size > 0 {
		parts = split(body, at.size)
	}
	if parts == nil {
		return len(body), r.post(ctx, id, body, body, 1)
	}

	// Save the part size even before the first part, so that the next run splits the change in the same way.
	for ; at.accepted < len(parts); at.accepted++ {
		if err := place.saveParts(ctx, at); err != nil {
			return 0, err
		}

		part, partID := parts[at.accepted], fmt.Sprintf("%s_part%dof%d", id, at.accepted+1, len(parts))
		if err := r.post(ctx, partID, part, body, len(parts)); err != nil {
			return len(part), err
		}
	}
	return 0, nil
}

// post posts message, which is all or part of change. messages is the current number of parts. After a 413 response, it
// returns ErrTooLarge if change can be split into more parts than that, and otherwise keeps retrying.
func (r *relay) post(ctx context.Context, id string, message, change []byte, messages int) error {
	return r.sender.SendDivisible(ctx, id, message, func() bool {
		return len(message) > minPartBytes && len(split(change, smallerSize(len(message)))) > messages
	})
}

// smallerSize returns the part size to try next, given the size of the message that was rejected.
func smallerSize(refused int) int { return max(minPartBytes, min(refused/2, refusedPartBytes)) }

// split returns the parts of a change, or nil if it cannot be divided.
func split(change []byte, size int) [][]byte {
	// A newer cluster may send additional lists, so also divide any list that would fill over half of a part. Shorter
	// ones may be parameters, which every part should repeat.
	lists := append(webhook.ListsOver(change, size/2), dividedLists...)
	parts, _ := webhook.Split(change, size, lists...) // cannot fail: the client has decoded change
	return parts
}
