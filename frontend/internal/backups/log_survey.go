package backups

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/peer/replica"
	"dems/internal/stored/logfile"
)

// minorityGrace is how long a LogReader waits for the other voters once a majority has given useful replies. It does
// wait, because one of that majority may be lying.
const minorityGrace = 100 * time.Millisecond

// survey holds the voters' replies to one request.
type survey struct {
	majority int
	replies  map[*members.Node]*logfile.Reply
	failures []string
	hasOlder bool // a voter runs a version that provides no entries
}

// ask sends request to nodes, and adds their replies to s. It returns early if a majority of the replies is useful.
func (l *LogReader) ask(ctx context.Context, s *survey, nodes []*members.Node, request logfile.Request,
	isUseful func(*logfile.Reply) bool) {
	ctx, cancel := context.WithTimeout(ctx, ConfirmTimeout)
	defer cancel()

	question := func(ctx context.Context, n *members.Node) (logfile.Reply, error) {
		return n.Replica.Entries(ctx, request)
	}
	var grace *time.Timer
	for n, answer := range members.All(ctx, l.Workers, nodes, question) {
		if answer.Err != nil {
			s.failures = append(s.failures, fmt.Sprintf("%s: %v", n.Name(), answer.Err))
			s.hasOlder = s.hasOlder || replica.Lacks(answer.Err)
			continue
		}

		s.replies[n] = &answer.Value
		if grace == nil && s.count(isUseful) >= s.majority {
			grace = time.AfterFunc(minorityGrace, cancel)
		}
	}
	if grace != nil {
		grace.Stop()
	}
}

func newSurvey(view *members.View) *survey {
	return &survey{majority: view.Majority(), replies: make(map[*members.Node]*logfile.Reply)}
}

// checkMajority returns an error unless a majority has replied.
func (s *survey) checkMajority() error {
	switch {
	case len(s.replies) >= s.majority:
		return nil
	case s.hasOlder:
		return dems.Errorf(dems.UpgradeRequired, "The nodes are too old to provide their log. Finish upgrading them.")
	}
	return dems.Errorf(dems.Unavailable, "Too few nodes provide their log (%s).", strings.Join(s.failures, "; "))
}

func (s *survey) count(matches func(*logfile.Reply) bool) (count int) {
	for _, reply := range s.replies {
		if matches(reply) {
			count++
		}
	}
	return count
}

// extent returns the lowest index after which a majority still has the entries, and the highest that a majority has
// applied. A majority must have replied.
func (s *survey) extent() (compacted, applied uint64) {
	var starts, ends []uint64
	for _, reply := range s.replies {
		starts = append(starts, reply.Compacted)
		ends = append(ends, reply.Applied)
	}
	slices.Sort(starts)
	slices.Sort(ends)
	return starts[s.majority-1], ends[len(ends)-s.majority]
}

// agreed returns the digest that a majority of the replies has in field, or zero.
func (s *survey) agreed(field func(*logfile.Reply) cluster.Digest) cluster.Digest {
	for _, reply := range s.replies {
		if s.count(func(other *logfile.Reply) bool { return field(other) == field(reply) }) >= s.majority {
			return field(reply)
		}
	}
	return cluster.Digest{}
}

func previousOf(reply *logfile.Reply) cluster.Digest { return reply.Previous }

func stateOf(reply *logfile.Reply) cluster.Digest { return reply.State }
