package sheets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// exportFlags are the flags of export.
type exportFlags struct {
	format string
	mark   bool
}

func exportCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "export",
		Short: "Export events, bookings or seating plans as CSV, xlsx or NDJSON",
		Long: `Export events, bookings or seating plans to standard output, in a form that "demsctl import" can
read back. Managers get the data for their own city, and auditors and operators get all cities.
Holds, waiting lists and ticket codes are not included. For names, ticket numbers and check-ins, use
"export guests". For the names on a waiting list, use "export waitlist".

Some columns appear only if at least one row needs them. For events, these are date, endDate,
seatsPerCustomer, categories, paid, plan and blocked. For bookings, they are seats, category,
orderID and place. In NDJSON format, "export events" also includes seating plans and the event types
that you have added.

To load the data again, import seating plans first, then events, then bookings. The export command
warns you about any bookings that the current booking rules would reject if you imported them.

To stop spreadsheets from treating a CSV cell as a formula, an apostrophe is added before a leading
=, +, -, @ or '. In a guest list's names and addresses, one is also added before =, +, - or @ after
a comma or semicolon. "demsctl import" removes these apostrophes again.

If the exit status is not 0, the export is incomplete. If the front end's response was cut off, the
output is either empty or ends with a line marked INCOMPLETE.

A newer cluster may use fields and IDs that this version of demsctl does not recognise. NDJSON
exports keep them. CSV and xlsx exports omit unknown fields with a warning. They also omit rows with
unknown IDs, in which case the exit status is 2.`,
		Example: "  demsctl --user TORM2345 export events --format xlsx > programme.xlsx",
	}

	var given exportFlags
	flags := command.PersistentFlags()
	flags.StringVar(&given.format, "format", "",
		"file format: csv, xlsx or ndjson (default: csv, or ndjson with -o json)")
	flags.BoolVar(&given.mark, "bom", false,
		"start CSV output with a byte order mark, which Excel needs to display accented characters")

	table := func(kind dems.ExportKind, use, short, example string) *cobra.Command {
		return &cobra.Command{
			Use: use, Short: short, Example: example,
			Args: cobra.ArbitraryArgs, // an event may be several words
			RunE: func(command *cobra.Command, arguments []string) error {
				return exportTable(p, command.Context(), kind, arguments, given)
			},
		}
	}
	plans := table(dems.ExportPlan, "plans", "Export seating plans", "  demsctl --user TORM2345 export plans > plans.csv")
	plans.Args = nil
	command.AddCommand(plans, exportGuestsCommand(p, &given), exportWaitlistCommand(p, &given),
		table(dems.ExportEvent, "events [EVENT]", "Export events with their details",
			"  demsctl --user TORM2345 export events > events.csv"),
		table(dems.ExportBooking, "bookings [EVENT]", "Export bookings, grouped by event, in the order they were made",
			"  demsctl --user TORM2345 export bookings seminar/TORM100519 --format csv > door.csv"))
	return command
}

func exportFormat(p *cli.Program, flags exportFlags) (sheet.Format, error) {
	format := sheet.Format(strings.ToLower(flags.format))
	if p.Output == "json" {
		format = cmp.Or(format, sheet.NDJSON)
	}
	format = cmp.Or(format, sheet.CSV)

	switch {
	case format != sheet.CSV && format != sheet.XLSX && format != sheet.NDJSON:
		return "", fmt.Errorf("--format %q: use csv, xlsx or ndjson", flags.format)
	case flags.mark && format != sheet.CSV:
		return "", errors.New("--bom can only be used with --format csv")
	case format == sheet.XLSX && cli.IsTerminal(p.Stdout):
		return "", errors.New("an xlsx workbook cannot be shown in a terminal: redirect the output to a file, for " +
			"example > programme.xlsx")
	}
	return format, nil
}

func exportTable(p *cli.Program, ctx context.Context, kind dems.ExportKind, arguments []string, flags exportFlags) error {
	format, err := exportFormat(p, flags)
	if err != nil {
		return err
	}

	var only dems.EventKey
	if len(arguments) > 0 {
		only, err = cli.ParseWholeEvent(arguments...)
		if err != nil {
			return err
		}
	}

	api, err := p.ConnectLogged(ctx)
	if err != nil {
		return err
	}

	only, err = cli.ResolveType(ctx, api, only)
	if err != nil {
		return err
	}

	output := &exportOutput{target: p.Stdout, markDue: flags.mark}
	writer, err := sheet.NewWriter(output, format, kind)
	if err != nil {
		return err
	}
	defer writer.Close()

	table := &exportTableWriter{
		Writer: writer, output: output, format: format, kind: kind,
		kinds: map[string]bool{}, fields: map[string]bool{},
	}

	// The audit warns about bookings that could not be imported again. Without the settings, it only skips the monthly
	// limit, so an error here doesn't fail the export.
	var settings dems.Settings
	if kind == dems.ExportBooking {
		if view, err := api.Settings(ctx); err == nil {
			settings = view.Settings
		}
	}

	audit := importer.NewAudit(settings)
	err = readExported(ctx, api, kind, only, func(line client.ExportedLine) error {
		if kind == dems.ExportBooking {
			audit.Add(&line.ExportLine)
		}
		return table.write(line)
	})
	if err == nil {
		err = writer.Finish()
	} else if isLong := output.bytes > 0 || writer.HoldsMuch(); isLong && format != sheet.XLSX && writer.Finish() == nil {
		// The export has failed partway, so mark the output to keep it from being mistaken for a complete file.
		_, _ = io.WriteString(output, sheet.IncompleteLine) // the first error says more
	}

	if err != nil {
		return err
	}

	for _, warning := range audit.Warnings() {
		p.Note(warning)
	}
	if table.usesPlans && !table.hasPlans {
		p.Note("the seating plans for these events are not included: export them with demsctl export plans, and " +
			"import them first")
	}
	if table.rows > sheet.MaxRows || output.bytes > sheet.MaxFileBytes {
		p.Note("this export is too large to import in one go: split the file before you import it")
	}
	return table.reportUnknown(p)
}

// readExported calls each for the lines that an export of kind needs. If only is not zero, it is limited to that event.
func readExported(ctx context.Context, api *client.Client, kind dems.ExportKind, only dems.EventKey,
	each func(client.ExportedLine) error) error {
	if only.Valid() && api.User() != (dems.UserID{}) && !api.User().IsShop() { // shops cannot read guest lists
		return readEventLines(ctx, api, only, kind == dems.ExportBooking, each)
	}

	found := false
	filtered := func(line client.ExportedLine) error {
		if only.Valid() && line.Event.Key != only {
			return nil
		}

		found = true
		return each(line)
	}

	err := readStateLines(ctx, api, filtered)
	if err == nil && only.Valid() && !found {
		return &client.Error{Code: dems.EventNotFound, Detail: dems.EventNotFound.Advice()}
	}
	return err
}

// exportOutput counts the bytes written to target. It delays the byte order mark until the first write, so that a
// rejected export produces no output.
type exportOutput struct {
	target  io.Writer
	markDue bool
	bytes   int64
}

func (o *exportOutput) Write(data []byte) (int, error) {
	if o.markDue {
		o.markDue = false
		if _, err := o.Write([]byte("\ufeff")); err != nil {
			return 0, err
		}
	}

	written, err := o.target.Write(data)
	o.bytes += int64(written)
	return written, outputError(err)
}
