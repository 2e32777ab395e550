package main

import (
	"io"
	"os"
	"regexp"

	"github.com/spf13/cobra"
)

// rootCommands matches the beginnings of the commands that only root can run on a server with the Debian package.
var rootCommands = regexp.MustCompile(`(^|[\s(])(?:sudo )?(demsd (?:setup|invite|join|move|go-alone|restore|recover)\b|` +
	`demsctl (?:cluster|city|revoke|snapshot|--user)\b|systemctl [a-z]|journalctl -|timedatectl set|ss -|install --group)`)

func addSudo(text string) string { return rootCommands.ReplaceAllString(text, "${1}sudo $2") }

// withSudoHints wraps command so that, if it was started through sudo, the commands that it suggests in its output and
// errors begin with sudo too.
func withSudoHints(command *cobra.Command) *cobra.Command {
	run := command.RunE
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if os.Getenv("SUDO_USER") == "" {
			return run(command, arguments)
		}

		if command.Name() != "invite" { // its output is the invitation, which must not be changed
			command.SetOut(sudoWriter{command.OutOrStdout()})
		}
		if err := run(command, arguments); err != nil {
			return sudoError{err}
		}
		return nil
	}
	return command
}

// sudoWriter applies addSudo to everything that is written. Each write must consist of whole lines, so that no command
// is split across two writes.
type sudoWriter struct{ to io.Writer }

func (w sudoWriter) Write(text []byte) (int, error) {
	if _, err := io.WriteString(w.to, addSudo(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}

type sudoError struct{ cause error }

func (e sudoError) Error() string { return addSudo(e.cause.Error()) }
func (e sudoError) Unwrap() error { return e.cause }
