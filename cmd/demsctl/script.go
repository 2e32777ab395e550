package main

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"dems/internal/input"
)

// scriptReader returns a function that reads the next line of a shell's script.
func scriptReader(source io.Reader) func() (string, error) {
	scanner := bufio.NewScanner(input.NewReader(source))
	scanner.Buffer(nil, maxLineBytes)
	scanner.Split(scanLines)

	return func() (string, error) {
		if !scanner.Scan() {
			return "", cmp.Or(scanner.Err(), io.EOF)
		}

		line := strings.TrimSuffix(scanner.Text(), "\x1a") // with which the copy command of Windows ends files
		if strings.ContainsRune(line, 0) {
			return "", errors.New("it holds NUL bytes, as UTF-16 without a byte order mark does; save it as UTF-8")
		}
		return line, nil
	}
}

// scanLines is bufio.ScanLines with the other line ends of Unicode. A comment would otherwise hide the
// lines after it.
func scanLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	end := bytes.IndexAny(data, "\n\u0085\u2028\u2029")
	if end < 0 {
		return bufio.ScanLines(data, atEOF)
	}

	_, width := utf8.DecodeRune(data[end:])
	return end + width, data[:end], nil
}

// plainCharacter undoes what word processors and web pages do to spaces and quotes.
func plainCharacter(r rune) rune {
	switch {
	case input.IsSpace(r):
		return ' '
	case r == '“' || r == '”':
		return '"'
	case r == '‘' || r == '’':
		return '\''
	}
	return r
}
