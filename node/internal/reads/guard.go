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
	// A short answer takes about a millisecond. Without the lock of the state it hangs after briefLimit, before a
	// front end asks again. With the lock a hang ends the node, so it gets lockedLimit.
	briefLimit  = 1500 * time.Millisecond
	lockedLimit = 2500 * time.Millisecond
	// blockAllAfter is how many reads of one operation are held back one by one. From then on all of them are.
	blockAllAfter = 3
)

// guard keeps a read that panics or hangs from harming the others of its request. Such a read gets an answer without
// a result, which front ends of every version report as an internal error. It implements bugs.Work.
type guard struct {
	server  *Server
	task    *bugs.Task
	blocked []string // the names of the reads that hang, or have ended the node

	query   atomic.Pointer[cluster.Query] // of the present step
	hasLock atomic.Bool
}

func (g *guard) begin(s *Server) {
	g.server, g.blocked = s, append(s.Record.HeldReads(), s.State.Watch.Hanging()...)
	g.task = s.State.Watch.Begin(g)
}

func (g *guard) end() { g.server.State.Watch.End(g.task) }

// try does short work for a query, and reports whether that has ended well.
func (g *guard) try(q *cluster.Query, hasLock bool, work func()) bool {
	if g.isBlocked(q) {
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

func (g *guard) Hangs() {
	if !g.hasLock.Load() {
		resources.TakeSpareThread() // for good, because the read may never end
		return
	}

	if err := g.server.Record.AddRead(g.Name()); err != nil {
		g.server.Logger.Error("a bug could not be recorded in the data directory, so a restart may hit it again", "error", err)
	}
	g.server.State.Block(fmt.Errorf("%w: %s hangs; the node will block it after the next start", state.ErrBug, g.Name()))
}

// namePrefixOf returns how the names of all reads of a query's operation begin.
func namePrefixOf(q *cluster.Query) string {
	if q.Command.Op == 0 {
		return fmt.Sprintf("the query of kind %d #", q.Kind)
	}
	return fmt.Sprintf("the read %s #", q.Command.Op)
}

// nameOf names what a query asks for, whoever asks and whenever. The name reveals no parameter.
func nameOf(q *cluster.Query) string {
	asked := q.Command
	asked.By, asked.Time = dems.UserID{}, time.Time{}

	parameters := fmt.Appendf(cluster.Append(nil, &asked, cluster.CommandFields), "%v", q.Browse)
	if q.Search != nil {
		parameters = append(parameters, q.Search.Words...)
	}
	return fmt.Sprintf("%s%016x", namePrefixOf(q), xxh3.Hash(parameters))
}
