package dems

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"dems/internal/seating"
)

// PlanID identifies a seating plan. It has the same format as a custom event ID, such as TOR:main.
type PlanID string

// ParsePlanID parses a city, a colon and a name, in either case.
func ParsePlanID(text string) (PlanID, bool) {
	id, valid := ParseEventID(text)
	if !valid || !id.IsOwn() {
		return "", false
	}
	return PlanID(id.String()), true
}

// Valid reports whether the ID is canonical.
func (p PlanID) Valid() bool { return p.City().Valid() && validEventName(string(p[len("TOR:"):])) }

// City returns the city of the plan, or the zero City for a malformed ID.
func (p PlanID) City() City {
	if len(p) < len("TOR:") || p[3] != ':' {
		return City{}
	}
	return City{p[0], p[1], p[2]}
}

// Plan is a seating plan, which describes the numbered seats in a hall. The API calls these seats places. The plan's
// rows are shared, and must not be modified.
type Plan struct {
	ID     PlanID    `json:"planID"`
	Name   string    `json:"name,omitzero"`
	Places uint32    `json:"places"`        // the number of seats; set only in responses
	Rows   []PlanRow `json:"rows,omitzero"` // from front to back; omitted from lists of plans

	// Drawing is omitted from lists of plans. When you upload a plan, nil keeps the
	// existing drawing as long as the seats are unchanged, and an empty Drawing removes it.
	Drawing *Drawing `json:"drawing,omitzero"`
}

// PlanRow is one entry in a seating plan. If a later entry has the same section and row, it continues that row.
type PlanRow struct {
	Section  string `json:"section,omitzero"`
	Row      string `json:"row,omitzero"`
	Category string `json:"category,omitzero"` // either every entry in a plan has a category, or none does
	Places   string `json:"places"`            // from left to right: labels, ranges, and | for an aisle, such as "9,7,5 | 1-4"
	Rank     uint32 `json:"rank,omitzero"`     // seats with a lower rank are sold first; 0 means 1
}

// PlaceMap reports which of an event's numbered seats are free.
type PlaceMap struct {
	Plan  PlanID `json:"plan"`
	State string `json:"state"` // one character per seat, in plan order: . free, x taken, # blocked
}

// Validate returns an *Error that identifies the first mistake in the plan's rows or drawing, or nil if there is none.
func (p *Plan) Validate() error {
	if refusal := checkRows(p.Rows); refusal != nil {
		return refusal
	}

	layout, err := seating.Compile(p.Rows)
	if err != nil {
		return newError(MalformedRequest, err.Error())
	}

	if !p.Drawing.IsEmpty() && len(p.Drawing.Positions) != layout.Len() {
		return Errorf(MalformedRequest, "The drawing has %d positions, but the rows have %d seats. "+
			"Provide one position for each seat.",
			len(p.Drawing.Positions), layout.Len())
	}
	return p.checkDrawing()
}

// rowsBytes returns a lower bound for the size of rows in JSON.
func rowsBytes(rows []PlanRow) (size int) {
	for _, row := range rows {
		size += len(`{"places":""},`) + len(row.Section) + len(row.Row) + len(row.Category) + len(row.Places)
	}
	return size
}

// checkRows checks what package seating does not: the size of a plan, and the names of its categories.
func checkRows(rows []PlanRow) *Error {
	for i, row := range rows {
		if row.Category != "" && !ValidCategory(row.Category) {
			return newError(MalformedRequest, fmt.Sprintf("Line %d of rows: %s", i+1, wrongCategory))
		}
		if row.Rank > MaxPlaces {
			return newError(MalformedRequest, fmt.Sprintf("Line %d of rows: %s", i+1, wrongRank))
		}
	}

	if len(rows) == 0 || rowsBytes(rows) > MaxPlanBytes {
		return newError(MalformedRequest, wrongRows)
	}
	return nil
}

// parseRows sets p.Rows from the JSON list in text, and then validates the whole plan.
func (p *Plan) parseRows(text string) error {
	if err := json.Unmarshal([]byte(text), &p.Rows, json.RejectUnknownMembers(true)); err != nil {
		return explainRows(err)
	}
	for i := range p.Rows {
		p.Rows[i].Category = foldCategory(p.Rows[i].Category)
	}
	return p.Validate()
}

// explainRows converts err, from decoding a plan's rows, to the error for the client. If possible, the message
// identifies the row and its field.
func explainRows(err error) error {
	var path []string
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		path = slices.Collect(wrong.JSONPointer.Tokens())
	}
	if len(path) < 2 {
		return newError(MalformedRequest, wrongRows)
	}

	at, _ := strconv.Atoi(path[0])
	switch {
	case errors.Is(err, json.ErrUnknownName):
		return Errorf(MalformedRequest, "Line %d of rows has an unknown field %.40q. %s", at+1, path[1], wrongRows)
	case path[1] == "rank":
		return Errorf(MalformedRequest, "Line %d of rows: %s", at+1, wrongRank)
	}
	return Errorf(MalformedRequest, "Line %d of rows: %s must be a JSON string.", at+1, path[1])
}

