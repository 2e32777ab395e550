package load

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"dems"
	"dems/client"
	"dems/internal/wait"
)

// maxOnTheWay is more than the number of commands that client.Batch reads ahead of the responses, so recording a sent
// operation never blocks.
const maxOnTheWay = 1 << 15

// sent is an operation of a stream that awaits its response.
type sent struct {
	op     dems.Op
	start  time.Time
	counts bool
}

// stream does the operations of one connection as a batch stream. If the client gives up, that
// counts as one failure, and another stream begins.
func (l *load) stream(ctx context.Context, number int) {
	config := l.Config
	first := number % len(l.Endpoints)
	config.Endpoints = slices.Concat(l.Endpoints[first:], l.Endpoints[:first])
	api, err := config.connect(l.Timeout)
	if err != nil {
		return // Run has connected with the same configuration
	}
	defer api.Close()

	// Each stream has its own manager, because front ends limit the number of streams per user.
	user := manager(l.events[0].key)
	user.Number = uint16(number % maxCustomers)
	if l.Shop {
		user = l.shop
	}
	random := rand.New(rand.NewPCG(l.Seed, uint64(number)+1))

	for {
		err := l.streamOnce(ctx, api.As(user), rand.New(rand.NewPCG(random.Uint64(), 0)))
		if err == nil || ctx.Err() != nil {
			return
		}
		l.count(0, dems.CodeOf(err), 0, time.Now().After(l.counted))
		wait.For(ctx, failurePause)
	}
}

// streamOnce sends operations until the load ends or the client gives up.
func (l *load) streamOnce(ctx context.Context, api *client.Client, random *rand.Rand) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	onTheWay := make(chan sent, maxOnTheWay)
	commands := func(yield func(dems.Command) bool) {
		for {
			start, counts, ok := l.next(ctx)
			if !ok {
				return
			}

			command := l.choose(l.Mix, random)
			onTheWay <- sent{command.Op, start, counts}
			if !yield(command) {
				return
			}
		}
	}

	for answer, err := range api.Batch(ctx, commands) {
		if err != nil {
			cancel() // commands may be waiting in l.next
			return err
		}

		asked, code := <-onTheWay, dems.OK
		if answer.Err != nil {
			code = answer.Err.Code
		}
		l.count(asked.op, code, time.Since(asked.start), asked.counts)
	}
	return nil
}
