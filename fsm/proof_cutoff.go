package fsm

import (
	"crypto/sha256"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/tidwall/btree"
)

// Front ends make and check sign-in codes and links without storing them. To end them early, the state has a
// cluster.ProofCutoff for each address with which a guest has recently signed in, or which an account has recently lost.

const (
	// cutoffLifetime is in milliseconds. A code or a link lasts half as long.
	cutoffLifetime = uint64(time.Hour / time.Millisecond)
	// cutoffSweepInterval is in milliseconds. Cutoffs expire together, because each sweep changes the version of all
	// lookups of contacts, and a read needs a majority with equal versions.
	cutoffSweepInterval = cutoffLifetime / 6
	// cutoffNameBytes is enough that nobody finds an address that collides with another person's.
	cutoffNameBytes = 16
)

// storedCutoff is never changed in place, because snapshots share it.
type storedCutoff struct {
	cluster.ProofCutoff
	name  string // see cutoffName
	index uint64 // of the entry that stored it
	// storedBy is a confirmed time by which it was stored, or 0 until the next sweep. The entry itself may have no stamp, and
	// the clock of a command's front end may be far behind.
	storedBy uint64
}

// cutoffTable has the cutoffs by name.
type cutoffTable struct {
	btree.Map[string, *storedCutoff]
}

// cutoffName stands for a canonical address, which must not stay in the state after an erasure.
func cutoffName(address string) string {
	digest := sha256.Sum256([]byte("proof cutoff " + address))
	return string(digest[:cutoffNameBytes])
}

// of returns the cutoff of a canonical address, which is zero if it has none.
func (t *cutoffTable) of(address string) storedCutoff {
	if stored, found := t.Get(cutoffName(address)); found {
		return *stored
	}
	return storedCutoff{}
}

func (t *cutoffTable) copy() cutoffTable { return cutoffTable{*t.Copy()} }

func storedCutoffFields(c *cluster.Codec, stored *storedCutoff) {
	cluster.Text(c, &stored.name, cutoffNameBytes)
	cluster.ProofCutoffFields(c, &stored.ProofCutoff)
	c.Uints(&stored.index, &stored.storedBy)
}

func (c *storedCutoff) hash() hash { return hashFields(proofCutoffSeed, c, storedCutoffFields) }

func (t *cutoffTable) recompute(p *pace) (total sum) {
	for _, stored := range t.Scan {
		total.add(stored.hash())
		p.count()
	}
	return total
}

// spendProofs executes dems.SpendProofs.
func (m *Machine) spendProofs(command *dems.Command) dems.Code {
	use, err := cluster.Decode(*command.Payload, "use of a proof", cluster.ProofUseFields)
	if err != nil {
		return dems.MalformedRequest
	}
	if command.By != (dems.UserID{}) {
		return dems.ForbiddenRole
	}
	account, _ := m.contacts.find(command.Customer)
	if account == nil || !account.signIn || account.addressIndex != use.AddressIndex {
		return dems.PreconditionFailed
	}

	switch current := m.cutoffs.of(account.address()); {
	case current.At == use.Previous, current.At == 0: // the latter: the previous cutoff has just expired
		m.setCutoff(account.address(), cluster.ProofCutoff{At: use.At, Previous: use.Previous, Customer: command.Customer})
		return dems.OK
	case current.Previous == use.Previous && current.Customer == command.Customer:
		// A simultaneous attempt has come first. Its time stays, so that retries can't prolong the proof.
		return dems.OK
	}
	return dems.PreconditionFailed
}

// cutOffLostAddress ends the proofs of an address that the contact former has just lost. Otherwise, they would create a
// new account, and a revocation of the customer would no longer apply to them. former may be nil.
func (m *Machine) cutOffLostAddress(former *contact, now time.Time) {
	if former == nil || former.email() == "" || !feature.Has(m.Level(), feature.SpentProofs) {
		return
	}
	address := former.address()
	if current, _ := m.contacts.find(former.id()); current != nil && current.address() == address {
		return
	}

	at := max(milliseconds(now), m.cutoffs.of(address).At+1)
	if revoked, isRevoked := m.revocations.held.Get(former.id().String()); isRevoked {
		// Codes depend on the later of the two times. Whatever the clocks say, that must be the cutoff, because only some
		// front ends still know the address of the revoked customer.
		at = max(at, milliseconds(revoked.Before)+1)
	} else if !former.signIn {
		return // no proof was for this customer
	}
	m.setCutoff(address, cluster.ProofCutoff{At: at})
}

func (m *Machine) setCutoff(address string, cutoff cluster.ProofCutoff) {
	m.storeCutoff(&storedCutoff{ProofCutoff: cutoff, name: cutoffName(address), index: m.index})
}

func (m *Machine) storeCutoff(added *storedCutoff) {
	if replaced, found := m.cutoffs.Set(added.name, added); found {
		m.common.remove(replaced.hash())
	}
	m.common.add(added.hash())
}

// sweepsCutoffs reports whether a step of the confirmed time causes a sweep. The leader then proposes a time entry (see
// IsOutdated). Otherwise, a quiet cluster would keep the name of an erased address, which can confirm a guess.
func (m *Machine) sweepsCutoffs(from, to confirmedTime) bool {
	return m.cutoffs.Len() > 0 && from.atLeast/cutoffSweepInterval != to.atLeast/cutoffSweepInterval
}

// sweepCutoffs dates the new cutoffs and forgets the old ones, if that is due. before is the previous confirmed time.
func (m *Machine) sweepCutoffs(before confirmedTime) {
	if !m.sweepsCutoffs(before, m.now) {
		return
	}

	var undated, expired []*storedCutoff
	for _, stored := range m.cutoffs.Scan {
		switch {
		case stored.storedBy == 0, stored.storedBy > m.now.atMost: // the latter: clocks that were ahead have been corrected
			undated = append(undated, stored)
		case stored.storedBy+cutoffLifetime < m.now.atLeast:
			expired = append(expired, stored)
		}
	}
	for _, stored := range undated {
		dated := *stored
		dated.storedBy = m.now.atMost
		m.storeCutoff(&dated)
	}
	if len(expired) == 0 {
		return
	}
	for _, stored := range expired {
		m.cutoffs.Delete(stored.name)
		m.common.remove(stored.hash())
	}

	// A lookup of the address can no longer take its version from the cutoff.
	m.common.remove(m.contacts.contactVersions.hash())
	m.contacts.contactVersions = contactVersions{changed: m.index, removed: m.index}
	m.common.add(m.contacts.contactVersions.hash())
}

func (o *snapshotWriter) writeCutoffs(t *cutoffTable) {
	for _, stored := range t.Scan {
		o.record(proofCutoffBlock, func(c *cluster.Codec) { storedCutoffFields(c, stored) })
	}
}

func (in *snapshotReader) takeCutoff(c *cluster.Codec) error {
	m, stored := in.machine, &storedCutoff{}
	storedCutoffFields(c, stored)
	if last, _, _ := m.cutoffs.Max(); stored.name <= last || stored.index > m.index || !feature.Has(in.level, feature.SpentProofs) {
		return bad("an impossible cutoff of sign-in proofs, or one out of order")
	}
	m.cutoffs.Load(stored.name, stored)
	return nil
}
