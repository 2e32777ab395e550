//go:build linux

package manual

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// helpFlag matches the flag that every command has.
var helpFlag = regexp.MustCompile(`\n +-h, --help .*`)

// command is one command of a program.
type command struct {
	line    string // as in "demsctl event add"
	summary string
	help    string
}

// writeProgram writes the help of a program and of all its commands.
func writeProgram(t *testing.T, d *document, program string) {
	needPrograms(t)
	all := commandTree(t, program, "")
	if len(all) == 1 {
		t.Fatalf("the help of %s lists no commands", program)
	}

	d.paragraph("# " + program)
	d.table("command", "purpose")
	for _, c := range all[1:] {
		d.row(linkTo(c.line), c.summary)
	}
	d.paragraph("A command also takes the flags of the commands above it, beginning with these:")
	d.fenced("text", all[0].help)

	for _, c := range all[1:] {
		d.paragraph("## " + c.line)
		d.fenced("text", c.help)
	}
}

// commandTree returns a command and all commands below it.
func commandTree(t *testing.T, line, summary string) []command {
	words := strings.Fields(line + " --help")
	program := exec.CommandContext(t.Context(), filepath.Join(programs, words[0]), words[1:]...)
	program.Env = cleanEnvironment()
	output, err := program.Output()
	if err != nil {
		t.Fatalf("%s --help: %v", line, err)
	}

	var kept []string
	var below []command
	for section := range strings.SplitSeq(string(output), "\n\n") {
		section = helpFlag.ReplaceAllString(section, "")
		title, body, _ := strings.Cut(section, "\n")
		switch {
		case section == "Flags:" || title == "Global Flags:" || strings.HasPrefix(title, `Use "`):
			// Every command repeats these.
		case title == "Available Commands:" && words[1] != "completion":
			for entry := range strings.Lines(body) {
				name, summary, _ := strings.Cut(strings.TrimSpace(entry), " ")
				if name != "help" {
					below = append(below, commandTree(t, line+" "+name, summary)...)
				}
			}
		default:
			kept = append(kept, section)
		}
	}
	return append([]command{{line, summary, strings.Join(kept, "\n\n")}}, below...)
}
