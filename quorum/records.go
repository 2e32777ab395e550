package quorum

import (
	"cmp"
	"maps"
	"slices"

	"dems/cluster"
)

// Window is how many of the last log indexes have their votes kept. A node keeps as many of its
// own. Votes that are further behind are ignored.
const Window = 4096

// maxVotes is how many nodes' votes are kept at one index: more than any cluster has members.
const maxVotes = 64

// WrongRun is how many wrong votes on batches in a row are enough without a front end's accusation.
const WrongRun = 3

// Finding says that a node's vote at an index differs from the majority's.
type Finding struct {
	Node        cluster.NodeID
	Incarnation uint64
	Index       uint64
	WrongState  bool           // else the results were wrong
	Expected    cluster.Digest // the majority's
	Answered    cluster.Digest // the node's
	Run         int            // wrong votes on batches in a row, this one included; 0 if WrongState
	Right       bool           // the opposite: a convicted node is right again, see rightSince
}

// Who returns the incarnation concerned.
func (f *Finding) Who() cluster.Incarnation {
	return cluster.Incarnation{Node: f.Node, Number: f.Incarnation}
}

// records are the votes of the members at the last Window indexes. They are not safe for concurrent
// use.
type records struct {
	voters map[cluster.NodeID]uint64 // incarnations
	slots  []slot                    // index % Window holds the votes at that index
}

// slot is the votes at one index, at most one of each node.
type slot struct {
	index uint64
	votes []recordedVote
}

type recordedVote struct {
	who            cluster.Incarnation
	results, state cluster.Digest
	batch          bool // it has results
	judged         bool // its results have been compared with the majority's
	wrongResults   bool
	wrongState     bool
}

// update replaces what the node said before: it has looked again, and may be right by now.
func (v *recordedVote) update(later *recordedVote) {
	if later.batch {
		v.results, v.batch = later.results, true
	}
	if later.state != (cluster.Digest{}) {
		v.wrongState = v.wrongState && v.state == later.state
		v.state = later.state
	}
}

// newRecords returns empty records without voters.
func newRecords() *records {
	return &records{slots: make([]slot, Window)}
}

// SetVoters sets the voters to those of the newest applied configuration. It returns what the votes
// that are already there show: a vote may arrive before the configuration that makes it count.
func (r *records) SetVoters(members []cluster.Member) []Finding {
	voters := make(map[cluster.NodeID]uint64, len(members))
	for _, voter := range VotersOf(members) {
		voters[voter.Node] = voter.Number
	}
	if maps.Equal(voters, r.voters) {
		return nil
	}
	r.voters = voters
	var findings []Finding
	for _, s := range r.inOrder() {
		findings = append(findings, r.judge(s)...)
	}
	return findings
}

// inOrder returns the slots that hold votes, by index.
func (r *records) inOrder() []*slot {
	var slots []*slot
	for i := range r.slots {
		if len(r.slots[i].votes) > 0 {
			slots = append(slots, &r.slots[i])
		}
	}
	slices.SortFunc(slots, func(a, b *slot) int { return cmp.Compare(a.index, b.index) })
	return slots
}

// counts reports whether a vote is a voter's.
func (r *records) counts(v *recordedVote) bool {
	return r.voters[v.who.Node] == v.who.Number && v.who.Number != 0
}

func (r *records) majority() int { return Majority(len(r.voters)) }

// Add adds a vote and returns what it shows about the voter and, if it completes a majority, about
// earlier voters. A later vote of a node at the same index replaces its earlier one. Each finding
// is returned once.
//
// A vote without a state, from a node that has forgotten it, counts only as such a replacement.
func (r *records) Add(v *cluster.Vote) []Finding {
	who := cluster.Incarnation{Node: v.Node, Number: v.Incarnation}
	s := &r.slots[v.Index%Window]
	if s.index > v.Index || v.State == (cluster.Digest{}) && (s.index != v.Index || s.of(who) == nil) {
		return nil
	}
	if s.index < v.Index {
		s.index, s.votes = v.Index, s.votes[:0]
	}
	cast := recordedVote{who: who, results: v.Results, state: v.State, batch: v.Session != 0}
	at := slices.IndexFunc(s.votes, func(other recordedVote) bool { return other.who.Node == v.Node })
	switch {
	case at < 0 && len(s.votes) == maxVotes, at >= 0 && s.votes[at].who.Number > v.Incarnation:
		return nil
	case at < 0:
		s.votes = append(s.votes, cast)
	case s.votes[at].who.Number < v.Incarnation:
		s.votes[at] = cast
	default:
		s.votes[at].update(&cast)
	}
	if len(s.votes) < r.majority() {
		return nil
	}
	return r.judge(s)
}

