package judge

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

// The nodes don't convict a node whose wrong reads they can't reproduce, or one that runs another version. Such a node
// needs an operator, so it has a problem in the status.

const (
	// recurringReads is how many wrong reads are a problem. By then, they have continued after a check was due.
	recurringReads = quorum.WrongReads + 2
	// problemMemory is how long a problem lasts after the last wrong read.
	problemMemory = time.Hour
	// countMemory is how long the count lasts, so that the wrong reads of a weekly job add up.
	countMemory = 8 * 24 * time.Hour
)

// readProblems holds the wrong reads of each voter. Correct results don't clear them.
type readProblems struct {
	mu     sync.Mutex
	voters map[cluster.Incarnation]wrongReads
}

type wrongReads struct {
	count        int
	last         time.Time
	otherProgram string // what the voter runs, if a majority doesn't run the same; otherwise ""
}

func (w wrongReads) areRecent() bool {
	return w.count >= quorum.WrongReads && time.Since(w.last) < problemMemory
}

func (p *readProblems) count(voter cluster.Incarnation, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()

	wrong := p.voters[voter]
	wrong.count++
	wrong.last = now
	p.voters[voter] = wrong
}

// ReadProblems returns the problem of voter, if its wrong reads have not got it replaced.
func (j *Judge) ReadProblems(voter cluster.Incarnation) []cluster.Problem {
	j.readProblems.mu.Lock()
	defer j.readProblems.mu.Unlock()

	// The texts have no count, because other front ends accept a bulletin only if most nodes have the same one.
	switch wrong := j.readProblems.voters[voter]; {
	case !wrong.areRecent():
	case wrong.otherProgram != "":
		return []cluster.Problem{cluster.Problemf(cluster.VersionDiffers, "The reads of node %s differ from the majority's, "+
			"and it runs %s. Replacing it would not help. Install the same build of DEMS on all servers.",
			voter.Node, wrong.otherProgram)}
	case wrong.count >= recurringReads:
		return []cluster.Problem{cluster.Problemf(cluster.WrongReads, "Node %s keeps returning wrong results for reads. "+
			"Clients get only the majority's results. If it isn't replaced automatically, check its hardware, then run "+
			"demsctl cluster replace %s", voter.Node, voter.Node)}
	}
	return nil
}

// WatchPrograms finds out whether the voters with wrong reads run another version than the majority, until ctx is done.
func (j *Judge) WatchPrograms(ctx context.Context) {
	for wait.For(ctx, members.PollInterval) {
		if view := j.members.View(); j.readProblems.prune(view.Incarnations) {
			j.readProblems.compare(view.Incarnations, j.askPrograms(ctx, view))
		}
	}
}

// prune forgets old counts, and those of nodes that are not among voters. It reports whether any recent ones are left.
func (p *readProblems) prune(voters quorum.Voters) (areRecent bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	maps.DeleteFunc(p.voters, func(voter cluster.Incarnation, wrong wrongReads) bool {
		return !voters.Counts(voter.Node, voter.Number) || time.Since(wrong.last) > countMemory
	})
	for _, wrong := range p.voters {
		areRecent = areRecent || wrong.areRecent()
	}
	return areRecent
}

// askPrograms returns the programs of the voters that respond.
func (j *Judge) askPrograms(ctx context.Context, view *members.View) map[cluster.NodeID]cluster.Program {
	ctx, cancel := context.WithTimeout(ctx, members.NodeTimeout)
	defer cancel()

	programs := map[cluster.NodeID]cluster.Program{}
	programOf := func(ctx context.Context, n *members.Node) (cluster.Program, error) { return n.Replica.Program(ctx) }
	for n, got := range members.All(ctx, j.workers, view.Voters, programOf) {
		if got.Err == nil {
			programs[n.Name()] = got.Value
		}
	}
	return programs
}

// compare updates otherProgram from programs. It changes nothing for a node if too few voters have responded to tell.
func (p *readProblems) compare(voters quorum.Voters, programs map[cluster.NodeID]cluster.Program) {
	p.mu.Lock()
	defer p.mu.Unlock()

	silent := len(voters) - len(programs)
	for voter, wrong := range p.voters {
		own, hasResponded := programs[voter.Node]
		matching := 0
		for _, program := range programs {
			if program.Matches(own) {
				matching++
			}
		}

		switch {
		case !hasResponded:
		case matching+silent < voters.Majority():
			wrong.otherProgram = describeProgram(own)
			p.voters[voter] = wrong
		case matching >= voters.Majority() && wrong.otherProgram != "": // an upgrade has removed the cause
			delete(p.voters, voter)
		}
	}
}

func describeProgram(program cluster.Program) string {
	return fmt.Sprintf("another version (DEMS %.40s, built with %.40s)", program.Version, program.Go)
}
