package seating

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// An Error says why lines are not a plan.
type Error struct {
	Lines  []int  // indexes of the lines at fault, from 0: none, one or two
	Place  string // the place that occurs twice, if that is the fault
	Reason string // a sentence without line numbers
}

// Error counts lines from 1.
func (e *Error) Error() string {
	switch len(e.Lines) {
	case 0:
		return e.Reason
	case 1:
		return fmt.Sprintf("line %d: %s", e.Lines[0]+1, e.Reason)
	default:
		return fmt.Sprintf("lines %d and %d: %s", e.Lines[0]+1, e.Lines[1]+1, e.Reason)
	}
}

func refuse(reason string, lines ...int) *Error {
	return &Error{Lines: slices.Compact(lines), Reason: reason}
}

func tooManyPlaces() string { return fmt.Sprintf("a plan can have at most %d seats", MaxPlaces) }

// Compile makes a plan of lines. Its errors are of type *Error. The caller checks the spelling of
// categories.
func Compile[L ~Line](lines []L) (*Plan, error) {
	if len(lines) == 0 {
		return nil, refuse("a plan needs at least one row")
	}
	if len(lines) > MaxPlaces {
		return nil, refuse(tooManyPlaces())
	}

	c := compiler{source: make([]Line, len(lines)), plan: &Plan{lines: make([]lineInfo, len(lines))}}
	for i, line := range lines {
		c.source[i] = line
	}

	if err := c.readCategories(); err != nil {
		return nil, err
	}
	for i := range lines {
		if fault := c.readLine(i); fault != "" {
			return nil, refuse(fault, i)
		}
	}
	plan := c.plan
	plan.labels = string(c.labels)

	c.findRows()
	if err := plan.joinLines(); err != nil {
		return nil, err
	}
	if err := plan.sortLabels(); err != nil {
		return nil, err
	}
	plan.layOutZones()
	plan.sortSections()
	plan.findSeams()
	plan.findBlocks()
	plan.empty = emptyHall(plan)
	return plan, nil
}

// Aisle marks an aisle in Line.Places and in the result of Labels.
const Aisle = "|"

// Labels checks one line by itself, and returns its labels and aisles from left to right. A label may occur twice.
func Labels(line Line) ([]string, error) {
	p := &Plan{lines: make([]lineInfo, 1), categories: []Category{{Name: line.Category}}}
	c := compiler{source: []Line{line}, plan: p}
	if fault := c.readLine(0); fault != "" {
		return nil, refuse(fault)
	}

	p.labels = string(c.labels)
	labels := make([]string, 0, p.Len())
	for place := range Place(p.Len()) {
		if p.AisleBefore(place) {
			labels = append(labels, Aisle)
		}
		labels = append(labels, p.Label(place))
	}
	if p.lines[0].aisleAfter {
		labels = append(labels, Aisle)
	}
	return labels, nil
}

type compiler struct {
	source []Line
	plan   *Plan
	labels []byte
}

func (c *compiler) readCategories() error {
	for i, line := range c.source {
		if (line.Category == "") != (c.source[0].Category == "") {
			return refuse("either all lines must have a category or none", 0, i)
		}
		at, found := c.plan.findCategory(line.Category)
		if found {
			continue
		}
		if len(c.plan.categories) == MaxCategories {
			return refuse(fmt.Sprintf("a plan has at most %d categories", MaxCategories), i)
		}
		c.plan.categories = slices.Insert(c.plan.categories, at, Category{Name: line.Category})
	}
	c.plan.categories = slices.Clip(c.plan.categories)
	return nil
}

// readLine adds the places of line i. It returns the line's fault, or "".
func (c *compiler) readLine(i int) string {
	line, info := &c.source[i], &c.plan.lines[i]
	line.Section, line.Row = trim(line.Section), trim(line.Row)
	if fault := partFault(line.Section); fault != "" {
		return "the section " + fault
	}
	if fault := partFault(line.Row); fault != "" {
		return "the row " + fault
	}

	info.first, info.rank = Place(c.plan.Len()), line.Rank
	info.category, _ = c.plan.findCategory(line.Category)
	aisle := false
	for block := range strings.SplitSeq(line.Places, Aisle) {
		// People write a comma beside an aisle, too: "1,2,|,3".
		block = strings.TrimSuffix(strings.TrimPrefix(trim(block), ","), ",")
		if block != "" {
			first := c.plan.Len()
			if fault := c.readBlock(i, block); fault != "" {
				return fault
			}
			c.plan.places[first].aisleBefore = aisle
		}
		aisle, info.aisleAfter = true, block == ""
	}

	info.end = Place(c.plan.Len())
	if info.end == info.first {
		return "it has no seats"
	}
	c.plan.categories[info.category].Places += int(info.end - info.first)
	return ""
}

