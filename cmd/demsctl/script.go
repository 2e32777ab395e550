package main

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"dems/internal/program/input"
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

		line := strings.TrimSuffix(scanner.Text(), "\x1a") // the Windows copy command can end a file with Ctrl-Z
		if strings.ContainsRune(line, 0) {
			return "", errors.New("it contains NUL bytes, so it may be UTF-32, or UTF-16 without a byte order mark; save it " +
				"as UTF-8")
		}
		return line, nil
	}
}

// scanLines is like bufio.ScanLines, but also splits at Unicode's other line endings. In a file that uses those, a #
// comment would otherwise swallow all the following lines.
func scanLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	end := bytes.IndexAny(data, "\n\u0085\u2028\u2029")
	if end < 0 {
		return bufio.ScanLines(data, atEOF)
	}

	_, width := utf8.DecodeRune(data[end:])
	return end + width, data[:end], nil
}

// quotedPattern matches quoted text. Word processors and web pages turn straight quotes into curly ones, sometimes only
// at one end. The alternatives with two straight quotes come first, so such a pair can enclose curly quotes.
var quotedPattern = regexp.MustCompile(`^(?:'([^']*)'|"([^"]*)"|['‘]([^'‘’]*)['’]|["“”]([^"“”]*)["“”])`)

// splitWords splits a line at blanks that are not between quotation marks, up to a word that begins
// with #. Quoted text stays as it is.
func splitWords(line string) (words []string) {
	for {
		line = strings.TrimLeftFunc(line, input.IsSpace)
		if line == "" || line[0] == '#' {
			return words
		}

		var word string
		word, line = cutWord(line)
		words = append(words, word)
	}
}

// cutWord returns the word at the start of a line, without its quotation marks, and the rest.
func cutWord(line string) (word, rest string) {
	var text strings.Builder

	for line != "" {
		r, width := utf8.DecodeRuneInString(line)
		if input.IsSpace(r) {
			break
		}

		part := line[:width]
		if quoted := quotedPattern.FindStringSubmatch(line); quoted != nil {
			part, width = cmp.Or(quoted[1:]...), len(quoted[0])
		}
		text.WriteString(part)
		line = line[width:]
	}
	return text.String(), line
}
