package sheets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// explain returns the error for a file that cannot be imported. It lists the problems and the questions, and suggests a
// command line unless only the user can answer one of those.
func (j *importJob) explain(p *cli.Program, advice *importer.Advice) error {
	problems := &j.plan.Problems
	lines := []string{fmt.Sprintf("%s: %d of %d rows cannot be imported, so nothing was sent:",
		sourceName(j.path), problems.Rows, j.file.Rows)}
	if len(problems.Headers) > 0 {
		lines[0] = sourceName(j.path) + ": the file cannot be imported as it is, so nothing was sent:"
	}
	lines = append(lines, problems.Lines(nil, advice.Questions...)...)

	for i, question := range advice.Questions {
		lines = append(lines, "", fmt.Sprintf("Question %d of %d:", i+1, len(advice.Questions)))
		lines = append(lines, question.Lines()...)
	}
	if further := advice.Left.Lines(problems, advice.Questions...); len(further) > 0 {
		lines = append(append(lines, "", "With the flags in this message, more problems appear:"), further...)
	}
	lines = append(lines, adviceLines(nil, advice.Unasked())...)
	if len(advice.Questions) > 0 && len(advice.Unasked()) == 0 {
		lines = append(lines, "")
	}

	if advice.OmitsContacts && (advice.IsOpen() || len(advice.Flags) > 0) { // only offered, because an email cannot be taken back
		lines = append(lines, "Add --contacts to the command to store the guests' names and addresses. Without it, new guests",
			"cannot be found by name and get no tickets by email. Adding it in a later import does not send the tickets.", "")
	}
	if advice.IsOpen() {
		lines = append(lines, "Run the command again with an answer to each question. No command is suggested, because a wrong "+
			"guess could do harm.")
	}
	if advice.IsOpen() || len(advice.Flags) == 0 {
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
	return errors.New(strings.Join(append(lines, outcome, withFlags(j.commandLine, advice.Flags)), "\n"))
}

// ask reports why the file cannot be imported, and returns that as an error.
func (j *importJob) ask(p *cli.Program, ctx context.Context) error {
	j.meter.show("looking for the flags that the file needs")
	advice, err := j.plan.Advise(ctx, j.cluster)
	if err != nil {
		return err
	}
	j.meter.clear()

	reporter := p.ReportingOn(j.rejects)
	if p.Output == "json" {
		report := blockedReport{Questions: advice.Questions, Advice: advice.Flags, Problems: j.plan.Problems.Groups}
		report.HeaderProblems, report.Contacts = j.plan.Problems.Headers, j.unconfirmed(reporter)
		err = reporter.EmitTextValue(report, nil)
	} else {
		err = j.showUnconfirmed(reporter)
	}

	j.showColumns(p, advice.Tables)
	return errors.Join(err, j.explain(p, advice))
}

// blockedReport is the JSON report on a file that cannot be imported.
type blockedReport struct {
	Questions      []*importer.Question    `json:"questions,omitzero"`
	Advice         []sheet.Flag            `json:"advice,omitzero"`
	HeaderProblems []*sheet.Problem        `json:"headerProblems,omitzero"`
	Problems       []*importer.Group       `json:"problems,omitzero"`
	Contacts       *importer.ContactReport `json:"contacts,omitzero"`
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
