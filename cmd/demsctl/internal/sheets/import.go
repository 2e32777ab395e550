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
	"dems/cmd/internal/cli"
	"dems/internal/field"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// Commands returns import and export.
func Commands(p *cli.Program) []*cobra.Command {
	return []*cobra.Command{importCommand(p), exportCommand(p)}
}

// detailColumns lists the columns for event details, for the help text. It omits date and startTime, which that text
// has already mentioned.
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
		Short: "Import events or bookings from CSV, TSV, xlsx or NDJSON",
		Long: fmt.Sprintf(`Import a table of events or bookings, or a list of operations in NDJSON. To read from standard
input, pass - as FILE. A table with a customerID column is read as bookings, and so is a guest list
with names or email addresses. Any other table is read as events in the manager's own city.

An import does what the file means, or it changes nothing and asks. The whole file is checked first.
If a row cannot be read, or anything is unclear, the command lists its questions with the flags that
answer them, and exits with status 2. A script can pass those flags in advance. If the booking rules
reject some rows, the command lists them, imports the rest, and exits with status 1.

In a table of events, the eventID column identifies each event. A row without an ID updates the
event that has the same date, startTime (or slot), title and venue, or creates an event if there is
no match. An empty cell leaves the existing value unchanged, and a price marks the event as paid.
The other columns are city, eventType, capacity,
%s.

A table of bookings can also have the columns seats, category, place (the seat number) and orderID.
Rows with the same customer and orderID form one order, which is booked either completely or not at
all. If the table has a column named ticket or place, the same customer can appear in several rows,
and gets the seats from all of them. A row that would change a customer's seats is rejected.

A guest list from another application may not say which event it is for. Specify the event with
--set, such as --set event=seminar/TOR:hamlet. Guests without a customerID get generated IDs, unless
they have an account with the same name and address. Guests who have cancelled in DEMS are skipped.
On standard error, the command shows which column it reads as which field.

With --contacts, the guests' names and email addresses are stored too, so that you can find guests
by name. If mail is on, they get their tickets by email.

A row that is marked as cancelled creates nothing. If its event or its tickets exist, the command
asks, and removes them only with --cancelled cancel.

You can safely import the same table again, because the command compares it with the current data
and applies only the differences. An NDJSON file is safe to import twice only if every line has an
idempotency key.

A file can be up to %d MiB in size and contain up to %d rows. An xlsx workbook can be up to %d MiB
when uncompressed. Text that is not UTF-8 needs a byte order mark or --encoding.`,
			detailColumns(), sheet.MaxFileBytes>>20, sheet.MaxRows, sheet.MaxUnpackedBytes>>20),
		Example: `  demsctl --user TORM2345 import programme.csv --dry-run
  demsctl --user TORM2345 import programme.csv --type seminar --capacity 30 --date-order dmy
  demsctl --user TORM2345 import programme.csv --column 'description=ignore' --rejects rejects.csv
  demsctl --user TORM2345 import guests.csv --set event=seminar/TORM100519 --only Status=Paid`,
	}

	job := new(importJob)
	repeated := make(repeatedFlags)
	flags := command.Flags()
	flags.String(sheet.FlagType, "", "event `type` for rows that have none")
	flags.String(sheet.FlagCapacity, "",
		"capacity for all events; if the file has a capacity column, this flag applies only to new events whose capacity "+
			"is empty or 0")
	flags.String(sheet.FlagDateOrder, "", "how to read dates: dmy if 03/04/2031 is in April, or mdy if it is in March")
	flags.String(sheet.FlagYear, "", "`year` for dates that have none")
	flags.Bool(sheet.FlagTwoYears, false, "for dates that have no year, assume that the season begins in --year and "+
		"ends in the following year")
	flags.Var(repeated.add(sheet.FlagColumn), sheet.FlagColumn,
		"say what a column contains, as `heading=meaning`, such as 'Artists=title' or 'seats=ignore'; repeatable")
	flags.Var(repeated.add(sheet.FlagSet), sheet.FlagSet,
		"set a value for all rows, as `column=value`, such as date=2031-03-04; repeatable")
	flags.Var(repeated.add(sheet.FlagOnly), sheet.FlagOnly,
		"import only the rows that match `heading=values`, such as 'Status=Paid,Attending'; repeatable")
	flags.String(sheet.FlagEarliest, "",
		"read start times before this `hour` as PM, unless they say AM or PM; for example, --earliest 9 reads 7:30 as 19:30; "+
			"pass 0 for a 24-hour clock")
	flags.String(sheet.FlagDoubtful, "",
		"what to do with an event that may be cancelled, private or unpublished: skip (as cancelled) or import (put it on sale)")
	flags.String(sheet.FlagZones, "",
		"what to do with times in another time zone: keep (as written) or convert (to the city's time zone)")
	flags.Bool(sheet.FlagAddTypes, false, "add any event types that do not exist yet")
	flags.Bool(sheet.FlagShorten, false, "truncate text that is too long, and replace forbidden characters with spaces")
	flags.String(importer.FlagSimilar, "",
		"what to do with a row that resembles an existing event or guest: update (change that one) or add (create a new one)")
	flags.String(importer.FlagIDs, "",
		"kind of ID for new events: own (a custom ID, such as TOR:hamlet-0115) or auto (a short ID, such as TORM100519, "+
			"for a conference, seminar or trade show if one is available); by default, events with titles get custom IDs")
	flags.String(importer.FlagCloses, "",
		"what to do if a row changes an event's start but not its closing time: move (that time along) or keep")
	flags.String(importer.FlagPast, "", "pass move to let rows move existing events into the past, where archiving voids their tickets")
	flags.Bool(importer.FlagSkipInvalid, false,
		"skip rows that have problems and import the rest; the exit status is then 1")
	flags.Bool(importer.FlagOverLimit, false, "exempt orders from seatsPerCustomer (managers only)")
	flags.Bool(sheet.FlagContacts, false, "also store the guests' names and email addresses (managers only)")
	flags.String(importer.FlagContactChanges, "",
		"what to do with a contact that needs confirmation: apply (store it) or keep (only book the row)")
	flags.String(importer.FlagAccounts, "",
		"what to do with a new row that has the name and address of an account: use (book it for the account) or "+
			"ignore (do not look for accounts, or warn of them)")
	flags.String(importer.FlagDuplicates, "",
		"what to do with a row that has the guest and ticket type of an earlier row: skip (count it once) or add (book its seats)")
	flags.String(sheet.FlagHiddenRows, "", "what to do with the rows that a workbook hides: skip or read")
	addEncodingFlag(flags)
	flags.String(importer.FlagCancelled, "",
		"what to do with a booking or an event whose row is now cancelled: cancel (it in DEMS, too) or keep")
	flags.Bool(importer.FlagRebook, false, "also book the guests who have given up their seats at the event")
	flags.StringVar(&job.rejects, "rejects", "",
		"write the rows that were not imported to this `file`, with the reasons; - means standard output")
	flags.StringVar(&job.sheet, "sheet", "",
		"workbook sheet to read (default: every visible sheet that has a header row)")
	flags.BoolVar(&job.dryRun, "dry-run", false, "show what would be created or changed, without importing anything")
	flags.BoolVar(&job.yes, "yes", false,
		"do not ask for confirmation before creating events in the past or moving events to a past date")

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

	options.Today = time.Now()
	options.HidesNames = !p.ShowsNames(p.Stdout) || !p.ShowsNames(p.Stderr) // the notes can go to both
	j.file, err = openTable(p, ctx, j.path, j.sheet, &options.Options, j.meter)
	if err != nil {
		if unknown, asks := errors.AsType[*sheet.EncodingError](err); asks && p.Output == "json" {
			problems := importer.Problems{Headers: []*sheet.Problem{unknown.Problem()}}
			report := blockedReport{Questions: problems.Questions(), HeaderProblems: problems.Headers}
			if err := p.ReportingOn(j.rejects).EmitTextValue(report, nil); err != nil {
				return err
			}
		}
		return explainEncoding(err, j.path, j.commandLine)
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

	confirmsPast := !j.dryRun && !j.yes && !options.MovesToPast && cli.IsTerminal(p.Stdin)
	options.MovesToPast = options.MovesToPast || j.yes || confirmsPast
	if err := j.prepare(ctx, options); err != nil {
		return err
	}
	for _, note := range j.plan.Notes() {
		p.Note(note)
	}
	if j.plan.Blocked() {
		return errors.Join(j.ask(p, ctx), j.writeRejects(p.Stdout))
	}
	j.showColumns(p, j.plan.Tables())

	if over := j.plan.Over(); over > 0 && confirmsPast {
		if err := p.Confirm(ctx, fmt.Sprintf("Import the file, even though it "+
			"puts %s in the past?", cli.Count(over, "event"))); err != nil {
			return err
		}
	}

	j.report = newImportReport(p.ReportingOn(j.rejects), j)
	if j.dryRun {
		err = j.preview(ctx)
	} else {
		err = j.send(ctx)
	}
	if err == nil {
		err = j.writeRejects(p.Stdout)
	}
	return j.report.finish(err)
}

