package client

import (
	"context"

	"dems"
)

// PlanFile is a file with a hall, and the options of demsctl plan put. Only Content is required.
type PlanFile struct {
	Content []byte // CSV, TSV, xlsx or JSON, of at most 8 MiB
	Sheet   string // of a workbook; default: every visible one with a header

	Columns     []string // each a heading, = and a meaning, as in Seats=count
	Set         []string // each a column, = and its value in all lines
	Only        []string // each a heading, = and the values that choose lines
	Category    string   // of lines without one
	Shorten     bool     // makes sections and rows fit into the names of places
	SkipInvalid bool     // leaves out lines that have problems, and places that come again
	Front       string   // of a drawing that does not show it: top, bottom, left, right or middle
}

// PlanPreview says how a file is read as a plan.
type PlanPreview struct {
	// Plan is for PutPlan, once it has an ID. It is nil if the file gives none with these options.
	Plan   *dems.Plan    `json:"plan"`
	Places int           `json:"places"`
	Sheets []string      `json:"sheets"`
	Tables []ImportTable `json:"tables"`
	Notes  []string      `json:"notes"` // name what is left out or assumed

	HeaderProblems []ImportProblem  `json:"headerProblems"`
	Problems       []ImportProblems `json:"problems"` // by cause
	Advice         []ImportAdvice   `json:"advice"`
	Trial          string           `json:"trial"` // describes the hall that the advice gives
}

// PreviewPlan has a front end make a plan of a file. It changes nothing, and needs a manager.
func (c *Client) PreviewPlan(ctx context.Context, file *PlanFile) (*PlanPreview, error) {
	table := &Spreadsheet{
		Content: file.Content, Sheet: file.Sheet, Columns: file.Columns, Set: file.Set, Only: file.Only,
		Shorten: file.Shorten, SkipInvalid: file.SkipInvalid,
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
