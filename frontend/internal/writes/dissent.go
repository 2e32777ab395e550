package writes

import (
	"slices"

	"dems/cluster"
	"dems/quorum"
)

// maxExtraBytes is how much longer than the majority's results a wrong node's may be, and still be kept. Without a
// limit, that node could fill the front end's memory.
const maxExtraBytes = 1 << 10

// Dissent returns the ballots that differ from the decision, if somebody was watching when the batch began. They are kept
// because a wrong node is often removed before a watcher can ask it for its results. A ballot's Bytes may be nil.
func (b *Batch) Dissent() []quorum.Ballot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.dissent)
}

// keepDissent keeps ballot, unless an earlier one of the same node is kept.
func (b *Batch) keepDissent(ballot quorum.Ballot) {
	d := b.decision.Load()
	if !d.Whole {
		return // after a split vote, even the ballots of correct nodes count as different
	}

	results := ballot.Bytes
	if ballot.Results == d.Results { // only its state is wrong
		results = d.Bytes
	}
	ballot.Bytes = nil

	b.mu.Lock()
	if !slices.ContainsFunc(b.dissent, func(kept quorum.Ballot) bool { return kept.Node == ballot.Node }) {
		b.dissent = append(b.dissent, ballot)
	}
	b.mu.Unlock()

	b.completeDissent(results)
}

// completeDissent adds results to the kept ballots that have their digest. The results may come from any node.
func (b *Batch) completeDissent(results []byte) {
	if len(results) > b.resultBytes()+maxExtraBytes {
		return
	}
	digest := cluster.DigestOf(results)

	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.dissent {
		if b.dissent[i].Results == digest {
			b.dissent[i].Bytes = slices.Clone(results)
		}
	}
}
