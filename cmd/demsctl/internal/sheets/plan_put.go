package sheets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/cmd/demsctl/internal/cli"
	"dems/internal/importing/importer"
	"dems/internal/importing/planfile"
	"dems/internal/importing/sheet"
	"dems/internal/program/commandline"
)

// planJob puts the plan of one file.
type planJob struct {
	id                dems.PlanID
	path, sheet, name string
	key               *string
	dryRun            bool
	options           planfile.Options
	commandLine       []string
}

func putPlanCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use: "put ID FILE", Short: "Make or replace a plan from CSV, TSV, xlsx or JSON",
		Long: `Make the plan of a hall from a file, or replace one that no event uses. It is for the managers of the
ID's city. Give - as FILE to read standard input.

A table has a line for each place, range or row, and the columns section, row, place and category.
Only place is needed. It has labels and ranges from left to right, and | for an aisle, as in
"9,7,5 | 1-4". Rows stand from front to back. Neighbours are as the file lists them, but a jump
in the numbers from one line to the next is an aisle. Columns x and y give a drawing. A JSON file comes
from "plan show -o json" or from pretix's seating editor. A drawing can be replaced while events use the plan.

If the file cannot be read, nothing is sent, and the command with all flags that it needs is shown:
status 2.`,
		Example: `  demsctl plan put TOR:main hall.csv --dry-run
  demsctl --user TORM2345 plan put TOR:main hall.csv --name "Main hall"
  demsctl --user TORM2345 plan put TOR:studio studio.xlsx --column 'Seats=count'`,
	}

	j, flags, repeated := &planJob{key: keyFlag(command)}, command.Flags(), make(repeatedFlags)
	flags.StringVar(&j.name, "name", "", "the `text` that people see for the hall")
	commandline.KeepQuotes(flags.Lookup("name"))
	flags.Var(repeated.add(sheet.FlagColumn), sheet.FlagColumn,
		"`heading=meaning`: section, row, rows, place, lastPlace, count, position, category, rank or ignore; repeatable")
	flags.Var(repeated.add(sheet.FlagSet), sheet.FlagSet, "`column=value` for all lines, as in section=Stalls; repeatable")
	flags.Var(repeated.add(sheet.FlagOnly), sheet.FlagOnly, "`heading=values` chooses lines, as in 'Screen=1'; repeatable")
	flags.String(planfile.FlagCategory, "", "the `category` of lines without one")
	flags.String(planfile.FlagFront, "", "the `side` of a drawing that the guests face: top, bottom, left, right or middle")
	flags.Bool(sheet.FlagShorten, false, "cut names of sections and rows that are too long, and replace forbidden characters with spaces")
	flags.Bool(importer.FlagSkipInvalid, false, "leave out lines with problems and duplicate places; the exit status is then 1")
	flags.StringVar(&j.sheet, "sheet", "", "the sheet of a workbook (default: every visible one with a header)")
	flags.BoolVar(&j.dryRun, "dry-run", false, "draw the hall, and ask no cluster")

	command.RunE = func(command *cobra.Command, arguments []string) (err error) {
		if j.id, err = parsePlanID(arguments[0]); err != nil {
			return err
		}

		given := givenFlags(command.Flags(), repeated)
		j.path, j.commandLine = arguments[1], slices.Insert(commandLine(p, command, arguments[1], given), 1, string(j.id))
		if err := setFlags(given, planfile.Flags, j.options.Set); err != nil {
			return err
		}
		return j.run(command.Context(), p)
	}
	return command
}

func (j *planJob) run(ctx context.Context, p *cli.Program) error {
	reading, err := j.read(ctx, p)
	if err != nil {
		return err
	}
	if reading.Blocked() {
		for _, note := range reading.Notes {
			p.Note(note)
		}
		return j.explain(reading)
	}

	notes := slices.Concat(planfile.Review(reading.Layout), reading.Notes)
	for _, line := range reading.Problems.Lines(nil) {
		notes = append(notes, "left out: "+strings.TrimSpace(line))
	}

	reading.Plan.ID, reading.Plan.Name = j.id, cmp.Or(j.name, reading.Plan.Name)
	if j.dryRun {
		err = drawPlan(p, shownPlan{Plan: reading.Plan}, reading.Layout)
		notes = append(notes, "dry run, nothing was sent")
	} else {
		err = j.put(ctx, p, reading)
	}
	for _, note := range notes { // below the drawing, which may be long
		p.Note(note)
	}

	if left := reading.Problems.Rows; err == nil && left > 0 { // they are listed already
		return &cli.LineError{Err: &cli.VerdictError{Objections: []string{fmt.Sprintf("%d lines have problems", left)}}}
	}
	return err
}

func (j *planJob) read(ctx context.Context, p *cli.Program) (reading *planfile.Reading, err error) {
	err = withSource(p, j.path, func(source io.Reader) error {
		texts, err := sheet.OpenTexts(ctx, source, j.sheet, j.options.IsHeading)
		if err == nil {
			reading, err = planfile.Read(texts, j.options)
		}
		return err
	})
	return reading, err
}

func (j *planJob) put(ctx context.Context, p *cli.Program, reading *planfile.Reading) error {
	command := dems.Command{Op: dems.PutPlan, Plan: &reading.Plan, Key: *j.key}
	result, err := send(ctx, p, command)
	if reading.Plan.Drawing != nil && lacksDrawings(err) { // such a refusal does not use up the key
		p.Note(reading.DropDrawing())
		result, err = send(ctx, p, command)
	}
	if err != nil {
		return err
	}

	verb := "Updated"
	if result.Outcome == dems.Created {
		verb = "Created"
	}
	return p.EmitText(result.Body, func(page io.Writer) {
		fmt.Fprintf(page, "%s: plan %s, %s\n", verb, j.id, planfile.Summary(reading.Layout))
	})
}

// lacksDrawings reports whether a put was refused for the cluster's level, or by a front end that knows no drawings.
func lacksDrawings(err error) bool {
	code := dems.CodeOf(err)
	isUnknownField := code == dems.MalformedRequest && strings.Contains(err.Error(), `"drawing"`)
	return code == dems.UpgradeRequired || isUnknownField
}

// explain returns the error of a file that gives no plan: its problems, and the command that settles them.
func (j *planJob) explain(reading *planfile.Reading) error {
	lines := append([]string{sourceName(j.path) + ": the hall is not clear, so nothing was sent:"}, reading.Problems.Lines(nil)...)
	advice, err := reading.Advise()
	if err != nil {
		return errors.Join(errors.New(strings.Join(lines, "\n")), err)
	}

	lines = append(lines, adviceLines(advice.Trial.Problems.Lines(&reading.Problems), advice.Flags)...)
	if len(advice.Flags) > 0 {
		outcome := cmp.Or(advice.Outcome(), "Mend the file first.")
		lines = append(lines, outcome+" Give this:", withFlags(j.commandLine, advice.Flags))
	}
	return errors.New(strings.Join(lines, "\n"))
}
