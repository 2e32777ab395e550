package frontend

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// probeTimeout bounds a write by which the front end finds out whether it can write.
	probeTimeout = 5 * time.Second
	// probeWait is how long after its start checks wait for a probe. Later checks get its outcome.
	probeWait = time.Second
	// leastPatience is how long a client has to wait until its leaving counts as a failed write.
	leastPatience = time.Second
)

// Checks implements Cluster. A convicted voter that answers counts as available: the others outvote
// it, and the service goes on. The problems of nodes are warnings.
func (c *Core) Checks(ctx context.Context) []Check {
	status, ready := c.status(ctx)
	checks := c.readiness(ctx, ready)

	unknown := 0
	for _, node := range status.Nodes {
		if node.ID == "" { // it has only an address, and anybody may read the checks
			unknown++
			continue
		}
		for _, problem := range node.Problems.All() {
			name := fmt.Sprintf("node %s %s", node.ID, problem.Code)
			checks = append(checks, Check{Name: name, Warning: problem.Detail})
		}
	}

	if unknown > 0 {
		warning := fmt.Sprintf("%d of %d never answered this front end; see demsctl cluster status.",
			unknown, len(status.Nodes))
		checks = append(checks, Check{Name: "nodes", Warning: warning})
	}
	return checks
}

// readiness returns the checks that can fail, given how many voters are ready.
func (c *Core) readiness(ctx context.Context, ready int) []Check {
	view := c.members.view()
	hasMajority := view.hasVoters() && ready >= view.majority()

	writes := c.writes.update(func(w *quorum.Writes) { w.Polled(hasMajority && view.hasLeader()) })
	if writes.ProbeDue(time.Now()) && (hasMajority || view.hasLeader()) {
		probe := c.startProbe()
		if probe != nil && !writes.OutweighPolls(time.Now()) {
			probe.done.Wait(ctx, probeWait-time.Since(probe.started))
			writes = c.writes.current()
		}
	}

	check := func(name string, passed bool, problem string) Check {
		if passed {
			return Check{Name: name}
		}
		return Check{Name: name, Err: errors.New(problem)}
	}
	polled := func(name string, passed bool, problem string) Check {
		if !passed && writes.OutweighPolls(time.Now()) {
			return Check{Name: name, Warning: problem + ", but writes succeed"}
		}
		return check(name, passed, problem)
	}

	shortfall := "no majority of the nodes has reported the voters"
	if view.hasVoters() {
		shortfall = fmt.Sprintf("%d of %d voters answer and are ready", ready, len(view.voters))
	}
	checks := []Check{
		polled("majority", hasMajority, shortfall),
		polled("leader", view.hasLeader(), "no leader is known"),
		check("session", c.proposer.session.Load() != nil,
			"the nodes have not opened a session for this front end yet"),
		check("cities", c.cities.Load() != nil, "the registry has not been read yet"),
		check("revocations", c.config.Revoked == nil || c.knowsVoid.Load(),
			"no majority has said yet which tokens are void"),
	}

	// Writes that nobody has tried have not failed, but they are not known to work either.
	written := check("writes", !writes.KeepFailing(), "no majority has answered the last writes")
	if written.Err == nil && slices.ContainsFunc(checks, func(other Check) bool { return other.Err != nil }) {
		written.Warning = "not expected to succeed while a check above fails"
	}
	return append(checks, written)
}

// writeOutcomes is quorum.Writes for concurrent use, with the probe that is under way.
type writeOutcomes struct {
	inDoubt atomic.Bool // otherwise a success takes no lock
	probe   atomic.Pointer[probe]

	mu     sync.Mutex
	writes quorum.Writes
}

// probe is a write of the front end itself.
type probe struct {
	started time.Time
	done    wait.Signal // closed when its outcome is noted
}

func (o *writeOutcomes) update(change func(*quorum.Writes)) quorum.Writes {
	o.mu.Lock()
	defer o.mu.Unlock()

	change(&o.writes)
	o.inDoubt.Store(o.writes.InDoubt())
	return o.writes
}

func (o *writeOutcomes) current() quorum.Writes {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.writes
}

// write submits a command and notes the outcome.
func (c *Core) write(ctx context.Context, command dems.Command, recheck bool) (Reply, error) {
	started, acknowledged := time.Now(), c.proposer.acknowledged.Load()
	reply, err := c.proposer.submit(ctx, command, recheck)
	c.noteWrite(ctx, err, started, acknowledged)
	return reply, err
}

// noteWrite notes the outcome of a write that began at a time, and after an index was acknowledged.
func (c *Core) noteWrite(ctx context.Context, err error, started time.Time, acknowledged uint64) {
	switch {
	case err == nil:
		if c.writes.inDoubt.Load() {
			c.writes.update(func(w *quorum.Writes) { w.Succeeded(time.Now()) })
		}
	case c.proposer.acknowledged.Load() != acknowledged:
		// Other writes have succeeded meanwhile: the front end is only busy.
	case dems.CodeOf(err) == dems.NoMajority, errors.Is(ctx.Err(), context.DeadlineExceeded),
		time.Since(started) >= leastPatience:
		c.writes.update(func(w *quorum.Writes) { w.Failed(time.Now()) })
	}
}

// startProbe returns the probe that is under way, and starts one if there is none. It returns nil if
// the front end cannot write yet. A load balancer sends no writes to a front end that is not ready,
// so without probes it would never be ready again.
//
// A probe is a read that is ordered through the log. It takes the whole path of a write, on nodes of
// every version, and changes no event and no city log. As a recheck it costs no node a strike.
func (c *Core) startProbe() *probe {
	cities := c.cities.Load()
	if cities == nil || c.proposer.session.Load() == nil {
		return nil
	}

	p := &probe{started: time.Now(), done: wait.NewSignal()}
	if !c.writes.probe.CompareAndSwap(nil, p) {
		return c.writes.probe.Load()
	}

	started := c.workers.start(func(ctx context.Context) {
		defer close(p.done)
		defer c.writes.probe.Store(nil)

		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		if _, err := c.write(ctx, anyRead(*cities), true); err != nil {
			c.logger.Warn("the front end cannot write", "error", err)
		}
	})
	if !started { // the front end stops
		close(p.done)
	}
	return p
}

// anyRead returns a read for callers that only need something ordered through the log.
func anyRead(cities dems.Cities) dems.Command {
	anybody := dems.UserID{City: cities[0].City, Role: dems.Customer}
	return dems.Command{Op: dems.GetBookingSchedule, By: anybody, Customer: anybody, Time: time.Now()}
}