func (r *PlanRow) appendJSON(dst []byte) []byte {
	members := appendTextMember(nil, "section", r.Section)
	members = appendTextMember(members, "row", r.Row)
	members = appendTextMember(members, "category", r.Category)
	members = appendTextMember(members, "places", r.Places)
	if r.Rank != 0 {
		members = appendNumberMember(members, "rank", uint64(r.Rank))
	}
	return appendObject(dst, members)
}

// PlaceList is a list of seat numbers, each consisting of a section, a row and a label, such as
// "Stalls/A/7,Stalls/A/5". It is a string so that commands and bodies stay comparable. In JSON, it is a list.
type PlaceList string

// NewPlaceList returns a list of the given seat numbers. It doesn't validate them.
func NewPlaceList(places ...string) PlaceList { return PlaceList(strings.Join(places, ",")) }

// ParsePlaceList parses a JSON list or a comma-separated list of seat numbers. A seat number can omit its section if
// that is empty, and also its row if both are empty.
func ParsePlaceList(text string) (PlaceList, bool) {
	var places []string
	if json.Unmarshal([]byte(text), &places) != nil {
		if jsontext.Value(text).Kind() == '[' && jsontext.Value(text).IsValid() {
			return "", false
		}
		places = strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == '\n' })
	}
	return canonicalPlaces(places)
}

func canonicalPlaces(places []string) (PlaceList, bool) {
	for i, typed := range places {
		if seating.ValidName(typed) {
			continue
		}

		places[i] = seating.CanonicalName(typed)
		if !seating.ValidName(places[i]) {
			return "", false
		}
	}
	return NewPlaceList(places...), true
}

// Len returns the number of entries in the list. A range counts as one entry.
func (l PlaceList) Len() int {
	if l == "" {
		return 0
	}
	return strings.Count(string(l), ",") + 1
}

// All yields the seat numbers in order.
func (l PlaceList) All() iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := string(l); rest != ""; {
			var place string
			place, rest, _ = strings.Cut(rest, ",")
			if !yield(place) {
				return
			}
		}
	}
}

// Valid reports whether each seat number has a section, a row and a label. It doesn't check that the seats exist in a
// seating plan.
func (l PlaceList) Valid() bool {
	for place := range l.All() {
		if !seating.ValidName(place) {
			return false
		}
	}
	return !strings.HasSuffix(string(l), ",")
}

// CanPick reports whether the list is valid in a request for the given number of seats. It must either be empty, or
// have a different seat number for each seat.
func (l PlaceList) CanPick(seats uint32) bool {
	if l == "" {
		return true
	}
	if seats > MaxSeats || l.Len() != int(seats) || !l.Valid() {
		return false
	}

	places := make([]string, 0, 8) // avoids an allocation for up to eight seats
	for place := range l.All() {
		places = append(places, place)
	}
	slices.Sort(places)
	return len(slices.Compact(places)) == int(seats)
}

func (l PlaceList) appendJSON(dst []byte) []byte {
	dst = append(dst, '[')
	start := len(dst)
	for place := range l.All() {
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst = appendPlace(dst, place)
	}
	return append(dst, ']')
}

// appendPlace appends the seat number place as a JSON string.
func appendPlace(dst []byte, place string) []byte {
	dst, _ = jsontext.AppendQuote(dst, place) // the only error is invalid UTF-8, which is replaced
	return dst
}

// MarshalJSON returns a list of strings.
func (l PlaceList) MarshalJSON() ([]byte, error) { return l.appendJSON(nil), nil }

// UnmarshalJSON is the inverse of MarshalJSON.
func (l *PlaceList) UnmarshalJSON(text []byte) error {
	var places []string
	err := json.Unmarshal(text, &places)
	list, valid := canonicalPlaces(places)
	if err != nil || !valid {
		return newError(MalformedRequest, wrongPlaces)
	}
	*l = list
	return nil
}

// Categories lists an event's categories and their numbers of seats, sorted by name, such as "stalls=300,student=50".
// It is a string so that Details stays comparable. ParseCategories returns the canonical form. In JSON, it is an
// object.
type Categories string

// ValidCategory reports whether name is a valid category name. It must consist of 1 to 64 of the characters that are
// allowed in a custom event ID.
func ValidCategory(name string) bool { return validEventName(name) }

