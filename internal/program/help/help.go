// Package help reads the help of a built program, for the reference and for the manual pages. It starts no goroutine.
package help

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// helpFlag matches the flag that every command has.
var helpFlag = regexp.MustCompile(`\n +-h, --help .*`)

// commandsTitle matches the heading of a list of commands.
var commandsTitle = regexp.MustCompile(`^(Available Commands|Additional Commands|Commands for .+):$`)

// Command is one command of a program.
type Command struct {
	Line    string // as in "demsctl event add"
	Summary string // "" for the program itself
	Help    string // with its help topics, and without what every command repeats
}

// Of runs the program at path, and returns its help and that of all its commands, in alphabetical order.
func Of(ctx context.Context, path string) ([]Command, error) {
	all, err := tree(ctx, path, Command{Line: filepath.Base(path)})
	if len(all) == 1 {
		return nil, fmt.Errorf("the help of %s lists no commands", path)
	}
	slices.SortFunc(all, func(a, b Command) int { return strings.Compare(a.Line, b.Line) })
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
		case commandsTitle.MatchString(title) && arguments[0] != "completion":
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
		case title == "Additional help topics:":
			for entry := range strings.Lines(body) {
				name := strings.Fields(strings.TrimPrefix(entry, "  "+c.Line))[0]
				topic, err := tree(ctx, path, Command{Line: c.Line + " " + name})
				if err != nil {
					return nil, err
				}
				kept = append(kept, "Help topic \""+name+"\":", strings.TrimSpace(topic[0].Help))
			}
		default:
			kept = append(kept, section)
		}
	}

	c.Help = strings.Join(kept, "\n\n")
	return append([]Command{c}, below...), nil
}
