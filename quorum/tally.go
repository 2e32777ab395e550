package quorum

import (
	"slices"

	"dems/cluster"
)

// maxBallots is how many ballots of one node a tally holds. A batch that is proposed several times
// gets several ballots; a node that invents entries uses up only its own share.
const maxBallots = 8

// Tally holds the ballots on one batch. The zero Tally is ready to use.
//
// A front end proposes a batch again if it does not learn the outcome, so the batch can be in the log at several
// indexes. The nodes execute it at the first, and repeat the stored results at the others. Ballots are compared only
// with others at the same index, because the state differs from index to index.
type Tally struct {
	// Configuration is the index of the configuration that the voters are taken from. Ballots that were cast under a
	// later one do not count (see Outdates).
	Configuration uint64

	ballots []Ballot
}

// Add adds ballot. A later one of the same node on the same entry adds results or state to the
// first, or contradicts it.
func (t *Tally) Add(ballot Ballot) {
	ofSameNode := 0
	for i := range t.ballots {
		held := &t.ballots[i]
		if held.Node != ballot.Node || held.Incarnation != ballot.Incarnation {
			continue
		}
		if held.Index == ballot.Index { // a node has one ballot on each entry, however often it votes
			held.merge(&ballot)
			return
		}
		ofSameNode++
	}

	if ofSameNode < maxBallots {
		t.ballots = append(t.ballots, ballot)
	}
}

// Ballots returns all ballots in the order in which they were added. The caller must not change
// them.
func (t *Tally) Ballots() []Ballot { return t.ballots }

// Count is the state of a vote. If no field is set, it is undecided.
type Count struct {
	Won       bool // a majority agrees, and its results are known
	Winner    Ballot
	Agreeing  int              // voters that agree, if they are a majority
	Missing   []cluster.NodeID // nodes to ask for results: one of them suffices, but all if the vote is split
	Split     bool             // no entry can get a majority any more
	Scattered bool             // all voters have voted, on different entries; the batch has to be proposed again
}

// Count counts the ballots of voters. The majority is that of all voters, not of those that have voted.
func (t *Tally) Count(voters Voters) Count {
	var buffer [2 * maxBallots]*Ballot // avoids an allocation for each vote that arrives
	valid := t.appendValid(buffer[:0], voters)
	if len(valid) == 0 {
		return Count{}
	}

	var best support
	isMajorityPossible := false
	for _, ballot := range valid {
		candidate := valid.supportFor(ballot)
		if candidate.beats(best, voters.Majority()) {
			best = candidate
		}
		if candidate.canReachMajority(voters) {
			isMajorityPossible = true
		}
	}

	switch {
	case best.agreeing >= voters.Majority():
		return valid.countOfMajority(best)
	case !isMajorityPossible:
		// Too many nodes disagree about the batch as a whole. They may be wrong about different commands, so
		// DecideEach can still find a majority for each command. It needs the results of all of them for that.
		return Count{Split: true, Missing: valid.nodesWithoutResults(voters)}
	default:
		// More ballots can still make a majority. If every voter has voted already, they have done so on different
		// copies of the batch, and the ballots that are lacking may never come.
		return Count{Scattered: valid.countNodes() == len(voters)}
	}
}

// support is how many voters are behind one ballot.
type support struct {
	ballot   *Ballot
	agreeing int // ballots that support it, itself included
	cast     int // all ballots on its entry
}

// beats reports whether s should replace best, the strongest candidate so far. best may be zero.
func (s support) beats(best support, majority int) bool {
	switch {
	case best.agreeing < majority:
		// Nothing has a majority yet, so the larger group leads.
		return s.agreeing > best.agreeing
	case s.ballot.Index == best.ballot.Index:
		// Two majorities on one entry overlap, so they have the same results, and the larger one is kept. Their states
		// can differ, because a ballot with an unknown state supports both. Decide therefore takes the state from
		// majorityState, and not from the winner.
		return s.agreeing > best.agreeing
	default:
		// The batch is in the log twice. If both copies have a majority, the earlier one wins even with fewer
		// ballots, because the later one only repeats its results.
		return s.agreeing >= majority && s.ballot.Index < best.ballot.Index
	}
}

// canReachMajority reports whether s would be a majority if all voters that have not voted on its entry joined it.
func (s support) canReachMajority(voters Voters) bool {
	outstanding := len(voters) - s.cast
	return s.agreeing+outstanding >= voters.Majority()
}

// validBallots are those ballots of a tally that count.
type validBallots []*Ballot

// appendValid appends the ballots that count to dst.
func (t *Tally) appendValid(dst validBallots, voters Voters) validBallots {
	for i := range t.ballots {
		b := &t.ballots[i]
		if !voters.Counts(b.Node, b.Incarnation) { // of a nonvoter, or of an incarnation that was replaced
			continue
		}
		if Outdates(b.Topology, t.Configuration) { // the voters have changed, so a majority of the old ones proves nothing
			continue
		}
		dst = append(dst, b)
	}
	return dst
}

