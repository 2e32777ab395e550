package imports

import (
	"context"

	"dems"
	"dems/internal/importing/planfile"
	"dems/internal/importing/sheet"
)

// HallPreview describes how a file is interpreted as a seating plan.
type HallPreview struct {
	Plan       *HallPlan      `json:"plan,omitzero"` // nil if the file yields no valid plan with these options
	Places     uint32         `json:"places"`
	Categories []HallCategory `json:"categories"`
	FileReport
	Trial string `json:"trial,omitzero"` // describes the plan that the options suggested in Advice would yield
}

// HallPlan is a seating plan, in the form of the request body for uploading it.
type HallPlan struct {
	Name    string         `json:"name,omitzero"`
	Rows    []dems.PlanRow `json:"rows"`
	Drawing *dems.Drawing  `json:"drawing,omitzero"`
}

// HallCategory is the number of seats in one category.
type HallCategory struct {
	Name   string `json:"name"`
	Places int    `json:"places"`
}

// PreviewHall converts a file to a seating plan, without storing it.
func (s *Server) PreviewHall(ctx context.Context, request Request) (preview *HallPreview, err error) {
	var options planfile.Options
	if err := parseOptions(request.Query, HallParameters, options.Set); err != nil {
		return nil, err
	}

	err = s.inTurn(ctx, &request, func(ctx context.Context, limits sheet.Limits) error {
		texts, err := limits.OpenTexts(ctx, request.File, request.Query.Get(sheetParameter), options.ForOpening())
		if err == nil {
			preview, err = describeHall(texts, options)
		}
		if report := askEncoding(err); report != nil {
			preview = &HallPreview{FileReport: *report}
		} else if err != nil {
			return fileError{err}
		}
		return nil
	})
	return preview, err
}

func describeHall(texts *sheet.Texts, options planfile.Options) (*HallPreview, error) {
	reading, err := planfile.Read(texts, options)
	if err != nil {
		return nil, err
	}
	advice, err := reading.Advise()
	if err != nil {
		return nil, err
	}

	notes := reading.Notes
	if !reading.Blocked() {
		notes = append(planfile.Review(reading.Layout), notes...)
	}

	preview := &HallPreview{FileReport: reportOn(texts.Sheets, notes, &reading.Problems), Trial: advice.Outcome()}
	preview.Format = texts.Format
	preview.Rows = len(texts.Rows)
	preview.Tables = reading.Tables
	preview.Advice = advice.Flags
	preview.ask(advice.Questions)
	if reading.Blocked() {
		return preview, nil
	}

	preview.Plan, preview.Places = &HallPlan{reading.Plan.Name, reading.Plan.Rows, reading.Plan.Drawing}, reading.Plan.Places
	for _, category := range reading.Layout.Categories() {
		if category.Name != "" {
			preview.Categories = append(preview.Categories, HallCategory{category.Name, category.Places})
		}
	}
	return preview, nil
}
