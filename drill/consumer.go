package drill

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"dems"
	"dems/client"
	"dems/drill/history"
	"dems/drill/report"
	"dems/internal/oracle/ledger"
	"dems/internal/wait"
)

const (
	// consumerTurn is how long the consumer stays with one front end.
	consumerTurn = 1500 * time.Millisecond
	// overdue is how long after its expiry time a hold may still exist, in a healthy cluster on a busy machine.
	overdue = 10 * time.Second
)

// feed is what a consumer asks of a front end, as client.Client implements it.
type feed interface {
	Changes(ctx context.Context, query client.ChangesQuery) iter.Seq2[dems.Change, error]
	Export(ctx context.Context, each func(dems.ExportLine) error) (*client.Exported, error)
}

// consumer rebuilds the state from the changes, and checks them. One goroutine at a time uses it.
type consumer struct {
	feeds   []feed // it takes them in turn
	each    func(*dems.Change)
	cluster string
	ledger  *ledger.Ledger
	keyed   map[string]told // the changes, by user ID and idempotency key
	isLost  bool            // the feed could not be read to its end, so a missing change proves nothing

	missed, rules, differs report.Invariant
}

// told holds the values that appear both in a change and in the response to its operation. They must match.
type told struct {
	index    uint64
	outcome  dems.Outcome
	position uint32
	expires  time.Time
}

func toldBy(change *dems.Change) told {
	t := told{change.ID.Index, change.Outcome, change.Position, change.Expires}
	if change.Op == dems.PutOrder && len(change.Orders) > 0 {
		t.expires = change.Orders[0].Expires
	}
	return t
}

// newConsumer begins with an export, because the cluster may have had events before.
func newConsumer(ctx context.Context, feeds []feed, each func(*dems.Change)) (*consumer, error) {
	c := &consumer{
		feeds: feeds, each: each, keyed: make(map[string]told),
		missed: report.Invariant{Name: "changes missed or repeated", Meaning: "The change feed has each write once. A " +
			"reader that switches between front ends must see every acknowledged operation exactly once, with the " +
			"result that its client got, and no rejected one."},
		rules: report.Invariant{Name: "changes against the rules", Meaning: "The change feed obeys the booking rules. " +
			"No change may oversell an event or category, assign a numbered seat twice, skip a waiting-list entry " +
			"that fits, split an order, admit a ticket twice or release a hold early, and every hold must expire."},
		differs: report.Invariant{Name: "consumer differs", Meaning: "The change feed rebuilds the same data. The drill " +
			"replays the feed as a consumer would, and the resulting events, bookings, holds and waiting lists " +
			"must match an export from the cluster."},
	}

	exported, lines, err := c.export(ctx)
	if err == nil {
		c.cluster = exported.Cluster
		c.ledger, err = ledger.New(exported.Position, lines)
	}
	return c, err
}

func (c *consumer) export(ctx context.Context) (exported *client.Exported, lines []dems.ExportLine, err error) {
	exported, err = c.feeds[0].Export(ctx, func(line dems.ExportLine) error {
		lines = append(lines, line)
		return nil
	})
	return exported, lines, err
}

// run follows the changes until ctx ends.
func (c *consumer) run(ctx context.Context) {
	for turn := 0; ctx.Err() == nil; turn++ {
		limited, cancel := context.WithCancel(ctx)
		timer := time.AfterFunc(consumerTurn, cancel) // a deadline would make the client give up a moment earlier
		err := c.read(limited, c.feeds[turn%len(c.feeds)], nil)
		if limited.Err() == nil {
			c.missed.Break("the change feed stopped after %s: %v", c.ledger.Position(), err)
			wait.For(ctx, consumerTurn)
		}

		timer.Stop()
		cancel()
	}
}

// read applies the changes up to the position until. If until is nil, it keeps following the feed.
func (c *consumer) read(ctx context.Context, from feed, until *dems.Position) error {
	query := client.ChangesQuery{After: new(c.ledger.Position()), Cluster: c.cluster, Follow: until == nil}
	for change, err := range from.Changes(ctx, query) {
		if err != nil || until != nil && change.ID.Compare(*until) > 0 {
			return err
		}
		c.take(&change)
	}
	return nil
}

