package quorum

import (
	"bytes"
	"math"
	"slices"

	"dems/cluster"
)

// Reads bypass the Raft log: a front end asks the voters directly, and they may be at different log indexes. So each
// answer has a version, the index of the last entry that changed the data that was read. Correct nodes return the same
// result for the same version.
//
// A BrowseQuery is a long read, such as a search. A node answers it from a picture (fsm.Picture), a read-only copy of
// its state that may be a little older than its applied index. The version is then the picture's index.

// ReadAnswer is a voter's answer to a read.
type ReadAnswer struct {
	cluster.Answer
	Voter   cluster.Incarnation
	Applied uint64 // log index, as the voter claims
	retried uint64 // the version for which the voter is asked again; 0: none
}

// ReadTally holds the answers to one read, at most one per voter.
type ReadTally []ReadAnswer

// Add adds answer, which replaces the voter's earlier one.
func (t *ReadTally) Add(answer ReadAnswer) {
	isEarlier := func(a ReadAnswer) bool { return a.Voter.Node == answer.Voter.Node }
	if at := slices.IndexFunc(*t, isEarlier); at >= 0 {
		(*t)[at] = answer
		return
	}
	*t = append(*t, answer)
}

// Decide returns the answer on whose version and result a majority agrees, and how many voters gave it. Without a
// majority, agreeing is 0.
//
// index is a log index at which the answer is known to be valid: the lowest that any of those voters claims to have
// applied. At least one of them is correct, so a wrong one cannot make index too high. Nor can it make index too low,
// because index is never less than the answer's version.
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

// IsDisputed reports whether at least a majority has answered and all answers are for the same data, but no majority
// agrees. Asking those voters again would not help. kind is that of the query.
func (t ReadTally) IsDisputed(kind cluster.QueryKind, majority int) bool {
	if _, agreeing, _ := t.Decide(majority); agreeing > 0 || len(t) < majority {
		return false
	}

	versionsDiffer := slices.ContainsFunc(t, func(a ReadAnswer) bool { return a.Version != t[0].Version })
	indexesDiffer := slices.ContainsFunc(t, func(a ReadAnswer) bool { return a.Applied != t[0].Applied })
	isFromPicture := kind == cluster.BrowseQuery // nodes at the same index can show different pictures
	// Different versions normally mean that a node is lagging. That is ruled out if all have applied the same index.
	return !versionsDiffer || !indexesDiffer && !isFromPicture
}

// Contradicts reports whether a can't be correct, given that right is. right and index are results of ReadTally.Decide,
// and kind is that of the query.
func (a *ReadAnswer) Contradicts(kind cluster.QueryKind, right *cluster.Answer, index uint64) bool {
	isSameResult := bytes.Equal(a.Result, right.Result)
	switch {
	case a.Version == right.Version:
		return !isSameResult
	case len(a.Result) == 0: // the read has hit a bug on this node, which counts only if it had the same data
		return a.Applied >= right.Version
	case kind == cluster.BrowseQuery:
		// The node may show another picture. But a result contains the index of its picture, which is also its version.
		return isSameResult
	case a.Applied < right.Version: // it is lagging, which is fine unless it claims a version that it has not applied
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

// Lagging returns the voters to ask again because their answers are older than others, each with the version to wait
// for. It records those retries in t, so that it returns each only once.
//
// Asking everyone for the highest version would not work: a wrong node can claim one that doesn't exist, and the others
// would wait forever. So Lagging sorts the versions, and takes the one at which the count reaches a majority. Voters
// below that version are asked for it. They may have failed since they answered, so each of the other voters is also
// asked, for the next higher version that was claimed. For example, with the versions 3, 5 and 9 from three voters, the
// first is asked for 5, and the second for 9.
func (t ReadTally) Lagging(majority int) (retries []ReadRetry) {
	if len(t) < majority {
		return nil
	}
	versions := make([]uint64, len(t))
	for i := range t {
		versions[i] = t[i].Version
	}
	slices.Sort(versions)
	claimed := versions[majority-1:] // the versions that voters may be asked for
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
