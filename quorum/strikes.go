package quorum

import (
	"slices"
	"strings"
	"time"

	"dems/cluster"
)

const (
	// StrikesToAccuse is how many wrong answers in a row make an accusation.
	StrikesToAccuse = 3
	// accusationPause is the least time between two accusations of a node that stays wrong.
	accusationPause = 3 * time.Second
)

// Evidence describes a wrong answer.
type Evidence struct {
	Index              uint64 // log entry on which the node voted wrongly; 0 if none
	Expected, Answered string // the majority's result and the node's, as text for operators
}

// Strikes counts, for each node, how many client requests in a row it answered wrongly. A front end keeps this count,
// and reports it to the nodes. An accusation is a report that asks them to convict the node. A new incarnation starts
// at zero. The zero Strikes is ready to use.
//
// A front end may itself be mistaken, so the nodes act on an accusation only if it lists log entries, and their own
// records show a wrong vote on each (see Suspects). A wrong answer to a read has no entry. The nodes check reads in
// another way; see CheckRead.
type Strikes struct {
	streaks map[cluster.NodeID]*streak
}

// streak is the wrong answers of a node since its last right one.
type streak struct {
	incarnation uint64
	wrong       int
	last        Evidence
	indexes     []uint64  // log entries with wrong votes, in order
	accusedAt   time.Time // time of the last accusation; zero if none
	lacksProof  bool      // the last accusation named no log entry
}

// Right counts a right answer of node. It reports whether that ended a streak of wrong ones.
func (s *Strikes) Right(node cluster.NodeID, incarnation uint64) bool {
	ended := s.streaks[node]
	if ended == nil {
		return false
	}
	if incarnation < ended.incarnation { // a late answer of a replaced incarnation says nothing about its successor
		return false
	}

	delete(s.streaks, node)
	return true
}

// Wrong counts a wrong answer of node and returns the report to send, if any. The first two wrong
// answers in a row are each reported. The third is an accusation, which is repeated while the node
// stays wrong.
func (s *Strikes) Wrong(
	node cluster.NodeID, incarnation uint64, evidence Evidence, now time.Time,
) (cluster.Report, bool) {
	current := s.streaks[node]
	switch {
	case current == nil, current.incarnation < incarnation:
		// This is the first wrong answer, or the node was replaced and does not inherit the strikes.
		if s.streaks == nil {
			s.streaks = map[cluster.NodeID]*streak{}
		}
		current = &streak{incarnation: incarnation}
		s.streaks[node] = current
	case current.incarnation > incarnation:
		// This is a late answer of an incarnation that has been replaced already.
		return cluster.Report{}, false
	}

	current.wrong++
	current.last = evidence
	current.addProof(evidence.Index)
	if current.wrong < StrikesToAccuse {
		return current.report(node, cluster.WrongAnswerReport), true
	}
	return current.accuseIfDue(node, now)
}

// Prove adds index, a log entry on which node voted wrongly, to its current streak. That adds evidence but no strike,
// because strikes count only clients' requests. It returns an accusation if one is due, for example because the last
// one named no entry.
func (s *Strikes) Prove(node cluster.NodeID, incarnation, index uint64, now time.Time) (cluster.Report, bool) {
	current := s.streaks[node]
	if current == nil || current.incarnation != incarnation {
		return cluster.Report{}, false
	}

	current.addProof(index)
	if current.wrong < StrikesToAccuse {
		return cluster.Report{}, false
	}
	return current.accuseIfDue(node, now)
}

// Of returns how many wrong answers in a row an incarnation of node has given.
func (s *Strikes) Of(node cluster.NodeID, incarnation uint64) int {
	if current := s.streaks[node]; current != nil && current.incarnation == incarnation {
		return current.wrong
	}
	return 0
}

// Any returns how many nodes have a streak of wrong answers.
func (s *Strikes) Any() int { return len(s.streaks) }

// addProof adds the log entry at index to the evidence. The index 0 stands for a read, which has no entry.
func (s *streak) addProof(index uint64) {
	at, isKnown := slices.BinarySearch(s.indexes, index) // one batch can hold several wrong answers
	if isKnown || index == 0 {
		return
	}

	s.indexes = slices.Insert(s.indexes, at, index)
	if len(s.indexes) > cluster.MaxReportIndexes {
		s.indexes = slices.Delete(s.indexes, 0, 1) // the oldest, which the nodes forget first
	}
}

// accuseIfDue returns an accusation, unless it would only repeat a recent one.
func (s *streak) accuseIfDue(node cluster.NodeID, now time.Time) (cluster.Report, bool) {
	isFirst := s.accusedAt.IsZero()
	hasGainedProof := s.lacksProof && len(s.indexes) > 0   // the nodes could not act on the last one
	isPauseOver := now.Sub(s.accusedAt) >= accusationPause // the last one may have been lost
	if !isFirst && !hasGainedProof && !isPauseOver {
		return cluster.Report{}, false
	}

	s.accusedAt = now
	s.lacksProof = len(s.indexes) == 0
	return s.report(node, cluster.AccusationReport), true
}

func (s *streak) report(node cluster.NodeID, kind cluster.ReportKind) cluster.Report {
	return cluster.Report{
		Kind: kind, Node: node, Incarnation: s.incarnation, Strikes: s.wrong, Indexes: slices.Clone(s.indexes),
		Expected: truncateEvidence(s.last.Expected), Answered: truncateEvidence(s.last.Answered),
	}
}

// truncateEvidence shortens text to what a report may carry, and drops a character that the cut has split.
func truncateEvidence(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), cluster.MaxEvidenceBytes)], "")
}
