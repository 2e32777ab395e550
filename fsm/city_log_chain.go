package fsm

import (
	"encoding/binary"

	"dems"
	"dems/cluster"

	"github.com/zeebo/xxh3"
)

// At level 1 the text of the city logs is replicated state: each city has the number of its records and a chain digest
// over them. Both are frozen when the cluster is raised to level 2.

// recordBytes is the memory reserved for the log line of each command, in bytes. Most fit.
const recordBytes = 320

// addRecord adds a command and its result to the logs of the cities that they concern. The line is
// appended to lines, so the records of an entry share one piece of memory.
func (m *Machine) addRecord(lines []byte, command *dems.Command, result *dems.Result, applied *Applied) []byte {
	start := len(lines)
	lines = cluster.AppendWordedRecord(lines, command, result, appendLevel1Text)
	line := lines[start:len(lines):len(lines)]
	digest := lineHash(line)
	var buffer [3]dems.City
	for _, city := range RecordCities(buffer[:0], m.cities, command, result.Code) {
		state := m.city(city)
		applied.Records = append(applied.Records, Record{City: city, Number: state.records, Line: line})
		state.records++
		state.chain = chainLine(state.chain, digest)
		state.changed = true
	}
	return lines
}

// ChainRecord returns the chain digest of a city log after one more record. An empty log has the
// zero digest. Two logs with equal chain digests have the same records in the same order.
func ChainRecord(chain cluster.Digest, line []byte) cluster.Digest {
	return chainLine(chain, lineHash(line))
}

func lineHash(line []byte) hash { return xxh3.Hash128Seed(line, chainSeed) }

func chainLine(chain cluster.Digest, line hash) cluster.Digest {
	high, low := binary.LittleEndian.Uint64(chain[:8]), binary.LittleEndian.Uint64(chain[8:])
	return cluster.Digest(hashOf(chainSeed, high, low, line.Hi, line.Lo).Bytes())
}
