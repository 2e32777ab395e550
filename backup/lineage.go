package backup

import (
	"bufio"
	"cmp"
	"io"

	"dems/fsm"
)

// Lineage shows whether one cluster was restored from another.
type Lineage = fsm.Lineage

// ReadLineage returns the lineage of a backup's state. It checks the state against its digest, but doesn't read the
// history.
func ReadLineage(from io.Reader) (Lineage, error) {
	r, err := NewReader(from)
	if err != nil {
		return Lineage{}, err
	}

	outline, err := fsm.ReadOutline(bufio.NewReader(r.State()), r.head.Cities)
	if err != nil {
		return Lineage{}, cmp.Or(r.err, err) // r.err is more precise
	}
	return outline.Lineage(), nil
}
