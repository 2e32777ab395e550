package quorum

import (
	"maps"
	"slices"
	"strings"
	"time"

	"dems/cluster"
)

const (
	// verdictPause is how long a node waits before it repeats a verdict that has had no effect yet. Verdicts expire, so
	// they have to be repeated. The node cannot tell when, because expiry goes by the timestamps in the log, which come
	// from other servers' clocks too. Repeating too early is harmless: the state machine rejects the duplicate.
	verdictPause = 5 * time.Second
	// accusationTimeout is how long an accusation waits for the votes that prove it.
	accusationTimeout = 10 * time.Second
	// maxAccusations is how many accusations can wait. A new one then replaces the oldest.
	maxAccusations = 64
	// lapseTimeout is how long after a conviction a node waits before it gives a verdict that the convicted node is
	// right again. If a replacement is possible, the leader begins it within that time.
	lapseTimeout = 2 * time.Second
)

// Suspects decides which verdicts one node's replica manager (package node/repair) should propose. A verdict is a log
// entry that says that a node is wrong, or that a convicted node is right again. The evidence is the votes of all
// nodes, and this node's checks of reads. Suspects is not safe for concurrent use.
type Suspects struct {
	records     *records
	wrong       map[cluster.Incarnation]Finding // the suspects, each with the proof against it
	wrongReads  map[cluster.Incarnation]Finding // the voters that have failed a check, and not passed one since
	accusations []accusation
	convictedAt map[cluster.Incarnation]time.Time // when this manager learned of the conviction
	verdictAt   map[cluster.Incarnation]time.Time // when the leader last accepted or rejected this manager's verdict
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
		records:     newRecords(),
		wrong:       make(map[cluster.Incarnation]Finding),
		wrongReads:  make(map[cluster.Incarnation]Finding),
		convictedAt: make(map[cluster.Incarnation]time.Time),
		verdictAt:   make(map[cluster.Incarnation]time.Time),
	}
}

// SetVoters takes the voters from members, the newest applied configuration. It forgets the wrong reads of incarnations
// that are no longer voters.
func (s *Suspects) SetVoters(members []cluster.Member) {
	s.suspectIfProven(s.records.SetVoters(members))
	maps.DeleteFunc(s.wrongReads, func(who cluster.Incarnation, _ Finding) bool {
		return s.records.voters[who.Node] != who.Number
	})
}

// Add adds the votes that the node from has sent, and reports whether a verdict may be due. last is the highest index
// that a real vote can have.
func (s *Suspects) Add(from cluster.NodeID, votes []cluster.Vote, last uint64) (due bool) {
	for i := range votes {
		isOwn := votes[i].Node == from        // otherwise one wrong node could make others look wrong
		isPlausible := votes[i].Index <= last // invented indexes far ahead would push all real votes out of the records
		if isOwn && isPlausible {
			s.suspectIfProven(s.records.Add(&votes[i]))
		}
	}

	// Any vote may be the one that a waiting accusation needs.
	return len(s.wrong) > 0 || len(s.accusations) > 0
}

// suspectIfProven makes suspects of the nodes whose findings are enough without an accusation. One wrong state is,
// because later entries build on it. Only a restart or a snapshot may correct it, which dropSettledSuspects and
// rightAgain allow for. Wrong results may come from a transient fault, so it takes several in a row.
func (s *Suspects) suspectIfProven(findings []Finding) {
	for _, finding := range findings {
		if finding.WrongState || finding.Run >= WrongRun {
			s.wrong[finding.Who()] = finding
		}
	}
}

// AddWrongRead adds finding, the result of a check that has reproduced a wrong read. Votes can't refute it, so it
// stands until ClearWrongRead is called.
func (s *Suspects) AddWrongRead(finding Finding) { s.wrongReads[finding.Who()] = finding }

// ClearWrongRead records that who has passed a check.
func (s *Suspects) ClearWrongRead(who cluster.Incarnation) { delete(s.wrongReads, who) }

// Accuse adds a front end's accusation.
func (s *Suspects) Accuse(report *cluster.Report, now time.Time) {
	if len(s.accusations) >= maxAccusations {
		s.accusations = s.accusations[1:]
	}
	s.accusations = append(s.accusations, accusation{
		who: cluster.Incarnation{Node: report.Node, Number: report.Incarnation}, indexes: report.Indexes, since: now,
	})
}

// checkAccusations makes suspects of the accused nodes against which the records have proof.
func (s *Suspects) checkAccusations(now time.Time) {
	waiting := s.accusations[:0]
	for _, a := range s.accusations {
		if proof, isProven := s.proofOf(a); isProven {
			s.wrong[a.who] = proof
		} else if now.Sub(a.since) < accusationTimeout {
			// Front ends get votes sooner than replica managers do, so the proof may still arrive.
			waiting = append(waiting, a)
		}
	}
	s.accusations = waiting
}

// proofOf returns the last wrong vote that a lists, if the records show a wrong vote at every one of its indexes.
// A front end may be mistaken or hostile, so an accusation without an index proves nothing.
func (s *Suspects) proofOf(a accusation) (proof Finding, isProven bool) {
	for _, index := range a.indexes {
		finding, isWrong := s.records.wrongAt(a.who.Node, a.who.Number, index)
		if !isWrong {
			return Finding{}, false
		}
		proof = finding
	}
	return proof, len(a.indexes) > 0
}

