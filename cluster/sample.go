package cluster

import "strings"

// Program identifies the code that a node runs. The zero Program is unknown.
type Program struct {
	Version string // of DEMS: the release, optionally followed by "+" and the commit
	Go      string // matters because searches depend on Go's Unicode tables
}

// Matches reports whether p and other are known to be the same version, so that their results must be equal.
func (p Program) Matches(other Program) bool {
	release, commit := p.releaseAndCommit()
	otherRelease, otherCommit := other.releaseAndCommit()

	// Whether a binary knows its commit depends only on how it was built.
	isOtherCommit := commit != "" && otherCommit != "" && commit != otherCommit
	return p.Go != "" && p.Go == other.Go && release == otherRelease && !isOtherCommit
}

func (p Program) releaseAndCommit() (release, commit string) {
	release, commit, _ = strings.Cut(strings.TrimSuffix(p.Version, ".modified"), "+")
	return release, commit
}

// Sample is the digest of one voter's result of a read that is being checked.
type Sample struct {
	Voter   Incarnation
	Program Program
	Index   uint64 // correct voters with matching programs have the same Digest at the same Index
	Digest  Digest
}
