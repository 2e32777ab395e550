package planfile

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
	"dems/internal/seating"
)

// These are the parts of pretix's seating plan that say something about places. A position is relative to that of
// the part around it.
type (
	pretixPlan struct {
		Name       string           `json:"name"`
		Zones      []pretixZone     `json:"zones"`
		Categories []pretixCategory `json:"categories"`
	}
	pretixZone struct {
		Name     string       `json:"name"`
		Position point        `json:"position"`
		Rows     []pretixRow  `json:"rows"`
		Areas    []pretixArea `json:"areas"`
	}
	pretixRow struct {
		Number    string       `json:"row_number"`
		SeatLabel string       `json:"seat_label"`
		Label     string       `json:"row_label"`
		Count     int          `json:"number_of_seats"`
		Position  point        `json:"position"`
		Seats     []pretixSeat `json:"seats"`
	}
	pretixSeat struct {
		Number   string `json:"seat_number"`
		Category string `json:"category"`
		Start    string `json:"start_direction"`
		Radius   option `json:"radius"`
		Position struct {
			X *float64 `json:"x"`
			Y *float64 `json:"y"`
		} `json:"position"`

		line int // of the file
	}
)

// isPretix reports whether a document is an object with zones.
func isPretix(text []byte) bool {
	decoder := jsontext.NewDecoder(bytes.NewBuffer(text))
	_, err := decoder.ReadToken()
	for err == nil && decoder.PeekKind() == '"' {
		if name, _ := decoder.ReadToken(); name.String() == "zones" {
			return true
		}
		err = decoder.SkipValue()
	}
	return false
}

// decodePretix decodes the document. It counts zones, rows, seats and shapes as it goes, and stops as soon as there are
// too many for a seating plan.
func (r *Reading) decodePretix() (plan pretixPlan, err error) {
	text := r.texts.Document
	line, offset := 1, int64(0)
	var zones, rows, seats, drawn int
	var stop error
	admit := func(count *int) error {
		stop = r.texts.Proceed()
		*count++
		if *count > dems.MaxPlaces {
			stop = errTooManyPlaces
		}
		return cmp.Or(stop, errors.ErrUnsupported) // ErrUnsupported selects the default decoding
	}

	admitDrawn := func() error {
		drawn++
		if drawn > dems.MaxPlaces {
			stop = fmt.Errorf("the file has too many shapes, points or categories: a drawing has at most %d shapes", dems.MaxShapes)
		}
		return cmp.Or(stop, errors.ErrUnsupported)
	}

	err = json.Unmarshal(text, &plan, json.WithUnmarshalers(json.JoinUnmarshalers(
		json.UnmarshalFromFunc(func(*jsontext.Decoder, *pretixZone) error { return admit(&zones) }),
		json.UnmarshalFromFunc(func(*jsontext.Decoder, *pretixRow) error { return admit(&rows) }),
		json.UnmarshalFromFunc(func(*jsontext.Decoder, *pretixArea) error { return admitDrawn() }),
		json.UnmarshalFromFunc(func(*jsontext.Decoder, *pretixCorner) error { return admitDrawn() }),
		json.UnmarshalFromFunc(func(*jsontext.Decoder, *pretixCategory) error { return admitDrawn() }),
		json.UnmarshalFromFunc(refuseNull),
		json.UnmarshalFromFunc(func(decoder *jsontext.Decoder, t *pretixText) error {
			if decoder.PeekKind() == '"' { // as the first version of the format has it
				return json.UnmarshalDecode(decoder, &t.Text)
			}
			return errors.ErrUnsupported
		}),
		json.UnmarshalFromFunc(func(decoder *jsontext.Decoder, s *pretixSeat) error {
			start := int64(len(text) - len(bytes.TrimLeft(text[decoder.InputOffset():], ", \t\r\n")))
			line += bytes.Count(text[offset:start], []byte("\n"))
			s.line, offset = line, start
			return admit(&seats)
		}),
	)))
	switch {
	case err != nil:
		return plan, cmp.Or(stop, explainJSON(text, err, "save the plan again in pretix's editor"))
	case seats == 0:
		return plan, errors.New("the zones have no rows with seats")
	}
	return plan, nil
}

