package legacy

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"dems/cluster"
)

// EntryChecksum returns the checksum that raft.db has for an entry. It does not cover the entry's time.
func EntryChecksum(index, term uint64, entryType byte, data []byte) []byte {
	head := binary.LittleEndian.AppendUint64(nil, index)
	head = binary.LittleEndian.AppendUint64(head, term)
	head = append(head, entryType)

	sum := crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, data)
	return binary.LittleEndian.AppendUint32(nil, sum)
}

// DecodeEntry decodes a log entry: version, kind, payload and CRC-32C. Only verdicts differ from level 1.
func DecodeEntry(data []byte) (cluster.Entry, error) {
	const headBytes = 2
	if len(data) < headBytes+crc32.Size || cluster.EntryKind(data[1]) > cluster.RestoreEntry {
		return cluster.Entry{}, fmt.Errorf("entry: too short or of an unknown kind: %w", cluster.ErrMalformed)
	}
	if cluster.EntryKind(data[1]) != cluster.VerdictEntry {
		return cluster.DecodeEntry(data)
	}

	body := data[:len(data)-crc32.Size]
	c := cluster.NewReader(body[headBytes:])
	c.Check(crc32.Checksum(body, castagnoli) == binary.LittleEndian.Uint32(data[len(body):]), "wrong checksum")

	var v cluster.Verdict
	c.Node(&v.Node)
	c.Uint(&v.Incarnation)
	c.Node(&v.By)
	c.Uint(&v.ByIncarnation)
	if err := c.Err(); err != nil {
		return cluster.Entry{}, fmt.Errorf("entry: %w", err)
	}

	// Level 1 has the flag Right here. Insert it as false, because the prototype's verdicts always find a node wrong.
	body = slices.Concat(body[:len(body)-len(c.Data())], []byte{0}, c.Data())
	return cluster.DecodeEntry(binary.LittleEndian.AppendUint32(body, crc32.Checksum(body, castagnoli)))
}

// IncidentFields decodes an incident in a snapshot of the prototype, which lacks the field Count.
func IncidentFields(c *cluster.Codec, i *cluster.Incident) {
	c.Uint(&i.Sequence)
	cluster.Byte(c, &i.Kind)
	c.Time(&i.Time)
	c.AnyNode(&i.Node)
	c.Uint(&i.Incarnation)
	cluster.Text(c, &i.By, cluster.MaxNameBytes)
	c.Uint(&i.Index)
	cluster.Text(c, &i.Expected, cluster.MaxEvidenceBytes)
	cluster.Text(c, &i.Answered, cluster.MaxEvidenceBytes)
	cluster.Text(c, &i.Detail, cluster.MaxEvidenceBytes)
	c.Check(i.Kind > 0 && i.Kind <= cluster.NoMajorityIncident, "unknown kind of incident")
}