// readBlock adds the places between two aisles. It returns their fault, or "".
func (c *compiler) readBlock(line int, block string) string {
	for item := range strings.SplitSeq(block, ",") {
		item = trim(item)
		if item == "" {
			return "a label is missing between two commas"
		}
		if fault := partFault(item); fault != "" {
			return "the label " + fault
		}
		labels, ok := parseSeries(item)
		if !ok {
			return fmt.Sprintf(`the range "%s" needs a number of up to 18 digits at each end`, item)
		}
		if c.plan.Len()+labels.count() > MaxPlaces {
			return tooManyPlaces()
		}

		c.plan.places = slices.Grow(c.plan.places, labels.count())
		for i := range labels.count() {
			c.labels = labels.appendLabel(c.labels, i)
			c.plan.places = append(c.plan.places, placeInfo{labelEnd: uint32(len(c.labels)), line: uint32(line)})
		}
	}
	return ""
}

// findRows gives each line its row. Rows stand in the order of their first lines.
func (c *compiler) findRows() {
	compareNames := func(a, b int) int {
		return cmp.Or(compareParts(c.source[a].Section, c.source[b].Section), compareParts(c.source[a].Row, c.source[b].Row))
	}
	byName := sortedIndexes(len(c.source), compareNames)

	var heads []int // the first line of each row, by name
	headOf := make([]int, len(c.source))
	for i, line := range byName {
		if i == 0 || compareNames(byName[i-1], line) != 0 {
			heads = append(heads, line)
		}
		headOf[line] = heads[len(heads)-1]
	}

	p := c.plan
	p.rows = make([]Row, 0, len(heads))
	for line, head := range headOf {
		if head == line {
			p.lines[head].row = len(p.rows)
			p.rows = append(p.rows, Row{Section: c.source[line].Section, Name: c.source[line].Row})
		}
		p.lines[line].row = p.lines[head].row
	}
	p.rowsByName = make([]int, len(heads))
	for i, head := range heads {
		p.rowsByName[i] = p.lines[head].row
	}
}

// sortedIndexes sorts the numbers below count. Those that compare as equal keep their order.
func sortedIndexes(count int, compare func(a, b int) int) []int {
	indexes := make([]int, count)
	for i := range indexes {
		indexes[i] = i
	}
	slices.SortFunc(indexes, func(a, b int) int { return cmp.Or(compare(a, b), a-b) })
	return indexes
}

// joinLines fills the rows. A line passes its rank, and an aisle at its end, to the line that continues it.
func (p *Plan) joinLines() error {
	for i := range p.lines {
		line := &p.lines[i]
		row := &p.rows[line.row]
		if len(row.Places) == 0 {
			line.rank = cmp.Or(line.rank, 1)
		} else {
			before := int(p.places[row.Places[len(row.Places)-1]].line)
			left, first := &p.lines[before], &p.places[line.first]
			line.rank = cmp.Or(line.rank, left.rank)
			first.aisleBefore = first.aisleBefore || left.aisleAfter
			if line.rank != left.rank && line.category == left.category && !first.aisleBefore {
				return refuse("within a row, the rank can change only at an aisle or with the category", before, i)
			}
		}

		row.Places = slices.Grow(row.Places, int(line.end-line.first))
		for place := line.first; place < line.end; place++ {
			row.Places = append(row.Places, place)
		}
	}
	return nil
}

// sortLabels makes the index of each row's labels, and rejects a place that occurs twice.
func (p *Plan) sortLabels() error {
	for i := range p.rows {
		row := &p.rows[i]
		row.byLabel = slices.Clone(row.Places)
		slices.SortFunc(row.byLabel, func(a, b Place) int {
			return cmp.Or(compareParts(p.Label(a), p.Label(b)), cmp.Compare(a, b))
		})

		for at, second := range row.byLabel[1:] {
			if first := row.byLabel[at]; p.Label(first) == p.Label(second) {
				name := p.Name(first)
				err := refuse("the seat "+name+" occurs twice", int(p.places[first].line), int(p.places[second].line))
				err.Place = name
				return err
			}
		}
	}
	return nil
}
