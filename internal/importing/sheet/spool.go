package sheet

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// spoolMemory is how many bytes a spool keeps in memory. Small files need no temporary directory.
const spoolMemory = 4 << 20

// spool stores bytes that are written once and read several times. The zero spool is empty.
type spool struct {
	neverSpills bool

	memory []byte
	file   *os.File
	size   int64
}

func (s *spool) Write(data []byte) (int, error) {
	isSmall := s.file == nil && len(s.memory)+len(data) <= spoolMemory
	if isSmall || s.neverSpills {
		s.memory = append(s.memory, data...)
		s.size += int64(len(data))
		return len(data), nil
	}

	if s.file == nil {
		if err := s.spill(); err != nil {
			return 0, fmt.Errorf("a large file needs space in the temporary directory (TMPDIR): %w", err)
		}
	}

	written, err := s.file.Write(data)
	s.size += int64(written)
	return written, err
}

func (s *spool) spill() (err error) {
	s.file, err = os.CreateTemp("", "dems-sheet-")
	if err != nil {
		return err
	}
	_ = os.Remove(s.file.Name()) // leaves nothing if the process is killed; fails on Windows

	_, err = s.file.Write(s.memory)
	s.memory = nil
	return err
}

// contents returns a new reader of all that was written.
func (s *spool) contents() *io.SectionReader {
	if s.file == nil {
		return io.NewSectionReader(bytes.NewReader(s.memory), 0, s.size)
	}
	return io.NewSectionReader(s.file, 0, s.size)
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close()
		_ = os.Remove(s.file.Name())
	}
}
