package sheets

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/importing/sheet"
)

// viewMembers are the JSON fields that an event has in a response, but not in an export.
var viewMembers = []string{"city", "slot", "available", "byCategory", "inside"}

// exportTableWriter writes the export lines of one kind, and tracks the data from a newer cluster that it has to omit.
type exportTableWriter struct {
	*sheet.Writer
	output io.Writer // where Writer writes to
	format sheet.Format
	kind   dems.ExportKind

	hasPlans  bool // the export includes the seating plans along with the events
	usesPlans bool // an exported event has a seating plan

	rows      int
	lostRows  int
	firstLost string          // the unknown values in the first of the lostRows
	kinds     map[string]bool // the unknown kinds of line that were skipped
	fields    map[string]bool // the unknown fields that were omitted from rows
}

func (t *exportTableWriter) write(line client.ExportedLine) error {
	if line.Kind.Op() == 0 {
		t.kinds[string(line.Kind)] = true
	}
	if line.Kind == dems.ExportType && line.Event.Key.ValidType() {
		return t.Write(line.ExportLine)
	}
	if line.Kind == dems.ExportPlan && t.kind == dems.ExportEvent && t.format == sheet.NDJSON {
		t.hasPlans = true
	} else if line.Kind != t.kind {
		return nil
	}
	if details := line.Event.Details; details != nil && details.Plan != "" {
		t.usesPlans = true
	}

	isNamed := line.Event.Key.Valid() && (line.Kind == dems.ExportEvent || line.Customer.Valid())
	switch {
	case line.Unknown == nil:
	case t.format == sheet.NDJSON:
		t.rows++
		return t.passOn(line)
	case !isNamed && line.Plan == nil:
		if t.lostRows == 0 {
			t.firstLost = line.Unknown.String()
		}
		t.lostRows++
		return nil
	}

	for pointer := range line.Unknown {
		t.fields[strings.TrimPrefix(pointer, "/")] = true
	}
	t.rows++
	return t.Write(line.ExportLine)
}

// passOn writes line as an NDJSON operation. It works on the raw JSON, to preserve what this version doesn't know.
func (t *exportTableWriter) passOn(line client.ExportedLine) error {
	var members map[string]jsontext.Value
	if err := json.Unmarshal(line.JSON, &members); err != nil {
		return err
	}
	follows := sheet.KeepParameters(members)
	for _, name := range viewMembers {
		delete(members, name)
	}

	text, err := json.Marshal(members, json.Deterministic(true))
	if err == nil {
		err = t.Finish() // for NDJSON it only flushes the earlier lines
	}
	if err == nil {
		_, err = t.output.Write(append(text, '\n'))
	}
	if err == nil && follows && line.Event.Key.Valid() {
		err = t.WriteFollowing(line.Event.Key)
	}
	return err
}

// reportUnknown warns of what a finished table lacks. Missing rows are an error.
func (t *exportTableWriter) reportUnknown(p *cli.Program) error {
	if len(t.kinds) > 0 {
		p.WarnNewer("has omitted lines of the kinds %s; use GET /v1/export to get them",
			cli.SomeOf(slices.Collect(maps.Keys(t.kinds))))
	}
	if len(t.fields) > 0 {
		p.WarnNewer("has omitted the fields %s; use "+
			"--format ndjson to get them", cli.SomeOf(slices.Collect(maps.Keys(t.fields))))
	}

	if t.lostRows > 0 {
		return fmt.Errorf("the table is missing %d of %d rows, because their IDs or types are newer than this "+
			"demsctl (%.200s): use --format ndjson, or the same version of demsctl as the cluster", t.lostRows, t.lostRows+t.rows, t.firstLost)
	}
	return nil
}
