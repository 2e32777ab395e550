package quorum

import "dems/cluster"

// DigestCount checks a state digest, such as that of a snapshot or a backup, against the digests that the voters had at
// the same log index.
type DigestCount struct {
	digest  cluster.Digest
	voters  int
	holding map[cluster.Digest]int // how many voters have reported each digest
}

// NewDigestCount returns an empty count that checks digest. voters is the number of all voters, whether they respond or
// not.
func NewDigestCount(digest cluster.Digest, voters int) *DigestCount {
	return &DigestCount{digest: digest, voters: voters, holding: make(map[cluster.Digest]int)}
}

// Add counts digest as the response of one voter. It reports whether a majority now has either digest or the one that
// is being checked.
func (c *DigestCount) Add(digest cluster.Digest) (decided bool) {
	c.holding[digest]++
	return c.Confirmed() || c.holding[digest] >= Majority(c.voters)
}

// Same returns how many voters had the digest that is being checked.
func (c *DigestCount) Same() int { return c.holding[c.digest] }

// Confirmed reports whether a majority had the digest that is being checked.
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
