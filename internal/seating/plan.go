// Package seating has the plans of halls, the places that are taken in them, and the choice of the best
// free places. It knows no events or orders.
//
// Nodes run it while they apply entries, so it is deterministic: it has no clock, map, floating point or Unicode table,
// and starts no goroutines. Results depend on which places are taken and blocked, and never on the order in which that
// happened.
package seating

import (
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// MaxPlaces is the most places in a plan: those of a large stadium.
	MaxPlaces = 100_000
	// MaxCategories is the most categories in a plan, as in an event.
	MaxCategories = 32
	// MaxPartCharacters is the length of the longest section, row or label. It fits on a ticket.
	MaxPartCharacters = 32
	// MaxNameBytes is the length of the longest name of a place.
	MaxNameBytes = 3*MaxPartCharacters*utf8.UTFMax + 2
	// MaxParty is the most places that are chosen at once. It must stay at least two below longGap, because gapsFor
	// looks for gaps of size+2.
	MaxParty = 100
)

// A Line lists places of one row and category. A further line of the same section and row continues
// the row to the right. It is the underlying type of dems.PlanRow, tags included, so Compile takes those, too.
//
// The order in Places determines which seats are adjacent. Their numbers cannot, because many halls do not number seats
// consecutively.
type Line = struct {
	Section  string `json:"section,omitzero"`
	Row      string `json:"row,omitzero"`
	Category string `json:"category,omitzero"`
	// Places has labels and ranges between commas, from left to right, and "|" for an aisle.
	Places string `json:"places"`
	// Rank is lower for better places. Zero means that of the line it continues, or else 1.
	Rank uint32 `json:"rank,omitzero"`
}

// A Place is an index in the plan's order: line by line as given, and from left to right.
type Place uint32

// A Category counts the places of one category in a plan.
type Category struct {
	Name    string
	Places  int
	Longest int // places in the largest gap of the empty hall
}

// A Row is all lines of one section and row.
type Row struct {
	Section, Name string
	Places        []Place // from left to right

	byLabel []Place
	turn    int // the row's index in Plan.bySection
}

// A Plan is the layout of a hall. It never changes, so goroutines may share it. Callers must not change
// the slices that it returns.
type Plan struct {
	labels     string // of all places, one after the other
	places     []placeInfo
	lines      []lineInfo
	rows       []Row // from front to back
	rowsByName []int
	bySection  []int      // the rows, section after section, and in each from front to back
	categories []Category // by name
	zones      []zone     // one for each category
	empty      *Hall
}

type placeInfo struct {
	labelEnd    uint32 // in Plan.labels
	line        uint32
	slot        uint32 // in the zone of its category
	aisleBefore bool
}

type lineInfo struct {
	first, end    Place
	row, category int
	rank          uint32
	aisleAfter    bool
}

// Len returns the number of places.
func (p *Plan) Len() int { return len(p.places) }

// Rows returns the rows from front to back.
func (p *Plan) Rows() []Row { return p.rows }

// AisleBefore reports whether an aisle is to the left of a place.
func (p *Plan) AisleBefore(place Place) bool { return p.places[place].aisleBefore }

func (p *Plan) lineOf(place Place) *lineInfo { return &p.lines[p.places[place].line] }

// locate returns the zone of a place and its slot there.
func (p *Plan) locate(place Place) (*zone, int) {
	return &p.zones[p.lineOf(place).category], int(p.places[place].slot)
}

// Label returns the last part of a place's name.
func (p *Plan) Label(place Place) string {
	var start uint32
	if place > 0 {
		start = p.places[place-1].labelEnd
	}
	return p.labels[start:p.places[place].labelEnd]
}

// AppendName appends the name of a place.
func (p *Plan) AppendName(dst []byte, place Place) []byte {
	row := &p.rows[p.lineOf(place).row]
	dst = append(append(dst, row.Section...), '/')
	dst = append(append(dst, row.Name...), '/')
	return append(dst, p.Label(place)...)
}

// Name returns the name of a place, such as "Stalls/A/7".
func (p *Plan) Name(place Place) string {
	return string(p.AppendName(make([]byte, 0, 64), place))
}

// Find returns the place that has a canonical name.
func (p *Plan) Find(name string) (Place, bool) {
	row, label := p.findRow(name)
	if row == nil {
		return 0, false
	}
	return p.findLabel(row, label)
}

