package sheet

import (
	"bufio"
	"errors"
	"io"
	"strconv"
	"strings"
)

// sharedTexts are the texts that the cells of a workbook refer to by their numbers. The zero value has none.
type sharedTexts struct {
	joined spool
	ends   []uint32 // of each text in joined
}

// read takes the texts of a part.
func (s *sharedTexts) read(part *partReader, limits *Limits) error {
	s.joined.neverSpills = limits.InMemory
	buffered, size := bufio.NewWriterSize(&s.joined, 64<<10), 0

	for {
		element, err := part.nextElement()
		if err == io.EOF {
			return buffered.Flush()
		}
		if err != nil {
			return err
		}
		if element.Name.Local != "si" {
			continue
		}

		text, err := part.richText()
		size += len(text)
		switch {
		case err != nil:
			return err
		case len(s.ends) == limits.Texts:
			return beyond("the workbook has too many texts: the limit is %d", limits.Texts)
		case size > limits.UnpackedBytes: // another encoding can take fewer bytes than UTF-8
			return limits.tooLargeUnpacked()
		}

		s.ends = append(s.ends, uint32(size))
		if _, err := buffered.WriteString(text); err != nil {
			return err
		}
	}
}

// extent is where a shared text is.
type extent struct{ start, size uint32 }

// find returns where the text is whose number a cell has.
func (s *sharedTexts) find(number string) (extent, error) {
	at, err := strconv.Atoi(strings.TrimSpace(number))
	if err != nil || at < 0 || at >= len(s.ends) {
		return extent{}, errors.New("the text of a cell is missing")
	}

	if at == 0 {
		return extent{0, s.ends[0]}, nil
	}
	return extent{s.ends[at-1], s.ends[at] - s.ends[at-1]}, nil
}

func (s *sharedTexts) text(e extent) (string, error) {
	text := make([]byte, e.size)
	_, err := s.joined.contents().ReadAt(text, int64(e.start))
	return string(text), err
}
