package sheets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/demsctl/internal/cli"
	"dems/internal/field"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// Commands returns import and export.
func Commands(p *cli.Program) []*cobra.Command {
	return []*cobra.Command{importCommand(p), exportCommand(p)}
}

// detailColumns lists the columns of details in words, but for those that name the event.
func detailColumns() string {
	var names []string
	for n, detail := range field.Table {
		if n != field.StartTime && n != field.Date {
			names = append(names, detail.Name)
		}
	}

	const firstLine = 8

	last := len(names) - 1
	return strings.Join(names[:firstLine], ", ") + ",\n" + strings.Join(names[firstLine:last], ", ") + " and " + names[last]
}

func importCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "import FILE",
		Short: "Add events or bookings from CSV, TSV, xlsx or NDJSON",
		Long: fmt.Sprintf(`Read a table of events or of bookings, or operations in NDJSON.

Give - as FILE to read standard input. A table with a column customerID holds bookings; any other holds events
of the manager's own city.

A row names its event by eventID. A row without one matches the event with the same date, startTime
or slot, title and venue; if there is none, it creates one. The other columns are city, eventType, capacity,
%s.
An empty cell keeps the value. Rows that a column marks as cancelled are skipped.

Bookings may have seats, category, place and orderID. The rows of one customer and orderID are one
order, which is booked whole or not at all. With a column ticket or place, a customer's rows add up.
The guest list of another program needs its event, as in --set event=seminar/TORE040331.
Import never changes seats that a customer already has; it refuses a row that would.

The whole file is checked first. If a row cannot be read, nothing is sent, and import shows the
command with all flags that the file needs: status 2. Rows that the rules refuse are listed, and the
rest is done: status 1. A table is compared with the present state, so you can run the command
again. An NDJSON file is safe to import twice only if each line has an idempotency key.

A file has at most %d MiB and %d rows. A workbook has at most %d MiB when unpacked.`,
			detailColumns(), sheet.MaxFileBytes>>20, sheet.MaxRows, sheet.MaxUnpackedBytes>>20),
		Example: `  demsctl --user TORM2345 import programme.csv --dry-run
  demsctl --user TORM2345 import programme.csv --type seminar --capacity 30 --date-order dmy
  demsctl --user TORM2345 import programme.csv --column 'description=ignore' --rejects rejects.csv
  demsctl --user TORM2345 import guests.csv --set event=seminar/TORM100519 --only Status=Paid`,
	}

	job, flags, repeated := new(importJob), command.Flags(), make(repeatedFlags)
	flags.String(sheet.FlagType, "", "the `type` of rows without one")
	flags.String(sheet.FlagCapacity, "",
		"seats for every row if the file has no capacity column; otherwise for new events whose capacity is empty or 0")
	flags.String(sheet.FlagDateOrder, "", "dmy if 03/04/2031 is in April, mdy if it is in March")
	flags.String(sheet.FlagYear, "", "the `year` of dates without one")
	flags.Bool(sheet.FlagTwoYears, false, "the dates without a year run from --year into the next")
	flags.Var(repeated.add(sheet.FlagColumn), sheet.FlagColumn,
		"`heading=meaning`, as in 'Artists=title' or 'seats=ignore'; repeatable")
	flags.Var(repeated.add(sheet.FlagSet), sheet.FlagSet, "`column=value` for all rows, as in date=2031-03-04; repeatable")
	flags.Var(repeated.add(sheet.FlagOnly), sheet.FlagOnly, "`heading=values` chooses rows, as in 'Status=Paid,Attending'; repeatable")
	flags.String(sheet.FlagEarliest, "",
		"the earliest `hour` at which events start, for times that lack AM or PM: 9 turns 7:30 into 19:30; give 0 for a 24-hour clock")
	flags.String(sheet.FlagZones, "", "for times that name another time zone: keep (as written) or convert (to the city's zone)")
	flags.Bool(sheet.FlagAddTypes, false, "add the types that the cluster does not have")
	flags.Bool(sheet.FlagShorten, false, "cut texts that are too long, and replace forbidden characters with spaces")
	flags.String(importer.FlagSimilar, "", "for a row that resembles an existing event: update (change that event) or add (make a new one)")
	flags.String(importer.FlagIDs, "", "IDs of new events: own (as in TOR:hamlet-0115), or auto, the default (as in TORM100519, if that is free)")
	flags.Bool(importer.FlagSkipInvalid, false, "leave out the rows that have problems, and import the rest: status 1")
	flags.StringVar(&job.rejects, "rejects", "", "write the rows that are not imported to this `file`, with their causes")
	flags.StringVar(&job.sheet, "sheet", "", "the sheet of a workbook (default: every visible one with a header)")
	flags.BoolVar(&job.dryRun, "dry-run", false, "show what would be created and changed, and send nothing")
	flags.BoolVar(&job.yes, "yes", false, "do not ask on a terminal before creating events in the past, or moving them there")

	command.RunE = func(command *cobra.Command, arguments []string) error {
		given := givenFlags(command.Flags(), repeated)
		job.path, job.commandLine = arguments[0], commandLine(p, command, arguments[0], given)

		var options importer.Options
		err := setFlags(given, importer.Flags, options.Set)
		if err == nil {
			err = importFile(p, command.Context(), job, options)
		}
		if _, answered := errors.AsType[*client.Error](err); !answered && errors.Is(err, context.Canceled) {
			return &client.Error{Code: dems.Unavailable, Detail: "The import was interrupted; nothing was sent."}
		}
		return err
	}
	return command
}

