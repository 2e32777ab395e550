package sheet

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json"

	"dems"
)

// planColumns are those of an exported table of plans. It has a row for each line of a plan.
var planColumns = []outputColumn{
	{name: "planID"}, {name: "name"}, {name: "section"}, {name: "row"}, {name: "places"}, {name: "category"},
	{name: "rank", isNumber: true},
}

func (w *Writer) writePlan(plan *dems.Plan) error {
	for _, row := range plan.Rows {
		rank := ""
		if row.Rank != 0 {
			rank = strconv.Itoa(int(row.Rank))
		}
		if err := w.writeRow([]string{string(plan.ID), plan.Name, row.Section, row.Row, row.Places, row.Category, rank}); err != nil {
			return err
		}
	}
	return nil
}

func isPlansHeader(cells []cell) bool {
	return slices.EqualFunc(cells, planColumns, func(c cell, column outputColumn) bool { return c.text == column.name })
}

var errPlansBesideTables = errors.New("the workbook has plans beside other tables; import the plans first, and choose with --sheet")

// planLine is a putPlan that is gathered from rows.
type planLine struct {
	Op   string         `json:"op"`
	ID   string         `json:"planID"`
	Name string         `json:"name,omitzero"`
	Rows []dems.PlanRow `json:"rows"`

	number int // of its first row
}

// readPlans reads an exported table of plans as the NDJSON of the same export: a putPlan for each plan. The first rows
// below the header have been read.
func (f *File) readPlans(source grid, first []line) error {
	var plans []*planLine
	byID, cells := make(map[string]*planLine), 0

	err := eachRow(source, first, func(row line) error {
		if cells += len(planColumns); cells > min(f.limits.Cells, maxTextCells) {
			return Beyond("the plans have too many rows; split the file")
		}
		read, problem := readPlanRow(source, row)
		switch plan := byID[read.ID]; {
		case problem != nil:
			problem.Row = row.number
			return problem
		case plan == nil:
			byID[read.ID], plans = &read, append(plans, &read)
		default:
			plan.Rows = append(plan.Rows, read.Rows...)
		}
		return nil
	})

	f.Format = NDJSON
	for _, plan := range plans {
		text, wrong := json.Marshal(plan)
		err = cmp.Or(err, wrong, f.add(&record{Number: plan.number, JSON: string(text)}))
	}
	return err
}

func readPlanRow(source grid, row line) (planLine, *Problem) {
	cells := make([]string, max(len(planColumns), len(row.cells)))
	for i := range row.cells {
		var err error
		if cells[i], err = source.value(row, i, colOrder); err != nil {
			return planLine{}, &Problem{Column: columnLetters(i), Cause: err.Error()}
		}
		if i >= len(planColumns) && cells[i] != "" {
			return planLine{}, &Problem{Column: columnLetters(i), Value: cells[i], Cause: "the row has more cells than the header"}
		}
	}

	rank, err := parseCount(cmp.Or(cells[6], "0"), 0, dems.MaxPlaces, false)
	if err != nil {
		return planLine{}, &Problem{Column: "rank", Value: cells[6], Cause: err.Error()}
	}
	return planLine{
		Op: dems.PutPlan.String(), ID: cells[0], Name: cells[1], number: row.number,
		Rows: []dems.PlanRow{{Section: cells[2], Row: cells[3], Places: cells[4], Category: cells[5], Rank: rank}},
	}, row.problem
}
