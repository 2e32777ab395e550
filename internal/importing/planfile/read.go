// Package planfile converts a file to a seating plan, and draws seating plans as text.
//
// The file is a seating plan in JSON, the JSON of pretix's seating editor, or a table with a line for each place, range
// or row. A place is a numbered seat, a row is a row of seats, and a line is a row of the table. By default, places
// keep the order in which a table lists them, and the result is checked against the columns that were not read. A line
// that cannot be read is a problem, and Advise finds the flags that a table needs. The package contacts no cluster and
// starts no goroutine.
package planfile

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"

	"dems"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
	"dems/internal/seating"
)

// Reading is the result of reading a file with one set of options.
type Reading struct {
	// Plan has no ID. It has no rows, and Layout is nil, while the file cannot be used.
	Plan   dems.Plan
	Layout *seating.Plan

	Notes    []string
	Problems importer.Problems
	Tables   []sheet.Table

	texts   *sheet.Texts
	options Options

	losesPlaces bool // skipping the lines with problems would lose seats, so --skip-invalid is not advised
}

// Read makes a plan of a file. The error is about the options, or the file as a whole.
func Read(texts *sheet.Texts, options Options) (*Reading, error) {
	r := &Reading{texts: texts, options: options, Notes: slices.Clone(texts.Notes)}
	read := r.readTable
	if texts.Format == sheet.JSON {
		read = r.readDocument
	}
	if err := read(); err != nil || r.Plan.Rows == nil {
		return r, err
	}

	if text, _ := json.Marshal(r.Plan); len(text) > dems.MaxPlanBytes {
		return nil, fmt.Errorf("the plan has %d KiB as JSON, and the limit is %d KiB; shorten the names of its "+
			"sections and seats",
			len(text)>>10, dems.MaxPlanBytes>>10)
	}
	if refusal, invalid := errors.AsType[*dems.Error](r.Plan.Validate()); invalid {
		return nil, errors.New(refusal.Detail)
	}

	layout, err := seating.Compile(r.Plan.Rows)
	if err != nil {
		return nil, err
	}
	r.Layout, r.Plan.Places = layout, uint32(layout.Len())
	return r, nil
}

// Blocked reports whether the file gives no plan with these options.
func (r *Reading) Blocked() bool { return r.Layout == nil }

func (r *Reading) note(format string, arguments ...any) {
	const most = 100

	if text := fmt.Sprintf(format, arguments...); len(r.Notes) < most && !slices.Contains(r.Notes, text) {
		r.Notes = append(r.Notes, text)
	}
}

// noteFirst adds a note that no other may crowd out. A file has only a few of these.
func (r *Reading) noteFirst(format string, arguments ...any) {
	r.Notes = slices.Insert(r.Notes, 0, fmt.Sprintf(format, arguments...))
}

func (r *Reading) warn(format string, arguments ...any) {
	r.noteFirst("warning: "+format, arguments...)
}

// Advice is what a second run needs.
type Advice struct {
	// Flags are to be added to those of the first run. Without any, only a change of the file helps.
	Flags []sheet.Flag
	// Forecast is the result of reading the file with them.
	Forecast *Reading
	// Questions are those that arise without Flags, with some of them, or with all.
	Questions []*importer.Question
}

// Advise finds the flags that a blocked reading needs. One often uncovers the need for the next, so it reads the file
// again with each.
func (r *Reading) Advise() (*Advice, error) {
	const rounds = 10 // more than there are questions that depend on each other

	advice := &Advice{Forecast: r}
	for range rounds {
		advice.Questions = importer.JoinQuestions(advice.Questions, advice.Forecast.Problems.Questions()...)
		flag := advice.Forecast.nextFlag(advice.Flags)
		if flag == nil {
			break
		}

		options := advice.Forecast.options
		if err := options.Set(*flag); err != nil {
			return nil, err
		}
		forecast, err := Read(r.texts, options)
		if err != nil {
			return nil, fmt.Errorf("with %s, %w", flag, err)
		}
		if flag.Name == importer.FlagSkipInvalid && forecast.Blocked() {
			advice.Forecast = forecast // its problems say why skipping does not help
			break
		}
		advice.Flags, advice.Forecast = append(advice.Flags, *flag), forecast
	}
	return advice, nil
}

// nextFlag returns the first flag that a problem asks for and that was not tried, or nil.
func (r *Reading) nextFlag(tried []sheet.Flag) *sheet.Flag {
	var candidates []*sheet.Flag
	for _, problem := range r.Problems.Headers {
		candidates = append(candidates, problem.Fix)
	}
	for _, group := range r.Problems.Groups {
		candidates = append(candidates, group.Fix())
	}
	isMostlyRight := len(r.Problems.Headers) == 0 && 2*r.Problems.Rows <= len(r.texts.Rows)
	if isMostlyRight && !r.losesPlaces && !r.options.shared.SkipInvalid {
		candidates = append(candidates, &sheet.Flag{Name: importer.FlagSkipInvalid,
			Why: "skips lines of totals, and the second of two seats with the same name"})
	}

	for _, flag := range candidates {
		if flag != nil && r.Blocked() && !slices.Contains(tried, *flag) {
			return flag
		}
	}
	return nil
}
