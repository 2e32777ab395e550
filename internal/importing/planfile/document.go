package planfile

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"

	"dems"
	"dems/internal/seating"
)

const documentExample = "use the form {\"name\":\"Main " +
	"hall\",\"rows\":[{\"section\":\"Stalls\",\"row\":\"A\",\"places\":\"1-16\"}]}, or save the seats as a table"

// maxOwnBytes limits a seating plan in DEMS's own JSON format. It leaves room for indentation.
const maxOwnBytes = 8 * dems.MaxPlanBytes

// readDocument reads a seating plan in JSON: a pretix file, the body of an upload, a response, a line of an export, or
// just the array of rows.
func (r *Reading) readDocument() error {
	if isPretix(r.texts.Document) {
		return r.readPretix()
	}
	if r.options.anyGiven {
		return fmt.Errorf("--%s are for tables and pretix files; this file is a DEMS seating plan in JSON, so "+
			"omit them", strings.Join(tableFlags, ", --"))
	}

	text := r.texts.Document
	if len(text) > maxOwnBytes {
		return fmt.Errorf("the JSON is too large: the limit is %d MiB", maxOwnBytes>>20)
	}
	if bytes.Count(text, []byte("{")) > 2*dems.MaxPlaces { // each object would take a row's memory
		return errTooManyPlaces
	}

	type plan struct {
		dems.Plan
		Drawing jsontext.Value `json:"drawing"`
	}
	var document struct {
		plan
		Wrapped *plan  `json:"plan"`
		Kind    string `json:"kind"`
		Op      string `json:"op"`
	}
	document.Wrapped = &document.plan
	var target any = &document
	if jsontext.Value(text).Kind() == '[' {
		target = &document.Rows
	}
	if err := json.Unmarshal(text, target, json.RejectUnknownMembers(true)); err != nil {
		return explainJSON(text, err, documentExample)
	}
	if len(document.Rows) == 0 {
		return errors.New("the JSON has no rows; " + documentExample)
	}

	r.Plan = dems.Plan{Name: document.Name, Rows: document.Rows}
	for i, line := range r.Plan.Rows {
		r.Plan.Rows[i].Category = strings.ToLower(strings.TrimSpace(line.Category))
	}
	if err := checkDocument(r.Plan.Rows, int(document.Places)); err != nil || document.Drawing == nil {
		return err
	}

	drawing, err := dems.ParseDrawing(string(document.Drawing))
	if refusal, invalid := errors.AsType[*dems.Error](err); invalid {
		return errors.New(refusal.Detail)
	}
	r.Plan.Drawing = drawing
	return nil
}

// checkDocument compares lines with stated, the number of places that their JSON specifies. If stated is 0, it rejects
// labels that look like ranges instead.
func checkDocument(lines []dems.PlanRow, stated int) error {
	layout, err := seating.Compile(lines)
	switch {
	case err != nil:
		return err
	case stated == layout.Len():
		return nil
	case stated != 0:
		return fmt.Errorf(`the JSON says "places":%d, but its rows have %d; correct the rows or that number`, stated, layout.Len())
	}

	for _, r := range layout.Rows() {
		if at, cause := findFalseLabel(labelsIn(layout, r.Places)); at >= 0 {
			return fmt.Errorf("%s: %s; if it is a single seat, add "+
				"\"places\":%d next to \"rows\"", layout.Name(r.Places[at]), cause, layout.Len())
		}
	}
	return nil
}

func explainJSON(text []byte, err error, advice string) error {
	lineAt := func(offset int64) int { return 1 + bytes.Count(text[:min(int(offset), len(text))], []byte("\n")) }

	if broken, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Errorf("line %d is not valid JSON: %w", lineAt(broken.ByteOffset), broken.Err)
	}
	wrong, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		return err
	}

	fault := "has a value of the wrong kind"
	if errors.Is(err, json.ErrUnknownName) {
		fault = "is not a field of a seating plan"
	}
	return fmt.Errorf("line %d: %.60q %s; %s", lineAt(wrong.ByteOffset), wrong.JSONPointer.LastToken(), fault, advice)
}
