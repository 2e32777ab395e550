package quorum

import (
	"maps"
	"slices"
	"strings"
	"time"

	"dems/cluster"
)

const (
	// verdictPause is how long a node waits before it repeats a verdict that has changed nothing. It
	// cannot tell for how long the first one counts: that goes by log time, which another node's clock
	// may move ahead. The replicated state refuses the repetition while the first one counts.
	verdictPause = 5 * time.Second
	// accusationTimeout is how long an accusation waits for the votes that prove it.
	accusationTimeout = 10 * time.Second
	// maxAccusations is how many accusations can wait. A new one then replaces the oldest.
	maxAccusations = 64
	// lapseTimeout is the least time between a conviction and verdicts that end it. A node that can
	// be replaced is removed sooner.
	lapseTimeout = 2 * time.Second
)

// Suspects finds the nodes on which one replica manager gives a verdict, from its records of all
// votes: nodes that are wrong, and convicted nodes that are right again. It is not safe for
// concurrent use.
type Suspects struct {
	records     *records
	found       map[cluster.Incarnation]Finding
	accusations []accusation
	convicted   map[cluster.Incarnation]time.Time // when this manager learned of the conviction
	given       map[cluster.Incarnation]time.Time // when the leader last took or refused this manager's verdict
}

// accusation is a front end's accusation that the records do not prove yet.
type accusation struct {
	who     cluster.Incarnation
	indexes []uint64
	since   time.Time
}

// NewSuspects returns suspects without votes and voters.
func NewSuspects() *Suspects {
	return &Suspects{
		records: newRecords(), found: make(map[cluster.Incarnation]Finding),
		convicted: make(map[cluster.Incarnation]time.Time), given: make(map[cluster.Incarnation]time.Time),
	}
}

// SetVoters sets the voters to those of the newest applied configuration.
func (s *Suspects) SetVoters(members []cluster.Member) { s.take(s.records.SetVoters(members)) }

// Add adds votes that a node sent and reports whether a verdict may be due. Votes in the name of
// another node are ignored: otherwise one wrong node could make others look wrong. So are votes
// beyond last, an index far ahead of the log: they would displace all other votes.
func (s *Suspects) Add(from cluster.NodeID, votes []cluster.Vote, last uint64) (due bool) {
	for i := range votes {
		if votes[i].Node == from && votes[i].Index <= last {
			s.take(s.records.Add(&votes[i]))
		}
	}
	return len(s.found) > 0 || len(s.accusations) > 0
}

// take makes suspects of nodes with a wrong state, which does not heal, and of nodes with several
// wrong results in a row.
func (s *Suspects) take(findings []Finding) {
	for _, finding := range findings {
		if finding.WrongState || finding.Run >= WrongRun {
			s.found[finding.Who()] = finding
		}
	}
}

// Accuse adds a front end's accusation.
func (s *Suspects) Accuse(report *cluster.Report, now time.Time) {
	if len(s.accusations) >= maxAccusations {
		s.accusations = s.accusations[1:]
	}
	s.accusations = append(s.accusations, accusation{
		who: cluster.Incarnation{Node: report.Node, Number: report.Incarnation}, indexes: report.Indexes, since: now,
	})
}

// weigh makes suspects of the accused nodes that voted wrongly at every index that the accusation
// names. An accusation that is not proven in time is dropped.
func (s *Suspects) weigh(now time.Time) {
	open := s.accusations[:0]
	for _, a := range s.accusations {
		proof, proven := Finding{}, len(a.indexes) > 0
		for _, index := range a.indexes {
			finding, wrong := s.records.wrongAt(a.who.Node, a.who.Number, index)
			proof, proven = finding, proven && wrong
		}
		switch {
		case proven:
			s.found[a.who] = proof
		case now.Sub(a.since) < accusationTimeout:
			open = append(open, a)
		}
	}
	s.accusations = open
}

// Due returns the findings on which the manager of node self should give a verdict now, in the
// order of the nodes' IDs: on correct nodes that are wrong, and on convicted ones that are right
// again and could not be replaced.
func (s *Suspects) Due(now time.Time, statuses []cluster.MemberStatus, self cluster.NodeID) []Finding {
	s.weigh(now)
	s.follow(now, statuses)
	var findings []Finding
	correct := make(map[cluster.Incarnation]uint64) // by the index since which they are; earlier votes are settled
	for i := range statuses {
		who := cluster.Incarnation{Node: statuses[i].Node, Number: statuses[i].Incarnation}
		if statuses[i].Condition == cluster.Correct && who.Node != self {
			correct[who] = statuses[i].Since
		}
		since, convicted := s.convicted[who]
		if !convicted || statuses[i].ByHand || now.Sub(since) < lapseTimeout || s.hasGiven(who, now) {
			continue
		}
		if finding, right := s.records.rightSince(who, statuses[i].Since); right {
			findings = append(findings, finding)
		}
	}
	for who, finding := range s.found {
		// A node whose memory was wrong may have been restarted and be right now.
		_, wrong := s.records.wrongAt(who.Node, who.Number, finding.Index)
		if since, known := correct[who]; !wrong || !known || finding.Index < since {
			delete(s.found, who)
		} else if !s.hasGiven(who, now) {
			findings = append(findings, finding)
		}
	}
	slices.SortFunc(findings, func(a, b Finding) int { return strings.Compare(string(a.Node), string(b.Node)) })
	return findings
}

// follow updates which nodes are convicted. A conviction, and the end of one, settles earlier
// verdicts.
func (s *Suspects) follow(now time.Time, statuses []cluster.MemberStatus) {
	convicted := make(map[cluster.Incarnation]time.Time)
	for i := range statuses {
		if statuses[i].Condition != cluster.Convicted {
			continue
		}
		who := cluster.Incarnation{Node: statuses[i].Node, Number: statuses[i].Incarnation}
		since, known := s.convicted[who]
		if !known {
			since = now
			delete(s.given, who)
		}
		convicted[who] = since
	}
	for who := range s.convicted {
		if _, still := convicted[who]; !still {
			delete(s.given, who)
		}
	}
	s.convicted = convicted
}

// hasGiven reports whether it is too early to repeat this manager's verdict on an incarnation.
func (s *Suspects) hasGiven(who cluster.Incarnation, now time.Time) bool {
	at, given := s.given[who]
	return given && now.Sub(at) < verdictPause
}

// Given records that this manager's verdict was applied or refused. It is due again after a pause,
// for as long as the finding stands.
func (s *Suspects) Given(finding *Finding, now time.Time) {
	maps.DeleteFunc(s.given, func(_ cluster.Incarnation, at time.Time) bool { return now.Sub(at) >= verdictPause })
	s.given[finding.Who()] = now
}

// Contradicted returns the voters whose newest state differs from the majority's.
func (s *Suspects) Contradicted() map[cluster.NodeID]bool {
	wrong := make(map[cluster.NodeID]bool)
	for id, incarnation := range s.records.voters {
		who := cluster.Incarnation{Node: id, Number: incarnation}
		if _, vote, state := s.records.newest(who); vote != nil && vote.state != state {
			wrong[id] = true
		}
	}
	return wrong
}
