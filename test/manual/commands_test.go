//go:build linux

package manual

import (
	"path/filepath"
	"testing"

	"dems/internal/program/help"
)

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
	d.paragraph("Each command also accepts the flags of its parent commands, including those in the following top-level help.")
	d.fenced("text", all[0].Help)

	for _, c := range all[1:] {
		d.paragraph("## " + c.Line)
		d.fenced("text", c.Help)
	}
}
