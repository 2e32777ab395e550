package fsm

import (
	"bytes"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// takeInto returns a function that decodes one record with fields and appends it to list, up to limit records.
// CheckInvariants checks their contents later.
func takeInto[T any](list *[]T, limit int, fields func(*cluster.Codec, *T)) func(*cluster.Codec) error {
	return func(c *cluster.Codec) error {
		var record T
		fields(c, &record)
		if len(*list) == limit {
			return bad("more than %d records of a kind", limit)
		}
		*list = append(*list, record)
		return nil
	}
}

func (in *snapshotReader) takeHead(c *cluster.Codec) error {
	m, text := in.machine, ""
	headFields(c, &m.state, &text)
	// From level 2 on, cities can be added to a running cluster, so the snapshot's cities replace the configured ones.
	if own, err := dems.ParseCities(text); err == nil && feature.Has(in.level, feature.Topology) {
		m.beginWith(own)
	}
	switch ours := m.cities.String(); {
	case len(c.Data()) > 0:
		return bad("more than one head")
	case text != ours:
		return bad("its cities are %q, those of the cluster %q", text, ours)
	case m.registry.version > m.index:
		return bad("a version is above the index")
	}
	return nil
}

func (in *snapshotReader) takeCity(c *cluster.Codec) error {
	if in.cities == len(in.machine.states) {
		return bad("more than %d cities", in.cities)
	}
	cityFields(c, &in.machine.states[in.cities])
	in.cities++
	return nil
}

func (in *snapshotReader) readBatch(c *cluster.Codec) (s *session, b batch, err error) {
	var id uint64
	batchFields(c, &id, &b)
	b.results = bytes.Clone(b.results)
	if len(b.results) == 0 {
		b.results = nil
	} else {
		b.digest = cluster.DigestOf(b.results)
	}
	s = in.machine.sessions.find(id)
	if s == nil || s.tooOld(b.number) || b.number > s.highest || s.batch(b.number) != nil || b.index > s.used {
		return nil, b, bad("an impossible batch")
	}
	return s, b, nil
}

func (in *snapshotReader) takeBatch(c *cluster.Codec) error {
	s, b, err := in.readBatch(c)
	if err != nil {
		return err
	}

	in.machine.sessions.storedBytes += len(b.results)
	*s.slot(b.number) = b
	return nil
}

func (in *snapshotReader) takeRevocation(c *cluster.Codec) error {
	m, r := in.machine, &revocation{}
	revocationFields(c, r)
	held := &m.revocations.held
	last, _, _ := held.Max()
	if r.Subject <= last || r.index == 0 || r.index > m.index || held.Len() == m.limits.revocations {
		return bad("an impossible revocation, or one out of order")
	}
	held.Load(r.Subject, r)
	m.revocations.newest = max(m.revocations.newest, r.index)
	return nil
}

func (in *snapshotReader) takeTopology(c *cluster.Codec) error {
	m := in.machine
	if m.topology.Level != 0 {
		return bad("more than one topology")
	}

	cluster.TopologyFields(c, &m.topology)
	if !feature.Has(m.topology.Level, feature.Topology) {
		return bad("a topology of level %d", m.topology.Level)
	}
	return nil
}

func (in *snapshotReader) takeExtendedHead(c *cluster.Codec) error {
	m := in.machine
	if m.history.HasBegun() {
		return bad("more than one history")
	}

	extendedHeadFields(c, &m.state)
	m.history.Tail = bytes.Clone(m.history.Tail)
	if !m.history.HasBegun() {
		return bad("a history that has not begun")
	}
	return nil
}
