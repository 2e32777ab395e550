package quorum

import "dems/cluster"

// unknownState is the state digest in the vote of a node that no longer remembers its state at that index.
var unknownState cluster.Digest

// Ballot is one node's result for one log entry.
type Ballot struct {
	Node         cluster.NodeID
	Incarnation  uint64
	Index        uint64         // of the entry
	Topology     uint64         // index of the topology under which the node voted
	Results      cluster.Digest // of the encoded results
	State        cluster.Digest // of the state after the entry; zero where the node no longer knows it
	Bytes        []byte         // the encoded results; nil while only their digest is known
	Contradicted bool           // the node has sent conflicting results or states for the entry
}

// NewBallot returns the ballot for vote. results is the encoded results that came with the vote, or nil.
func NewBallot(vote *cluster.Vote, results []byte) Ballot {
	b := Ballot{
		Node: vote.Node, Incarnation: vote.Incarnation, Index: vote.Index, Topology: vote.Topology,
		Results: vote.Results, State: vote.State, Bytes: results,
	}
	if results != nil {
		// Clients get these bytes, so their digest counts, and not the one that the node claims. Otherwise a node
		// could vote with the majority and deliver something else.
		b.Results = cluster.DigestOf(results)
		b.Contradicted = b.Results != vote.Results
	}
	return b
}

// merge adds later, another ballot of the same node on the same entry. A node often casts two: one in its stream of
// votes, which has only digests, and one in a reply, which has the results.
func (b *Ballot) merge(later *Ballot) {
	if later.Contradicted || later.Results != b.Results || statesDiffer(b.State, later.State) {
		b.Contradicted = true
	}

	// A later ballot can supply a state that was unknown, but cannot change a known one.
	if b.State == unknownState {
		b.State = later.State
	}

	// The first results replace a bare digest, even one that differs. Results must always be the digest of Bytes,
	// because Tally.Count hands out the bytes of any ballot that has the majority's digest.
	if b.Bytes == nil && later.Bytes != nil {
		b.Results = later.Results
		b.Bytes = later.Bytes
	}
}

// isSupportedBy reports whether other, a ballot on the same entry, counts for b.
//
// The relation is not symmetric. A ballot with an unknown state supports any ballot with its results. But it is not
// supported by ballots with known states, because it would then unite two states that differ into one majority.
func (b *Ballot) isSupportedBy(other *Ballot) bool {
	return other.Results == b.Results && other.fitsState(b.State)
}

// fitsState reports whether b has state, or does not know its own.
func (b *Ballot) fitsState(state cluster.Digest) bool {
	return b.State == state || b.State == unknownState
}

// statesDiffer reports whether a and b are both known, and different.
func statesDiffer(a, b cluster.Digest) bool {
	return a != unknownState && b != unknownState && a != b
}
