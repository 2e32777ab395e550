package feed

import (
	"context"
	"errors"
	"fmt"

	"dems/cmd/demsctl/internal/webhook"
)

const (
	// refusedPartBytes is the size of the parts of a change that a receiver has refused as too large. Common
	// web frameworks take 100 KB or more.
	refusedPartBytes = 64 << 10
	// minPartBytes is the smallest size of parts. A receiver that refuses it is broken.
	minPartBytes = 512
)

// dividedLists are the members of a change that can be long.
var dividedLists = []string{"affected", "effects", "holders", "archived.orders"}

// partsSent says how far a change has got that is sent in parts. With the same size it has the same parts.
type partsSent struct {
	change   string // its bookmark
	size     int    // of a part, in bytes; 0: the change is sent whole
	accepted int    // parts
}

// send posts a change, whole or in parts. Whenever the receiver answers 413, it begins again with smaller parts.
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

// sendAs posts what is left of a change, in parts of one size. With ErrTooLarge it returns the refused size.
func (r *relay) sendAs(ctx context.Context, id string, body []byte, at partsSent, place *cursor) (int, error) {
	var parts [][]byte
	if at.size > 0 {
		parts = split(body, at.size)
	}
	if parts == nil {
		return len(body), r.post(ctx, id, body, body, 1)
	}

	// The cursor has the size before the first part is sent, so the next run makes the same parts.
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

// post posts one of so many messages of a change. A 413 ends the attempts only if smaller parts can be made.
func (r *relay) post(ctx context.Context, id string, message, change []byte, messages int) error {
	return r.sender.SendDivisible(ctx, id, message, func() bool {
		return len(message) > minPartBytes && len(split(change, smallerSize(len(message)))) > messages
	})
}

// smallerSize returns the size of parts to try after a refused message.
func smallerSize(refused int) int { return max(minPartBytes, min(refused/2, refusedPartBytes)) }

// split returns the parts of a change, or nil if it cannot be divided.
func split(change []byte, size int) [][]byte {
	// A newer cluster has further lists. Short ones may be parameters, which every part should have.
	lists := append(webhook.ListsOver(change, size/2), dividedLists...)
	parts, _ := webhook.Split(change, size, lists...) // the client has read it as a JSON object
	return parts
}
