package imports

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"slices"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// Preview describes how a file is interpreted, and what importing it would do.
type Preview struct {
	// Plan is the token that the client sends back to confirm the import. It is empty if the file can't be imported
	// with these options.
	Plan string `json:"plan,omitzero"`
	FileReport
	Trial *importer.Forecast `json:"trial,omitzero"` // the result of a dry run with the options in Advice

	Summary
	Changes   []Change  `json:"changes"`
	FirstDate dems.Date `json:"firstDate,omitzero"` // the date range of the events that would change
	LastDate  dems.Date `json:"lastDate,omitzero"`
	Over      int       `json:"over,omitzero"` // how many events with custom IDs would get a date in the past

	Mail *importer.Audience `json:"mail,omitzero"`

	Accounts *importer.AccountCounts `json:"accounts,omitzero"`
}

// FileReport describes how a file is interpreted. Advice lists options that would resolve its problems.
type FileReport struct {
	Format sheet.Format  `json:"format"`
	Rows   int           `json:"rows"`
	Sheets []string      `json:"sheets"`
	Tables []sheet.Table `json:"tables"`
	Notes  []string      `json:"notes"`

	HeaderProblems []sheet.Problem `json:"headerProblems"`
	Problems       []Problems      `json:"problems"`
	Advice         []sheet.Flag    `json:"advice"`

	Questions []*importer.Question `json:"questions"`
}

// Summary counts the outcomes of the rows: the actual ones for an import, and the expected ones for a preview.
type Summary struct {
	Counts     importer.Counts  `json:"counts"`
	AddedTypes []dems.NamedType `json:"addedTypes"`
	Refusals   []*Refusals      `json:"refusals"`

	Contacts *importer.ContactReport `json:"contacts,omitzero"`
}

// Problems is a group of problems that have the same cause.
type Problems struct {
	Count    int             `json:"count"`
	Option   string          `json:"option,omitzero"` // an option that would resolve them
	Examples []sheet.Problem `json:"examples"`
}

// Refusals are the rows that are refused with one code.
type Refusals struct {
	Code     string    `json:"code"`
	Count    int       `json:"count"`
	Examples []Refusal `json:"examples"`
}

// Row identifies a row of the file, and summarises its command.
type Row struct {
	sheet.Location
	Op       dems.Op      `json:"op"`
	Type     string       `json:"eventType,omitzero"`
	ID       dems.EventID `json:"eventID,omitzero"`
	Customer dems.UserID  `json:"customerID,omitzero"`
	dems.Party

	// These describe the event as it would be after the import, as far as that is known.
	Title     string         `json:"title,omitzero"`
	Date      dems.Date      `json:"date,omitzero"`
	StartTime dems.TimeOfDay `json:"startTime,omitzero"`
}

// Refusal is a row that is refused.
type Refusal struct {
	Row
	Detail string `json:"detail"`
}

// Change is a row that would be sent.
type Change struct {
	Row
	Outcome dems.Outcome `json:"outcome,omitzero"`
	Fields  []Field      `json:"fields"`
}

// Field is a value of an event that a row sets.
type Field struct {
	Name   string `json:"field"`
	Before string `json:"before,omitzero"`
	After  string `json:"after,omitzero"`
}

func newRow(step *importer.Step) Row {
	c, after := &step.Command, step.After()
	row := Row{
		Location: step.Location, Op: c.Op, Type: c.Event.TypeString(), ID: c.Event.ID, Customer: c.Customer, Party: c.Party,
		Title: after.Title, StartTime: after.StartTime,
	}
	if date := dems.StartOf(c.Event.ID, &after).Date; date.Valid() {
		row.Date = date
	}
	return row
}

// recorder collects the data for a report: the first few rejected and planned rows, and a digest of all planned rows.
// It implements importer.Listener.
type recorder struct {
	refusals    []*Refusals
	changes     []Change
	listed      map[bool]int // the number of entries in changes: updates (true) and others (false)
	planned     int          // the number of rows that would be sent
	first, last dems.Date
	digest      hash.Hash
}

func newRecorder() *recorder { return &recorder{listed: make(map[bool]int), digest: sha256.New()} }

// Refused implements importer.Listener.
func (r *recorder) Refused(step importer.Step, code, detail string) error {
	at := slices.IndexFunc(r.refusals, func(group *Refusals) bool { return group.Code == code })
	if at < 0 {
		at, r.refusals = len(r.refusals), append(r.refusals, &Refusals{Code: code})
	}

	group := r.refusals[at]
	group.Count++
	if len(group.Examples) < maxExamples {
		group.Examples = append(group.Examples, Refusal{newRow(&step), sheet.Cut(detail, maxSentence)})
	}
	return nil
}

