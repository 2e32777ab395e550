package quorum

// HasIntactMajority reports whether the voters whose Raft logs are not known to be deleted are a majority. Without
// one, no write can be acknowledged. A voter that is down counts as intact, because it may return.
func (v *View) HasIntactMajority() bool {
	voters := VotersOf(v.Members)
	intact := 0
	for _, voter := range voters {
		if !v.Deleted[voter.Node] {
			intact++
		}
	}
	return intact >= voters.Majority()
}
