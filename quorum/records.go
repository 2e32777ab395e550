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

// WrongRun is the number of consecutive batches with wrong results after which a node gives a verdict on their sender,
// even if no front end has accused it.
const WrongRun = 3

// Finding says that a node's vote or read at an index differs from the majority's.
type Finding struct {
	Node        cluster.NodeID
	Incarnation uint64
	Index       uint64
	WrongState  bool           // the digests are of the state, and not of results
	Expected    cluster.Digest // the majority's
	Answered    cluster.Digest // the node's
	Run         int            // wrong votes on batches in a row, this one included; 0 if WrongState
	Right       bool           // the opposite: a convicted node is right again, see rightSince
	WrongRead   bool           // the digests come from a check of a read, and not from votes; see CheckRead
}

// Who returns the incarnation concerned.
func (f *Finding) Who() cluster.Incarnation {
	return cluster.Incarnation{Node: f.Node, Number: f.Incarnation}
}

// records are the votes of the members at the last Window indexes. They are not safe for concurrent
// use.
type records struct {
	voters map[cluster.NodeID]uint64 // the incarnation of each voter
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
	batch          bool // the entry is a batch, so results is meaningful
	judged         bool // its results have been compared with the majority's
	wrongResults   bool
	wrongState     bool
}

// update overwrites v with later, another vote of the same node at the same index. A node votes again after a restart
// or a conviction, and may be right this time. Results or a state that later lacks are kept.
func (v *recordedVote) update(later *recordedVote) {
	if later.batch {
		v.results = later.results
		v.batch = true
	}
	if later.state != unknownState && later.state != v.state {
		v.state = later.state
		v.wrongState = false // until the new state has been compared
	}
}

// newRecords returns empty records without voters.
func newRecords() *records {
	return &records{slots: make([]slot, Window)}
}

// SetVoters takes the voters from members, the newest applied configuration. If they have changed, it judges the stored
// votes again and returns the new findings, because a vote may arrive before the configuration that makes it count.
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

// counts reports whether v comes from the current incarnation of a voter.
func (r *records) counts(v *recordedVote) bool {
	// The map yields 0 for a node that is not a voter, so a vote that claims incarnation 0 must not match.
	return r.voters[v.who.Node] == v.who.Number && v.who.Number != 0
}

func (r *records) majority() int { return Majority(len(r.voters)) }

// Add records v, and returns a finding if v differs from the majority. If v completes a majority, it returns findings
// on the earlier votes that differ. A later vote of a node at the same index replaces its earlier one. Each finding is
// returned once.
func (r *records) Add(v *cluster.Vote) []Finding {
	who := cluster.Incarnation{Node: v.Node, Number: v.Incarnation}
	s := &r.slots[v.Index%Window]
	if v.Index < s.index { // the vote has fallen out of the window
		return nil
	}
	if v.State == unknownState {
		// A convicted node repeats votes whose state it may have forgotten. Such a vote can correct the results of an
		// earlier one. Alone, it would look like a wrong state.
		hasVotedBefore := s.index == v.Index && s.of(who) != nil
		if !hasVotedBefore {
			return nil
		}
	}

	if v.Index > s.index { // the slot's index has fallen out of the window
		s.index = v.Index
		s.votes = s.votes[:0]
	}
	isKept := s.put(&recordedVote{who: who, results: v.Results, state: v.State, batch: v.Session != 0})
	if !isKept || len(s.votes) < r.majority() {
		return nil
	}
	return r.judge(s)
}

// put stores vote as the only one of its node, and reports false if it has dropped vote instead.
func (s *slot) put(vote *recordedVote) bool {
	at := slices.IndexFunc(s.votes, func(other recordedVote) bool { return other.who.Node == vote.who.Node })
	if at < 0 {
		if len(s.votes) == maxVotes {
			return false
		}
		s.votes = append(s.votes, *vote)
		return true
	}

	switch held := &s.votes[at]; {
	case vote.who.Number < held.who.Number: // a late vote of an incarnation that was replaced
		return false
	case vote.who.Number > held.who.Number: // the next incarnation replays the log, and inherits no findings
		*held = *vote
	default:
		held.update(vote)
	}
	return true
}

