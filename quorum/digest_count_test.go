package quorum

import (
	"testing"
)

// A DigestCount checks one digest against those of the voters. It is decided as soon as any digest has a majority.
func TestDigestCount(t *testing.T) {
	for _, test := range []struct {
		voters        int
		votes         string // one digest per letter; a is the digest that is being checked
		decidedAt     int    // the vote that decides, from 1; 0 where none does
		confirmed     bool   // a majority has a
		disputed      bool   // some voter has another digest
		contradicting int    // the size of the majority for another digest, if there is one
	}{
		{voters: 3, votes: "aa", decidedAt: 2, confirmed: true},
		{voters: 3, votes: "a"},
		{voters: 3, votes: "aba", decidedAt: 3, confirmed: true, disputed: true},
		{voters: 3, votes: "abc", disputed: true},
		{voters: 3, votes: "abb", decidedAt: 3, disputed: true, contradicting: 2},
		{voters: 4, votes: "aa"}, // half is no majority
		{voters: 4, votes: "aabb", disputed: true},
		{voters: 5, votes: "bcbab", decidedAt: 5, disputed: true, contradicting: 3},
		{voters: 1, votes: "a", decidedAt: 1, confirmed: true},
	} {
		count, decidedAt := NewDigestCount(digest('a'), test.voters), 0
		for i := range len(test.votes) {
			if count.Add(digest(test.votes[i])) && decidedAt == 0 {
				decidedAt = i + 1
			}
		}
		_, contradicting := count.Contradicted()
		if decidedAt != test.decidedAt || count.Confirmed() != test.confirmed || count.Disputed() != test.disputed ||
			contradicting != test.contradicting {
			t.Errorf("%q of %d: decided at %d, confirmed %t, disputed %t, %d against it", test.votes, test.voters, decidedAt,
				count.Confirmed(), count.Disputed(), contradicting)
		}
	}
}
