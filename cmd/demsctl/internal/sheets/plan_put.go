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
	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/internal/importing/planfile"
	"dems/internal/importing/sheet"
	"dems/internal/program/commandline"
)

// planJob is one run of plan put, which uploads a seating plan from a file.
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
		Use: "put ID FILE", Short: "Upload a seating plan from CSV, TSV, xlsx or JSON",
		Long: `Upload a seating plan from a file, either as a new plan or to replace one that no event uses. You
must be a manager in the city that the ID belongs to. To read from standard input, pass - as FILE.

In a table, each line describes one seat, a range of seats or a whole row of seats. List the rows
from the front of the hall to the back. The columns are section, row, place and category, and only
place is required. It contains the seat numbers from left to right, with | for an aisle, such as
"9,7,5 | 1-4".

Seats that follow each other in the file are treated as adjacent. However, if a row continues on the
next line and its seat numbers jump, DEMS assumes that there is an aisle at that point.

Add x and y columns to position the seats in a drawing of the hall. You can replace the drawing even
while events are using the plan.

You can also upload a JSON file from "plan show -o json" or from the pretix seating editor.

If the file cannot be read, or anything is unclear, nothing is uploaded: the command lists the flags
that the file needs, and exits with status 2. Text that is not UTF-8 needs a byte order mark or
--encoding.`,
		Example: `  demsctl plan put TOR:main hall.csv --dry-run
  demsctl --user TORM2345 plan put TOR:main hall.csv --name "Main hall"
  demsctl --user TORM2345 plan put TOR:studio studio.xlsx --column 'Seats=count'`,
	}

	j := &planJob{key: keyFlag(p, command)}
	repeated := make(repeatedFlags)
	flags := command.Flags()
	flags.StringVar(&j.name, "name", "", "display `name` of the hall")
	commandline.KeepQuotes(flags.Lookup("name"))
	flags.Var(repeated.add(sheet.FlagColumn), sheet.FlagColumn,
		"say what a column contains, as `heading=meaning`, where meaning is section, row, rows, place, lastPlace, "+
			"count, position, category, rank or ignore; repeatable")
	flags.Var(repeated.add(sheet.FlagSet), sheet.FlagSet,
		"set a value for all lines, as `column=value`, such as section=Stalls; repeatable")
	flags.Var(repeated.add(sheet.FlagOnly), sheet.FlagOnly,
		"read only the lines that match `heading=values`, such as 'Screen=1'; repeatable")
	flags.String(planfile.FlagCategory, "", "`category` for lines that have none")
	flags.String(planfile.FlagFront, "",
		"`side` of the drawing that the audience faces: top, bottom, left, right or middle")
	flags.Bool(sheet.FlagShorten, false,
		"truncate section and row names that are too long, and replace forbidden characters with spaces")
	flags.Bool(importer.FlagSkipInvalid, false,
		"skip duplicate seats and lines that have problems; the exit status is then 1")
	addEncodingFlag(flags)
	flags.StringVar(&j.sheet, "sheet", "",
		"workbook sheet to read (default: every visible sheet that has a header row)")
	flags.BoolVar(&j.dryRun, "dry-run", false, "show the seat map without contacting the cluster")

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
		texts, err := sheet.OpenTexts(ctx, source, j.sheet, j.options.ForOpening())
		if err == nil {
			reading, err = planfile.Read(texts, j.options)
		}
		return err
	})
	return reading, explainEncoding(err, j.path, j.commandLine)
}

func (j *planJob) put(ctx context.Context, p *cli.Program, reading *planfile.Reading) error {
	result, err := send(ctx, p, dems.Command{Op: dems.PutPlan, Plan: &reading.Plan, Key: *j.key})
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

// explain returns the error for a file that cannot be converted to a seating plan. It lists the problems, and suggests
// a command line that resolves them.
func (j *planJob) explain(reading *planfile.Reading) error {
	lines := append([]string{sourceName(j.path) + ": the seating plan is ambiguous, " +
		"so nothing was sent:"}, reading.Problems.Lines(nil)...)
	advice, err := reading.Advise()
	if err != nil {
		return errors.Join(errors.New(strings.Join(lines, "\n")), err)
	}

	lines = append(lines, adviceLines(advice.Forecast.Problems.Lines(&reading.Problems), advice.Flags)...)
	if len(advice.Flags) > 0 {
		outcome := cmp.Or(advice.Outcome(), "Fix the file first.")
		lines = append(lines, outcome+" Run:", withFlags(j.commandLine, advice.Flags))
	}
	return errors.New(strings.Join(lines, "\n"))
}
