package cluster

import "time"

// Trimmed says what a trim has dropped, and where the history begins afterwards.
type Trimmed struct {
	Index         uint64    // of a state that has the trim
	Segments      uint64    // that were dropped
	Records       uint64    // in those segments
	Level1Records uint64    // of the city logs from before the raise, that were dropped
	AfterIndex    uint64    // with AfterPosition, the last record that is gone; 0 if none is
	AfterPosition uint64    // within that entry
	Oldest        time.Time // of the first record that is kept; zero if there is none
}

// TrimmedFields are those of Trimmed, in replies.
func TrimmedFields(c *Codec, t *Trimmed) {
	for _, number := range []*uint64{
		&t.Index, &t.Segments, &t.Records, &t.Level1Records, &t.AfterIndex, &t.AfterPosition,
	} {
		c.Uint(number)
	}
	c.Time(&t.Oldest)
}
