// Package decoding helps callers that only inspect a log entry. It decodes entries into pooled memory, because the
// decoded commands of a large batch can take ten times the size of the entry.
//
// It never keeps an entry, and starts no goroutine.
package decoding

import (
	"sync"

	"dems"
	"dems/cluster"
)

// commandPool holds slices of commands. Their elements are zero up to the capacity, so nothing of one entry leaks into
// the next.
var commandPool = sync.Pool{New: func() any { return new([]dems.Command) }}

// Entry is like cluster.DecodeEntry, but decodes the commands into pooled memory. The caller must call release exactly
// once, and must not use the entry's commands afterwards.
func Entry(data []byte) (entry cluster.Entry, release func(), err error) {
	commands := commandPool.Get().(*[]dems.Command)
	entry, err = cluster.DecodeEntryInto(*commands, data)
	if err != nil {
		return entry, func() {}, err // the slice may be partly filled, so it does not return to the pool
	}

	*commands = entry.Batch.Commands
	return entry, func() {
		clear(*commands)
		commandPool.Put(commands)
	}, nil
}
