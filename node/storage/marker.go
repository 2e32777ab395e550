package storage

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/node/internal/seal"
)

const (
	markerFile   = "node.json"
	markerFormat = 1 // the format of a new directory; it rises to the highest feature level of any data stored there
)

// Marker is the content of node.json, which says which node owns the data directory. Each incarnation first writes it
// after creating an empty raft.db, and before Raft's first write.
type Marker struct {
	Format      int            `json:"format"` // see markerFormat
	ID          cluster.NodeID `json:"id"`
	Incarnation uint64         `json:"incarnation"` // increases each time the node is replaced
	// Cities has the initial cities, in the format of dems.Cities.String. A node without a snapshot replays its log on
	// an empty state with these cities.
	Cities string `json:"cities"`
	// Backup identifies the backup that the cluster was restored from, if any. Nodes with different values do not
	// connect to each other.
	Backup cluster.BackupID `json:"backup,omitzero"`
	// Lacks describes the history that was missing from that backup. It is nil if nothing was missing, and in later
	// incarnations.
	Lacks *Lacks `json:"lacks,omitzero"`
	// FoundingLevel is the feature level that the node requested for the cluster when it bootstrapped it.
	FoundingLevel cluster.Level `json:"foundingLevel,omitzero"`
	Added         bool          `json:"added,omitzero"` // an operator has added the node to a running cluster
}

// IsFounder reports whether this incarnation is one of the cluster's initial nodes. These bootstrap ("found") the
// cluster by writing the first entries of their logs themselves. All other nodes get those entries from a leader.
func (m *Marker) IsFounder() bool { return m.Incarnation == 1 && !m.Added }

// checkFormat returns an error unless this binary supports m.Format. what describes the file or directory for the
// error.
func (m *Marker) checkFormat(what string) error {
	if m.Format >= markerFormat && m.Format <= int(cluster.MaxLevel) {
		return nil
	}
	return formatError{what, m.Format}
}

// formatError says that a file has a format that this binary does not support.
type formatError struct {
	what   string
	format int
}

func (e formatError) Error() string {
	newer := ""
	if e.Is(cluster.ErrNewer) {
		newer = "it is newer than this binary; "
	}
	return fmt.Sprintf("%s has format %d, but this binary supports formats %d to %d: %suse the version that wrote it",
		e.what, e.format, markerFormat, cluster.MaxLevel, newer)
}

func (e formatError) Is(target error) bool {
	return target == cluster.ErrNewer && e.format > int(cluster.MaxLevel)
}

// checkNotNewer returns an error if data, the content of the JSON file at path, has a newer format than this binary
// supports. It decodes only the field "format", because the types of the others may have changed.
func checkNotNewer(path string, data []byte) error {
	var file struct {
		Format int `json:"format"`
	}
	if json.Unmarshal(data, &file) == nil && file.Format > int(cluster.MaxLevel) {
		return formatError{path, file.Format}
	}
	return nil
}

// readMarker returns the marker of a data directory; found is false if there is none.
func readMarker(dir string) (marker Marker, found bool, err error) {
	data, err := readFile(dir, markerFile)
	if data == nil {
		return Marker{}, false, err
	}
	path := filepath.Join(dir, markerFile)
	if err := checkNotNewer(path, data); err != nil {
		return Marker{}, false, fmt.Errorf("%w%s", err, formatHint(data))
	}
	if err := cmp.Or(json.Unmarshal(data, &marker), seal.Check(data)); err != nil {
		return Marker{}, false, damaged("%s is damaged (%w)", path, err)
	}
	return marker, true, nil
}

// formatHint returns an additional sentence for the error about a node.json whose format seems too new, or "". If the
// file's checksum is wrong, but would be right with a supported format number, then only that number was damaged or
// edited. The sentence says which number to restore.
func formatHint(data []byte) string {
	_, rest, _ := bytes.Cut(data, []byte(","))
	for format := markerFormat; format <= int(cluster.MaxLevel) && seal.Check(data) != nil; format++ {
		if seal.Check(fmt.Appendf(nil, "{\n  \"format\": %d,%s", format, rest)) == nil {
			return fmt.Sprintf(". But its checksum shows that the number was changed: set the format back to %d", format)
		}
	}
	return ""
}

// check returns an error if the marker is invalid, or doesn't match the ID and cities that the node was started with.
func (m *Marker) check(config *Config) error {
	if err := m.checkFormat("data directory " + config.Dir); err != nil {
		return err
	}
	switch {
	case m.ID != config.ID:
		return fmt.Errorf("data directory %s belongs to node %s, not to %s: give every node a data directory of its own",
			config.Dir, m.ID, config.ID)
	case m.Incarnation == 0:
		return damaged("%s is damaged (no incarnation)", filepath.Join(config.Dir, markerFile))
	// At level 1, the cities never change, so --cities must match. From level 2, operators can add cities, so the flag
	// is used only to bootstrap a cluster, and is ignored afterwards.
	case m.Cities != config.Cities.String() && m.Format == markerFormat:
		return fmt.Errorf("data directory %s was created for the cities %s, but the node was started with %s: "+
			"--cities cannot change the cities of a cluster; see demsctl city add",
			config.Dir, m.Cities, config.Cities)
	}
	return nil
}

func writeMarker(dir string, marker Marker) error {
	return replaceFile(dir, markerFile, seal.Add(encodeJSON(marker)))
}

// encodeJSON encodes value in the style of the small JSON files in a data directory.
func encodeJSON(value any) []byte {
	data, _ := json.Marshal(value, jsontext.WithIndent("  ")) // cannot fail for the types that this package stores
	return append(data, '\n')
}

// readFile returns the content of the small file name in dir, or nil if it doesn't exist.
func readFile(dir, name string) ([]byte, error) {
	data, err := os.ReadFile(filepath.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, err)
	}
	return data, nil
}

// replaceFile writes the file name in dir atomically. After a power failure, it has either the new content or the old.
func replaceFile(dir, name string, data []byte) error {
	if err := durable.Write(filepath.Join(dir, name), 0o600, data); err != nil {
		return WriteError(name, dir, err)
	}
	return nil
}
