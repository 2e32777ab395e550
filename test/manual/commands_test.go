//go:build linux

package manual

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dems/internal/program/help"
)

// minCommandsSharingFlag is how many commands must have a flag before the reference describes it separately. With two,
// the long list of demsd frontend would be split up, only because demsd dev has some of the same flags.
const minCommandsSharingFlag = 3

// flagLine matches a flag without a shorthand in a command's help. The groups are its name, value and meaning.
var flagLine = regexp.MustCompile(`^ +(--[\w-]+)(?: (\S+))?  +(.*)$`)

// writeProgram writes the help of a program and of all its commands.
func writeProgram(t *testing.T, d *document, program string) {
	needPrograms(t)
	all, err := help.Of(t.Context(), filepath.Join(programs, program))
	if err != nil {
		t.Fatal(err)
	}

	d.paragraph("# " + program)
	writeCommandIndex(d, all)
	d.paragraph("Each command also accepts the flags of its parent commands, including those in the following top-level help.",
		"Usage lines and examples that would only repeat a heading or another example are left out.")
	d.fenced("text", all[0].Help)

	flags := findSharedFlags(all[1:])
	if len(flags.byName) > 0 {
		flags.writeDefinitions(d, "Each command lists the ones that it accepts below its help.")
	}
	for _, c := range all[1:] {
		writeCommand(d, c, subcommands(c, all), flags)
	}
}

// subcommands returns the commands among all that are directly below parent.
func subcommands(parent help.Command, all []help.Command) []help.Command {
	return slices.DeleteFunc(slices.Clone(all), func(c help.Command) bool {
		name, isBelow := strings.CutPrefix(c.Line, parent.Line+" ")
		return !isBelow || strings.Contains(name, " ")
	})
}

// writeCommandIndex lists the commands of the program all[0]. It only names their subcommands, because each of those
// states its purpose in its own section.
func writeCommandIndex(d *document, all []help.Command) {
	d.table("command", "purpose")
	for _, c := range subcommands(all[0], all) {
		var links []string
		for _, sub := range subcommands(c, all) {
			links = append(links, fmt.Sprintf("[%s](#%s)", strings.TrimPrefix(sub.Line, c.Line+" "), anchor(sub.Line)))
		}

		purpose := c.Summary
		if len(links) > 0 {
			purpose += " (" + strings.Join(links, ", ") + ")"
		}
		d.row(linkTo(c.Line), purpose)
	}
}

func parseFlag(line string) (flag use, ok bool) {
	match := flagLine.FindStringSubmatch(line)
	if match == nil {
		return use{}, false
	}
	return use{definition: definition{match[1], match[2], match[3]}}, true
}

func findSharedFlags(commands []help.Command) shared {
	var uses []use
	counts := map[use]int{}
	for _, c := range commands {
		for line := range strings.SplitSeq(c.Help, "\n") {
			if flag, ok := parseFlag(line); ok {
				uses = append(uses, flag)
				counts[flag]++
			}
		}
	}
	return findShared("flag", slices.DeleteFunc(uses, func(flag use) bool { return counts[flag] < minCommandsSharingFlag }))
}

// writeCommand writes the help of c. It only names the shared flags. It omits a usage or a sole example that repeats the
// heading, and the examples that the commands below c also have.
func writeCommand(d *document, c help.Command, below []help.Command, flags shared) {
	plainUsage := regexp.MustCompile(`^Usage:(\n +` + regexp.QuoteMeta(c.Line) + ` \[(flags|command)\])+$`)
	saysNothing := []string{"Flags:", "Examples:", "Examples:\n  " + c.Line}

	var linesBelow []string
	for _, sub := range below {
		linesBelow = append(linesBelow, strings.Split(sub.Help, "\n")...)
	}

	var sections []string
	var sharedFlags []use
	for section := range strings.SplitSeq(strings.TrimSpace(c.Help), "\n\n") {
		var lines []string
		for line := range strings.SplitSeq(section, "\n") {
			flag, isFlag := parseFlag(line)
			isExample := strings.HasPrefix(section, "Examples:") && line != "Examples:"
			switch {
			case isFlag && flags.has(flag.definition):
				sharedFlags = append(sharedFlags, flag)
			case isExample && slices.Contains(linesBelow, line):
				// The subcommand's section shows it.
			default:
				lines = append(lines, line)
			}
		}

		rest := strings.Join(lines, "\n")
		if !slices.Contains(saysNothing, rest) && !plainUsage.MatchString(rest) {
			sections = append(sections, rest)
		}
	}

	d.paragraph("## " + c.Line)
	d.fenced("text", strings.Join(sections, "\n\n"))
	flags.writeUses(d, sharedFlags)
}
