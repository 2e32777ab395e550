package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// maxCarried limits each list of a CarryOver only formally, because a reader allocates no more than its input justifies.
const maxCarried = 1<<31 - 1

// CarryOver lists revocations and erasures that were made after a state, and that restoring it must not undo.
type CarryOver struct {
	Revocations []cluster.Revocation
	// Contacts has the revisions that the erased contacts have in that state. Unlike a customer's ID, a revision can't
	// contain a name.
	Contacts []uint64
}

// IsEmpty reports whether c lists nothing.
func (c CarryOver) IsEmpty() bool { return len(c.Revocations) == 0 && len(c.Contacts) == 0 }

// With returns a list that has the items of both c and other.
func (c CarryOver) With(other CarryOver) CarryOver {
	return CarryOver{slices.Concat(c.Revocations, other.Revocations), slices.Concat(c.Contacts, other.Contacts)}
}

// CarryOverFields encodes or decodes a CarryOver.
func CarryOverFields(c *cluster.Codec, list *CarryOver) {
	cluster.List(c, &list.Revocations, maxCarried, 1, cluster.RevocationFields)
	cluster.List(c, &list.Contacts, maxCarried, 1, (*cluster.Codec).Uint)
}

// Outstanding returns the items of list that would change m, each once and in a fixed order.
func (m *Machine) Outstanding(list CarryOver) (left CarryOver) {
	newest := newSortedSet(func(a, b cluster.Revocation) bool { return a.Subject < b.Subject })
	for _, r := range list.Revocations {
		held, isHeld := m.revocations.held.Get(r.Subject)
		listed, _ := newest.Get(r)
		if (!isHeld || held.Before.Before(r.Before)) && listed.Before.Before(r.Before) {
			newest.Set(r)
		}
	}
	left.Revocations = append(left.Revocations, newest.Items()...)
	slices.SortFunc(left.Revocations, func(a, b cluster.Revocation) int {
		return cmp.Or(a.Before.Compare(b.Before), cmp.Compare(a.Subject, b.Subject))
	})

	for _, c := range m.contactsAt(list.Contacts) {
		left.Contacts = append(left.Contacts, c.revision)
	}
	return left
}

// contactsAt returns the contacts that have one of revisions, in the order of those.
func (m *Machine) contactsAt(revisions []uint64) (found []*contact) {
	revisions = slices.Sorted(slices.Values(revisions))
	for _, c := range m.contacts.All() {
		if _, isListed := slices.BinarySearch(revisions, c.revision); isListed {
			found = append(found, c)
		}
	}
	slices.SortFunc(found, func(a, b *contact) int { return cmp.Compare(a.revision, b.revision) })
	return found
}

// SkipsNumbersItself reports whether a cluster that is restored from a state of level skips ticket numbers without Amend.
func SkipsNumbersItself(level cluster.Level) bool { return feature.Has(level, feature.SkippedNumbers) }

// Amend prepares the state of a backup for a new cluster: it applies list, and skips ticket numbers if the cluster
// wouldn't. It must not be called on a running node, because the change takes the next index without a log entry. If
// there is nothing to do, the index and the digest stay the same.
//
// The result depends only on the state, list and seed. Nodes that were given different ones have different backup IDs,
// and so never form a cluster. No log entry and no rule of a level is involved, so the previous version can run the
// result, too.
func (m *Machine) Amend(list CarryOver, seed [16]byte) (Applied, error) {
	list = m.Outstanding(list)
	if list.IsEmpty() && SkipsNumbersItself(m.Level()) {
		return Applied{}, nil
	}

	var applied Applied
	digest := m.Digest()
	m.beginEntry(m.index+1, &cluster.Entry{}, &applied)

	// The seat of a declined offer may go to the next guest as a ticket. That must not get the number or the code of one
	// that the previous cluster issued after the backup.
	erased := m.contactsAt(list.Contacts)
	if !SkipsNumbersItself(m.Level()) || slices.ContainsFunc(erased, m.hasOffer) {
		m.startFromBackup()
		m.skipTicketNumbers(&cluster.Change{Secret: cluster.DigestOf(slices.Concat(seed[:], digest[:]))})
	}

	// Revocations come first, because the erasure of a revoked account keeps its sign-in codes void.
	for _, r := range list.Revocations {
		if refused := m.applyRevocation(r); refused != "" {
			return Applied{}, fmt.Errorf("%s cannot be revoked: %s", r.Subject, refused)
		}
	}
	for _, c := range erased {
		command := dems.Command{Op: dems.EraseContact, Time: instant(m.clock), By: c.id(), Customer: c.id()}
		m.eraseContact(&command, c, dems.Date{})
		m.cutOffLostAddress(c, command.Time)
		m.recordConsequences(m.pending.consequences, 0, &applied)
	}
	return m.finish(applied)
}

func (m *Machine) hasOffer(c *contact) bool {
	if guest := m.customer(c.id()); guest != nil {
		for _, h := range guest.holds().All() {
			if h.offer {
				return true
			}
		}
	}
	return false
}
