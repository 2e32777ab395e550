package cluster

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"dems"
)

// entryVersion is the first byte of every entry as its proposer encodes it. The leader may wrap the entry to add the
// time (see Stamp) or a random number (see Salt). Those wrappers begin with stampedVersion or saltedVersion instead.
const entryVersion = 1

// The minimum encoded sizes, in bytes. Readers use them to reject a list that is longer than the remaining data allows.
const (
	minCommandBytes      = 10 // cancelTicket with an empty key
	minResultBytes       = 5  // code, outcome, flags, sequence, event type
	minRegistrationBytes = 7  // seven fields of at least one byte each
	minIncidentBytes     = 11 // eleven fields of at least one byte each
	minRevocationBytes   = 4  // a subject of one byte, a time, and an empty text
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendEntry appends the encoding of entry to dst, with a version byte and a checksum. If entry has a Time or a Salt,
// the encoding is wrapped as by the functions Stamp and Salt.
func AppendEntry(dst []byte, entry *Entry) []byte {
	start := len(dst)
	c := NewWriter(append(dst, entryVersion))
	entryFields(c, entry)

	data := binary.LittleEndian.AppendUint32(c.data, crc32.Checksum(c.data[start:], castagnoli))
	if !entry.Time.IsZero() {
		data = append(data[:start], Stamp(data[start:], entry.Time)...)
	}
	if entry.Salt != 0 {
		data = append(data[:start], Salt(data[start:], entry.Salt)...)
	}
	return data
}

// DecodeEntry is the inverse of AppendEntry. The entry shares no memory with data.
func DecodeEntry(data []byte) (Entry, error) { return DecodeEntryInto(nil, data) }

// DecodeEntryInto is like DecodeEntry, but reuses commands for the commands of a batch if its capacity is large enough.
// All elements of commands up to its capacity must be zero. Allocating a new slice for every batch would cost a node a
// tenth of its processing time.
func DecodeEntryInto(commands []dems.Command, data []byte) (Entry, error) {
	data, stamp, salt, err := unwrapEntry(data)
	if err != nil {
		return Entry{}, err
	}

	body := data[:len(data)-4]
	c, entry := NewReader(body[1:]), Entry{Time: stamp, Salt: salt, Batch: Batch{Commands: commands[:0]}}
	entryFields(c, &entry)
	if c.Finish() != nil {
		return Entry{}, fmt.Errorf("entry: %w", c.Err())
	}
	isPlan := len(entry.Batch.Commands) == 1 && entry.Batch.Commands[0].Op == dems.PutPlan
	if len(data) > MaxEntryBytes && !isPlan {
		return Entry{}, tooLarge(data)
	}
	return entry, nil
}

// CheckEntry returns an error if the encoded entry in data is damaged. It verifies the checksums, which cover every
// bit, and is much cheaper than DecodeEntry. Stamp and Salt keep the checksum of what they wrap, so they hide no damage.
func CheckEntry(data []byte) error {
	_, _, _, err := unwrapEntry(data)
	return err
}

// unwrapEntry verifies all checksums in data. It returns the entry as its proposer encoded it, and what the leader has
// added.
func unwrapEntry(data []byte) (entry []byte, stamp Time, salt uint64, err error) {
	data, salt, err = unsalt(data)
	if err != nil {
		return nil, Time{}, 0, fmt.Errorf("salt of an entry: %w", err)
	}
	data, stamp, err = unstamp(data)
	if err != nil {
		return nil, Time{}, 0, fmt.Errorf("stamp of an entry: %w", err)
	}

	if len(data) > MaxPlanEntryBytes {
		return nil, Time{}, 0, tooLarge(data)
	}
	if len(data) < 6 || data[0] != entryVersion {
		return nil, Time{}, 0, fmt.Errorf("entry: too short or of an unknown version: %w", ErrMalformed)
	}
	if crc32.Checksum(data[:len(data)-4], castagnoli) != binary.LittleEndian.Uint32(data[len(data)-4:]) {
		return nil, Time{}, 0, fmt.Errorf("entry: wrong checksum: %w", ErrMalformed)
	}
	return data, stamp, salt, nil
}

func tooLarge(entry []byte) error {
	return fmt.Errorf("entry of %d bytes, at most %d: %w", len(entry), MaxEntryBytes, ErrMalformed)
}

func entryFields(c *Codec, entry *Entry) {
	Byte(c, &entry.Kind)
	c.Check(entry.Kind == BatchEntry || entry.Time.IsZero() == (entry.Kind != TimeEntry), "a stamp too many or too few")
	c.Check(entry.Salt == 0 || entry.Kind == BatchEntry || entry.Kind == TimeEntry, "a salt too many")

	switch entry.Kind {
	case BatchEntry:
		batchFields(c, &entry.Batch)
	case RegisterNodeEntry, RegisterFrontEndEntry:
		RegistrationFields(c, &entry.Registration)
		c.Check(ValidName(entry.Registration.ID), "registration without a valid ID")
		c.Check(entry.Kind == RegisterNodeEntry || entry.Registration.Session != 0, "front end without a session")
	case VerdictEntry:
		verdictFields(c, &entry.Verdict)
	case IncidentEntry:
		incidentFields(c, &entry.Incident)
	case ReplacementEntry:
		replacementFields(c, &entry.Replacement)
	case RestoreEntry:
		BackupIDFields(c, &entry.Backup)
		c.Check(entry.Backup.Index > 0, "a backup of nothing")
	case RevocationEntry:
		RevocationFields(c, &entry.Revocation)
	case ChangeEntry:
		ChangeFields(c, &entry.Change)
	case TimeEntry:
	default:
		c.Check(false, "unknown kind of entry")
	}
}

func batchFields(c *Codec, batch *Batch) {
	c.Uints(&batch.Session, &batch.Number)
	c.Check(batch.Session != 0 && batch.Number != 0, "batch without a session or a number")

	count := len(batch.Commands)
	Integer(c, &count, MaxStreamCommands)
	c.Check(count > 0, "empty batch")
	c.Check(!c.reading || count <= len(c.data)/minCommandBytes, "truncated")
	if c.reading && c.err == nil {
		batch.Commands = slices.Grow(batch.Commands, count)[:count]
	}

	for i := range batch.Commands {
		CommandFields(c, &batch.Commands[i])
	}

	// Independent is encoded only if it is set, so other batches keep the encoding that they had before feature level
	// 6. Nothing follows a batch in its entry, so a reader recognises the flag as a single remaining byte.
	endsWithFlag := c.reading && string(c.data) == "\x01"
	if endsWithFlag || batch.Independent {
		c.Flag(&batch.Independent)
	}
}

// RegistrationFields encodes or decodes the registration of a node or a front end.
func RegistrationFields(c *Codec, r *Registration) {
	Text(c, &r.ID, MaxNameBytes)
	Text(c, &r.Address, MaxNameBytes)
	Text(c, &r.Version, MaxNameBytes)
	c.Time(&r.Time)
	c.Uints(&r.Incarnation, &r.Session)
	Text(c, &r.Cities, dems.MaxCitiesBytes)
}

// AppendRegistry appends the encoding of registry to dst.
func AppendRegistry(dst []byte, registry *Registry) []byte {
	return Append(dst, registry, registryFields)
}

// DecodeRegistry is the inverse of AppendRegistry.
func DecodeRegistry(data []byte) (Registry, error) { return Decode(data, "registry", registryFields) }

func registryFields(c *Codec, registry *Registry) {
	text := registry.Cities.String()
	Text(c, &text, dems.MaxCitiesBytes)
	if c.reading {
		registry.Cities, _ = dems.ParseCities(text)
		c.Check(len(registry.Cities) > 0 && registry.Cities.String() == text, "cities that are not in canonical form")
	}
	List(c, &registry.Nodes, MaxRegistrations, minRegistrationBytes, RegistrationFields)
	List(c, &registry.FrontEnds, MaxRegistrations, minRegistrationBytes, RegistrationFields)
}

// BackupIDFields encodes or decodes a BackupID.
func BackupIDFields(c *Codec, id *BackupID) {
	c.Uint(&id.Index)
	c.Fixed(id.Digest[:])
}

func verdictFields(c *Codec, v *Verdict) {
	c.Node(&v.Node)
	c.Uint(&v.Incarnation)
	c.Node(&v.By)
	c.Uint(&v.ByIncarnation)
	c.Flag(&v.Right)
	c.Uint(&v.Index)
	Text(c, &v.Expected, MaxEvidenceBytes)
	Text(c, &v.Answered, MaxEvidenceBytes)
	c.Time(&v.Time)
	c.Check(v.Incarnation != 0 && v.ByIncarnation != 0, "verdict without incarnations")
}

func replacementFields(c *Codec, r *Replacement) {
	c.Node(&r.Node)
	c.Uint(&r.Incarnation)
	Text(c, &r.By, MaxNameBytes)
	Text(c, &r.Cause, MaxEvidenceBytes)
	c.Flag(&r.Automatic)
	c.Time(&r.Time)
	c.Check(r.Incarnation != 0, "replacement without an incarnation")
}

// incidentFields encodes or decodes an incident as it appears in a log entry, which is without Sequence and Count.
func incidentFields(c *Codec, i *Incident) {
	Byte(c, &i.Kind)
	c.Time(&i.Time)
	c.AnyNode(&i.Node)
	c.Uint(&i.Incarnation)
	Text(c, &i.By, MaxNameBytes)
	c.Uint(&i.Index)
	Text(c, &i.Expected, MaxEvidenceBytes)
	Text(c, &i.Answered, MaxEvidenceBytes)
	Text(c, &i.Detail, MaxEvidenceBytes)
	c.Check(i.Kind > 0 && i.Kind < incidentKindCount, "unknown kind of incident")
}

// RecordedIncidentFields encodes or decodes an incident as the replicated state stores it, with Sequence and Count.
func RecordedIncidentFields(c *Codec, i *Incident) {
	c.Uints(&i.Sequence, &i.Count)
	c.Check(i.Count > 0, "an incident that has not happened")
	incidentFields(c, i)
}

// AppendIncidents appends to dst the number of incidents, and then each one as RecordedIncidentFields encodes it.
func AppendIncidents(dst []byte, incidents []Incident) []byte {
	return Append(dst, &incidents, incidentsFields)
}

// DecodeIncidents is the inverse of AppendIncidents.
func DecodeIncidents(data []byte) ([]Incident, error) {
	return Decode(data, "incidents", incidentsFields)
}

func incidentsFields(c *Codec, incidents *[]Incident) {
	List(c, incidents, MaxIncidents, minIncidentBytes, RecordedIncidentFields)
}
