package storage

import (
	"encoding/json/v2"
	"time"

	"dems/node/internal/seal"
)

// erasuresFile is a file of its own, because the previous release must be able to read all the others. That release
// ignores it, and Empty leaves it in place.
const erasuresFile = "erasure.json"

// Erasures is the content of erasure.json: what the node knows about erased contacts that may still be in its files. It
// identifies no contact.
type Erasures struct {
	Incarnation uint64 `json:"incarnation"`
	// Seen is an index up to which the node has noted all erasures. Any that it has missed were made after SeenAt.
	Seen   uint64    `json:"seen"`
	SeenAt time.Time `json:"seenAt"`
	// Oldest and Newest are the times of the erasures that have not reached the files yet. Both are zero if there are none.
	Oldest time.Time `json:"oldest,omitzero"`
	Newest time.Time `json:"newest,omitzero"`
	// Archives names the callers that save the Raft log.
	Archives []string `json:"archives,omitempty"`
}

// Erasures returns the content of erasure.json. It reports false if the file is missing or unreadable, or belongs to
// earlier data.
func (f *Folder) Erasures() (erasures Erasures, found bool) {
	data, _ := readFile(f.marking.dir, erasuresFile)
	if data == nil || seal.Check(data) != nil || json.Unmarshal(data, &erasures) != nil {
		return Erasures{}, false
	}
	if f.Fresh() || erasures.Incarnation != f.Marker.Incarnation {
		return Erasures{}, false
	}
	return erasures, true
}

// KeepErasures writes erasure.json. It sets the field Incarnation itself. Calls must not overlap.
func (f *Folder) KeepErasures(erasures Erasures) error {
	erasures.Incarnation = f.Marker.Incarnation
	_, err := f.marking.unlessDeleted(func() error {
		return replaceFile(f.marking.dir, erasuresFile, seal.Add(encodeJSON(erasures)))
	})
	return err
}
