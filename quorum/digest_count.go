package quorum

import "dems/cluster"

// DigestCount counts the voters that had a digest at one index of the log, and those that had
// another.
type DigestCount struct {
	digest  cluster.Digest
	voters  int
	holding map[cluster.Digest]int
}

// NewDigestCount returns an empty count for a digest and a number of voters.
func NewDigestCount(digest cluster.Digest, voters int) *DigestCount {
	return &DigestCount{digest: digest, voters: voters, holding: make(map[cluster.Digest]int)}
}

// Add counts the digest of one voter and reports whether a majority has the same one.
func (c *DigestCount) Add(digest cluster.Digest) (decided bool) {
	c.holding[digest]++
	return c.Confirmed() || c.holding[digest] >= Majority(c.voters)
}

// Same returns how many voters had the digest.
func (c *DigestCount) Same() int { return c.holding[c.digest] }

// Confirmed reports whether a majority had the digest.
func (c *DigestCount) Confirmed() bool { return c.Same() >= Majority(c.voters) }

// Contradicted returns the other digest that a majority had and the number of voters that had it,
// or 0 if there is none.
func (c *DigestCount) Contradicted() (other cluster.Digest, having int) {
	for digest, count := range c.holding { // at most one of them has a majority
		if digest != c.digest && count >= Majority(c.voters) {
			return digest, count
		}
	}
	return cluster.Digest{}, 0
}

// Disputed reports whether any voter had another digest.
func (c *DigestCount) Disputed() bool {
	others := len(c.holding)
	if c.Same() > 0 {
		others--
	}
	return others > 0
}