// judge compares the votes at an index with the majority's.
func (r *records) judge(s *slot) []Finding {
	var findings []Finding
	state, stateAgreed := r.agreed(s, recordedState)
	results, resultsAgreed := r.agreed(s, recordedResults)
	for i := range s.votes {
		v := &s.votes[i]
		if !r.counts(v) {
			continue
		}
		if stateAgreed && v.state != state && !v.wrongState {
			v.wrongState = true
			findings = append(findings, v.finding(s.index, state))
		}
		wrong := v.results != results
		if !resultsAgreed || !v.batch || v.judged && v.wrongResults == wrong {
			continue
		}
		v.judged, v.wrongResults = true, wrong
		if wrong {
			findings = append(findings, Finding{
				Node: v.who.Node, Incarnation: v.who.Number, Index: s.index,
				Expected: results, Answered: v.results, Run: r.runUpTo(v.who, s.index),
			})
		}
	}
	return findings
}

// finding returns the finding that a vote's state is wrong.
func (v *recordedVote) finding(index uint64, expected cluster.Digest) Finding {
	return Finding{
		Node: v.who.Node, Incarnation: v.who.Number, Index: index,
		WrongState: true, Expected: expected, Answered: v.state,
	}
}

// agreed returns the digest, chosen by of, that a majority of the voters has.
func (r *records) agreed(s *slot, of func(*recordedVote) (cluster.Digest, bool)) (cluster.Digest, bool) {
	for i := range s.votes {
		digest, there := of(&s.votes[i])
		if !there || !r.counts(&s.votes[i]) {
			continue
		}
		agreeing := 0
		for j := range s.votes {
			if other, there := of(&s.votes[j]); there && other == digest && r.counts(&s.votes[j]) {
				agreeing++
			}
		}
		if agreeing >= r.majority() {
			return digest, true
		}
	}
	return cluster.Digest{}, false
}

// runUpTo returns how many of an incarnation's judged results in a row were wrong, up to an index. It
// goes by the indexes, because a right vote gets its majority sooner than the wrong ones before it.
func (r *records) runUpTo(who cluster.Incarnation, last uint64) (run int) {
	for index := last; index > 0 && last-index < Window; index-- {
		s := &r.slots[index%Window]
		v := s.of(who)
		if s.index != index || v == nil || !v.judged {
			continue
		}
		if !v.wrongResults {
			break
		}
		run++
	}
	return run
}

// wrongAt reports whether a node's vote at an index is known to differ from the majority's.
func (r *records) wrongAt(id cluster.NodeID, incarnation, index uint64) (Finding, bool) {
	s := &r.slots[index%Window]
	if s.index != index || r.voters[id] != incarnation {
		return Finding{}, false
	}
	v := s.of(cluster.Incarnation{Node: id, Number: incarnation})
	switch {
	case v == nil:
	case v.wrongState:
		state, _ := r.agreed(s, recordedState)
		return v.finding(index, state), true
	case v.wrongResults:
		results, _ := r.agreed(s, recordedResults)
		return Finding{Node: id, Incarnation: incarnation, Index: index, Expected: results, Answered: v.results}, true
	}
	return Finding{}, false
}

// recordedState and recordedResults choose what agreed compares.
func recordedState(v *recordedVote) (cluster.Digest, bool)   { return v.state, true }
func recordedResults(v *recordedVote) (cluster.Digest, bool) { return v.results, v.batch }

// newest returns the newest index at which an incarnation has voted and a majority agrees on the
// state, with the vote and the majority's state. The vote is nil if there is none.
func (r *records) newest(who cluster.Incarnation) (index uint64, vote *recordedVote, state cluster.Digest) {
	for i := range r.slots {
		s := &r.slots[i]
		if s.index < index {
			continue
		}
		if v := s.of(who); v != nil {
			if agreed, ok := r.agreed(s, recordedState); ok {
				index, vote, state = s.index, v, agreed
			}
		}
	}
	return index, vote, state
}

// rightSince reports whether an incarnation is right again: its newest vote is at or after an index
// and has the majority's state, and none of its last WrongRun results was wrong.
func (r *records) rightSince(who cluster.Incarnation, since uint64) (Finding, bool) {
	index, vote, state := r.newest(who)
	if vote == nil || index < since || vote.state != state {
		return Finding{}, false
	}
	right := 0
	for _, s := range slices.Backward(r.inOrder()) {
		v := s.of(who)
		if v == nil || !v.judged {
			continue
		}
		if v.wrongResults {
			return Finding{}, false
		}
		if right++; right == WrongRun {
			break
		}
	}
	finding := vote.finding(index, state)
	finding.WrongState, finding.Right = false, true
	return finding, true
}

func (s *slot) of(who cluster.Incarnation) *recordedVote {
	at := slices.IndexFunc(s.votes, func(v recordedVote) bool { return v.who == who })
	if at < 0 {
		return nil
	}
	return &s.votes[at]
}
