package admission

import (
	"context"
	"sync/atomic"
	"time"

	"dems/internal/wait"
)

// Caller is who sends a request.
type Caller struct {
	Name        string // of the identity or, if that is unknown, the address
	IsShop      bool
	RunsCluster bool // it may have what is Reserved
}

// Gate admits the requests of one front end. It is safe for concurrent use.
type Gate struct {
	quotas   [limitCount]quota
	refusals [limitCount]quota // rates
	arrivals atomic.Uint64
	writes   writeWatch
	rounds   rounds
	long     *pacer // of long work, while the log grows
	bulk     *pacer // of full batch streams and large orders, while small writes come
}

// New returns the gate to a cluster. logIndex returns about how far its log has come.
func New(logIndex func() uint64) *Gate {
	g := &Gate{long: newPacer((&logWatch{logIndex: logIndex}).isBusy)}
	g.bulk = newPacer(g.writes.isBusy)
	for limit := range Limits {
		g.refusals[limit].row = &Limits[limit]
		g.quotas[limit] = quota{row: &Limits[limit], all: newSemaphore(Limits[limit].All), shares: map[string]*share{}}
	}
	return g
}

// Pass returns the pass of a new request, which holds nothing yet.
func (g *Gate) Pass(who Caller) Pass {
	g.arrivals.Add(1)
	return Pass{gate: g, who: who, slot: Large, long: work{pacer: g.long, name: who.Name}, bulk: work{pacer: g.bulk, name: who.Name}}
}

// Count counts a request towards a rate, or refuses it.
func (g *Gate) Count(ctx context.Context, rate Limit, name string) error {
	err := g.quotas[rate].count(name, time.Now())
	if err != nil {
		g.noteRefusal(ctx, rate, name)
	}
	return err
}

// CountNew is like Count, but a question that name has asked within the second does not count again.
func (g *Gate) CountNew(ctx context.Context, rate Limit, name string, question [2]string) error {
	err := g.quotas[rate].countNew(name, question, time.Now())
	if err != nil {
		g.noteRefusal(ctx, rate, name)
	}
	return err
}

// noteRefusal counts a refusal, and delays it if its caller has had too many.
func (g *Gate) noteRefusal(ctx context.Context, limit Limit, name string) {
	if g.refusals[limit].count(name, time.Now()) != nil {
		wait.For(ctx, RefusalPause)
	}
}

// Pay charges a caller for work whose cost is known, and waits until it has rested, or returns the error of ctx.
func (g *Gate) Pay(ctx context.Context, name string, cost time.Duration) error {
	return g.long.pay(ctx, name, cost)
}

// Arrivals returns how many passes there have been.
func (g *Gate) Arrivals() uint64 { return g.arrivals.Load() }

// Gauge returns a function that says how much of a limit is taken.
func (g *Gate) Gauge(limit Limit) func() float64 {
	return func() float64 { return float64(len(g.quotas[limit].all)) }
}
