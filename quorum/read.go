package quorum

import (
	"bytes"
	"math"
	"slices"

	"dems/cluster"
)

// ReadAnswer is a voter's answer to a read.
type ReadAnswer struct {
	cluster.Answer
	Voter   cluster.Incarnation
	Applied uint64 // log index, as the voter claims
	retried uint64 // the version for which the voter is asked again; 0: none
}

// ReadTally holds the answers to one read, at most one per voter.
type ReadTally []ReadAnswer

// Add adds an answer, which replaces the voter's earlier one.
func (t *ReadTally) Add(answer ReadAnswer) {
	isEarlier := func(a ReadAnswer) bool { return a.Voter.Node == answer.Voter.Node }
	if at := slices.IndexFunc(*t, isEarlier); at >= 0 {
		(*t)[at] = answer
		return
	}
	*t = append(*t, answer)
}

// Decide returns the answer that a majority gave for one version, how many voters gave it, and the
// index at which it holds. That is the least index that any of them claims to have applied. At
// least one of them is correct, so the answer holds there even if the others claim too much. If
// they claim too little, it holds at its version. Without a majority, agreeing is 0.
func (t ReadTally) Decide(majority int) (right cluster.Answer, agreeing int, index uint64) {
	for i := range t {
		candidate := &t[i].Answer
		agreeing = 0
		index = math.MaxUint64
		for j := range t {
			if t[j].Version == candidate.Version && bytes.Equal(t[j].Result, candidate.Result) {
				agreeing++
				index = min(index, t[j].Applied)
			}
		}
		if agreeing >= majority {
			return *candidate, agreeing, max(index, candidate.Version)
		}
	}
	return cluster.Answer{}, 0, 0
}

// IsDisputed reports whether a majority has answered for the same data, but no majority agrees. Asking those voters
// again would not help. kind is that of the query.
func (t ReadTally) IsDisputed(kind cluster.QueryKind, majority int) bool {
	if _, agreeing, _ := t.Decide(majority); agreeing > 0 || len(t) < majority {
		return false
	}

	versionsDiffer := slices.ContainsFunc(t, func(a ReadAnswer) bool { return a.Version != t[0].Version })
	indexesDiffer := slices.ContainsFunc(t, func(a ReadAnswer) bool { return a.Applied != t[0].Applied })
	isFromPicture := kind == cluster.BrowseQuery // nodes at the same index can show different pictures
	return !versionsDiffer || !indexesDiffer && !isFromPicture
}

// Contradicts reports whether a can't be correct, given that right is. right and index are results of ReadTally.Decide,
// and kind is that of the query.
func (a *ReadAnswer) Contradicts(kind cluster.QueryKind, right *cluster.Answer, index uint64) bool {
	isSameResult := bytes.Equal(a.Result, right.Result)
	switch {
	case a.Version == right.Version:
		return !isSameResult
	case len(a.Result) == 0: // the read has hit a bug on this node
		return a.Applied >= right.Version
	case kind == cluster.BrowseQuery:
		// The node may show another picture. But a result contains the index of its picture, which is also its version.
		return isSameResult
	case a.Applied < right.Version: // it is lagging, but no data is newer than the state that holds it
		return a.Version > a.Applied
	}
	// The data has not changed from right.Version up to index, so another version can only come from a later entry.
	return a.Version <= index || a.Version > a.Applied
}

// ReadRetry is a voter that is asked again, and the version for which it is asked to wait.
type ReadRetry struct {
	Node    cluster.NodeID
	Version uint64
}

// Lagging returns the voters that have to be asked again for a majority to agree, and are not being
// asked yet.
//
// A wrong node can claim any version. Of the voters, a minority may be wrong, and those that have
// not answered are counted as wrong first. Lagging ignores as many of the highest versions as there
// may be wrong nodes left. A correct node has the next one, or a higher one, and nodes below it are
// asked for it. They may be gone since they answered, so the others are asked for the next version
// that a node claims.
func (t ReadTally) Lagging(majority int) (retries []ReadRetry) {
	if len(t) < majority {
		return nil
	}
	versions := make([]uint64, len(t))
	for i := range t {
		versions[i] = t[i].Version
	}
	slices.Sort(versions)
	claimed := versions[majority-1:] // the voters above the first and the silent ones are a minority
	for i := range t {
		a := &t[i]
		higher := slices.IndexFunc(claimed, func(version uint64) bool { return version > a.Version })
		if higher >= 0 && a.retried != claimed[higher] {
			a.retried = claimed[higher]
			retries = append(retries, ReadRetry{a.Voter.Node, a.retried})
		}
	}
	return retries
}
