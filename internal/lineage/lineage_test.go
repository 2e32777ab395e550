package lineage

import (
	"math/rand/v2"
	"slices"
	"testing"

	"dems/cluster"
)

func TestContradicts(t *testing.T) {
	own := Lineage{{Term: 2, First: 1, Last: 10, Began: 100}, {Term: 5, First: 14, Last: 30, Began: 200}}
	for name, test := range map[string]struct {
		other Span
		want  uint64 // 0: no contradiction
	}{
		"behind":                       {Span{2, 1, 7, 100}, 0},
		"further in the term":          {Span{5, 14, 99, 200}, 0},
		"from a snapshot":              {Span{5, 50, 99, 0}, 0},
		"the next term":                {Span{6, 31, 40, 300}, 0},
		"a term in the gap":            {Span{3, 11, 13, 150}, 0},
		"a later term too early":       {Span{6, 30, 40, 300}, 30},
		"an earlier term too long":     {Span{3, 11, 14, 150}, 14},
		"an earlier term much later":   {Span{3, 500, 600, 0}, 500},
		"the same term, another time":  {Span{5, 14, 20, 201}, 14},
		"the same term, another place": {Span{5, 8, 9, 0}, 8},
	} {
		other := Lineage{test.other}
		there, found := own.Contradicts(other)
		back, _ := other.Contradicts(own)
		if there != test.want || back != test.want || found != (test.want > 0) {
			t.Errorf("%s: at %d and %d, want %d", name, there, back, test.want)
		}
	}
}

func TestPartsOfOneHistoryNeverContradict(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		var whole Lineage
		for range 6 {
			end := whole.End()
			whole = append(whole, Span{
				Term: end.Term + 1 + random.Uint64N(2), First: end.Last + 1, Last: end.Last + 1 + random.Uint64N(4),
				Began: 1 + random.Uint64N(3),
			})
		}

		part := func() (known Lineage) {
			for _, span := range whole {
				if skipped := random.Uint64N(span.Last - span.First + 1); skipped > 0 {
					span.First, span.Began = span.First+skipped, 0
				}
				span.Last -= random.Uint64N(span.Last - span.First + 1)
				if random.IntN(4) > 0 {
					known = append(known, span)
				}
			}
			return known
		}

		one, other := part(), part()
		if index, found := one.Contradicts(other); found {
			t.Fatalf("%v and %v differ at %d", one, other, index)
		}
		if read, err := cluster.Decode(cluster.Append(nil, &one, Fields), "lineage", Fields); !slices.Equal(read, one) {
			t.Fatalf("%v is read as %v: %v", one, read, err)
		}
	}
}
