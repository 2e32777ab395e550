package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
)

// maxLineBytes is the longest line that a shell reads, in bytes.
const maxLineBytes = 64 << 10

func shellCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "shell",
		Short: "Start an interactive shell",
		Long: `Start an interactive shell that runs commands as one user. Enter one command per line, just as you
would on the command line but without "demsctl". The available commands are event, book, booking,
schedule, cancel, swap, hold, release, waitlist, order, ticket, check-in and type. You can put
arguments in quotes, and # starts a comment.

The shell keeps running after an error. To leave it, enter exit or quit, or end the input.

In a terminal, the shell has a prompt, command history (arrow keys) and tab completion, and its exit
status is 0. If you pipe commands in instead, each error includes its line number, and the first
line that fails determines the exit status.`,
		Example: `  demsctl --user MTLC0001 shell
  echo event list | demsctl --user MTLC0001 shell`,
		RunE: func(command *cobra.Command, _ []string) error {
			api, err := p.ConnectUser(command.Context())
			if err != nil {
				return err
			}
			s := &shell{Program: *p}
			s.Shared = api
			read, restore, err := s.input()
			if err != nil {
				return err
			}
			defer restore()
			err = s.run(command.Context(), read)
			if _, ok := errors.AsType[*cli.LineError](err); ok && cli.IsTerminal(p.Stdin) {
				return nil
			}
			return err
		},
	}
}

// shell is a program that takes its command lines from standard input.
type shell struct {
	cli.Program
}

// input returns a function that reads a line, and one that restores the terminal.
func (s *shell) input() (read func() (string, error), restore func(), err error) {
	if !cli.IsTerminal(s.Stdin) {
		return scriptReader(s.Stdin), func() {}, nil
	}
	terminal := int(s.Stdin.(*os.File).Fd())
	before, err := term.GetState(terminal)
	restore = func() { _ = term.Restore(terminal, before) } // fails only if the terminal is gone
	editor := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{s.Stdin, s.Stderr}, s.Shared.User().String()+"> ")
	editor.AutoCompleteCallback = func(line string, position int, key rune) (string, int, bool) {
		if key != '\t' {
			return "", 0, false
		}
		longer, choice := s.complete(line[:position])
		if len(choice) > 1 {
			fmt.Fprintln(editor, strings.Join(choice, "  "))
		}
		return longer + line[position:], len(longer), true
	}
	return func() (string, error) {
		defer restore() // leave raw mode while the command runs, so that Ctrl-C can interrupt it
		if _, err := term.MakeRaw(terminal); err != nil {
			return "", err
		}
		if width, height, err := term.GetSize(terminal); err == nil && width > 0 {
			_ = editor.SetSize(width, height) // it never fails
		}
		return editor.ReadLine()
	}, restore, err
}

// run runs one command per line until the input ends, the user enters exit, or ctx is done. If any commands failed, it
// returns the first error as a *cli.LineError.
func (s *shell) run(ctx context.Context, read func() (string, error)) (first error) {
	scripted := !cli.IsTerminal(s.Stdin)
	for number := 1; ; number++ {
		if scripted {
			s.Place = fmt.Sprintf("line %d: ", number)
		}

		line, err := readUntil(ctx, read)
		words := splitWords(line)
		if len(words) > 0 && words[0] == "demsctl" { // allows pasting examples unchanged
			words = words[1:]
		}
		switch {
		case errors.Is(err, io.EOF) || len(words) == 1 && isExit(words[0]):
			return first
		case err != nil:
			return fmt.Errorf("%sthe input cannot be read: %w", s.Place, err)
		case len(words) == 0:
			continue
		}
		if err := s.do(ctx, words, s.Stdout, s.Stderr); err != nil && first == nil {
			first = &cli.LineError{Err: err}
		}
	}
}

// readUntil returns the result of read, or io.EOF as soon as ctx is done.
func readUntil(ctx context.Context, read func() (string, error)) (string, error) {
	type input struct {
		line string
		err  error
	}

	next := make(chan input, 1)
	go func() { // read cannot be interrupted, so this goroutine may remain until the process exits
		line, err := read()
		next <- input{line, err}
	}()

	select {
	case <-ctx.Done():
		return "", io.EOF
	case got := <-next:
		return got.line, got.err
	}
}

func isExit(word string) bool {
	return strings.EqualFold(word, "exit") || strings.EqualFold(word, "quit")
}

// do runs one line. It builds a new command tree each time, so that flag values don't carry over to the next line.
func (s *shell) do(ctx context.Context, words []string, stdout, stderr io.Writer) error {
	line := s.Program
	line.Stdout, line.Stderr = stdout, stderr
	root := &cobra.Command{
		Use:               "demsctl",
		Short:             "Run commands as one user; enter exit to leave",
		PersistentPreRunE: func(command *cobra.Command, _ []string) error { return readFlags(&line, command) },
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.PersistentFlags().StringVarP(&line.Output, "output", "o", s.Output, "output format: table or json")
	root.AddCommand(operations(&line)...)
	commandline.Finish(root, "")
	return execute(&line, ctx, root, words)
}

// complete completes the last word of the partial line begun. choice lists the candidates, and longer is begun extended
// by their common prefix.
func (s *shell) complete(begun string) (longer string, choice []string) {
	start := strings.LastIndexByte(begun, ' ') + 1
	words := append([]string{cobra.ShellCompNoDescRequestCmd}, splitWords(begun[:start])...)
	var offered bytes.Buffer
	if s.do(context.Background(), append(words, begun[start:]), &offered, io.Discard) != nil {
		return begun, nil
	}
	common := ""
	for word := range strings.FieldsSeq(offered.String()) {
		if word[0] == ':' || !strings.HasPrefix(word, begun[start:]) { // cobra ends with a directive such as ":4"
			continue
		}

		choice = append(choice, word)
		if len(choice) == 1 {
			common = word + " "
		}
		for !strings.HasPrefix(word+" ", common) {
			common = common[:len(common)-1]
		}
	}
	return begun[:start] + cmp.Or(common, begun[start:]), choice
}