// refuseNull rejects null for a number. JavaScript writes it for one that is not finite, and it would be read as 0.
func refuseNull(decoder *jsontext.Decoder, _ *float64) error {
	if decoder.PeekKind() == 'n' {
		return errors.New("not a number")
	}
	return errors.ErrUnsupported
}

// converter gathers the seats of a pretix plan in rows.
type converter struct {
	*builder
	originals map[spelling]string // of the names of sections and rows
	renamed   [meaningCount]int
	areas     []pretixArea // with their positions in the hall
	signs     signs
	labels    map[rowName]string // that the names of rows leave out
	omissions []omission
}

// readPretix reads the JSON of pretix's seating editor.
func (r *Reading) readPretix() error {
	if o := &r.options; o.mappings != nil || o.shared.Choices != nil || o.values != [meaningCount]string{} {
		return errors.New("--column, --set and --only are for tables; this file is JSON, so omit them")
	}
	plan, err := r.decodePretix()
	if err != nil {
		return err
	}

	c := &converter{
		builder: newBuilder(&table{Reading: r, texts: r.texts}), originals: make(map[spelling]string),
		signs: signs{stages: make(map[string][]point)}, labels: make(map[rowName]string),
	}
	labels := findRowLabels(plan.Zones)
	for _, zone := range plan.Zones {
		if err := c.addZone(zone, labels); err != nil {
			return err
		}
	}
	if !c.checkCategories() || c.isSpoiled() {
		return nil
	}

	measure(c.rows)
	if !c.face(c.signs) {
		return nil
	}
	c.applyLabels()
	for m, count := range c.renamed {
		if count > shownRenames {
			r.note("the names of %s are changed in this way", counted(count, meaning(m).noun()))
		}
	}

	r.Plan.Name = strings.Join(strings.Fields(plan.Name), " ")
	c.writeRows()
	c.draw(plan.Categories)
	c.noteOmissions()
	return nil
}

func (c *converter) addZone(zone pretixZone, labels *rowLabels) error {
	sectionName, err := c.rename(section, zone.Name)
	if err != nil {
		return err
	}

	for _, area := range zone.Areas {
		area.Position = area.Position.plus(zone.Position)
		c.areas = append(c.areas, area)
		c.signs.add(sectionName, area.Text.Text, area.locate(area.Text.Position))
	}

	occupied := make(map[point]string)
	for _, r := range zone.Rows {
		text, label := labels.nameOf(zone.Name, r)
		name, err := c.rename(row, text)
		if err != nil {
			return err
		}
		if label != "" && len(r.Seats) > 0 {
			c.labels[rowName{sectionName, name}] = label
		}

		r.Position = r.Position.plus(zone.Position)
		if err := c.addRow(rowName{sectionName, name}, r, occupied); err != nil {
			return err
		}
	}
	return nil
}

// usualRadius is that of a seat without one.
const usualRadius = 10

// addRow adds the seats of a row, and enters their names at the positions that they occupy in their zone.
func (c *converter) addRow(name rowName, r pretixRow, occupied map[point]string) error {
	if r.Count != 0 && r.Count != len(r.Seats) {
		return fmt.Errorf("the row %s has %s, but its number_of_seats is %d", name, counted(len(r.Seats), "seat"), r.Count)
	}

	if len(r.Seats) > 0 && !addsNothing(r.SeatLabel, "", place) {
		c.omit("seat labels, in favour of the numbers", fmt.Sprintf("%s in %s", sheet.Excerpt(r.SeatLabel), name))
	}

	for _, s := range r.Seats {
		label, line := c.noteRename(place, s.Number, singleLabel(s.Number)), &sheet.TextRow{Location: sheet.Location{Line: s.line}}
		if label == "" || s.Position.X == nil || s.Position.Y == nil {
			return fmt.Errorf("a seat of the row %s lacks its seat_number or its position", name)
		}

		e := entry{labels: []string{label}, stem: rangeStem(label), position: r.Position.plus(point{*s.Position.X, *s.Position.Y})}
		e.category = c.categoryName(cmp.Or(strings.TrimSpace(s.Category), c.options.category))
		if len(c.categories) > dems.MaxCategories {
			return fmt.Errorf("%s: a plan has at most %d categories", line.Location, dems.MaxCategories)
		}
		if problem := c.addPlaces(c.rowNamed(name), &e, line); problem != nil {
			problem.Cause += "; renumber it, or give each block a zone of its own"
			c.Problems.Add(problem)
			continue
		}

		if other := occupied[e.position]; other != "" {
			return fmt.Errorf("%s: the seat %s/%s lies on top of %s; move or remove one", line.Location, name, label, other)
		}
		occupied[e.position] = name.String() + "/" + label

		if s.Start != "" {
			c.omit("the seats from which rows are filled", occupied[e.position])
		}
		if s.Radius != 0 && s.Radius != usualRadius {
			c.omit("the sizes of seats", occupied[e.position])
		}
	}
	return c.texts.Proceed()
}

