package admission

import (
	"context"
	"sync/atomic"
	"time"

	"dems/internal/wait"
)

// Rank says who still gets in when a limit is nearly reached; see Row.Reserved.
type Rank uint8

// The ranks, from the lowest.
const (
	Visitor  Rank = iota // a customer, or a caller without a token
	Staff                // a manager or a shop
	Door                 // a door scanner
	Operator             // a caller that operates or monitors the cluster
)

// Caller identifies the sender of a request.
type Caller struct {
	Name      string // the caller's identity or, if that is unknown, its address
	Rank      Rank
	IsShop    bool
	IsAddress bool // Name is an address
	// IsProxied says that the request has come through a reverse proxy or a cache.
	IsProxied bool
}

// Gate admits the requests of one front end. It is safe for concurrent use.
type Gate struct {
	quotas   [limitCount]quota
	refusals [limitCount]quota // counts each caller's rejections per second, for noteRefusal
	arrivals atomic.Uint64     // see Arrivals
	writes   writeWatch
	rounds   rounds // admits polls while writes are in progress
	long     *pacer // throttles expensive ("long") work while the cluster is busy
	bulk     *pacer // throttles bulk writes while this front end receives small writes
}

// New returns a Gate. logIndex must return the approximate index of the cluster's newest log entry, and capacity
// the number of visitors that fit into the memory.
func New(logIndex func() uint64, capacity func() int) *Gate {
	g := &Gate{long: newPacer((&logWatch{logIndex: logIndex}).isBusy)}
	g.rounds = rounds{capacity: capacity, isBacklogged: g.IsBacklogged, admitted: map[string]int{}, waiting: map[string]int{}}
	g.bulk = newPacer(g.writes.isBusy)
	for limit := range Limits {
		g.refusals[limit].row = &Limits[limit]
		g.quotas[limit] = quota{row: &Limits[limit], all: newSemaphore(Limits[limit].All), shares: map[string]*share{}}
	}
	return g
}

// Pass returns the pass for a new request from who. It doesn't count towards any limit yet.
func (g *Gate) Pass(who Caller) Pass {
	g.arrivals.Add(1)
	return Pass{gate: g, who: who, slot: Large, long: work{pacer: g.long, name: who.Name}, bulk: work{pacer: g.bulk, name: who.Name}}
}

// Count counts a request from the caller called name towards rate, a limit per second. It returns an error if the
// caller has reached the limit.
func (g *Gate) Count(ctx context.Context, rate Limit, name string) error {
	err := g.quotas[rate].count(name, time.Now())
	if err != nil {
		g.noteRefusal(ctx, rate, name)
	}
	return err
}

// CountNew is like Count, but counts each distinct question, a URL's path and query, only once per caller and second.
func (g *Gate) CountNew(ctx context.Context, rate Limit, name string, question [2]string) error {
	err := g.quotas[rate].countNew(name, question, time.Now())
	if err != nil {
		g.noteRefusal(ctx, rate, name)
	}
	return err
}

// noteRefusal counts a rejection. If name has already had Row.One rejections for limit in the current second, it waits
// for RefusalPause.
func (g *Gate) noteRefusal(ctx context.Context, limit Limit, name string) {
	if g.refusals[limit].count(name, time.Now()) != nil {
		wait.For(ctx, RefusalPause)
	}
}

// Throttle charges the caller called name a fixed cost, as if it had done that much long work. It waits for the pause with
// which the caller is throttled for that work, or returns the error of ctx.
func (g *Gate) Throttle(ctx context.Context, name string, cost time.Duration) error {
	return g.long.throttle(ctx, name, cost)
}

// Arrivals returns how many passes the gate has issued.
func (g *Gate) Arrivals() uint64 { return g.arrivals.Load() }

// Gauge returns a function that reports how many requests currently count towards limit.
func (g *Gate) Gauge(limit Limit) func() float64 {
	return func() float64 { return float64(len(g.quotas[limit].all)) }
}
