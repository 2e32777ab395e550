package fsm

import (
	"bytes"
	"fmt"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// Each take function reads one record and puts it into the machine. The caller checks the codec's
// error first: an error that a take function returns may follow from it.

// takeInto returns the function that reads the records of a list. CheckInvariants checks them.
func takeInto[T any](list *[]T, limit int, fields func(*cluster.Codec, *T)) func(*cluster.Codec) error {
	return func(c *cluster.Codec) error {
		var record T
		if fields(c, &record); len(*list) == limit {
			return bad("more than %d records of a kind", limit)
		}
		*list = append(*list, record)
		return nil
	}
}

func (in *snapshotReader) takeHead(c *cluster.Codec) error {
	m, text := in.machine, ""
	headFields(c, &m.state, &text)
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

func (in *snapshotReader) takeKey(c *cluster.Codec) error { return in.takeKeyOf(nobody, c) }

// readKeyRecord is parseKeyRecord for data that may be malformed. It leaves out the fingerprint.
func readKeyRecord(c *cluster.Codec) (record keyRecord) {
	data := c.Data()
	var fingerprint [8]byte
	c.Fixed(record.name[:])
	c.Fixed(fingerprint[:])
	c.Uint(&record.time)
	c.Bytes(&record.result, maxBlockBytes)
	record.whole = data[:len(data)-len(c.Data())]
	return record
}

func (in *snapshotReader) takeKeyOf(owner dems.UserID, c *cluster.Codec) error {
	m, record := in.machine, readKeyRecord(c)
	if c.Err() != nil {
		return nil
	}
	if err := in.results.check(record.result); err != nil {
		return bad("an idempotency key: %v", err)
	}
	_, found := m.keys.find(owner, record.name)
	if found || m.keys.count == m.limits.keys || m.keys.bytes > m.limits.keyBytes {
		return bad("an idempotency key too many")
	}
	if m.keys.count == 0 {
		m.keys.prepare(in.hasher.Sum64()) // which covers the sessions
	}
	m.keys.push(owner, record.whole, in.kind == refusedKeyBlock)
	return nil
}

// resultChecker has the memory for checking results.
type resultChecker struct {
	reader cluster.Codec
	result dems.Result
}

// check returns the error of cluster.DecodeResult, without its garbage.
func (r *resultChecker) check(encoded []byte) error {
	r.reader, r.result = *cluster.NewReader(encoded), dems.Result{}
	cluster.ResultFields(&r.reader, &r.result)

	if err := r.reader.Finish(); err != nil {
		return fmt.Errorf("result: %w", err)
	}
	return nil
}

func (in *snapshotReader) readBatch(c *cluster.Codec) (s *session, b batch, err error) {
	var id uint64
	batchFields(c, &id, &b)
	if b.results = bytes.Clone(b.results); len(b.results) == 0 {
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
	*s.place(b.number) = b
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
