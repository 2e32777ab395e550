// Package help reads the help of a built program, for the reference and for the manual pages. It starts no goroutine.
package help

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// helpFlag matches the flag that every command has.
var helpFlag = regexp.MustCompile(`\n +-h, --help .*`)

// Command is one command of a program.
type Command struct {
	Line    string // as in "demsctl event add"
	Summary string // "" for the program itself
	Help    string // without what every command repeats
}

// Of runs the program at path, and returns its help and that of all its commands, each before those below it.
func Of(ctx context.Context, path string) ([]Command, error) {
	all, err := tree(ctx, path, Command{Line: filepath.Base(path)})
	if len(all) == 1 {
		return nil, fmt.Errorf("the help of %s lists no commands", path)
	}
	return all, err
}

func tree(ctx context.Context, path string, c Command) ([]Command, error) {
	arguments := strings.Fields(c.Line + " --help")[1:]
	program := exec.CommandContext(ctx, path, arguments...)
	program.Env = []string{} // environment variables could change the defaults in the help
	output, err := program.Output()
	if err != nil {
		return nil, fmt.Errorf("%s --help: %w", c.Line, err)
	}

	var kept []string
	var below []Command
	for section := range strings.SplitSeq(string(output), "\n\n") {
		section = helpFlag.ReplaceAllString(section, "")
		title, body, _ := strings.Cut(section, "\n")
		switch {
		case section == "Flags:" || title == "Global Flags:" || strings.HasPrefix(title, `Use "`):
			// Every command repeats these.
		case title == "Available Commands:" && arguments[0] != "completion":
			for entry := range strings.Lines(body) {
				name, summary, _ := strings.Cut(strings.TrimSpace(entry), " ")
				if name == "help" {
					continue
				}

				more, err := tree(ctx, path, Command{Line: c.Line + " " + name, Summary: strings.TrimSpace(summary)})
				if err != nil {
					return nil, err
				}
				below = append(below, more...)
			}
		default:
			kept = append(kept, section)
		}
	}

	c.Help = strings.Join(kept, "\n\n")
	return append([]Command{c}, below...), nil
}
