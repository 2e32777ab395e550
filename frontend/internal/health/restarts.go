package health

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
)

// A server that crashes can be running again before a poll fails. But every node and every front end registers when it
// starts, so the registry shows the restart.

const (
	// loopRestarts is how many restarts in a row count as a restart loop. The count starts over when the server has run
	// for loopGap.
	loopRestarts = 6
	loopGap      = time.Minute
	// restartMemory is how long a server in a loop has the problem Restarting after each restart. It is short so that a
	// brief loop does not raise the alarm, which takes five minutes of problems in total. Of ten restarts in a row, for
	// example, the sixth to the tenth cause the problem, for at most 5 * 30 seconds.
	restartMemory = 30 * time.Second
)

// server identifies a node or a front end. A node and a front end can have the same ID.
type server struct {
	id     string
	isNode bool
}

// registrations has the time at which each server has last registered, by its own clock, in Unix milliseconds.
type registrations map[server]int64

// askRegistrations returns the registrations on which a majority of the voters agrees. It does not use reads.Reader,
// because these background reads would then be judged, and would add or clear the nodes' strikes.
func (c *Checker) askRegistrations(ctx context.Context) registrations {
	view := c.Members.View()
	var answers []registrations
	for _, got := range members.All(ctx, c.Workers, view.Voters, registrationsOf) {
		if got.Err == nil { // a node that is down is reported elsewhere
			answers = append(answers, got.Value)
		}
	}
	return agreedRegistrations(answers, view.Majority())
}

// registrationsOf asks n for its current registry. The query does not go through the log.
func registrationsOf(ctx context.Context, n *members.Node) (registrations, error) {
	ctx, cancel := context.WithTimeout(ctx, members.PollTimeout)
	defer cancel()

	reply, err := n.Replica.Query(ctx, cluster.QueryBatch{Queries: []cluster.Query{{Kind: cluster.RegistryQuery, Brief: true}}})
	if err != nil {
		return nil, err
	}
	if len(reply.Answers) != 1 {
		return nil, fmt.Errorf("%d answers to one query", len(reply.Answers))
	}
	registry, err := cluster.DecodeRegistry(reply.Answers[0].Result)
	if err != nil {
		return nil, err
	}

	all := registrations{}
	for _, r := range registry.Nodes {
		all[server{id: r.ID, isNode: true}] = r.Time.UnixMilli()
	}
	for _, r := range registry.FrontEnds {
		all[server{id: r.ID}] = r.Time.UnixMilli()
	}
	return all, nil
}

func agreedRegistrations(answers []registrations, majority int) registrations {
	type claim struct {
		server
		registered int64
	}
	agreed, votes := registrations{}, map[claim]int{}
	for _, answer := range answers {
		for s, registered := range answer {
			votes[claim{s, registered}]++
			if votes[claim{s, registered}] >= majority {
				agreed[s] = registered
			}
		}
	}
	return agreed
}

// restarts counts how often each server has restarted. The zero value is ready for concurrent use.
type restarts struct {
	mu      sync.Mutex
	servers map[server]restartCount
}

type restartCount struct {
	registered int64     // the time of its last registration, as in registrations
	count      int       // restarts since the server last ran for loopGap
	lastAt     time.Time // when the last restart was noticed, by this front end's clock
	seenAt     time.Time // when a majority last agreed on the registration
}

// note counts a restart for each server whose registration has changed.
func (r *restarts) note(agreed registrations) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.servers == nil {
		r.servers = map[server]restartCount{}
	}
	maps.DeleteFunc(r.servers, func(_ server, known restartCount) bool { return time.Since(known.seenAt) > loopGap })

	for s, registered := range agreed {
		known, isKnown := r.servers[s]
		if time.Since(known.lastAt) > loopGap {
			known.count = 0
		}
		if isKnown && registered != known.registered {
			known.count++
			known.lastAt = time.Now()
		}
		known.registered = registered
		known.seenAt = time.Now()
		r.servers[s] = known
	}
}

// problems returns the problem of each server that restarts in a loop.
func (r *restarts) problems() map[server]cluster.Problem {
	r.mu.Lock()
	defer r.mu.Unlock()

	problems := map[server]cluster.Problem{}
	for s, known := range r.servers {
		if known.count >= loopRestarts && time.Since(known.lastAt) < restartMemory {
			problems[s] = cluster.Problemf(cluster.Restarting, "It has restarted at least %d times without running for a "+
				"full minute. Look for the cause in its log, and check whether its server is out of memory.", known.count)
		}
	}
	return problems
}

// addTo adds the problems of servers that restart in a loop to status.
func (r *restarts) addTo(status *cluster.Status) {
	for s, problem := range r.problems() {
		if s.isNode {
			at := slices.IndexFunc(status.Nodes, func(n cluster.NodeView) bool { return string(n.ID) == s.id })
			if at >= 0 { // otherwise it has been removed
				status.Nodes[at].Problems = cluster.NewProblems(append(status.Nodes[at].Problems.All(), problem)...)
			}
			continue
		}

		at, isListed := slices.BinarySearchFunc(status.FrontEnds, s.id, func(f cluster.FrontEndView, id string) int {
			return cmp.Compare(f.ID, id)
		})
		if !isListed {
			status.FrontEnds = slices.Insert(status.FrontEnds, at, cluster.FrontEndView{ID: s.id})
		}
		status.FrontEnds[at].Problems = cluster.NewProblems(append(status.FrontEnds[at].Problems.All(), problem)...)
	}
}