// take checks that change is not a duplicate, and applies it to the ledger.
func (c *consumer) take(change *dems.Change) {
	_, isRepeated := c.keyed[change.By.String()+change.Key]
	if isRepeated || change.ID.Compare(c.ledger.Position()) <= 0 {
		c.missed.Break("the change %s, with the idempotency key %q, appeared again after %s",
			change.ID, change.Key, c.ledger.Position())
		return
	}
	if change.Key != "" {
		c.keyed[change.By.String()+change.Key] = toldBy(change)
	}

	if err := c.ledger.Apply(change); err != nil {
		c.rules.Break("%v", err)
	}
	if c.each != nil {
		c.each(change)
	}
}

// compare takes a new export, reads the feed up to its position, and compares the ledger with it. The method run must
// have returned.
func (c *consumer) compare(ctx context.Context) error {
	asked := time.Now()
	exported, lines, err := c.export(ctx)
	if err == nil {
		err = c.read(ctx, c.feeds[len(c.feeds)-1], &exported.Position)
	}
	if err != nil {
		c.isLost = true
		return err
	}

	for _, difference := range c.ledger.Differences(lines) {
		c.differs.Break("at %s %s", exported.Position, difference)
	}
	for _, line := range lines {
		if late := asked.Sub(line.Expires); line.Kind == dems.ExportHold && late > overdue {
			c.rules.Break("%s still holds %s, %v after the hold should have expired", line.Customer, line.Event.Key, late.Round(time.Second))
		}
	}
	return nil
}

// findings compares the changes with the responses that clients got, and returns all invariants.
func (c *consumer) findings(operations []history.Operation) []report.Invariant {
	for i := 0; i < len(operations) && !c.isLost; i++ {
		o := &operations[i]
		if o.Outcome == history.Unknown || !o.Command.Op.Mutates() {
			continue
		}

		change, isThere := c.keyed[o.Command.By.String()+o.Command.Key]
		switch isDone := o.Outcome == history.Answered && o.Result.Code == dems.OK; {
		case isDone && !isThere:
			c.missed.Break("the change feed has no entry for %s", o)
		case !isDone && isThere:
			c.missed.Break("the change feed has an unexpected entry at %d for %s", change.index, o)
		case isDone && !change.matches(o):
			c.missed.Break("the change at %d differs from the response to %s", change.index, o)
		}
	}
	return []report.Invariant{c.missed, c.rules, c.differs}
}

func (t told) matches(o *history.Operation) bool {
	r := &o.Result
	switch {
	case t.index != r.Sequence || t.outcome != r.Outcome:
		return false
	case o.Command.Op == dems.PutOrder:
		return r.Order != nil && r.Order.Expires.Equal(t.expires)
	case r.Outcome == dems.Held:
		return len(r.Holds) == 1 && r.Holds[0].Expires.Equal(t.expires)
	case r.Outcome == dems.Waiting:
		return len(r.Waits) == 1 && r.Waits[0].Position == t.position
	}
	return true
}

// connectEach returns a client for each endpoint. Each client tries its own endpoint first, and then the others.
func connectEach(config client.Config) (_ []*client.Client, closeAll func(), err error) {
	var clients []*client.Client
	closeAll = func() {
		for _, one := range clients {
			one.Close()
		}
	}

	endpoints := config.Endpoints
	for i := range endpoints {
		config.Endpoints = slices.Concat(endpoints[i:], endpoints[:i])
		one, err := client.New(config)
		if err != nil {
			closeAll()
			return nil, nil, err
		}
		clients = append(clients, one)
	}
	return clients, closeAll, nil
}

// follow starts the consumer. stop cancels the consumer and waits for it.
func (d *drill) follow(ctx context.Context) (stop func(), err error) {
	if len(d.feeds) == 0 {
		return func() {}, nil
	}

	var each func(*dems.Change)
	if d.sale != nil {
		each = d.sale.Follow
	}
	d.consumer, err = newConsumer(ctx, d.feeds, each)
	if err != nil {
		return nil, fmt.Errorf("the events cannot be exported: %w", err)
	}
	d.consumer.ledger.SetMonthlyLimit(d.possibleLimits()...)

	following, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		d.consumer.run(following)
	}()
	return func() {
		cancel()
		<-ended
	}, nil
}
