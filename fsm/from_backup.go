package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"dems/cluster"
	"dems/internal/feature"
)

// errOtherBackup means that a log begins with another backup than this state.
var errOtherBackup = errors.New("restored from another backup")

// startFromBackup begins a new cluster with the restored state. It removes what belonged to the nodes and front ends of
// the old one: members, their status, verdicts, registrations and sessions. Events with their seats, idempotency keys,
// the history, incidents and the level stay. The cluster ID is cleared, and the codes of new tickets get a new key.
func (m *Machine) startFromBackup() {
	c := &m.cluster
	m.replaceMembers(nil)
	m.common.removeSum(sumOf(c.statuses, (*status).hash))
	c.statuses = nil
	m.common.removeSum(m.registry.recompute())
	m.registry = registry{version: m.index}
	if feature.Has(m.Level(), feature.Topology) {
		m.setTopology(cluster.Topology{Level: m.Level()})
	}
	if feature.Has(m.Level(), feature.Orders) {
		m.awaitCodeKey(m.lastBooking + 1)
	}
	m.restoreOutbox()
	for len(m.sessions.open) > 0 {
		m.forgetSession("")
	}
}

// A restored cluster skips from minSkippedNumbers to maxSkippedNumbers ticket numbers.
const (
	minSkippedNumbers = 1_000_000
	maxSkippedNumbers = 100_000_000
)

// skipTicketNumbers moves the next ticket number beyond those that the previous cluster may have issued after the backup.
// Otherwise, a shop that refunds such a lost ticket would cancel another customer's new one. The amount comes from the
// random secret of raise, so that two clusters that are restored from one backup don't issue the same numbers either.
func (m *Machine) skipTicketNumbers(raise *cluster.Change) {
	// Ticket numbers are public. The prefix keeps this hash apart from those that derive keys from the same secret.
	derived := sha256.Sum256(append([]byte("skipped ticket numbers"), raise.Secret[:]...))
	m.lastBooking += minSkippedNumbers + binary.BigEndian.Uint64(derived[:])%(maxSkippedNumbers-minSkippedNumbers+1)
}

// Ancestry returns a fingerprint for each cluster that has had this state, oldest first. Restoring a backup creates a
// new cluster, whose ancestry is that of the backup plus its own fingerprint. The fingerprints are derived from the
// keys of ticket codes, because each cluster adds its own key. An earlier cluster has no key, and is omitted, if it had
// used no ticket number or was below level 3.
func (m *Machine) Ancestry() (fingerprints []cluster.Digest) {
	for _, key := range m.codes.keys {
		fingerprints = append(fingerprints, cluster.DigestOf(append([]byte("ancestry"), key.secret[:]...)))
	}
	return fingerprints
}
