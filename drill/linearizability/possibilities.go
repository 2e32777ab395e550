package linearizability

import (
	"hash/maphash"
	"slices"
	"strings"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/oracle/model"
)

// A history does not record when a hold expires, or when the feature level is raised. One ordering of operations can
// therefore lead to several states, and the search keeps them all until later responses rule some out. For example,
// once the hold on the last seat is due, the seat may be held or free. A booking that fails with event_full then leaves
// only the first state.

// instant is a time in milliseconds since 1970.
type instant = int64

// possibility is a state in which some holds have expired.
type possibility struct {
	state model.State
	hash  uint64
	since instant // when the last of them was due
}

// possibilities is a set: no two elements have equal states.
type possibilities []possibility

var hashSeed = maphash.MakeSeed()

// with adds a state. It may change the receiver.
func (p possibilities) with(s model.State, since instant) possibilities {
	added := possibility{state: s, hash: s.Hash(hashSeed), since: since}
	at := p.index(added)
	if at < 0 {
		return append(p, added)
	}

	p[at].since = min(p[at].since, since)
	return p
}

func (p possibilities) index(wanted possibility) int {
	return slices.IndexFunc(p, func(one possibility) bool {
		return one.hash == wanted.hash && one.state.Equal(wanted.state)
	})
}

// until returns the states that can exist at the time now, as the holds in p expire. Holds expire in the order in which
// they are due, possibly late but never early. The result is incomplete if spent reports true.
func (p possibilities) until(now instant, spent func() bool) possibilities {
	reached := slices.DeleteFunc(slices.Clone(p), func(one possibility) bool { return one.since > now })
	for i := 0; i < len(reached) && (i == 0 || !spent()); i++ {
		for _, h := range reached[i].state.Due(now) {
			from := reached[i]
			from.since = max(from.since, h.Expires.UnixMilli())
			reached = reached.after(from, dems.ReleaseHold, func(s model.State) (model.State, bool) { return s.Expire(h), true })
		}
	}
	return reached
}

// after adds the states that step can produce from from.state, either at its feature level or after a raise to a higher
// one. If a raise makes no difference to this step, it adds no state, because a later step can still try it. step
// applies the operation op, or expires a hold.
func (p possibilities) after(from possibility, op dems.Op, step func(model.State) (model.State, bool)) possibilities {
	next, fits := step(from.state)
	if fits {
		p = p.with(next, from.since)
	}

	first := max(from.state.Level()+1, feature.Tickets.Level()) // lower levels only add to the rules
	for level := first; level <= uint8(cluster.MaxLevel) && !from.state.IsPlain(op); level++ {
		other, fitsRaised := step(from.state.Raised(level))
		if isSame := fits && other.Equal(next.Raised(level)); fitsRaised && !isSame {
			p = p.with(other, from.since)
		}
		next, fits = other, fitsRaised
	}
	return p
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
		sum += stepBytes + partyBytes*int64(one.state.Waiting())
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
