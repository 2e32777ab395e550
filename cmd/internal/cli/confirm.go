package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"dems/internal/program/input"
)

// Confirm asks a question on standard error, and returns an error unless standard input says yes.
func (p *Program) Confirm(ctx context.Context, question string) error {
	errNoAnswer := errors.New("nothing was changed: answer yes to the question, or pass --yes")
	if p.Place != "" { // standard input has the next lines of a script
		return errNoAnswer
	}

	fmt.Fprintf(p.Stderr, "%s [y/N] ", Printable(question))
	answers := make(chan string, 1)
	go func() { answers <- readLine(p.Stdin) }() // reading cannot be interrupted: that ends with the process

	var answer string
	select {
	case answer = <-answers:
	case <-ctx.Done():
	}
	if !IsTerminal(p.Stdin) || !strings.HasSuffix(answer, "\n") { // no echo has ended the line
		fmt.Fprintln(p.Stderr)
	}

	switch word := strings.ToLower(input.Trim(answer)); {
	case word == "y", word == "yes":
		return nil
	case answer == "":
		return errNoAnswer
	}
	return p.Declined()
}

// Declined tells the user that nothing was changed, and returns the error of a command that the user chose to stop.
func (p *Program) Declined() error {
	p.Note("nothing was changed")
	return &LineError{Err: &VerdictError{Objections: []string{"you did not confirm"}}}
}

// readLine returns a line with its end. It reads no further, because the rest belongs to a shell.
func readLine(source io.Reader) string {
	const longest = 256

	var line []byte
	for next := make([]byte, 1); source != nil && len(line) < longest && next[0] != '\n'; {
		if _, err := io.ReadFull(source, next); err != nil {
			break
		}
		line = append(line, next[0])
	}
	return string(line)
}
