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
	"dems/internal/stored/logfile"
)

// minorityGrace is how long a LogReader waits for the other voters if a majority has given useful replies that differ.
// One of that majority may be lying.
const minorityGrace = 100 * time.Millisecond

// MaxLingering limits the requests that a LogReader lets finish after it has stopped waiting for them.
const MaxLingering = 64

// certainty says whether a survey needs more replies.
type certainty uint8

const (
	uncertain certainty = iota // it does
	usable                     // it has a result, but more replies may improve it
	certain                    // more replies are not worth waiting for
)

// survey holds the voters' replies to one request.
type survey struct {
	majority int
	replies  map[*members.Node]*logfile.Reply
	failures []string
	// isRefused is set if a voter has rejected the request for lack of a token, as version 0.12 does even with a comparison.
	isRefused bool
}

// ask sends request to nodes, and adds their replies to s. After each, it calls assess to learn whether to wait for more.
func (l *LogReader) ask(ctx context.Context, s *survey, nodes []*members.Node, request cluster.EntriesRequest,
	assess func() certainty) {
	ctx, cancel := context.WithTimeout(ctx, ConfirmTimeout)
	defer cancel()

	question := func(ctx context.Context, n *members.Node) (logfile.Reply, error) {
		if request.Last == 0 && !request.IsComparison() {
			return l.askToTheEnd(ctx, n, request)
		}
		return n.Replica.Entries(ctx, request)
	}
	var grace *time.Timer
	for n, answer := range members.All(ctx, l.Workers, nodes, question) {
		if answer.Err != nil {
			s.failures = append(s.failures, fmt.Sprintf("%s: %v", n.Name(), answer.Err))
			s.isRefused = s.isRefused || cluster.KindOf(answer.Err) == cluster.Unauthenticated
		} else {
			s.replies[n] = &answer.Value
		}

		switch result := assess(); {
		case result == certain:
			return
		case result == usable && grace == nil:
			grace = time.AfterFunc(minorityGrace, cancel)
			defer grace.Stop()
		}
	}
}

// askToTheEnd sends request to n, and lets the call finish even if ctx is done first. Such a request also tells a node how
// far the continuous backup is, for which its sweep waits. So it must reach a node that is always slower than the majority.
func (l *LogReader) askToTheEnd(ctx context.Context, n *members.Node, request cluster.EntriesRequest) (logfile.Reply, error) {
	answered := make(chan members.Answer[logfile.Reply], 1)
	isStarted := l.Workers.StartLimited(l.Lingering, func(running context.Context) {
		call, cancel := context.WithTimeout(context.WithoutCancel(ctx), ConfirmTimeout) // ctx has the caller's token
		defer cancel()
		defer context.AfterFunc(running, cancel)()

		reply, err := n.Replica.Entries(call, request)
		answered <- members.Answer[logfile.Reply]{Value: reply, Err: err}
	})
	if !isStarted {
		return n.Replica.Entries(ctx, request)
	}

	select {
	case answer := <-answered:
		return answer.Value, answer.Err
	case <-ctx.Done():
		return logfile.Reply{}, ctx.Err()
	}
}

// ofExtent assesses replies that say which entries the voters have. The reader wants those that follow the index after,
// or the oldest if that is 0.
func (s *survey) ofExtent(after uint64) certainty {
	continues := func(reply *logfile.Reply) bool {
		return after == 0 || reply.Compacted <= after && after <= reply.Applied
	}
	if s.count(continues) < s.majority {
		if s.count(func(reply *logfile.Reply) bool { return reply.Compacted > after }) >= s.majority || s.isBehind(after) {
			return usable // the log has a gap there, or was rolled back
		}
		return uncertain
	}

	// While entries are arriving, the voters are never at the same index. But a liar must not slow the reader to a crawl,
	// so the majority has to admit to at least half of the new entries that any voter claims.
	compacted, applied := s.extent()
	claimsMore := func(reply *logfile.Reply) bool { return reply.Applied > applied+(applied-after) }
	hasOlderEntries := func(reply *logfile.Reply) bool { return after == 0 && reply.Compacted < compacted }
	if s.count(claimsMore) > 0 || s.count(hasOlderEntries) > 0 || applied == after && !s.hasMajorityFor(previousOf) {
		return usable
	}
	return certain
}

// ofComparison assesses replies to a comparison. Sales wait for it, so it must not wait long for a leader that has just died.
func (s *survey) ofComparison() certainty {
	var unknown cluster.Digest
	switch {
	case s.agreed(previousOf) != unknown:
		return certain
	case len(s.replies) >= s.majority || s.isRefused:
		return usable
	}
	return uncertain
}

// ofHash assesses replies to a request for the hash of some entries. agrees reports whether a reply confirms them.
func (s *survey) ofHash(agrees func(*logfile.Reply) bool) certainty {
	switch {
	case s.count(agrees) < s.majority:
		return uncertain
	case s.hasMajorityFor(previousOf) && s.hasMajorityFor(stateOf):
		return certain
	}
	return usable
}

func newSurvey(view *members.View) *survey {
	return &survey{majority: view.Majority(), replies: make(map[*members.Node]*logfile.Reply)}
}

// checkMajority returns an error unless a majority has replied.
func (s *survey) checkMajority() error {
	if len(s.replies) >= s.majority {
		return nil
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

// isBehind reports whether a majority says that it has not applied the entry at index.
func (s *survey) isBehind(index uint64) bool {
	return s.count(func(reply *logfile.Reply) bool { return reply.Applied < index }) >= s.majority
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
	digest, _ := s.findMajority(field)
	return digest
}

// hasMajorityFor reports whether a majority of the replies has the same digest in field, even if that is zero.
func (s *survey) hasMajorityFor(field func(*logfile.Reply) cluster.Digest) bool {
	_, found := s.findMajority(field)
	return found
}

func (s *survey) findMajority(field func(*logfile.Reply) cluster.Digest) (digest cluster.Digest, found bool) {
	for _, reply := range s.replies {
		if s.count(func(other *logfile.Reply) bool { return field(other) == field(reply) }) >= s.majority {
			return field(reply), true
		}
	}
	return cluster.Digest{}, false
}

func previousOf(reply *logfile.Reply) cluster.Digest { return reply.Previous }

func stateOf(reply *logfile.Reply) cluster.Digest { return reply.State }