// Planned implements importer.Listener.
func (r *recorder) Planned(step importer.Step) error {
	if !step.Command.Op.Mutates() {
		return api.Malformed("The operation %s in %s only reads data, so it cannot be imported. Remove it, or use POST /v1/batch.",
			step.Command.Op, step.Location)
	}

	row, changes := newRow(&step), step.Changes()
	r.planned++
	r.noteDate(row.Date)

	// The preview's token has a separate digest of the file (token.input), so hash only the values that also depend on
	// the cluster's state.
	fmt.Fprintf(r.digest, "%d %s %s %q\n", step.Index, step.Expected, step.Command.Event, changes)
	for _, item := range step.Command.OrderItems() {
		fmt.Fprintf(r.digest, "%s %d %q%s%s\n", item.Event, item.Seats, item.Category, item.Places, string(item.TicketTypes))
	}
	fmt.Fprint(r.digest, step.Command.Places)
	if step.Expected == dems.Cancelled {
		fmt.Fprintln(r.digest, " ticket", step.Command.Ticket)
	}
	if revision := step.Command.If.Revision; revision != 0 { // a retry must send the same command with the same key
		fmt.Fprintf(r.digest, " if %d\n", revision)
	}

	updates := step.Expected == dems.Updated
	if r.listed[updates] == maxListed {
		return nil
	}
	r.listed[updates]++

	change := Change{Row: row, Outcome: step.Expected}
	for _, c := range changes {
		change.Fields = append(change.Fields,
			Field{c.Field.String(), sheet.Cut(c.Before, maxCharacters), sheet.Cut(c.After, maxCharacters)})
	}
	r.changes = append(r.changes, change)
	return nil
}

func (r *recorder) noteDate(date dems.Date) {
	if !date.Valid() {
		return
	}

	if !r.first.Valid() || date.Compare(r.first) < 0 {
		r.first = date
	}
	if date.Compare(r.last) > 0 {
		r.last = date
	}
}

// stepsDigest returns the digest of the rows that would be sent, and of the types that would be added for them.
func (r *recorder) stepsDigest(types []dems.NamedType) string {
	fmt.Fprintf(r.digest, "%q\n", types)
	return digestText(r.digest)
}

func (r *recorder) summary(tally *importer.Tally) Summary {
	summary := Summary{Counts: tally.Counts, AddedTypes: tally.Types, Refusals: r.refusals}
	if tally.Contacts != nil {
		summary.Contacts = &importer.ContactReport{ContactCounts: *tally.Contacts}
	}
	return summary
}

// describeFile returns a preview with only the fields that don't depend on a dry run of the plan's steps.
func describeFile(file *sheet.File, plan *importer.Plan) *Preview {
	notes := slices.Concat(file.Notes, plan.Notes())
	preview := &Preview{FileReport: reportOn(file.Sheets, notes, &plan.Problems), Summary: Summary{Counts: plan.Skipped()}}
	preview.Format = file.Format
	preview.Rows = file.Rows
	preview.Tables = plan.Tables()
	preview.Over = plan.Over()
	preview.Accounts = plan.AccountCounts()
	return preview
}

// reportOn returns a FileReport with the sheet names, notes and problems, truncated to the limits for reports.
func reportOn(sheets, notes []string, all *importer.Problems) FileReport {
	report := FileReport{HeaderProblems: examples(all.Headers)}
	for _, name := range sheets {
		report.Sheets = append(report.Sheets, sheet.Cut(name, maxCharacters))
	}
	for _, note := range notes[:min(len(notes), maxNotes)] {
		report.Notes = append(report.Notes, sheet.Cut(note, maxSentence))
	}

	for _, group := range all.Groups {
		report.Problems = append(report.Problems, Problems{group.Count, group.Option(), examples(group.Examples)})
	}
	return report
}

// ask sets the questions of r. It truncates their texts to the limits for reports.
func (r *FileReport) ask(questions []*importer.Question) {
	r.Questions = questions
	for _, q := range questions {
		q.Cause = sheet.Cut(q.Cause, maxSentence)
		for i := range q.Examples {
			q.Examples[i] = example(&q.Examples[i])
		}
		for i := range q.Answers {
			q.Answers[i].Why = sheet.Cut(q.Answers[i].Why, maxSentence)
		}
	}
}

// askEncoding returns the report on a file that could not be opened because of err. It returns nil unless err is the
// question about the file's encoding.
func askEncoding(err error) *FileReport {
	unknown, found := errors.AsType[*sheet.EncodingError](err)
	if !found {
		return nil
	}

	problems := &importer.Problems{Headers: []*sheet.Problem{unknown.Problem()}}
	report := reportOn(nil, nil, problems)
	report.Format = sheet.CSV
	report.ask(problems.Questions())
	return &report
}

// examples returns the first problems, with texts of a bounded length.
func examples(problems []*sheet.Problem) (first []sheet.Problem) {
	for _, p := range problems[:min(len(problems), maxExamples)] {
		first = append(first, example(p))
	}
	return first
}

func example(p *sheet.Problem) sheet.Problem {
	return sheet.Problem{
		Location: p.Location, Column: sheet.Cut(p.Column, maxCharacters), Value: sheet.Cut(p.Value, maxCharacters),
		Cause: sheet.Cut(p.Cause, maxSentence),
	}
}
