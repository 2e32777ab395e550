package storage

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// tailBytes is how much of the end of a snapshot its sink keeps in memory. It must exceed the write buffer of Raft's
// sink.
const tailBytes = 16 << 10

// ReadUnfinished calls read with everything that was written to the snapshot id, whose sink must still be open. Only
// the goroutine that writes the snapshot may call it.
//
// This lets the caller verify a snapshot before closing the sink makes it the one that the next start loads. Until
// then, Raft keeps the last bytes in a buffer that cannot be flushed. ReadUnfinished takes those bytes from the sink's
// own copy, and the rest from the file.
func (s *Snapshots) ReadUnfinished(id string, read func(io.Reader) error) error {
	s.mu.Lock()
	sink := s.unfinished[id]
	s.mu.Unlock()
	if sink == nil {
		return fmt.Errorf("snapshot %s is not being written", id)
	}

	file, err := os.Open(sink.stateFile())
	if err != nil {
		return err
	}
	defer file.Close() // only read

	info, err := file.Stat()
	if err != nil {
		return err
	}
	buffered := sink.written - info.Size()
	if buffered < 0 || buffered > int64(len(sink.tail)) {
		return fmt.Errorf("%s has %d bytes, but %d were written", file.Name(), info.Size(), sink.written)
	}
	return read(io.MultiReader(file, bytes.NewReader(sink.tail[len(sink.tail)-int(buffered):])))
}

// noteWritten counts data, and remembers the end of the snapshot.
func (s *snapshotSink) noteWritten(data []byte) {
	s.written += int64(len(data))
	s.tail = append(s.tail, data[max(0, len(data)-tailBytes):]...)
	s.tail = s.tail[max(0, len(s.tail)-tailBytes):]
}

// track makes sink available to ReadUnfinished.
func (s *Snapshots) track(sink *snapshotSink) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unfinished[sink.ID()] = sink
}

func (s *Snapshots) untrack(sink *snapshotSink) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unfinished, sink.ID())
}
