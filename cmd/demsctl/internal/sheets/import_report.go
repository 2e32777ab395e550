package sheets

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dems"
	"dems/cmd/internal/cli"
	"dems/internal/field"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
	"dems/internal/importing/sheet/when"
)

// importReport prints rows as they are processed, and the counts at the end. With -o json, the whole report is one
// object. Some writes ignore errors, because output remembers the first one and finish reports it.
type importReport struct {
	plan      *importer.Plan
	tally     *importer.Tally
	audience  *importer.Audience // nil unless a dry run would send email
	dryRun    bool
	asJSON    bool
	notes     []string
	isInDoubt bool // see importer.Plan.Doubt

	showsNames bool // see cli.Program.ShowsNames

	problems *importer.Problems
	causes   map[int]string // for --rejects, or nil

	output *bufio.Writer
	meter  *meter
	rows   int // printed so far

	day dayCache
}

// reportedRow is a row in JSON.
type reportedRow struct {
	sheet.Location
	Op       dems.Op      `json:"op"`
	Customer dems.UserID  `json:"customerID,omitzero"`
	ID       dems.EventID `json:"eventID,omitzero"`
	Type     string       `json:"eventType,omitzero"`
	rowParty
	Code   string `json:"code,omitzero"` // like Detail, set if the row was rejected
	Detail string `json:"detail,omitzero"`

	// What a dry run would do.
	Outcome  dems.Outcome `json:"outcome,omitzero"`
	Date     dems.Date    `json:"date,omitzero"`
	Capacity uint32       `json:"capacity,omitzero"`
	dems.Details
}

// rowParty embeds Party one level deeper than Details in reportedRow. Both have the JSON field ticketTypes, so they
// would conflict at the same depth. This way the one in Details is encoded, and print copies the party's types there.
type rowParty struct{ dems.Party }

func newImportReport(p *cli.Program, j *importJob) *importReport {
	r := &importReport{
		plan: j.plan, dryRun: j.dryRun, asJSON: p.Output == "json", problems: &j.plan.Problems, isInDoubt: j.plan.Doubt() != "",
		notes: append(append([]string{}, j.file.Notes...), j.plan.Notes()...), output: bufio.NewWriter(p.Stdout), meter: j.meter,
		showsNames: p.ShowsNames(p.Stdout),
	}
	r.tally = j.plan.NewTally(r)
	if j.rejects != "" {
		r.causes = j.plan.Causes
	}
	return r
}

func newReportedRow(step *importer.Step) reportedRow {
	c := &step.Command
	return reportedRow{
		Location: step.Location, Op: c.Op, Customer: c.Customer, ID: c.Event.ID, Type: c.Event.TypeString(), rowParty: rowParty{c.Party},
	}
}

// Refused implements importer.Listener. It prints a row with the cause.
func (r *importReport) Refused(step importer.Step, code, detail string) error {
	if r.causes != nil {
		r.causes[step.Index] = code + ": " + detail
	}

	row := newReportedRow(&step)
	row.Code, row.Detail = code, detail
	return r.print(row, fmt.Sprintf("refused %s: %s: %s", subject(&step.Command), code, detail))
}

// Planned implements importer.Listener. It prints what a row would do to an event as it is now.
func (r *importReport) Planned(step importer.Step) error {
	c := &step.Command
	start := dems.StartOf(c.Event.ID, new(step.After()))
	row := newReportedRow(&step)
	row.Outcome, row.Date = step.Expected, start.Date
	row.Capacity, row.Details = c.Capacity, c.Patch.Apply(dems.Details{})

	text := "would " + cmp.Or(plannedVerbs[step.Expected], "send "+c.Op.String()) + " " + subject(c) + r.day.describe(start)
	if changes := r.describeChanges(&step); changes != "" {
		text += ": " + changes
	}
	return r.print(row, text)
}

// subject names the event and the customer of a command.
func subject(c *dems.Command) string {
	if c.Plan != nil {
		return string(c.Plan.ID)
	}

	event := strings.Trim(c.Event.String(), "/")
	if c.Customer.Valid() {
		return strings.TrimSpace(event + " for " + c.Customer.String())
	}
	return event
}

// describeChanges lists the values that a command sets, with those that they replace.
func (r *importReport) describeChanges(step *importer.Step) string {
	var changes []string
	if c := &step.Command; c.Seats > 1 || c.Category != "" || c.OrderID != "" || c.Places != "" {
		changes = append(changes, r.plan.DescribeSeats(c.Event, c.Party))
	}

	for _, change := range step.Changes() {
		before, after := showValue(change.Field, change.Before), showValue(change.Field, change.After)
		if before == "" {
			changes = append(changes, change.Field.String()+" "+after)
		} else {
			changes = append(changes, fmt.Sprintf("%s %s -> %s", change.Field, before, cmp.Or(after, "none")))
		}
	}
	return strings.Join(changes, ", ")
}

func showValue(p dems.Parameter, text string) string {
	if text != "" && field.Of(p) != nil && field.Of(p).Kind == field.Text {
		return strconv.Quote(text)
	}
	return text
}

