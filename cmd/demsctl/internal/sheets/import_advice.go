package sheets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dems/cmd/internal/cli"
	"dems/internal/importing/sheet"
)

// explain returns the error for a file that cannot be imported. It lists the problems, and suggests a command line that
// resolves them.
func (j *importJob) explain(p *cli.Program, ctx context.Context) error {
	problems := &j.plan.Problems
	lines := []string{fmt.Sprintf("%s: %d of %d rows cannot be imported, so nothing was sent:",
		sourceName(j.path), problems.Rows, j.file.Rows)}
	if len(problems.Headers) > 0 {
		lines[0] = sourceName(j.path) + ": the columns are ambiguous, so nothing was sent:"
	}
	lines = append(lines, problems.Lines(nil)...)

	j.meter.show("looking for the flags that the file needs")
	advice, err := j.plan.Advise(ctx, j.cluster)
	if err != nil {
		return err
	}

	j.meter.clear()
	j.showColumns(p, advice.Tables)

	lines = append(lines, adviceLines(advice.Left.Lines(problems), advice.Flags)...)
	if len(advice.Flags) == 0 {
		return errors.New(strings.Join(lines, "\n"))
	}

	forecast := advice.Forecast
	if forecast != nil {
		lines = append(lines, fmt.Sprintf("In a dry run with these flags, %d of %d rows would be imported: %s.",
			forecast.Arriving, j.file.Rows, describeCounts(forecast.Counts)))
		for _, example := range []string{forecast.First, forecast.Refusal} {
			if example != "" {
				lines = append(lines, "  "+example)
			}
		}
	}

	outcome := "To import the file with these flags, run:"
	switch {
	case advice.NeedsConfirmation:
		outcome = "To see the contacts that would change, without importing anything yet, run:"
	case forecast == nil || forecast.Counts.Invalid > 0 && forecast.Arriving == 0:
		outcome = "Fix the file, and then run:"
	case slices.ContainsFunc(advice.Flags, func(flag sheet.Flag) bool { return flag.StandIn != "" }):
		outcome = "The dry run used a placeholder for the blank in --set, so it could not check seats. Fill in " +
			"the blank, and run:"
	case forecast.Arriving == 0 && forecast.Counts.Refused > 0:
		return errors.New(strings.Join(append(lines, "These flags are not enough, so fix the problems above first."), "\n"))
	case forecast.Counts.Invalid+forecast.Counts.Refused > 0:
		outcome = fmt.Sprintf("To import all but %d of the rows "+
			"with these flags, run:", forecast.Counts.Invalid+forecast.Counts.Refused)
	case j.dryRun:
		outcome = "To import the file with these flags, run this without --dry-run:"
	}
	if advice.OmitsContacts { // it is only offered, because an email cannot be taken back
		lines = append(lines, "", "Add --contacts to the command below to store the guests' names and addresses. Without it, new guests",
			"cannot be found by name and get no tickets by email. Adding it in a later import does not send the tickets.", "")
	}
	return errors.New(strings.Join(append(lines, outcome, withFlags(j.commandLine, advice.Flags)), "\n"))
}

// adviceLines explains the suggested flags. further lists the additional problems that appear when they are used.
func adviceLines(further []string, flags []sheet.Flag) (lines []string) {
	if len(further) > 0 {
		lines = append([]string{"", "With the flags below, more problems appear:"}, further...)
	}
	if len(flags) == 0 {
		return lines
	}

	lines = append(lines, "", "The file needs these flags:")
	for _, flag := range flags {
		lines = append(lines, fmt.Sprintf("  %s: %s", &flag, flag.Why))
	}
	return append(lines, "")
}

// withFlags returns the command line in words, indented and with flags appended.
func withFlags(words []string, flags []sheet.Flag) string {
	line := "  " + strings.Join(words, " ")
	for _, flag := range flags {
		line += " " + flag.String()
	}
	return line
}
