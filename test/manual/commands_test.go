//go:build linux

package manual

import (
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
	d.table("command", "purpose")
	for _, c := range all[1:] {
		d.row(linkTo(c.Line), c.Summary)
	}
	d.paragraph("Each command also accepts the flags of its parent commands, including those in the following top-level help.",
		"A subcommand's `Usage` line is shown only if it has arguments or required flags.")
	d.fenced("text", all[0].Help)

	flags := findSharedFlags(all[1:])
	if len(flags.byName) > 0 {
		flags.writeDefinitions(d, "Each command lists the ones that it accepts below its help.")
	}
	for _, c := range all[1:] {
		writeCommand(d, c, flags)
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

// writeCommand writes the help of c. It only names the shared flags, and omits a usage that repeats the heading.
func writeCommand(d *document, c help.Command, flags shared) {
	plainUsage := regexp.MustCompile(`^Usage:(\n +` + regexp.QuoteMeta(c.Line) + ` \[(flags|command)\])+$`)

	var sections []string
	var sharedFlags []use
	for section := range strings.SplitSeq(strings.TrimSpace(c.Help), "\n\n") {
		var lines []string
		for line := range strings.SplitSeq(section, "\n") {
			if flag, ok := parseFlag(line); ok && flags.has(flag.definition) {
				sharedFlags = append(sharedFlags, flag)
			} else {
				lines = append(lines, line)
			}
		}

		rest := strings.Join(lines, "\n")
		if rest != "Flags:" && !plainUsage.MatchString(rest) {
			sections = append(sections, rest)
		}
	}

	d.paragraph("## " + c.Line)
	d.fenced("text", strings.Join(sections, "\n\n"))
	flags.writeUses(d, sharedFlags)
}
