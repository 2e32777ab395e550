//go:build linux

package harness

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"dems"
)

// cityRecord is the part of a city log record that shows whether the operation was ordered. Reads
// are not ordered.
type cityRecord struct {
	Op     string `json:"op"`
	Time   string `json:"time"`
	Seq    uint64 `json:"seq"`
	By     string `json:"by"`
	Status string `json:"status"`
}

// OrderedRecords returns the records of ordered operations in a city log, unchanged.
func (c *Cluster) OrderedRecords(node string, city dems.City) []byte {
	c.T.Helper()
	name := filepath.Join(c.DataDir, node, "logs", city.String()+".log")
	data, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, os.ErrNotExist) { // a replaced node makes the file when it has caught up
		c.T.Fatal(err)
	}
	data = data[:bytes.LastIndexByte(data, '\n')+1] // the node may be writing the rest
	var ordered []byte
	last := uint64(0)
	for line := range bytes.Lines(data) {
		var record cityRecord
		err := json.Unmarshal(line, &record)
		isTimed := record.Op == string(dems.ExpireHold) || record.Op == string(dems.CloseSales)
		if err != nil || record.Time == "" || record.By == "" && !isTimed || record.Status == "" {
			c.T.Fatalf("%s: %q: %v", name, line, err)
		}
		op, known := dems.ParseOp(record.Op)
		if !known && !isTimed {
			c.T.Fatalf("%s: %q: unknown operation", name, line)
		}
		if known && !op.Mutates() {
			continue
		}
		if record.Seq < last {
			c.T.Errorf("%s: record %d after record %d", name, record.Seq, last)
		}
		last = record.Seq
		ordered = append(ordered, line...)
	}
	return ordered
}

// ExpectEqualCityLogs compares the ordered records of every city on all nodes, byte for byte. Nodes
// write city logs shortly after they answer, so the comparison is repeated for a while.
func (c *Cluster) ExpectEqualCityLogs() {
	c.T.Helper()
	for _, named := range dems.DefaultCities() {
		Eventually(c.T, 10*time.Second, "equal logs of "+named.Name, func() error {
			first := c.OrderedRecords(c.Nodes[0], named.City)
			if len(first) == 0 && named.City == (dems.City{'T', 'O', 'R'}) {
				return fmt.Errorf("no records")
			}
			for _, node := range c.Nodes[1:] {
				if other := c.OrderedRecords(node, named.City); !bytes.Equal(first, other) {
					return fmt.Errorf("%s has %d bytes, %s %d; they differ from byte %d on",
						c.Nodes[0], len(first), node, len(other), CommonPrefix(first, other))
				}
			}
			return nil
		})
	}
}

// CommonPrefix returns the number of bytes with which both begin.
func CommonPrefix(a, b []byte) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	return min(len(a), len(b))
}
