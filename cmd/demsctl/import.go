package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/internal/field"
	"dems/internal/sheet"
)

// sheetCommands returns import and export.
func (p *program) sheetCommands() []*cobra.Command {
	return []*cobra.Command{p.importCommand(), p.exportCommand()}
}

// importFlags are the flags of import.
type importFlags struct {
	eventType                  dems.EventType
	capacity, dateOrder, sheet string
	dryRun                     bool
}

// detailColumns lists the columns of details in words, but for startTime.
func detailColumns() string {
	var names []string
	for n, detail := range field.Table {
		if n != field.StartTime {
			names = append(names, detail.Name)
		}
	}

	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

func (p *program) importCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "import FILE",
		Short: "Add events or bookings from CSV, TSV, xlsx or NDJSON",
		Long: fmt.Sprintf(`Read a table of events or of bookings, or operations in NDJSON.

FILE - is standard input. A table with a column customerID holds bookings; any other holds events
of the manager's own city.

A row names its event by eventID, or by date with slot or startTime, and perhaps city. The other
columns are eventType, capacity, %s.
An empty cell keeps the value.

The whole file is checked first. If a row cannot be read, nothing is sent: status 2. Rows that the
rules refuse are listed, and the rest is done: status 1. A table is compared with the present state,
so the command can be given again. Lines of NDJSON repeat safely only if they have their own keys.

A file has at most %d MiB and %d rows. A workbook has at most %d MiB when unpacked.`,
			detailColumns(), sheet.MaxFileBytes>>20, sheet.MaxRows, sheet.MaxUnpackedBytes>>20),
		Example: `  demsctl --user TORM2345 import programme.csv --dry-run
  demsctl --user TORM2345 import programme.csv --type seminar --capacity 30 --date-order dmy`,
	}

	var given importFlags
	flags := command.Flags()
	flags.TextVar(&given.eventType, "type", given.eventType, "the `type` of rows without one")
	flags.StringVar(&given.capacity, "capacity", "",
		"seats of all events if there is no such column, else of new events whose cell is empty")
	flags.StringVar(&given.dateOrder, "date-order", "", "dmy if 03/04/2031 is in April, mdy if it is in March")
	flags.StringVar(&given.sheet, "sheet", "", "the sheet of a workbook (default: every visible one with a header)")
	flags.BoolVar(&given.dryRun, "dry-run", false, "show what would be created and changed, and send nothing")

	command.RunE = func(command *cobra.Command, arguments []string) error {
		err := p.importFile(command.Context(), arguments[0], given)
		if _, answered := errors.AsType[*client.Error](err); !answered && errors.Is(err, context.Canceled) {
			return &client.Error{Code: dems.Unavailable, Detail: "The import was interrupted; nothing was sent."}
		}
		return err
	}
	return command
}

func (f importFlags) options() (options sheet.Options, err error) {
	options.Type = f.eventType

	options.DateOrder = sheet.DateOrder(strings.ToLower(f.dateOrder))
	if f.dateOrder != "" && options.DateOrder != sheet.DayFirst && options.DateOrder != sheet.MonthFirst {
		return options, fmt.Errorf("--date-order %q: write dmy or mdy", f.dateOrder)
	}

	if f.capacity != "" {
		options.Capacity, err = sheet.ParseCapacity(f.capacity)
	}
	if err != nil {
		return options, fmt.Errorf("--capacity %q: %w", f.capacity, err)
	}
	return options, nil
}

func (p *program) importFile(ctx context.Context, path string, flags importFlags) error {
	options, err := flags.options()
	if err != nil {
		return err
	}

	meter := p.newMeter()
	defer meter.clear()

	file, err := p.openTable(ctx, path, flags.sheet, meter)
	if err != nil {
		return err
	}
	defer file.Close()

	if file.Format == sheet.NDJSON && (options.Type != 0 || options.Capacity != 0 || options.DateOrder != "") {
		return errors.New("--type, --capacity and --date-order are for tables, and this is NDJSON: leave them out")
	}

	api, err := p.connectUser(ctx)
	if err != nil {
		return err
	}

	job := &importJob{api: api, file: file, meter: meter, report: p.newImportReport(file, flags.dryRun, meter)}
	err = job.prepare(ctx, options)
	if problems, unreadable := errors.AsType[*sheet.Problems](err); unreadable {
		return fmt.Errorf("%s: %d of %d rows cannot be imported, so nothing was sent:\n%w",
			sourceName(path), problems.Count, file.Rows, err)
	}
	if err != nil {
		return err
	}

	if flags.dryRun {
		return job.report.finish(job.preview())
	}
	return job.report.finish(job.send(ctx))
}

// openTable reads a file, or standard input for "-", and prints its notes.
func (p *program) openTable(ctx context.Context, path, sheetName string, meter *meter) (*sheet.File, error) {
	var source io.Reader = p.stdin
	if path != "-" {
		opened, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer opened.Close() // only read

		source = opened
		meter.show("reading %s", path)
	}

	file, err := sheet.Open(ctx, source, path, sheetName)
	meter.clear()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", sourceName(path), err)
	}

	for _, note := range file.Notes {
		p.note(note)
	}
	return file, nil
}

func sourceName(path string) string {
	if path == "-" {
		return "standard input"
	}
	return path
}

// importJob is the import of one file by one user.
type importJob struct {
	api    *client.Client
	file   *sheet.File
	meter  *meter
	report *importReport

	plan *sheet.Plan // from prepare on
	// For a dry run: the events that exist and that rows would change or book.
	present map[dems.EventKey]dems.EventView
	// For a dry run: the cluster is at level 1.
	needsUpgrade bool
}

// prepare checks the file and compares it with the cluster. It changes nothing.
func (j *importJob) prepare(ctx context.Context, options sheet.Options) error {
	registry, err := j.api.Registry(ctx)
	if err != nil {
		return err
	}

	options.User, options.Cities = j.api.User(), registry.Cities
	options.CityNamed = cityFinder(registry.Cities)

	j.meter.show("checking %d rows", j.file.Rows)
	j.plan, err = j.file.Check(options)
	if err != nil {
		return err
	}

	if j.plan.HasEvents() && !options.User.IsManager() {
		return &client.Error{Code: dems.ForbiddenRole, Detail: "Only managers import events."}
	}

	j.meter.show("comparing %d rows with the cluster", j.file.Rows)
	if err := j.compare(ctx); err != nil {
		return err
	}
	return j.plan.CheckCapacities()
}

// cityFinder returns cityNamed with a memory, because a long table has the same name in every row.
func cityFinder(cities dems.Cities) func(name string) (dems.City, error) {
	known := make(map[string]dems.City)

	return func(name string) (dems.City, error) {
		if city, ok := known[name]; ok {
			return city, nil
		}

		city, err := cityNamed(cities, name)
		if err == nil && len(known) < 4*dems.MaxCities {
			known[name] = city
		}
		return city, err
	}
}
