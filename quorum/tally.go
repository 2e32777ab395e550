package quorum

import (
	"slices"

	"dems/cluster"
)

// Ballot is one node's result for one log entry.
type Ballot struct {
	Node         cluster.NodeID
	Incarnation  uint64
	Index        uint64         // of the entry
	Topology     uint64         // index of the topology under which the node voted
	Results      cluster.Digest // of the encoded results
	State        cluster.Digest // of the state after the entry; zero where the node no longer knows it
	Bytes        []byte         // the encoded results; nil while only their digest is known
	Contradicted bool           // the node said two different things about the entry
}

// NewBallot returns the ballot of a vote and the results that came with it, nil if none did. The
// digest is computed from the results; if the vote has another one, the ballot contradicts itself.
func NewBallot(vote *cluster.Vote, results []byte) Ballot {
	b := Ballot{
		Node: vote.Node, Incarnation: vote.Incarnation, Index: vote.Index, Topology: vote.Topology,
		Results: vote.Results, State: vote.State, Bytes: results,
	}
	if results != nil {
		b.Results = cluster.DigestOf(results)
		b.Contradicted = b.Results != vote.Results
	}
	return b
}

// add adds a later ballot of the node on the same entry. Of two digests the first counts; results
// count before a digest.
func (b *Ballot) add(later *Ballot) {
	b.Contradicted = b.Contradicted || later.Contradicted || b.Results != later.Results
	switch {
	case b.State == cluster.Digest{}:
		b.State = later.State
	case later.State != cluster.Digest{} && later.State != b.State:
		b.Contradicted = true
	}
	if b.Bytes == nil && later.Bytes != nil {
		b.Results, b.Bytes = later.Results, later.Bytes
	}
}

// agrees reports whether another ballot on the same entry supports this one. An unknown state
// supports any, but is supported by unknown ones only: known ones may differ.
func (b *Ballot) agrees(other *Ballot) bool {
	return other.Results == b.Results && (other.State == b.State || other.State == cluster.Digest{})
}

// maxBallots is how many ballots of one node a tally holds. A batch that is proposed several times
// gets several ballots; a node that invents entries uses up only its own share.
const maxBallots = 8

// Tally holds the ballots on one batch. A batch that was proposed twice is at two indexes of the
// log. Ballots are compared only with others at the same index, because the state differs. The zero
// Tally is ready to use.
type Tally struct {
	// Configuration is the index of the configuration that the voters are taken from. Ballots that
	// outdate it do not count.
	Configuration uint64

	ballots []Ballot
}