// Expand returns the places of a canonical name whose label may be a range. "Stalls/B/1-4" stands for
// the labels 1, 2, 3 and 4, wherever they are in the row. It fails unless the plan has them all.
func (p *Plan) Expand(nameOrRange string) ([]Place, bool) {
	row, item := p.findRow(nameOrRange)
	labels, ok := parseSeries(item)
	if row == nil || !ok || labels.count() > len(row.Places) {
		return nil, false
	}

	places := make([]Place, labels.count())
	var buffer [MaxPartCharacters]byte
	for i := range places {
		if places[i], ok = p.findLabel(row, string(labels.appendLabel(buffer[:0], i))); !ok {
			return nil, false
		}
	}
	return places, true
}

// maxExpanded bounds the places that one list names, so ranges that overlap cannot hold up a node.
const maxExpanded = 2 * MaxPlaces

// ExpandAll is Expand for a list. If it fails, it returns the first name that is unknown or makes the list too long.
func (p *Plan) ExpandAll(names iter.Seq[string]) (places []Place, refused []string) {
	for name := range names {
		some, found := p.Expand(name)
		places = append(places, some...)
		if !found || len(places) > maxExpanded {
			return nil, []string{name}
		}
	}
	return places, nil
}

// findRow returns the row of a name, or nil, and the last part of the name.
func (p *Plan) findRow(name string) (*Row, string) {
	section, rowName, label, ok := splitName(name)
	at, found := slices.BinarySearchFunc(p.rowsByName, rowName, func(row int, rowName string) int {
		if p.rows[row].Section != section {
			return compareParts(p.rows[row].Section, section)
		}
		return compareParts(p.rows[row].Name, rowName)
	})
	if !ok || !found {
		return nil, ""
	}
	return &p.rows[p.rowsByName[at]], label
}

func (p *Plan) findLabel(row *Row, label string) (Place, bool) {
	// Most rows count from 1, so a number says where it is.
	if at := smallNumber(label) - 1; at >= 0 && at < len(row.byLabel) && p.Label(row.byLabel[at]) == label {
		return row.byLabel[at], true
	}

	at, found := slices.BinarySearchFunc(row.byLabel, label, func(place Place, label string) int {
		return compareParts(p.Label(place), label)
	})
	if !found {
		return 0, false
	}
	return row.byLabel[at], true
}

// smallNumber returns the value of a label of up to four digits, or else 0.
func smallNumber(label string) (number int) {
	for i := range len(label) {
		if i >= 4 || label[i] < '0' || label[i] > '9' {
			return 0
		}
		number = 10*number + int(label[i]-'0')
	}
	return number
}

// compareParts puts shorter texts first. A range of numbers is then in order already, and sorts in
// linear time.
func compareParts(a, b string) int {
	if len(a) != len(b) {
		return len(a) - len(b)
	}
	return strings.Compare(a, b)
}

// CategoryOf returns the name of a place's category.
func (p *Plan) CategoryOf(place Place) string { return p.categories[p.lineOf(place).category].Name }

// Categories returns the categories by name. A plan without categories has one named "".
func (p *Plan) Categories() []Category { return p.categories }

// Category returns the category that has a name. The receiver may be nil.
func (p *Plan) Category(name string) (Category, bool) {
	if p == nil {
		return Category{}, false
	}

	at, found := p.findCategory(name)
	if !found {
		return Category{}, false
	}
	return p.categories[at], true
}

// SeatsWith returns the number of places, plus the seats of those categories that the plan lacks. The receiver may be nil.
func (p *Plan) SeatsWith(categories iter.Seq2[string, uint32]) (total uint32) {
	if p != nil {
		total = uint32(p.Len())
	}
	for name, seats := range categories {
		if _, isNumbered := p.Category(name); !isNumbered {
			total += seats
		}
	}
	return total
}

// SeatsWithin is like SeatsWith, but counts a category of the plan only up to its quota in categories.
func (p *Plan) SeatsWithin(categories iter.Seq2[string, uint32]) uint32 {
	total := p.SeatsWith(categories)
	for name, seats := range categories {
		if c, _ := p.Category(name); int(seats) < c.Places {
			total -= uint32(c.Places) - seats
		}
	}
	return total
}

// Limited returns how many seats of c an event sells: c.Places, or its quota in categories if that is lower. A quota
// that covered all of the category's seats in the event's previous plan, former, is not a limit. former may be nil.
func (c Category) Limited(categories iter.Seq2[string, uint32], former *Plan) int {
	before, wasNumbered := former.Category(c.Name)
	for name, seats := range categories {
		isLimit := !wasNumbered || int(seats) < before.Places
		if name == c.Name && isLimit {
			return min(int(seats), c.Places)
		}
	}
	return c.Places
}

func (p *Plan) findCategory(name string) (int, bool) {
	return slices.BinarySearchFunc(p.categories, name, func(category Category, name string) int {
		return strings.Compare(category.Name, name)
	})
}
