// Package traffic is the load of a failure drill: clients whose every request differs from every
// other one, and direct checks of their effects.
//
// Events and customers are divided into groups. Operations in one group change no response in another, so the history
// of each can be judged alone. Contended groups have few seats and few customers that ask for everything there is, so
// every rule rejects something all the time. Unique groups are one event each, which every customer books once: there
// it can be counted whether a request was lost or took effect twice, and whether a seat was sold twice.
//
// Every second contended group has details, holds and waiting lists. Most groups use custom IDs and a custom type, change
// dates, and rebook by title or to a specified event. Those that do both also use orders, numbered seats, shops and doors.
//
// The package breaks nothing, and does not judge whether a history is linearizable. Nobody else may
// make events in the years from 2050 on while it runs. Run, Settle and Clear start goroutines for
// the clients and wait for them.
package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/client"
	"dems/drill/history"
	"dems/drill/report"
)

const (
	MaxOperations = 1_000_000        // not counting the final reads; that takes some hundred megabytes
	answerTimeout = 15 * time.Second // how long Run waits for open requests after ctx ends; Settle retries the rest
	teamSize      = 4                // clients that work on one group, if there are enough
	// maxEnded is how many finished groups stay until the end of the drill, so that late losses
	// show in their last reads. If there are more, the oldest are read and removed earlier.
	// Otherwise the end would take too long, and lists, which have every event, would grow.
	maxEnded = 300
	maxNotes = 20
)

// ErrFull says that clients have begun Config.MaxOperations operations.
var ErrFull = errors.New("the history is full: use a shorter duration, fewer clients or a lower rate")

type Config struct {
	API      *client.Client    // without a user; its timeout bounds one attempt
	Recorder *history.Recorder // gets every operation
	Clients  int               // 2 to 1024, each with one request at a time; default 24
	// Rate is how many operations begin in a second, by all clients together; default 400. Below 0
	// clients do not pause.
	Rate            float64
	Seed            uint64 // decides what is asked for, as far as that does not depend on responses
	GroupOperations int    // of a contended group; default 250. Long histories take long to judge
	MaxOperations   uint64 // default MaxOperations
	Places          bool   // a Sale sells numbered seats
	// KeysAreFull says that the cluster's table of idempotency keys is full. It may then forget a rejection at once, so
	// only operations that have succeeded are sent again.
	KeysAreFull bool

	// isPlain limits the groups to short IDs and single seats, so that tests can predict and alter the responses.
	isPlain bool
}

func (c Config) withDefaults() (Config, error) {
	c.Clients = cmp.Or(c.Clients, 24)
	c.Rate = cmp.Or(c.Rate, 400)
	c.GroupOperations = cmp.Or(c.GroupOperations, 250)
	c.MaxOperations = cmp.Or(c.MaxOperations, MaxOperations)
	if c.Clients < 2 || c.Clients > 1024 {
		return c, errors.New("traffic: clients: 2 to 1024")
	}
	return c, nil
}

// Traffic is the load of one drill. Findings and Notes may be called while another method runs.
type Traffic struct {
	Config
	calendar   *Calendar
	prefix     string // of all idempotency keys and custom IDs
	hasOwnType bool
	pace       pace
	teams      []*team
	workers    []*worker    // of all teams
	uniques    atomic.Int64 // unique groups so far
	full       context.CancelCauseFunc

	mu       sync.Mutex
	groups   int      // so far
	ended    []*group // oldest first, without those that are read and removed at the moment
	most     int      // of ended, before the oldest are removed
	findings [findingCount]report.Invariant
	notes    []string
	issued   map[dems.TicketCode]uint64 // the ticket of each code that a response has shown
	codes    codes                      // the reverse
}

// NewSeed returns a random seed from 1 to 2^53, so that JSON readers that use floating point read it exactly.
func NewSeed() uint64 { return rand.Uint64()>>11 + 1 }

// Prepare chooses free dates. It changes nothing, except that it adds the type drill.
func Prepare(ctx context.Context, config Config) (*Traffic, error) {
	config, err := config.withDefaults()
	if err != nil {
		return nil, err
	}
	calendar, err := NewCalendar(ctx, config.API, config.Seed)
	if err != nil {
		return nil, err
	}
	t := &Traffic{
		Config: config, calendar: calendar, prefix: client.NewKey()[:12], most: maxEnded, findings: invariants,
		pace: pace{interval: time.Duration(max(0, float64(time.Second)/config.Rate))},
	}
	if err := t.addOwnType(ctx); err != nil {
		return nil, err
	}
	if _, free := calendar.span(0); !free {
		return nil, errNoRoom
	}

	t.form()
	return t, nil
}

// team is clients that work on one group at a time.
type team struct {
	*Traffic
	workers []*worker
	next    func() (*group, bool) // false: the dates are used up
}

// form divides the clients into teams. Half of them work on contended groups.
func (t *Traffic) form() {
	random := rand.New(rand.NewPCG(t.Seed, 0))
	contending, shares := t.Clients/2, t.calendar.shares(random)
	shares = shares[:min(len(shares), max(1, contending/2))]
	for i, share := range shares {
		t.add(min(teamSize, contending/len(shares)), t.contendedGroups(share, i, random.Uint64()))
	}
	for len(t.workers) < t.Clients {
		t.add(min(teamSize, t.Clients-len(t.workers)), t.nextUnique)
	}
}