type category struct {
	name  string
	seats uint32
}

// ParseCategories parses a JSON object such as {"stalls":300}, or a list such as stalls=300, student=50. Names can
// contain uppercase letters, and can be in any order.
func ParseCategories(text string) (Categories, bool) {
	text = strings.TrimFunc(text, isBlank)
	parse := parseCategoryList
	if strings.HasPrefix(text, "{") {
		parse = parseCategoryObject
	}

	list, ok := parse(text)
	slices.SortFunc(list, func(a, b category) int { return cmp.Compare(a.name, b.name) })

	parts := make([]string, len(list))
	for i, c := range list {
		ok = ok && ValidCategory(c.name)
		parts[i] = c.name + "=" + strconv.FormatUint(uint64(c.seats), 10)
	}

	categories := Categories(strings.Join(parts, ","))
	return categories, ok && categories.Valid()
}

func parseCategoryObject(text string) (list []category, ok bool) {
	var object map[string]*uint32
	if json.Unmarshal([]byte(text), &object) != nil {
		return nil, false
	}

	for name, seats := range object {
		if seats == nil {
			return nil, false
		}
		list = append(list, category{foldCategory(name), *seats})
	}
	return list, true
}

func parseCategoryList(text string) (list []category, ok bool) {
	isSeparator := func(r rune) bool { return r == ',' || r == ';' || r == '\n' }

	for part := range strings.FieldsFuncSeq(text, isSeparator) {
		name, count, _ := strings.Cut(strings.Replace(part, ":", "=", 1), "=")
		seats, valid := parseCount(count)
		if !valid {
			return nil, false
		}
		list = append(list, category{foldCategory(name), seats})
	}
	return list, true
}

// Valid reports whether the text is canonical: at most MaxCategories names in ascending order, each with
// 0 to MaxCapacity seats.
func (c Categories) Valid() bool {
	if c == "" {
		return true
	}

	last, count := "", 0
	for part := range strings.SplitSeq(string(c), ",") {
		name, text, _ := strings.Cut(part, "=")
		seats, err := strconv.ParseUint(text, 10, 32)
		validSeats := err == nil && seats <= MaxCapacity && strconv.FormatUint(seats, 10) == text
		if !validSeats || !ValidCategory(name) || name <= last {
			return false
		}
		last, count = name, count+1
	}
	return count <= MaxCategories
}

// All yields each category's name and number of seats, sorted by name. The categories must be valid.
func (c Categories) All() iter.Seq2[string, uint32] {
	return func(yield func(string, uint32) bool) {
		for rest := string(c); rest != ""; {
			var part string
			part, rest, _ = strings.Cut(rest, ",")
			name, count, _ := strings.Cut(part, "=")
			seats, _ := parseCount(count)
			if !yield(name, seats) {
				return
			}
		}
	}
}

// appendJSON appends valid categories as an object.
func (c Categories) appendJSON(dst []byte) []byte {
	var members []byte
	for name, seats := range c.All() {
		members = appendNumberMember(members, name, uint64(seats))
	}
	return appendObject(dst, members)
}

// MarshalJSON returns an object that maps each name to its number of seats.
func (c Categories) MarshalJSON() ([]byte, error) {
	if !c.Valid() {
		return nil, newError(MalformedRequest, ParamCategories.description().advice)
	}
	return c.appendJSON(nil), nil
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (c *Categories) UnmarshalJSON(text []byte) error {
	if string(text) == "null" {
		*c = ""
		return nil
	}
	return unmarshal(c, text, ParseCategories, newError(MalformedRequest, ParamCategories.description().advice))
}

// CategoryView contains the seat counts for one category, as clients see them.
type CategoryView struct {
	Name      string `json:"-"`
	Booked    uint32 `json:"booked"`
	Held      uint32 `json:"held"`
	Available uint32 `json:"available"` // limited by both the category and the event's capacity
}

// ByCategory contains the seat counts for an event's categories, sorted by name. In JSON, it is an object. A ByCategory
// that you reach through a pointer is shared, and must not be modified.
type ByCategory []CategoryView

// MarshalJSON returns an object with a field for each category.
func (b ByCategory) MarshalJSON() ([]byte, error) {
	object := make(map[string]CategoryView, len(b))
	for _, view := range b {
		object[view.Name] = view
	}
	return json.Marshal(object, json.Deterministic(true))
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (b *ByCategory) UnmarshalJSON(text []byte) error {
	var object map[string]CategoryView
	if err := json.Unmarshal(text, &object); err != nil {
		return err
	}

	*b = nil
	for name, view := range object {
		view.Name = name
		*b = append(*b, view)
	}
	slices.SortFunc(*b, func(a, b CategoryView) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}
