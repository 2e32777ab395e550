package reads

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/program/crash"
	"dems/node/internal/bugs"
	"dems/node/internal/resources"
	"dems/node/internal/state"

	"github.com/zeebo/xxh3"
)

const (
	// These are the times after which a short answer, which normally takes about a millisecond, counts as a hang.
	// briefLimit applies without the state's lock, and is short enough to block the read before a front end retries it.
	// lockedLimit applies with the lock. It is longer, because the node then has to exit.
	briefLimit  = 1500 * time.Millisecond
	lockedLimit = 2500 * time.Millisecond
	// Once blockAllAfter different reads of one operation are blocked, all reads of that operation are.
	blockAllAfter = 3
)

// guard keeps a read that panics or hangs from harming the other reads in its request, and blocks reads that are known
// to hang. A read that panics or is blocked gets the zero Answer, which front ends report as an internal error.
// guard implements bugs.Work.
type guard struct {
	server  *Server
	task    *bugs.Task
	blocked []string // the names (see nameOf) of reads that hang now, or recently made the node exit
	hasHung bool     // a read of the request was blocked, or has exceeded its time limit

	query   atomic.Pointer[cluster.Query] // the query that try is running
	hasLock atomic.Bool
}

func (g *guard) begin(s *Server) {
	g.server, g.blocked = s, append(s.Record.HeldReads(), s.State.Watch.Hanging()...)
	g.task = s.State.Watch.Begin(g)
}

func (g *guard) end() { g.server.State.Watch.End(g.task) }

// try runs work, a short computation for q, and reports whether it completed. It returns false if work panics, or if q
// is blocked. hasLock says whether the caller holds the state's lock.
func (g *guard) try(q *cluster.Query, hasLock bool, work func()) bool {
	if g.isBlocked(q) {
		g.hasHung = true
		return false
	}

	g.query.Store(q)
	g.hasLock.Store(hasLock)
	g.task.Step()
	defer g.task.Rest()

	err := crash.Catch(g.server.Logger, "a read", func() error {
		work()
		return nil
	})
	return err == nil
}

// isBlocked reports whether q must not be run, because the same read or too many of its operation have hung.
func (g *guard) isBlocked(q *cluster.Query) bool {
	if len(g.blocked) == 0 {
		return false
	}

	kind, alike := namePrefixOf(q), 0
	for _, name := range g.blocked {
		if strings.HasPrefix(name, kind) {
			alike++
		}
	}
	return alike >= blockAllAfter || alike > 0 && slices.Contains(g.blocked, nameOf(q))
}

func (g *guard) Name() string { return nameOf(g.query.Load()) }

func (g *guard) Limit() time.Duration {
	if g.hasLock.Load() {
		return lockedLimit
	}
	return briefLimit
}

// Hangs is called by the watchdog when the current read exceeds its limit. If the read holds the state's lock, no entry
// can be applied any more. The node then records the read, so that it is blocked after the restart, and exits.
func (g *guard) Hangs() {
	if !g.hasLock.Load() {
		resources.TakeSpareThread() // never released, because the read may occupy a thread forever
		return
	}

	if err := g.server.Record.AddRead(g.Name()); err != nil {
		g.server.Logger.Error("a bug could not be recorded in the data directory, so a restart may hit it again", "error", err)
	}
	g.server.State.Block(fmt.Errorf("%w: %s hangs; the node will block it after the next start", state.ErrBug, g.Name()))
}

// namePrefixOf returns the prefix that nameOf gives to all reads with the same operation as q.
func namePrefixOf(q *cluster.Query) string {
	if q.Command.Op == 0 {
		return fmt.Sprintf("the query of kind %d #", q.Kind)
	}
	return fmt.Sprintf("the read %s #", q.Command.Op)
}

// nameOf returns a name that identifies the read q, regardless of its user and time. The name appears in logs and
// problems, so it contains only a hash of the parameters.
func nameOf(q *cluster.Query) string {
	asked := q.Command
	asked.By, asked.Time = dems.UserID{}, time.Time{}

	parameters := fmt.Appendf(cluster.Append(nil, &asked, cluster.CommandFields), "%v", q.Browse)
	if q.Search != nil {
		parameters = append(parameters, q.Search.Words...)
	}
	if q.Outbox != nil {
		parameters = cluster.Append(parameters, &q.Outbox, cluster.OutboxSearchFields)
	}
	if q.Contacts != nil {
		parameters = cluster.Append(parameters, &q.Contacts, cluster.ContactSearchFields)
	}
	if q.Guests != nil {
		parameters = cluster.Append(parameters, &q.Guests, cluster.GuestSearchFields)
	}
	if q.Kind == cluster.DoorListQuery { // it has no operation, so CommandFields has omitted its event
		parameters = q.Command.Event.AppendText(parameters)
	}
	return fmt.Sprintf("%s%016x", namePrefixOf(q), xxh3.Hash(parameters))
}