func (j *importJob) preview(ctx context.Context) error {
	err := j.plan.Preview(j.report.tally)
	if err == nil {
		j.report.audience, err = j.plan.Audience(ctx, j.cluster, j.report.tally)
	}
	return err
}

// saveMemory makes the garbage collector run more often for a large import, whose plan keeps data for every row.
func saveMemory(rows int) {
	const manyRows, growthPercent = 50_000, 30

	if rows >= manyRows && os.Getenv("GOGC") == "" {
		debug.SetGCPercent(growthPercent)
	}
}

// openTable reads a file, or standard input for "-", and prints its notes.
func openTable(p *cli.Program, ctx context.Context, path, sheetName string, options *sheet.Options,
	meter *meter) (*sheet.File, error) {
	if path != "-" {
		meter.show("reading %s", path)
	}

	var file *sheet.File
	err := withSource(p, path, func(source io.Reader) (err error) {
		file, err = options.Open(ctx, source, path, sheetName)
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

// withSource calls read with the file at path, or with standard input for "-". It adds the source's name to any error.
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
	options.DryRun = j.dryRun
	options.KeepCauses = j.rejects != ""
	if err := j.cluster.describe(ctx, &options.Options); err != nil {
		return err
	}
	if options.User.IsManager() {
		status, err := j.cluster.api.MailStatus(ctx)
		if err != nil { // guessing could email a ticket to the wrong person
			return err
		}
		options.SendsMail = status.IsOn()
	}

	j.meter.show("comparing %d rows with the cluster", j.file.Rows)
	defer j.meter.clear()

	j.plan, err = importer.Prepare(ctx, j.file, options, j.cluster)
	return asRejection(err)
}

// asRejection converts an error with which the importer itself has rejected the import, so that its code determines the
// exit status.
func asRejection(err error) error {
	if refusal, ok := err.(*dems.Error); ok {
		return &client.Error{Code: refusal.Code, Detail: refusal.Detail}
	}
	return err
}
