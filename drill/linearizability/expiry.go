package linearizability

import (
	"hash/maphash"
	"math"
	"slices"
	"strings"

	"dems"
)

// No client sees a hold end, so an order of operations can lead to several states.

// possibility is a state in which some holds have expired.
type possibility struct {
	state state
	hash  uint64
	since instant // when the last of them was due
}

// possibilities have different states.
type possibilities []possibility

var hashSeed = maphash.MakeSeed()

// with adds a state. It may change the receiver.
func (p possibilities) with(s state, since instant) possibilities {
	added := possibility{state: s, hash: s.hash(hashSeed), since: since}
	at := p.index(added)
	if at < 0 {
		return append(p, added)
	}

	p[at].since = min(p[at].since, since)
	return p
}

func (p possibilities) index(wanted possibility) int {
	return slices.IndexFunc(p, func(one possibility) bool {
		return one.hash == wanted.hash && one.state.equal(wanted.state)
	})
}

// until returns all states that can be reached by an instant. Holds end oldest first, never early,
// and perhaps late. The result is incomplete if spent reports true.
func (p possibilities) until(now instant, spent func() bool) possibilities {
	reached := slices.DeleteFunc(slices.Clone(p), func(one possibility) bool { return one.since > now })
	for i := 0; i < len(reached) && (i == 0 || !spent()); i++ {
		from := reached[i]
		limit := min(now, from.state.firstShownEnd())
		for _, e := range from.state.events {
			for _, h := range e.holds {
				if h.due <= limit {
					end := func(s state) (state, bool) { return s.endHold(e.key, h, h.due.time()), true }
					reached = reached.after(from.state, max(from.since, h.due), dems.ReleaseHold, end)
				}
			}
		}
	}
	return reached
}

// firstShownEnd returns the earliest end that is known exactly. No later hold ends before that one.
func (s state) firstShownEnd() instant {
	first := instant(math.MaxInt64)
	for _, e := range s.events {
		for _, h := range e.holds {
			if h.shown {
				first = min(first, h.due)
			}
		}
	}
	return first
}

func (p possibilities) equal(other possibilities) bool {
	return len(p) == len(other) && !slices.ContainsFunc(p, func(one possibility) bool {
		at := other.index(one)
		return at < 0 || other[at].since != one.since
	})
}

// hash returns a number that does not depend on the order of the states.
func (p possibilities) hash() (sum uint64) {
	for _, one := range p {
		sum += one.hash
	}
	return sum
}

// bytes returns about how much memory a step to the states takes. It may have copied a waiting list.
func (p possibilities) bytes() (sum int64) {
	for _, one := range p {
		sum += stepBytes
		for _, e := range one.state.events {
			sum += partyBytes * int64(len(e.waits))
		}
	}
	return sum
}

func (p possibilities) String() string {
	var texts []string
	for _, one := range p {
		texts = append(texts, one.state.String())
	}
	return strings.Join(texts, "; or ")
}
