package fsm

import (
	"fmt"
	"io"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/stored/legacy"
)

// Legacy converts data that was written by commit 0efb4f2, the prototype that came before version 0.1.0, to level 1. It
// reads that version's snapshot, if any, and then the entries that follow it. The booking rules of both are the same.
// Incidents are merged and limited as at level 1.
type Legacy struct {
	machine  *Machine
	restored cluster.BackupID // of the snapshot, with the prototype's digest
}

// NewLegacy returns the state before the first entry.
func NewLegacy(cities dems.Cities) *Legacy { return &Legacy{machine: New(cities)} }

// Restore reads a snapshot of the prototype with all checks of the function Restore. It returns the index and the
// verified digest that the prototype gave the state.
func (l *Legacy) Restore(r io.Reader) (cluster.BackupID, error) {
	in := newSnapshotReader(r, l.machine.cities)
	m := in.machine
	in.take[incidentBlock] = takeInto(&m.cluster.incidents, m.limits.incidents, legacy.IncidentFields)

	carried, err := in.readAll()
	if err != nil {
		return cluster.BackupID{}, err
	}
	if in.kind > incidentBlock {
		return cluster.BackupID{}, bad("%s has no block of kind %d", legacy.Version, in.kind)
	}

	for i := range m.cluster.incidents {
		m.cluster.incidents[i].Count = 1
	}
	m.resum()
	if computed := legacyDigest(m.state); computed != carried {
		return cluster.BackupID{}, bad("its records have digest %s, but it was taken of a state with digest %s",
			computed, carried)
	}

	l.machine, l.restored = m, cluster.BackupID{Index: m.index, Digest: carried}
	l.boundIncidents()
	if err := m.CheckInvariants(); err != nil {
		return cluster.BackupID{}, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	return l.restored, nil
}

// legacyDigest returns the digest of the prototype, which hashed incidents without a count.
func legacyDigest(s state) cluster.Digest {
	for i := range s.cluster.incidents {
		incident := &s.cluster.incidents[i]
		s.common.remove(incidentHash(incident))
		s.common.add(hashFields(incidentSeed, incident, legacy.IncidentFields))
	}
	return s.Digest()
}

// boundIncidents forgets the oldest incidents of each share (a part of the list of incidents with its own limit) that
// has too many. The prototype had no shares.
func (l *Legacy) boundIncidents() {
	m := l.machine
	for by, fraction := range shareDivisors {
		held, oldest := m.cluster.held(share(by))
		for held > m.limits.incidents/fraction {
			m.forgetIncident(oldest)
			held, oldest = m.cluster.held(share(by))
		}
	}
}

// Logs returns the lengths and chain digests of the city logs.
func (l *Legacy) Logs() []CityLog { return l.machine.Logs() }

// Apply applies an entry of the prototype, and returns the records that the prototype wrote for it.
func (l *Legacy) Apply(index uint64, data []byte) ([]Record, error) {
	m := l.machine
	entry, err := legacy.DecodeEntry(data)
	if err != nil {
		return nil, fmt.Errorf("index %d: %w", index, err)
	}

	switch entry.Kind {
	case cluster.RestoreEntry:
		if entry.Backup != l.restored {
			return nil, fmt.Errorf("index %d: %w: the log begins with %s, and this state is %s",
				index, errOtherBackup, entry.Backup, l.restored)
		}
		entry.Backup = m.BackupID()
	case cluster.RegisterFrontEndEntry:
		l.openSession(&entry.Registration)
	}

	before := m.Logs()
	applied, err := m.Apply(index, cluster.AppendEntry(nil, &entry))
	if err != nil {
		return nil, err
	}
	l.reword(applied.Records, before)
	return applied.Records, nil
}

// openSession opens the session of r in advance, so that Machine.openSession does not apply its limit per front end.
// The prototype had no such limit, so it executed batches of sessions that level 1 would forget.
func (l *Legacy) openSession(r *cluster.Registration) {
	m, t := l.machine, &l.machine.sessions
	if t.find(r.Session) != nil {
		return
	}
	if len(t.open) >= m.limits.sessions {
		m.forgetSession("")
	}

	at, _ := t.search(r.Session)
	t.open = slices.Insert(t.open, at, session{id: r.Session, frontEnd: r.ID})
	m.common.add(t.open[at].hash())
}

// reword rewrites records, which one entry has produced, in the wording of the prototype, and recomputes the chain
// digests. logs describes the city logs before that entry.
func (l *Legacy) reword(records []Record, logs []CityLog) {
	m := l.machine
	for i := range records {
		record := &records[i]
		record.Line = legacy.Reword(record.Line)
		log := &logs[m.cities.Index(record.City)]
		log.Chain = ChainRecord(log.Chain, record.Line)
	}

	for i := range logs {
		m.states[i].chain = logs[i].Chain
		m.states[i].seal()
	}
}

// ApplyConfiguration applies a configuration. Its incidents get the time that the prototype gave them: the later of the
// time of commands (m.clock) and Machine.logTime. That version did not use the time at which the leader appended the
// entry.
func (l *Legacy) ApplyConfiguration(index uint64, members []cluster.Member) error {
	m := l.machine
	_, err := m.ApplyConfiguration(index, time.UnixMilli(int64(max(m.clock, m.cluster.time))), members)
	return err
}

// Finish ends the conversion and returns the state at level 1. It has no sessions: their results have another encoding,
// and a restored cluster begins without them. The results that are stored under idempotency keys need no conversion.
// The two encodings differ only for schedules, which are reads, and so are never stored under a key.
func (l *Legacy) Finish() *Snapshot {
	for len(l.machine.sessions.open) > 0 {
		l.machine.forgetSession("")
	}
	return l.machine.Snapshot()
}
