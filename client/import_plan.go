package client

import (
	"context"

	"dems"
)

// PlanFile is a file that describes a hall's seats, together with the same options that demsctl plan put has. Only
// Content is required.
type PlanFile struct {
	Content  []byte // CSV, TSV, xlsx or JSON, up to 8 MiB
	Sheet    string // the workbook sheet to read; by default, every visible sheet with a header row
	Encoding string // of text that is not UTF-8, such as "windows-1252" or "macintosh"

	Columns     []string // column meanings as heading=meaning, such as Seats=count
	Set         []string // values for all lines, as column=value
	Only        []string // filters that select lines, as heading=values
	Category    string   // the category for lines that have none
	Shorten     bool     // adjusts section and row names so that they fit into seat numbers
	SkipInvalid bool     // skips lines that have problems, and duplicate seats
	Front       string   // where the audience faces, if the drawing doesn't show it: top, bottom, left, right or middle
}

// PlanPreview reports how a file was converted to a seating plan.
type PlanPreview struct {
	// Plan is the seating plan, which you can pass to PutPlan after setting its ID. It is nil if the file cannot be
	// converted with these options.
	Plan   *dems.Plan    `json:"plan"`
	Places int           `json:"places"`
	Sheets []string      `json:"sheets"`
	Tables []ImportTable `json:"tables"`
	Notes  []string      `json:"notes"` // what was ignored or assumed

	HeaderProblems []ImportProblem  `json:"headerProblems"`
	Problems       []ImportProblems `json:"problems"` // grouped by cause
	Questions      []ImportQuestion `json:"questions"`
	Advice         []ImportAdvice   `json:"advice"`
	Trial          string           `json:"trial"` // describes the plan that you would get by following the advice
}

// PreviewPlan sends a file to a front end, which converts it to a seating plan without saving it. It requires the
// manager role.
func (c *Client) PreviewPlan(ctx context.Context, file *PlanFile) (*PlanPreview, error) {
	table := &Spreadsheet{
		Content: file.Content, Sheet: file.Sheet, Columns: file.Columns, Set: file.Set, Only: file.Only,
		Shorten: file.Shorten, SkipInvalid: file.SkipInvalid, Encoding: file.Encoding,
	}
	query := table.query()
	if file.Category != "" {
		query.Set("category", file.Category)
	}
	if file.Front != "" {
		query.Set("front", file.Front)
	}
	return upload[PlanPreview](ctx, c, &request{path: "/v1/import/plan?" + query.Encode(), harmless: true}, table)
}
