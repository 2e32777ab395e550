package sheet

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"slices"
	"strconv"

	"dems"
)

// planColumns are those of an exported table of plans. It has a row for each line of a plan.
var planColumns = []outputColumn{
	{name: "planID"}, {name: "name"}, {name: "section"}, {name: "row"}, {name: "places"}, {name: "category"},
	{name: "rank", isNumber: true}, {name: "drawing"},
}

// planWidths are the possible numbers of columns. The last column is written only if a plan has a drawing.
var planWidths = []int{len(planColumns) - 1, len(planColumns)}

// drawingCells cuts the JSON of a drawing into pieces that fit into a cell. Each begins with a bracket, so that no
// spreadsheet takes it for a number or a formula.
func drawingCells(drawing *dems.Drawing) (cells []string) {
	const cellBytes = 32_000

	if drawing == nil {
		return nil
	}
	text, _ := json.Marshal(drawing, json.Deterministic(true)) // cannot fail, because it was decoded from JSON
	for len(text) > cellBytes {
		cut := 1 + max(bytes.LastIndex(text[:cellBytes], []byte(",[")), bytes.LastIndex(text[:cellBytes], []byte(":[")),
			bytes.LastIndex(text[:cellBytes], []byte(":{")))
		cut = cmp.Or(cut, cellBytes)
		cells, text = append(cells, string(text[:cut])), text[cut:]
	}
	return append(cells, string(text))
}

// writePlan writes the rows of plan, with a piece of its drawing in each. If there are more pieces than rows, it adds
// rows without places.
func (w *Writer) writePlan(plan *dems.Plan) error {
	drawing := drawingCells(plan.Drawing)
	if drawing != nil {
		w.widths = planWidths[1:]
	}
	rows := make([]dems.PlanRow, max(len(plan.Rows), len(drawing)))
	copy(rows, plan.Rows)
	drawing = append(drawing, make([]string, len(rows)-len(drawing))...)

	for i, row := range rows {
		rank := ""
		if row.Rank != 0 {
			rank = strconv.Itoa(int(row.Rank))
		}
		if err := w.writeRow([]string{string(plan.ID), plan.Name, row.Section, row.Row, row.Places, row.Category, rank, drawing[i]}); err != nil {
			return err
		}
	}
	return nil
}

func isPlansHeader(cells []cell) bool {
	return slices.Contains(planWidths, len(cells)) &&
		slices.EqualFunc(cells, planColumns[:len(cells)], func(c cell, column outputColumn) bool { return c.text == column.name })
}

var errPlansBesideTables = errors.New("the workbook contains both seating plans and other tables; import the " +
	"plans first, and choose with --sheet")

// planLine is a putPlan that is gathered from rows.
type planLine struct {
	Op      string         `json:"op"`
	ID      string         `json:"planID"`
	Name    string         `json:"name,omitzero"`
	Rows    []dems.PlanRow `json:"rows"`
	Drawing jsontext.Value `json:"drawing,omitzero"`

	number int // of its first row
}

// readPlans reads an exported table of plans as the NDJSON of the same export: a putPlan for each plan. The first rows
// below the header have been read.
func (f *File) readPlans(source grid, first []line, width int) error {
	var plans []*planLine
	byID, cells := make(map[string]*planLine), 0

	err := eachRow(source, first, func(row line) error {
		cells += width
		if cells > min(f.limits.Cells, maxTextCells) {
			return Beyond("the plans have too many rows; split the file")
		}
		read, problem := readPlanRow(source, row, width)
		switch plan := byID[read.ID]; {
		case problem != nil:
			problem.Row = row.number
			return problem
		case plan == nil:
			byID[read.ID], plans = &read, append(plans, &read)
		default:
			plan.Drawing = append(plan.Drawing, read.Drawing...)
			if read.Drawing == nil || read.Rows[0] != (dems.PlanRow{}) {
				plan.Rows = append(plan.Rows, read.Rows...)
			}
		}
		return nil
	})

	f.Format = NDJSON
	for _, plan := range plans {
		if err == nil && plan.Drawing != nil && !plan.Drawing.IsValid() {
			return &Problem{Location: Location{Row: plan.number}, Column: "drawing", Cause: "the plan's cells do not " +
				"form a valid drawing; export it again, or empty them"}
		}
		text, wrong := json.Marshal(plan)
		err = cmp.Or(err, wrong, f.add(&record{Number: plan.number, JSON: string(text)}))
	}
	return err
}

func readPlanRow(source grid, row line, width int) (planLine, *Problem) {
	cells := make([]string, max(len(planColumns), len(row.cells)))
	for i := range row.cells {
		var err error
		if cells[i], err = source.value(row, i, colOrder); err != nil {
			return planLine{}, &Problem{Column: columnLetters(i), Cause: err.Error()}
		}
		if i >= width && cells[i] != "" {
			return planLine{}, &Problem{Column: columnLetters(i), Value: cells[i], Cause: "the row has more cells than the header"}
		}
	}

	rank, err := parseCount(cmp.Or(cells[6], "0"), 0, dems.MaxPlaces, false)
	if err != nil {
		return planLine{}, &Problem{Column: "rank", Value: cells[6], Cause: err.Error()}
	}
	return planLine{
		Op: dems.PutPlan.String(), ID: cells[0], Name: cells[1], number: row.number, Drawing: append(jsontext.Value(nil), cells[7]...),
		Rows: []dems.PlanRow{{Section: cells[2], Row: cells[3], Places: cells[4], Category: cells[5], Rank: rank}},
	}, row.problem
}
