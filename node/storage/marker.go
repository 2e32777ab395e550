package storage

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/node/internal/seal"
)

const (
	markerFile   = "node.json"
	markerFormat = 1 // of a new folder; from then on the highest level of which it has held data
)

// Marker is the content of node.json: it says whose data folder this is. It is first written for
// each incarnation, after an empty raft.db and before Raft's first write.
type Marker struct {
	Format      int            `json:"format"`
	ID          cluster.NodeID `json:"id"`
	Incarnation uint64         `json:"incarnation"` // grows each time the node is emptied and added again
	Cities      string         `json:"cities"`      // as dems.Cities.String; a log without a snapshot begins with them
	// Backup is what the cluster was restored from. Nodes with different ones do not connect.
	Backup cluster.BackupID `json:"backup,omitzero"`
	// Lacks is the history that was not in that backup; nil if all was, or in a later incarnation.
	Lacks *Lacks `json:"lacks,omitzero"`
	// FoundingLevel is the level at which the node wants the cluster to begin that it has founded.
	FoundingLevel cluster.Level `json:"foundingLevel,omitzero"`
	Added         bool          `json:"added,omitzero"` // an operator has added the node to a running cluster
}

// IsFounder reports whether the incarnation writes the first entries of its log itself. Others get
// them from a leader.
func (m *Marker) IsFounder() bool { return m.Incarnation == 1 && !m.Added }

// checkFormat returns an error unless this program can read what a marker belongs to.
func (m *Marker) checkFormat(what string) error {
	if m.Format >= markerFormat && m.Format <= int(cluster.MaxLevel) {
		return nil
	}
	return formatError{what, m.Format}
}

// formatError says that a file has a format that this program does not know.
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

// checkNotNewer returns an error if a JSON file has a newer format. It reads no other member: their
// types may have changed.
func checkNotNewer(path string, data []byte) error {
	var file struct {
		Format int `json:"format"`
	}
	if json.Unmarshal(data, &file) == nil && file.Format > int(cluster.MaxLevel) {
		return formatError{path, file.Format}
	}
	return nil
}

// readMarker returns the marker of a data folder; found is false if there is none.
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

// formatHint returns a further sentence on a marker that seems newer, if its checksum is that of a known format.
func formatHint(data []byte) string {
	_, rest, _ := bytes.Cut(data, []byte(","))
	for format := markerFormat; format <= int(cluster.MaxLevel) && seal.Check(data) != nil; format++ {
		if seal.Check(fmt.Appendf(nil, "{\n  \"format\": %d,%s", format, rest)) == nil {
			return fmt.Sprintf(". But its checksum shows that the number was changed: set the format back to %d", format)
		}
	}
	return ""
}

// check compares the marker with how the node was started.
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
	case m.Cities != config.Cities.String() && m.Format == markerFormat: // later the flag only founds
		return fmt.Errorf("data directory %s was created for the cities %s, but the node was started with %s: "+
			"--cities cannot change the cities of a cluster; see demsctl city add",
			config.Dir, m.Cities, config.Cities)
	}
	return nil
}

func writeMarker(dir string, marker Marker) error {
	return replaceFile(dir, markerFile, seal.Add(encodeJSON(marker)))
}

// encodeJSON returns the content of a small file of a data folder.
func encodeJSON(value any) []byte {
	data, _ := json.Marshal(value, jsontext.WithIndent("  ")) // none of them can fail
	return append(data, '\n')
}

// readFile reads a small file of a data folder, nil if there is none.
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

// replaceFile writes a file of a data folder. After a power loss the folder has either the new file
// or the old one.
func replaceFile(dir, name string, data []byte) error {
	if err := durable.Write(filepath.Join(dir, name), 0o600, data); err != nil {
		return WriteError(name, dir, err)
	}
	return nil
}
