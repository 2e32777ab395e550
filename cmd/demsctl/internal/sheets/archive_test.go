package sheets

import (
	"strings"
	"testing"

	"dems/cmd/internal/cli"
)

func TestArchivedTitleIsPrintedAsWritten(t *testing.T) {
	const title = "Carmen\u00a0: gala"

	var printed strings.Builder
	program := &cli.Program{Stdout: &printed}
	job := &archiveJob{program: program, meter: newMeter(program)}
	if err := job.print("Archived", &pastEvent{Title: title}); err != nil || !strings.Contains(printed.String(), title) {
		t.Errorf("%q, %v", printed.String(), err)
	}
}
