package health

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dems"
	"dems/frontend/internal/members"
	"dems/frontend/internal/reads"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// ProbeTimeout limits a probe, the test write by which the front end finds out whether it can write.
	ProbeTimeout = 5 * time.Second
	// ProbeWait is how long a readiness check waits for a probe, counted from the start of the probe. If the probe
	// takes longer, only later checks see its outcome.
	ProbeWait = time.Second
)

// Check is one check of /readyz.
type Check struct {
	Name    string
	Err     error  // nil: passed
	Warning string // what is wrong although the check has passed; "" if nothing is
}

// Checks returns the checks of /readyz.
//
// A convicted voter that responds counts as available, because the others outvote it, and the service continues. The
// problems of individual nodes are only warnings.
func (c *Checker) Checks(ctx context.Context) []Check {
	status, ready := c.survey(ctx)
	checks := c.readiness(ctx, ready)

	unknown := 0
	for _, node := range status.Nodes {
		if node.ID == "" { // only its address could identify it, but /readyz is public and must not show addresses
			unknown++
			continue
		}
		for _, problem := range node.Problems.All() {
			name := fmt.Sprintf("node %s %s", node.ID, problem.Code)
			checks = append(checks, Check{Name: name, Warning: problem.Detail})
		}
	}

	if unknown > 0 {
		warning := fmt.Sprintf("%d of %d have never responded to this front end; see demsctl cluster status.",
			unknown, len(status.Nodes))
		checks = append(checks, Check{Name: "nodes", Warning: warning})
	}
	return checks
}

// readiness returns the checks that can make /readyz fail. ready is the number of voters that respond and are ready.
func (c *Checker) readiness(ctx context.Context, ready int) []Check {
	view := c.Members.View()
	writes := c.noteAndProbe(ctx, view, ready)

	check := func(name string, passed bool, problem string) Check {
		if passed {
			return Check{Name: name}
		}
		return Check{Name: name, Err: errors.New(problem)}
	}
	// Polls can time out while writes succeed. A check that relies on polls is then only a warning.
	polled := func(name string, passed bool, problem string) Check {
		if !passed && writes.OutweighPolls(time.Now()) {
			return Check{Name: name, Warning: problem + ", but writes succeed"}
		}
		return check(name, passed, problem)
	}

	shortfall := "no majority of the nodes has reported the voters"
	if view.HasVoters() {
		shortfall = fmt.Sprintf("%d of %d voters respond and are ready", ready, len(view.Voters))
	}
	checks := []Check{
		polled("majority", isMajority(view, ready), shortfall),
		polled("leader", view.HasLeader(), "no leader is known"),
		check("session", c.Writes.Session() != 0,
			"the nodes have not opened a session for this front end yet"),
		check("cities", c.Cities() != nil, "the registry has not been read yet"),
		check("revocations", c.KnowsRevocations(),
			"no majority has reported yet which tokens are revoked"),
	}
	if outdated := c.Outdated(); outdated != nil {
		checks = append(checks, check("level", false, outdated.Detail))
	}

	// If an earlier check fails, this one may pass only because no write was tried. It then gets a warning, so that it
	// does not suggest that writes work.
	written := check("writes", !writes.KeepFailing(), "no majority has confirmed the last writes")
	if written.Err == nil && slices.ContainsFunc(checks, func(other Check) bool { return other.Err != nil }) {
		written.Warning = "not expected to succeed while a check above fails"
	}
	return append(checks, written)
}

func isMajority(view *members.View, ready int) bool {
	return view.HasVoters() && ready >= view.Majority()
}

// noteAndProbe records whether the polls have found a majority and a leader. ready is the number of voters that are
// ready. If it is unclear whether writes succeed, it starts a probe, and waits briefly for it. It returns what is then
// known about writes.
func (c *Checker) noteAndProbe(ctx context.Context, view *members.View, ready int) quorum.Writes {
	hasMajority := isMajority(view, ready)
	writes := c.Writes.NotePolls(hasMajority && view.HasLeader())
	if writes.ProbeDue(time.Now()) && (hasMajority || view.HasLeader()) {
		probe := c.startProbe()
		if probe != nil && !writes.OutweighPolls(time.Now()) {
			probe.done.Wait(ctx, ProbeWait-time.Since(probe.started))
			writes = c.Writes.Outcomes()
		}
	}
	return writes
}

// probe is a test write that is in progress; see startProbe.
type probe struct {
	started time.Time
	done    wait.Signal // closed when its outcome has been recorded
}

// startProbe returns the probe that is in progress, and starts one if there is none. It returns nil if the front end
// cannot write yet. A load balancer sends no writes to a front end that is not ready, so without probes it would never
// become ready again.
//
// A probe is really a read that goes through the log. It takes the whole path of a write,
// but changes no event and no city log. The votes on it do not affect any node's strikes.
func (c *Checker) startProbe() *probe {
	cities := c.Cities()
	if cities == nil || c.Writes.Session() == 0 {
		return nil
	}

	p := &probe{started: time.Now(), done: wait.NewSignal()}
	if !c.probe.CompareAndSwap(nil, p) {
		return c.probe.Load()
	}

	started := c.Workers.Start(func(ctx context.Context) {
		defer close(p.done)
		defer c.probe.Store(nil)

		ctx, cancel := context.WithTimeout(ctx, ProbeTimeout)
		defer cancel()
		err := c.Writes.Probe(ctx, reads.AnyRead(*cities))
		c.hasProbeFailed.Store(err != nil)
		if err != nil {
			c.probeFails.Occur(c.Logger, slog.LevelWarn, "a test write has failed, so bookings through this front end "+
				"are probably failing too", "error", dems.CodeOf(err))
		}
	})
	if !started { // the front end stops
		close(p.done)
	}
	return p
}