// singleLabel returns a label that stands for one place, and does not look like a range.
func singleLabel(text string) string {
	label := fitPart(text)
	if !strings.ContainsAny(label, "-–") {
		return label
	}
	if slices.Equal(slices.Collect(seating.FirstLabels(label, 2)), []string{label}) && !likeRange.MatchString(label) {
		return label
	}
	return dashesToDots.Replace(label)
}

var dashesToDots = strings.NewReplacer("-", ".", "–", ".")

// rangeStem returns what stands before a label's number, if both ends of a range can have it. The largest halls fit
// into a plan only as ranges.
func rangeStem(label string) string {
	const longest = 10 // bytes, so that a range is no longer than a label may be

	if len(label) > longest || strings.ContainsAny(label, "-–") {
		return ""
	}
	return strings.TrimRight(label, "0123456789")
}

// rename turns text into a valid name for a section or a row. It fails if two different texts would get the same name.
func (c *converter) rename(of meaning, text string) (string, error) {
	text = strings.Join(strings.Fields(text), " ")
	name := fitPart(text)
	switch original, seen := c.originals[spelling{of, name}]; {
	case !seen:
		c.originals[spelling{of, name}] = text
		c.noteRename(of, text, name)
		c.noteLookalike(of, name)
	case original != text:
		return "", fmt.Errorf("the %ss %s and %s would both be called %q; rename one", of.noun(), sheet.Excerpt(original), sheet.Excerpt(text), name)
	}
	return name, nil
}

// noteLookalike warns of a name that differs from an earlier one only in its spelling. It does not merge them, because
// a and A may be different rows.
func (c *converter) noteLookalike(of meaning, name string) {
	key := spellingOf(of, name)
	if first, seen := c.spellings[key]; seen {
		c.note("warning: %+q and %+q are two %ss; if they are the same, use the same spelling", first, name, of.noun())
	}
	c.spellings[key] = name
}

// noun returns what a message calls a value with this meaning. Only the column is called "place".
func (m meaning) noun() string {
	if m == place {
		return "seat"
	}
	return m.String()
}

// shownRenames is how many changed names of each kind get a note.
const shownRenames = 3

// noteRename notes that text was changed to name, if they differ. It returns name.
func (c *converter) noteRename(of meaning, text, name string) string {
	if name != text {
		c.renamed[of]++
		if c.renamed[of] <= shownRenames {
			c.note("the %s %s is called %s", of.noun(), sheet.Excerpt(text), name)
		}
	}
	return name
}

// checkCategories reports whether all seats have a category, or none. pretix does not sell a seat without one.
func (c *converter) checkCategories() bool {
	before := c.Problems.Rows
	for _, r := range c.rows {
		for _, s := range r.seats {
			if s.category == "" && len(c.categories) > 0 {
				c.Problems.Add(&sheet.Problem{Location: s.line.Location, Value: r.String() + "/" + s.label, Fix: &categoryFlag,
					Cause: "either all seats must have a category or none: choose one in the editor, or pass --category"})
			}
		}
	}
	return c.Problems.Rows == before
}
