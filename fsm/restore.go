package fsm

import (
	"errors"
	"fmt"
	"io"

	"dems"
	"dems/cluster"
)

// ErrSnapshot means that the data is not a whole and consistent snapshot of a cluster with the same
// cities.
var ErrSnapshot = errors.New("bad snapshot")

// Restore reads a snapshot that WriteTo wrote, to its end, and returns a new machine with that
// state. It checks the version, the checksums, the cities, each record, the invariants, and that
// the records have the digest that the snapshot carries. It allocates memory only for what it has
// read. The error wraps ErrSnapshot, or is the reader's. From level 2 on, a snapshot brings its
// own cities.
func Restore(r io.Reader, cities dems.Cities) (*Machine, error) {
	m, breach, err := Salvage(r, cities)
	if breach != nil {
		return nil, fmt.Errorf("restore: %w: %w", ErrSnapshot, breach)
	}
	return m, err
}

// Salvage is like Restore, but also returns a state that breaks an invariant, provided that it matches its digest. Such a
// state was not damaged in storage, but produced by a bug. It must not serve requests until CheckInvariants accepts it.
func Salvage(r io.Reader, cities dems.Cities) (m *Machine, breach *Breach, err error) {
	in := newSnapshotReader(r, cities)
	digest, err := in.readAll()
	if err == nil {
		err = in.checkDigest(digest)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("restore: %w", err)
	}

	m = in.machine
	breach, m.isSalvaged = errors.AsType[*Breach](m.CheckInvariants())
	return m, breach, nil
}

func (in *snapshotReader) checkDigest(digest cluster.Digest) error {
	in.machine.resum()
	return matchDigests(in.machine.Digest(), digest)
}

func matchDigests(computed, carried cluster.Digest) error {
	if computed != carried {
		return bad("its records have digest %s, but it was taken of a state with digest %s", computed, carried)
	}
	return nil
}

// resum recomputes the sums that Apply keeps up to date.
func (m *Machine) resum() {
	sums, common := m.sums(nil)
	for i := range m.states {
		m.states[i].sum = sums[i]
		m.states[i].head = m.states[i].headHash()
		m.states[i].changed = false
	}
	m.common = common
}
