// Package decoding decodes log entries that are only looked at, in memory that is used again. The commands
// of a stream's batch take ten times the bytes of the entry.
//
// It never keeps an entry, and starts no goroutine.
package decoding

import (
	"sync"

	"dems"
	"dems/cluster"
)

// commandPool has lists of commands that are zero up to their capacity.
var commandPool = sync.Pool{New: func() any { return new([]dems.Command) }}

// Entry is cluster.DecodeEntry for a caller that calls release once, and uses the entry's commands only until then.
func Entry(data []byte) (entry cluster.Entry, release func(), err error) {
	commands := commandPool.Get().(*[]dems.Command)
	entry, err = cluster.DecodeEntryInto(*commands, data)
	if err != nil {
		return entry, func() {}, err // the memory may have some commands, and is not used again
	}

	*commands = entry.Batch.Commands
	return entry, func() {
		clear(*commands)
		commandPool.Put(commands)
	}, nil
}