// supportFor counts the ballots on the entry of ballot, and those of them that support it.
func (v validBallots) supportFor(ballot *Ballot) support {
	s := support{ballot: ballot}
	for _, other := range v {
		if other.Index != ballot.Index {
			continue
		}
		s.cast++
		if ballot.isSupportedBy(other) {
			s.agreeing++
		}
	}
	return s
}

// countOfMajority returns the count of a vote in which winner has a majority.
func (v validBallots) countOfMajority(winner support) Count {
	count := Count{Agreeing: winner.agreeing}
	if results := v.resultsOf(winner.ballot); results != nil {
		count.Won = true
		count.Winner = *winner.ballot
		count.Winner.Bytes = results
		return count
	}

	// The majority has sent only digests: the leader, whose reply brings the results, is slow or is not part of it.
	// Any node of the majority can supply them.
	for _, other := range v {
		if other.Index == winner.ballot.Index && winner.ballot.isSupportedBy(other) {
			count.Missing = append(count.Missing, other.Node)
		}
	}
	return count
}

// resultsOf returns the encoded results of ballot, or nil if no voter has sent them. They may come from
// another voter or another entry: equal digests are equal results.
func (v validBallots) resultsOf(ballot *Ballot) []byte {
	if ballot.Bytes != nil {
		return ballot.Bytes
	}
	for _, other := range v {
		if other.Bytes != nil && other.Results == ballot.Results {
			return other.Bytes
		}
	}
	return nil
}

// nodesWithoutResults returns the nodes whose results are still needed to decide command by command.
func (v validBallots) nodesWithoutResults(voters Voters) []cluster.NodeID {
	var nodes []cluster.NodeID
	for _, ballot := range v.withCommonState(v.mostVotedIndex(), voters) {
		if v.resultsOf(ballot) == nil {
			nodes = append(nodes, ballot.Node)
		}
	}
	return nodes
}

// countNodes returns how many voters have cast a ballot, on any entry.
func (v validBallots) countNodes() int {
	nodes := 0
	for i, b := range v {
		isCounted := slices.ContainsFunc(v[:i], func(earlier *Ballot) bool { return earlier.Node == b.Node })
		if !isCounted {
			nodes++
		}
	}
	return nodes
}

// mostVotedIndex returns the index with the most ballots. Of several such indexes, it returns the lowest.
func (v validBallots) mostVotedIndex() (index uint64) {
	most := 0
	for _, b := range v {
		cast := v.supportFor(b).cast
		winsTie := cast == most && b.Index < index
		if cast > most || winsTie {
			index = b.Index
			most = cast
		}
	}
	return index
}

// commonState is the state that most ballots on one entry have.
type commonState struct {
	digest  cluster.Digest
	having  int // ballots with that state
	unknown int // ballots that do not know their state
}

// commonStateAt returns the common state of the ballots at index.
func (v validBallots) commonStateAt(index uint64) (common commonState) {
	for _, b := range v {
		if b.Index != index {
			continue
		}
		if b.State == unknownState {
			common.unknown++
			continue
		}

		same := 0
		for _, other := range v {
			if other.Index == index && other.State == b.State {
				same++
			}
		}
		if same > common.having {
			common.digest = b.State
			common.having = same
		}
	}
	return common
}

// majorityState returns the state that a majority of voters has at index, or unknownState. Ballots that do not know
// their state do not help here, because this state is used to prove another one wrong.
func (v validBallots) majorityState(index uint64, voters Voters) cluster.Digest {
	if common := v.commonStateAt(index); common.having >= voters.Majority() {
		return common.digest
	}
	return unknownState
}

// withCommonState returns the ballots at index that have the common state or do not know theirs. A node with another
// state is wrong, so none of its results may count. It returns nil if too few ballots remain for a majority.
func (v validBallots) withCommonState(index uint64, voters Voters) (ballots []*Ballot) {
	common := v.commonStateAt(index)
	if common.having+common.unknown < voters.Majority() {
		return nil
	}
	for _, b := range v {
		if b.Index == index && b.fitsState(common.digest) {
			ballots = append(ballots, b)
		}
	}
	return ballots
}

// Silent returns the voters without a ballot on the entry that has the most.
func (t *Tally) Silent(voters Voters) []cluster.NodeID {
	valid := t.appendValid(nil, voters)
	index := valid.mostVotedIndex()

	var nodes []cluster.NodeID
	for _, voter := range voters {
		hasVoted := slices.ContainsFunc(valid, func(b *Ballot) bool { return b.Node == voter.Node && b.Index == index })
		if !hasVoted {
			nodes = append(nodes, voter.Node)
		}
	}
	return nodes
}