// Add adds a ballot. A later one of the same node on the same entry adds results or state to the
// first, or contradicts it.
func (t *Tally) Add(ballot Ballot) {
	cast := 0
	for i := range t.ballots {
		held := &t.ballots[i]
		if held.Node != ballot.Node || held.Incarnation != ballot.Incarnation {
			continue
		}
		if held.Index == ballot.Index {
			held.add(&ballot)
			return
		}
		cast++
	}
	if cast >= maxBallots {
		return
	}
	t.ballots = append(t.ballots, ballot)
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

// Count counts the ballots of the voters.
func (t *Tally) Count(voters Voters) Count {
	var room [2 * maxBallots]*Ballot
	counting := t.counting(voters, room[:0])
	var best *Ballot
	most, open := 0, false
	for _, candidate := range counting {
		agreeing, there := support(counting, candidate)
		first := most >= voters.Majority() && agreeing >= voters.Majority() && candidate.Index < best.Index
		if agreeing > most && (most < voters.Majority() || candidate.Index == best.Index) || first {
			best, most = candidate, agreeing // of two entries with a majority, the first was applied
		}
		open = open || agreeing+len(voters)-there >= voters.Majority()
	}
	switch {
	case best == nil:
		return Count{}
	case most >= voters.Majority():
		return won(counting, best, most)
	case !open:
		return Count{Split: true, Missing: undisclosed(counting, voters)}
	}
	return Count{Scattered: voted(counting) == len(voters)}
}

// counting appends the ballots of voters to dst.
func (t *Tally) counting(voters Voters, dst []*Ballot) []*Ballot {
	for i := range t.ballots {
		if b := &t.ballots[i]; voters.Counts(b.Node, b.Incarnation) && !Outdates(b.Topology, t.Configuration) {
			dst = append(dst, b)
		}
	}
	return dst
}

// support returns how many ballots agree with a candidate, and how many there are on its entry.
func support(counting []*Ballot, candidate *Ballot) (agreeing, there int) {
	for _, other := range counting {
		if other.Index != candidate.Index {
			continue
		}
		there++
		if candidate.agrees(other) {
			agreeing++
		}
	}
	return agreeing, there
}

// won returns the count of a vote that a majority has decided.
func won(counting []*Ballot, best *Ballot, agreeing int) Count {
	if results := disclosed(counting, best); results != nil {
		winner := *best
		winner.Bytes = results
		return Count{Won: true, Winner: winner, Agreeing: agreeing}
	}
	count := Count{Agreeing: agreeing}
	for _, other := range counting {
		if other.Index == best.Index && best.agrees(other) {
			count.Missing = append(count.Missing, other.Node)
		}
	}
	return count
}

// disclosed returns the results of a ballot, nil if no voter has sent them. They may come from
// another voter or another entry: equal digests are equal results.
func disclosed(counting []*Ballot, ballot *Ballot) []byte {
	if ballot.Bytes != nil {
		return ballot.Bytes
	}
	for _, other := range counting {
		if other.Bytes != nil && other.Results == ballot.Results {
			return other.Bytes
		}
	}
	return nil
}

// undisclosed returns the nodes whose results are still needed to decide command by command.
func undisclosed(counting []*Ballot, voters Voters) []cluster.NodeID {
	var nodes []cluster.NodeID
	_, agreeing := sameState(counting, voters)
	for _, ballot := range agreeing {
		if disclosed(counting, ballot) == nil {
			nodes = append(nodes, ballot.Node)
		}
	}
	return nodes
}

// voted returns how many voters have cast a ballot.
func voted(counting []*Ballot) int {
	number := 0
	for i, b := range counting {
		if !slices.ContainsFunc(counting[:i], func(earlier *Ballot) bool { return earlier.Node == b.Node }) {
			number++
		}
	}
	return number
}

// decisive returns the index with the most ballots, of several the lowest.
func decisive(counting []*Ballot) uint64 {
	index, most := uint64(0), 0
	for _, b := range counting {
		if _, there := support(counting, b); there > most || there == most && b.Index < index {
			index, most = b.Index, there
		}
	}
	return index
}

// commonState returns the state that most ballots at an index have, how many have it, and how many
// do not know their state.
func commonState(counting []*Ballot, index uint64) (state cluster.Digest, having, unknown int) {
	for _, b := range counting {
		if b.Index != index {
			continue
		}
		if b.State == (cluster.Digest{}) {
			unknown++
			continue
		}
		same := 0
		for _, other := range counting {
			if other.Index == index && other.State == b.State {
				same++
			}
		}
		if same > having {
			state, having = b.State, same
		}
	}
	return state, having, unknown
}

// majorityState returns the state that a majority of the voters has at an index, zero if there is
// none. Only such a state proves another one wrong.
func majorityState(counting []*Ballot, index uint64, voters Voters) cluster.Digest {
	if state, having, _ := commonState(counting, index); having >= voters.Majority() {
		return state
	}
	return cluster.Digest{}
}

// sameState returns the index with the most ballots, and the ballots there that have the common
// state or do not know theirs. It returns no ballots if they are no majority.
func sameState(counting []*Ballot, voters Voters) (index uint64, ballots []*Ballot) {
	index = decisive(counting)
	state, having, unknown := commonState(counting, index)
	if having+unknown < voters.Majority() {
		return index, nil
	}
	for _, b := range counting {
		if b.Index == index && (b.State == state || b.State == cluster.Digest{}) {
			ballots = append(ballots, b)
		}
	}
	return index, ballots
}

// Silent returns the voters without a ballot on the entry that has the most.
func (t *Tally) Silent(voters Voters) []cluster.NodeID {
	counting := t.counting(voters, nil)
	index := decisive(counting)
	var nodes []cluster.NodeID
	for _, voter := range voters {
		if !slices.ContainsFunc(counting, func(c *Ballot) bool { return c.Node == voter.Node && c.Index == index }) {
			nodes = append(nodes, voter.Node)
		}
	}
	return nodes
}