func (r *importReport) print(row reportedRow, text string) error {
	if r.asJSON {
		row.Details.TicketTypes = cmp.Or(row.Details.TicketTypes, row.Party.TicketTypes)
		encoded, err := json.Marshal(row)
		if err != nil {
			return err
		}

		text = "," + string(encoded)
		if r.rows == 0 {
			text = `{"rows":[` + string(encoded)
		}
	} else {
		text = cli.Printable(row.Location.String() + ": " + text + "\n")
	}
	r.rows++

	_, err := r.output.WriteString(text)
	if r.meter.terminal && !r.asJSON { // lines must not mix with the progress
		r.meter.clear()
		err = r.output.Flush()
	}
	return outputError(err)
}

// finish prints the counts, also after an error, and returns the error of the import.
func (r *importReport) finish(failure error) error {
	r.meter.clear()

	if r.asJSON {
		r.writeJSON(failure == nil)
	} else {
		for _, line := range slices.Concat(r.problems.Lines(nil), r.typeLines()) {
			fmt.Fprintln(r.output, cli.Printable(line))
		}
		r.writeContacts()
		if r.tally.Left > 0 {
			fmt.Fprintln(r.output, "To book guests again who have cancelled, pass --rebook.")
		}
		fmt.Fprintln(r.output, r.summary(failure == nil))
	}

	if err := cmp.Or(failure, outputError(r.output.Flush())); err != nil {
		return err
	}
	if left := r.tally.Refused + r.tally.Invalid; left > 0 { // they are listed already
		return &cli.LineError{Err: &cli.VerdictError{Objections: []string{fmt.Sprintf("%d rows were rejected", left)}}}
	}
	return nil
}

func (r *importReport) writeJSON(complete bool) {
	if r.rows == 0 {
		fmt.Fprint(r.output, `{"rows":[`)
	}

	var tables []sheet.Table
	if r.dryRun {
		tables = shownTables(r.plan.Tables(), r.showsNames)
	}

	rest, _ := json.Marshal(struct { // numbers and strings always have a JSON form
		importer.Counts
		DryRun   bool                    `json:"dryRun"`
		Unknown  bool                    `json:"unknown,omitzero"`
		Complete bool                    `json:"complete"`
		Notes    []string                `json:"notes"`
		Types    []dems.NamedType        `json:"addedTypes,omitzero"`
		Problems []*importer.Group       `json:"problems,omitzero"`
		Contacts *importer.ContactReport `json:"contacts,omitzero"`
		Mail     *importer.Audience      `json:"mail,omitzero"`
		Tables   []sheet.Table           `json:"tables,omitzero"`
	}{r.tally.Counts, r.dryRun, r.isInDoubt, complete, r.notes, r.tally.Types, r.problems.Groups, r.contacts(), r.audience, tables})
	// Drop the opening brace of rest, so that its fields continue the object that contains the rows.
	fmt.Fprintf(r.output, "],%s\n", rest[1:])
}

// typeLines returns a line that names the added types, if there are any.
func (r *importReport) typeLines() []string {
	var names []string
	for _, added := range r.tally.Types {
		names = append(names, added.Name)
	}
	slices.Sort(names)

	switch {
	case len(names) == 0:
		return nil
	case r.dryRun:
		return []string{"It would add these types: " + strings.Join(names, ", ") + "."}
	}
	return []string{"Added these types: " + strings.Join(names, ", ") + "."}
}

// describeCounts lists the counts that are not 0.
func describeCounts(t importer.Counts) string {
	var parts []string
	for _, part := range []struct {
		count int
		word  string
	}{
		{t.Created, "created"}, {t.Updated, "updated"}, {t.Booked, "booked"}, {t.Other, "done"}, {t.Removed, "removed"},
		{t.Unchanged, "unchanged"}, {t.Refused, "refused"}, {t.Left, "skipped because the guest has cancelled"},
		{t.Cancelled, "cancelled and skipped"}, {t.Unchosen, "not chosen"}, {t.Invalid, "invalid and skipped"},
	} {
		if part.count > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", part.count, part.word))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "no rows")
}

func (r *importReport) summary(complete bool) string {
	switch counts := describeCounts(r.tally.Counts); {
	case !complete:
		return "Not finished: " + counts + " so far."
	case r.isInDoubt:
		return "Dry run, nothing was sent. The outcome is unknown; it may be: " + counts + "."
	case r.dryRun:
		return "Dry run, nothing was sent. It would be: " + counts + "."
	default:
		return "Imported: " + counts + "."
	}
}

func outputError(err error) error {
	if err != nil {
		return fmt.Errorf("standard output cannot be written: %w", err)
	}
	return nil
}

// plannedVerbs say what a dry run would do.
var plannedVerbs = map[dems.Outcome]string{dems.Created: "create", dems.Updated: "update", dems.Booked: "book", dems.Removed: "remove"}

// dayCache caches the most recently formatted date, because all the rows of a guest list have the same one.
type dayCache struct {
	start dems.EventStart
	text  string
}

// describe returns a day and its slot in brackets, or "" without a date.
func (d *dayCache) describe(start dems.EventStart) string {
	if !start.Date.Valid() {
		return ""
	}
	if start != d.start {
		d.start = start
		d.text = fmt.Sprintf(" (%s, %s)", when.Midnight(start.Date).Format("Monday, 2 January 2006"), start.Slot)
	}
	return d.text
}
