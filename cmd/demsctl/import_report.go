package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/internal/field"
	"dems/internal/sheet"
)

// importCounts says what became of the rows of a file.
type importCounts struct {
	Created   int `json:"created"`
	Updated   int `json:"updated"`
	Booked    int `json:"booked"`
	Other     int `json:"other"` // operations of NDJSON that succeeded in another way
	Unchanged int `json:"unchanged"`
	Refused   int `json:"refused"`
}

func (c *importCounts) total() int {
	return c.Created + c.Updated + c.Booked + c.Other + c.Unchanged + c.Refused
}

func (c *importCounts) done(outcome dems.Outcome) {
	switch outcome {
	case dems.Created:
		c.Created++
	case dems.Updated:
		c.Updated++
	case dems.Booked:
		c.Booked++
	default:
		c.Other++
	}
}

// importReport prints rows as they come, and the counts at the end. With -o json all of it is one
// object. The buffer keeps the first error of the output.
type importReport struct {
	importCounts
	dryRun bool
	asJSON bool
	notes  []string

	output *bufio.Writer
	meter  *meter
	rows   int // printed so far
}

// reportedRow is a row in JSON.
type reportedRow struct {
	sheet.Place
	Op       dems.Op        `json:"op"`
	Customer dems.UserID    `json:"customerID,omitzero"`
	ID       dems.EventID   `json:"eventID,omitzero"`
	Type     dems.EventType `json:"eventType,omitzero"`
	Code     string         `json:"code,omitzero"` // of a refusal, as is Detail
	Detail   string         `json:"detail,omitzero"`

	// What a dry run would do.
	Outcome  dems.Outcome `json:"outcome,omitzero"`
	Date     dems.Date    `json:"date,omitzero"`
	Capacity uint32       `json:"capacity,omitzero"`
	dems.Details
}

func (p *program) newImportReport(file *sheet.File, dryRun bool, meter *meter) *importReport {
	return &importReport{
		dryRun: dryRun, asJSON: p.output == "json", notes: append([]string{}, file.Notes...),
		output: bufio.NewWriter(p.stdout), meter: meter,
	}
}

func newReportedRow(step *sheet.Step) reportedRow {
	c := &step.Command
	return reportedRow{Place: step.Place, Op: c.Op, Customer: c.Customer, ID: c.Event.ID, Type: c.Event.Type}
}

func (r *importReport) refuse(step sheet.Step, code, detail string) error {
	r.Refused++

	row := newReportedRow(&step)
	row.Code, row.Detail = code, detail
	return r.print(row, fmt.Sprintf("refused %s: %s: %s", subject(&step.Command), code, detail))
}

// announce prints what a step would do to an event as it is now.
func (r *importReport) announce(step sheet.Step, present dems.EventView) error {
	r.done(step.Expected)

	c := &step.Command
	row := newReportedRow(&step)
	row.Outcome, row.Date = step.Expected, c.Event.ID.Date
	row.Capacity, row.Details = c.Capacity, c.Patch.Apply(dems.Details{})

	verbs := map[dems.Outcome]string{dems.Created: "create", dems.Updated: "update", dems.Booked: "book"}
	text := fmt.Sprintf("would %s %s", cmp.Or(verbs[step.Expected], "send "+c.Op.String()), subject(c))
	if id := c.Event.ID; id.Valid() {
		day, _ := time.Parse(time.DateOnly, id.Date.String())
		text += fmt.Sprintf(" (%s, %s)", day.Format("Monday, 2 January 2006"), id.Slot)
	}
	if changes := describeChanges(c, present); changes != "" {
		text += ": " + changes
	}
	return r.print(row, text)
}

// subject names the event and the customer of a command.
func subject(c *dems.Command) string {
	event := strings.Trim(c.Event.String(), "/")
	if c.Customer.Valid() {
		return strings.TrimSpace(event + " for " + c.Customer.String())
	}
	return event
}

// describeChanges lists the values that a command sets, with those that they replace.
func describeChanges(c *dems.Command, present dems.EventView) string {
	var changes []string
	add := func(name dems.Parameter, before, after string) {
		switch {
		case before == after:
		case before == "":
			changes = append(changes, fmt.Sprintf("%s %s", name, after))
		default:
			changes = append(changes, fmt.Sprintf("%s %s -> %s", name, before, cmp.Or(after, "none")))
		}
	}

	if c.Capacity != 0 {
		add(dems.ParamCapacity, strings.TrimPrefix(fmt.Sprint(present.Capacity), "0"), fmt.Sprint(c.Capacity))
	}

	before := present.Body().Details
	after := c.Patch.Apply(before)
	for p := range dems.ParameterSet(field.Parameters).All() {
		add(p, showDetail(&before, p), showDetail(&after, p))
	}
	return strings.Join(changes, ", ")
}

func showDetail(details *dems.Details, p dems.Parameter) string {
	text := details.Text(p)
	if text != "" && field.Of(p).Kind == field.Text {
		return strconv.Quote(text)
	}
	return text
}

func (r *importReport) print(row reportedRow, text string) error {
	if r.asJSON {
		encoded, err := json.Marshal(row)
		if err != nil {
			return err
		}

		text = "," + string(encoded)
		if r.rows == 0 {
			text = `{"rows":[` + string(encoded)
		}
	} else {
		text = printable(fmt.Sprintf("%s: %s\n", row.Place, text))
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
		fmt.Fprintln(r.output, r.summary(failure == nil))
	}

	if err := cmp.Or(failure, outputError(r.output.Flush())); err != nil {
		return err
	}
	if r.Refused > 0 { // they are listed already
		return &lineError{&verdictError{[]string{fmt.Sprintf("%d rows were refused", r.Refused)}}}
	}
	return nil
}

func (r *importReport) writeJSON(complete bool) {
	if r.rows == 0 {
		fmt.Fprint(r.output, `{"rows":[`)
	}

	rest, _ := json.Marshal(struct { // numbers and strings always have a JSON form
		importCounts
		DryRun   bool     `json:"dryRun"`
		Complete bool     `json:"complete"`
		Notes    []string `json:"notes"`
	}{r.importCounts, r.dryRun, complete, r.notes})
	fmt.Fprintf(r.output, "],%s\n", rest[1:])
}

func (r *importReport) summary(complete bool) string {
	var parts []string
	for _, part := range []struct {
		count int
		word  string
	}{
		{r.Created, "created"}, {r.Updated, "updated"}, {r.Booked, "booked"}, {r.Other, "done"},
		{r.Unchanged, "unchanged"}, {r.Refused, "refused"},
	} {
		if part.count > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", part.count, part.word))
		}
	}
	counts := cmp.Or(strings.Join(parts, ", "), "no rows")

	switch {
	case !complete:
		return "Not finished: " + counts + " so far."
	case r.dryRun:
		return "Dry run, nothing was sent. It would be: " + counts + "."
	}
	return "Imported: " + counts + "."
}

func outputError(err error) error {
	if err != nil {
		return fmt.Errorf("standard output cannot be written: %w", err)
	}
	return nil
}
