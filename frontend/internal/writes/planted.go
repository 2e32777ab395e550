package writes

import (
	"context"
	"time"

	"dems"
	"dems/internal/wait"
)

// doEagerly is DoSome with the bug planted.EagerStream: the second command follows the first after a moment,
// without waiting for its answer. With one batch in flight, the two mostly keep their order.
func (p *Proposer) doEagerly(ctx context.Context, commands []dems.Command) (Replies, error) {
	second := make(chan Replies, 1)
	go func() {
		wait.For(ctx, time.Millisecond)
		replies, _ := p.DoSome(ctx, commands[1:2]) // without a result, the stream sends the command again
		second <- replies
	}()

	replies, err := p.DoSome(ctx, commands[:1])
	if next := <-second; err == nil {
		replies.Results = append(replies.Results, next.Results...)
	}
	return replies, err
}