// judge compares the votes in s with the majority's. It runs after every vote, and returns only what is new.
func (r *records) judge(s *slot) []Finding {
	var findings []Finding
	state, isStateAgreed := r.agreed(s, recordedState)
	results, areResultsAgreed := r.agreed(s, recordedResults)
	for i := range s.votes {
		v := &s.votes[i]
		if !r.counts(v) {
			continue
		}
		if isStateAgreed && v.judgeState(state) {
			findings = append(findings, v.finding(s.index, state))
		}
		if areResultsAgreed && v.judgeResults(results) {
			findings = append(findings, Finding{
				Node: v.who.Node, Incarnation: v.who.Number, Index: s.index,
				Expected: results, Answered: v.results, Run: r.runUpTo(v.who, s.index),
			})
		}
	}
	return findings
}

// judgeState compares the state of v with the majority's, and reports whether it is newly found wrong.
func (v *recordedVote) judgeState(majority cluster.Digest) (isNewlyWrong bool) {
	if v.wrongState || v.state == majority {
		return false
	}
	v.wrongState = true
	return true
}

// judgeResults compares the results of v with the majority's, and reports whether they are newly found wrong.
func (v *recordedVote) judgeResults(majority cluster.Digest) (isNewlyWrong bool) {
	if !v.batch {
		return false
	}

	wasWrong := v.wrongResults
	v.judged = true
	v.wrongResults = v.results != majority // a repeated vote can also turn it right
	return v.wrongResults && !wasWrong
}

// finding returns the finding that v, a vote at index, has another state than the majority's, which is expected.
func (v *recordedVote) finding(index uint64, expected cluster.Digest) Finding {
	return Finding{
		Node: v.who.Node, Incarnation: v.who.Number, Index: index,
		WrongState: true, Expected: expected, Answered: v.state,
	}
}

// agreed returns the digest that a majority of the voters has in s, if there is one. of is recordedState or
// recordedResults.
func (r *records) agreed(s *slot, of func(*recordedVote) (cluster.Digest, bool)) (cluster.Digest, bool) {
	for i := range s.votes {
		digest, hasDigest := of(&s.votes[i])
		if !hasDigest || !r.counts(&s.votes[i]) {
			continue
		}
		agreeing := 0
		for j := range s.votes {
			other, hasDigest := of(&s.votes[j])
			if hasDigest && other == digest && r.counts(&s.votes[j]) {
				agreeing++
			}
		}
		if agreeing >= r.majority() {
			return digest, true
		}
	}
	return cluster.Digest{}, false
}

// runUpTo returns for how many consecutive batches who had wrong results, counting backwards from the index last.
//
// A running counter would not work, because votes are not judged in log order. A right vote helps to form its own
// majority, while an earlier wrong one has to wait for another node's vote.
func (r *records) runUpTo(who cluster.Incarnation, last uint64) (run int) {
	for index := last; index > 0 && last-index < Window; index-- {
		s := &r.slots[index%Window]
		v := s.of(who)
		if s.index != index || v == nil || !v.judged { // no batch, or no majority yet: neither right nor wrong
			continue
		}
		if !v.wrongResults {
			break
		}
		run++
	}
	return run
}

// wrongAt returns the finding on the vote at index by the given incarnation of the node id, if that vote is known to
// differ from the majority's.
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

// newest returns the newest index at which who has voted and a majority agrees on the state, with the vote and the
// majority's state. The vote is nil if there is none.
func (r *records) newest(who cluster.Incarnation) (index uint64, vote *recordedVote, state cluster.Digest) {
	for i := range r.slots {
		s := &r.slots[i]
		if s.index < index {
			continue
		}
		if v := s.of(who); v != nil {
			if agreed, ok := r.agreed(s, recordedState); ok {
				index = s.index
				vote = v
				state = agreed
			}
		}
	}
	return index, vote, state
}

// rightSince returns a finding in favour of who, which was convicted at the index since, if it is right again: its
// newest vote is at since or later and has the majority's state, and none of its last WrongRun results was wrong.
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
		right++
		if right == WrongRun {
			break
		}
	}
	finding := vote.finding(index, state)
	finding.WrongState = false
	finding.Right = true
	return finding, true
}

func (s *slot) of(who cluster.Incarnation) *recordedVote {
	at := slices.IndexFunc(s.votes, func(v recordedVote) bool { return v.who == who })
	if at < 0 {
		return nil
	}
	return &s.votes[at]
}