// importJob is the import of one file by one user.
type importJob struct {
	path, sheet, rejects string
	dryRun, yes          bool
	commandLine          []string

	meter   *meter
	file    *sheet.File
	cluster importCluster
	plan    *importer.Plan
	report  *importReport
}

func importFile(p *cli.Program, ctx context.Context, j *importJob, options importer.Options) (err error) {
	j.meter = newMeter(p)
	defer j.meter.clear()

	j.file, err = openTable(p, ctx, j.path, j.sheet, options.Columns, j.meter)
	if err != nil {
		return err
	}
	defer j.file.Close()

	saveMemory(j.file.Rows)
	if err := cmp.Or(options.CheckFormat(j.file.Format), j.checkRejects()); err != nil {
		return err
	}
	j.cluster.api, err = p.ConnectUser(ctx)
	if err != nil {
		return err
	}

	if err := j.prepare(ctx, options); err != nil {
		return err
	}
	for _, note := range j.plan.Notes() {
		p.Note(note)
	}
	if j.plan.Blocked() {
		return errors.Join(j.explain(ctx), j.writeRejects())
	}

	if over := j.plan.Over(); over > 0 && !j.dryRun && !j.yes && cli.IsTerminal(p.Stdin) {
		if err := p.Confirm(ctx, fmt.Sprintf("Import the file, and put %s into the past?", cli.Count(over, "event"))); err != nil {
			return err
		}
	}

	j.report = newImportReport(p, j)
	if j.dryRun {
		err = j.plan.Preview(j.report.tally)
	} else {
		err = j.send(ctx)
	}
	if err == nil {
		err = j.writeRejects()
	}
	return j.report.finish(err)
}

// saveMemory lets the heap of a long import grow less between collections, since the plan keeps something of each row.
func saveMemory(rows int) {
	const manyRows, growthPercent = 50_000, 30

	if rows >= manyRows && os.Getenv("GOGC") == "" {
		debug.SetGCPercent(growthPercent)
	}
}

// openTable reads a file, or standard input for "-", and prints its notes.
func openTable(p *cli.Program, ctx context.Context, path, sheetName string, columns sheet.Mappings,
	meter *meter) (*sheet.File, error) {
	if path != "-" {
		meter.show("reading %s", path)
	}

	var file *sheet.File
	err := withSource(p, path, func(source io.Reader) (err error) {
		file, err = sheet.Open(ctx, source, path, sheetName, columns...)
		return err
	})
	meter.clear()
	if err != nil {
		return nil, err
	}

	for _, note := range file.Notes {
		p.Note(note)
	}
	return file, nil
}

// withSource has a file read, or standard input for "-", and names it in the error.
func withSource(p *cli.Program, path string, read func(io.Reader) error) error {
	source := p.Stdin
	if path != "-" {
		opened, err := os.Open(path)
		if err != nil {
			return err
		}
		defer opened.Close() // only read

		source = opened
	}

	if err := read(source); err != nil {
		return fmt.Errorf("%s: %w", sourceName(path), err)
	}
	return nil
}

func sourceName(path string) string {
	if path == "-" {
		return "standard input"
	}
	return path
}

// prepare checks the file and compares it with the cluster. It changes nothing.
func (j *importJob) prepare(ctx context.Context, options importer.Options) (err error) {
	options.DryRun, options.KeepCauses, options.Today = j.dryRun, j.rejects != "", time.Now()
	if err := j.cluster.describe(ctx, &options.Options, j.dryRun); err != nil {
		return err
	}

	j.meter.show("comparing %d rows with the cluster", j.file.Rows)
	defer j.meter.clear()

	j.plan, err = importer.Prepare(ctx, j.file, options, j.cluster)
	if refusal, ok := err.(*dems.Error); ok { // the plan's own, which no client has wrapped
		return &client.Error{Code: refusal.Code, Detail: refusal.Detail}
	}
	return err
}
