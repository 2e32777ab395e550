package fsm

import (
	"fmt"
	"time"

	"dems/cluster"

	"github.com/tidwall/btree"
)

// revocations has the revocations of access tokens, sorted by subject. Each invalidates what was issued to its subject
// before a certain time.
type revocations struct {
	newest uint64 // index of the newest one, which is never forgotten
	held   btree.Map[string, *revocation]
}

// revocation is never changed in place, because snapshots share it.
type revocation struct {
	cluster.Revocation
	index uint64 // of its entry
}

// clockDifference is how much longer than necessary a revocation is kept, so servers whose clocks differ by less agree
// on what is revoked.
const clockDifference = 24 * time.Hour

// NewestRevocation returns the index of the newest revocation, 0 if there is none.
func (m *Machine) NewestRevocation() uint64 { return m.revocations.newest }

// Revocations returns all revocations by subject.
func (m *Machine) Revocations() []cluster.Revocation {
	all := make([]cluster.Revocation, 0, m.revocations.held.Len())
	m.revocations.held.Scan(func(_ string, r *revocation) bool {
		all = append(all, r.Revocation)
		return true
	})
	return all
}

// applyRevocation revokes everything that was issued to r.Subject before r.Before. It returns why the entry was
// rejected, or "".
//
// It also forgets each older revocation once everything that it revokes has expired. For that it takes r.Before, which
// comes from an operator, as the current time, and not a time from the log. Otherwise a front end whose clock is years
// ahead could make the cluster forget revocations.
func (m *Machine) applyRevocation(r cluster.Revocation) string {
	held := &m.revocations.held
	var over []*revocation
	held.Scan(func(_ string, old *revocation) bool {
		if r.Before.Sub(old.Before) > old.Lifetime()+clockDifference {
			over = append(over, old)
		}
		return true
	})
	for _, old := range over {
		held.Delete(old.Subject)
		m.common.remove(old.hash())
	}
	old, known := held.Get(r.Subject)
	switch {
	case known:
		m.common.remove(old.hash())
		if r.Before.Before(old.Before) { // a second revocation never makes a revoked token valid again
			r.Before = old.Before
		}
	case held.Len() >= m.limits.revocations:
		return fmt.Sprintf("%d revocations are in force, and none of them may be forgotten", held.Len())
	}
	m.revocations.newest = m.index
	added := &revocation{r, m.index}
	held.Set(r.Subject, added)
	m.common.add(added.hash())
	return ""
}

func (r *revocation) hash() hash { return hashFields(revocationSeed, r, revocationFields) }

func (r *revocations) recompute() (total sum) {
	r.held.Scan(func(_ string, one *revocation) bool {
		total.add(one.hash())
		return true
	})
	return total
}