func (t *Traffic) add(size int, next func() (*group, bool)) {
	for range size {
		random := rand.New(rand.NewPCG(t.Seed, uint64(len(t.workers))+1))
		t.workers = append(t.workers, &worker{Traffic: t, number: len(t.workers), random: random})
	}
	t.teams = append(t.teams, &team{Traffic: t, workers: t.workers[len(t.workers)-size:], next: next})
}

// until holds the two contexts that stop the clients. When begin ends, they start no more operations or retries. When
// calls ends, the requests in progress are cancelled.
type until struct{ begin, calls context.Context }

// Run has clients work until ctx ends, or earlier with ErrFull, and waits for the last responses.
func (t *Traffic) Run(ctx context.Context) error {
	return t.run(ctx, func(u until) {
		var running sync.WaitGroup
		for _, team := range t.teams {
			running.Go(func() { team.run(u) })
		}
		running.Wait()
	})
}

// run calls work, which has to return soon after the end of its contexts.
func (t *Traffic) run(ctx context.Context, work func(until)) error {
	begin, full := context.WithCancelCause(ctx)
	defer full(nil)
	calls, cut := context.WithCancel(context.WithoutCancel(ctx))
	defer cut()
	context.AfterFunc(begin, func() { time.AfterFunc(answerTimeout, cut) })
	t.full = full
	work(until{begin, calls})
	if errors.Is(context.Cause(begin), ErrFull) {
		return ErrFull
	}
	return nil
}

func (t *team) run(u until) {
	for u.begin.Err() == nil {
		g, ok := t.next()
		if !ok {
			t.note("There are no free dates left for new events, so %d clients stopped early.", len(t.workers))
			return
		}
		t.work(u, g)
		t.end(g)
		// An operation with an unknown outcome may still take effect, and would disturb the team's next group.
		if g.unique == nil && g.unsettled() > 0 {
			if u.begin.Err() == nil {
				t.note("Group %d has operations with an unknown outcome, so %d clients stopped early.", g.number,
					len(t.workers))
			}
			return
		}
		t.retire(u)
	}
}

// work creates the events of a group and does its operations.
func (t *team) work(u until, g *group) {
	for _, plan := range g.plans {
		t.workers[0].perform(u, g, putPlan(plan))
	}
	each(t.workers, len(g.events), func(w *worker, i int) {
		if t.pace.wait(u.begin) {
			w.perform(u, g, g.opening(g.events[i], w.random))
		}
	})
	if !g.opened.Load() {
		return
	}
	each(t.workers, g.operations, func(w *worker, i int) {
		if t.pace.wait(u.begin) {
			g.learn(i, w.perform(u, g, g.choose(i, w.random)))
		}
	})
}

// each calls do for every number below count, with all workers at once.
func each(workers []*worker, count int, do func(w *worker, i int)) {
	var next atomic.Int64
	var running sync.WaitGroup
	for _, w := range workers {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				do(w, i)
			}
		})
	}
	running.Wait()
}

func (t *Traffic) newGroup(events []dems.EventKey, customers []dems.UserID) *group {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.groups++
	return &group{number: t.groups, events: events, customers: customers, last: make(map[dems.Command]dems.Result)}
}

func (t *Traffic) end(g *group) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = append(t.ended, g)
}

// retire reads and removes the oldest group if there are too many.
func (t *team) retire(u until) {
	t.mu.Lock()
	if len(t.ended) <= t.most {
		t.mu.Unlock()
		return
	}
	g := t.ended[0]
	t.ended = slices.Delete(t.ended, 0, 1)
	t.mu.Unlock()
	if w := t.workers[0]; !w.finish(u, g) || w.clear(u.calls, g) != nil {
		t.end(g) // Settle and Clear try again
	}
}

func (t *Traffic) endedGroups() []*group {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.ended)
}

// Settle retries the operations with an unknown outcome, and reads the final state. It may be called again.
func (t *Traffic) Settle(ctx context.Context) error {
	var unread atomic.Int64
	ended := t.endedGroups()
	each(t.workers, len(ended), func(w *worker, i int) {
		if !w.finish(until{ctx, ctx}, ended[i]) {
			unread.Add(1)
		}
	})
	var problems []error
	if unknown := t.Recorder.Counts().Unknown; unknown > 0 {
		problems = append(problems, fmt.Errorf("traffic: of %d operations it is still unknown whether they were "+
			"applied", unknown))
	}
	if groups := unread.Load(); groups > 0 {
		problems = append(problems, fmt.Errorf("traffic: the last state of %d groups of events could not be read",
			groups))
	}
	return errors.Join(problems...)
}

// Clear removes all events with their bookings and plans. It may be called without Settle, and again.
func (t *Traffic) Clear(ctx context.Context) error {
	ended := t.endedGroups()
	problems := make([]error, len(ended))
	each(t.workers, len(ended), func(w *worker, i int) { problems[i] = w.clear(ctx, ended[i]) })
	problems = slices.DeleteFunc(problems, func(err error) bool { return err == nil })
	if len(problems) > 0 {
		return fmt.Errorf("traffic: the events of %d groups could not be removed: %w", len(problems), problems[0])
	}
	return nil
}

// Notes returns remarks for readers of the report.
func (t *Traffic) Notes() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.notes)
}

func (t *Traffic) note(format string, arguments ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.notes) < maxNotes {
		t.notes = append(t.notes, fmt.Sprintf(format, arguments...))
	}
}