// Due returns the findings on which the manager of node self should give a verdict now, in the order of the nodes' IDs:
// on nodes that are wrong but not convicted yet, and on convicted ones that are right again and could not be replaced.
func (s *Suspects) Due(now time.Time, statuses []cluster.MemberStatus, self cluster.NodeID) []Finding {
	s.checkAccusations(now)
	for who, finding := range s.wrongReads {
		if known, isSuspect := s.wrong[who]; !isSuspect || known.WrongRead { // don't overwrite evidence from votes
			s.wrong[who] = finding
		}
	}
	s.trackConvictions(now, statuses)
	s.dropSettledSuspects(statuses, self)

	findings := s.rightAgain(now, statuses)
	for who, finding := range s.wrong {
		if !s.hasRecentVerdict(who, now) {
			findings = append(findings, finding)
		}
	}
	slices.SortFunc(findings, func(a, b Finding) int { return strings.Compare(string(a.Node), string(b.Node)) })
	return findings
}

// dropSettledSuspects forgets the suspects on which a verdict would be refused, or is no longer justified.
func (s *Suspects) dropSettledSuspects(statuses []cluster.MemberStatus, self cluster.NodeID) {
	correctSince := make(map[cluster.Incarnation]uint64) // log indexes
	for i := range statuses {
		if status := &statuses[i]; status.Condition == cluster.Correct {
			correctSince[incarnationOf(status)] = status.Since
		}
	}

	maps.DeleteFunc(s.wrong, func(who cluster.Incarnation, finding Finding) bool {
		since, isCorrect := correctSince[who]
		switch {
		case who.Node == self: // the state machine refuses a node's verdict that it is wrong itself
			return true
		case !isCorrect: // it is convicted or replaced already
			return true
		case finding.Index < since: // it was declared correct after this vote, for example when a conviction lapsed
			return true
		case finding.WrongRead:
			return !s.readsWrongly(who)
		}

		// The proof must still be in the records. A node whose memory was wrong may have restarted and voted again.
		_, isStillWrong := s.records.wrongAt(who.Node, who.Number, finding.Index)
		return !isStillWrong
	})
}

// rightAgain returns findings in favour of the convicted nodes whose newest votes are right. Without them, two of
// three nodes that were convicted together would block each other's replacement forever.
func (s *Suspects) rightAgain(now time.Time, statuses []cluster.MemberStatus) (findings []Finding) {
	for i := range statuses {
		status := &statuses[i]
		who := incarnationOf(status)
		convictedAt, isConvicted := s.convictedAt[who]
		switch {
		case !isConvicted:
			continue
		case status.ByHand: // an operator wants it replaced, whether it is right or not
			continue
		case s.readsWrongly(who): // its votes may have been right all along
			continue
		case now.Sub(convictedAt) < lapseTimeout: // the leader gets its chance to replace it first
			continue
		case s.hasRecentVerdict(who, now):
			continue
		}

		if finding, isRight := s.records.rightSince(who, status.Since); isRight {
			findings = append(findings, finding)
		}
	}
	return findings
}

func (s *Suspects) readsWrongly(who cluster.Incarnation) bool {
	_, hasFailed := s.wrongReads[who]
	return hasFailed
}

func incarnationOf(status *cluster.MemberStatus) cluster.Incarnation {
	return cluster.Incarnation{Node: status.Node, Number: status.Incarnation}
}

// trackConvictions updates convictedAt from statuses. When a conviction begins or ends, the next verdict on that node
// says the opposite of the last one. It is no repetition, so it does not have to wait for verdictPause.
func (s *Suspects) trackConvictions(now time.Time, statuses []cluster.MemberStatus) {
	convictedAt := make(map[cluster.Incarnation]time.Time)
	for i := range statuses {
		if statuses[i].Condition != cluster.Convicted {
			continue
		}
		who := incarnationOf(&statuses[i])
		at, isKnown := s.convictedAt[who]
		if !isKnown { // the conviction has begun
			at = now
			delete(s.verdictAt, who)
		}
		convictedAt[who] = at
	}

	for who := range s.convictedAt {
		if _, isConvicted := convictedAt[who]; !isConvicted { // the conviction has ended
			delete(s.verdictAt, who)
		}
	}
	s.convictedAt = convictedAt
}

// hasRecentVerdict reports whether it is too early to repeat this manager's verdict on who.
func (s *Suspects) hasRecentVerdict(who cluster.Incarnation, now time.Time) bool {
	at, given := s.verdictAt[who]
	return given && now.Sub(at) < verdictPause
}

// Given records that this manager's verdict on finding was applied or rejected. It is due again after a pause, for as
// long as the finding stands.
func (s *Suspects) Given(finding *Finding, now time.Time) {
	isExpired := func(_ cluster.Incarnation, at time.Time) bool { return now.Sub(at) >= verdictPause }
	maps.DeleteFunc(s.verdictAt, isExpired) // keeps the map from growing with every replaced incarnation
	s.verdictAt[finding.Who()] = now
}

// Contradicted returns the voters whose newest state differs from the majority's.
func (s *Suspects) Contradicted() map[cluster.NodeID]bool {
	wrong := make(map[cluster.NodeID]bool)
	for id, incarnation := range s.records.voters {
		who := cluster.Incarnation{Node: id, Number: incarnation}
		_, vote, majorityState := s.records.newest(who)
		if vote != nil && vote.state != majorityState {
			wrong[id] = true
		}
	}
	return wrong
}
