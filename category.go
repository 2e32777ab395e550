package dems

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
)

// Categories are the categories of an event with their seats, by name, as in "stalls=300,student=50". They
// are a text so that Details stay comparable. ParseCategories makes it canonical. JSON has them as an object.
type Categories string

// ValidCategory reports whether a category can have a name: 1 to 64 of the characters of an own event ID.
func ValidCategory(name string) bool { return validEventName(name) }

type category struct {
	name  string
	seats uint32
}

// ParseCategories parses a JSON object such as {"stalls":300}, or a list such as stalls=300, student=50.
// Names may have capitals, and come in any order.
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

// All returns the names and seats of valid categories, by name.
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

// MarshalJSON returns an object with the seats of each name.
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

// CategoryView is the seats of one category as clients see them.
type CategoryView struct {
	Name      string `json:"-"`
	Booked    uint32 `json:"booked"`
	Held      uint32 `json:"held"`
	Available uint32 `json:"available"` // free in the category and in the event
}

// ByCategory is the seats of an event's categories, by name. JSON has it as an object. Behind a pointer it
// is shared, so it must not be changed.
type ByCategory []CategoryView

// MarshalJSON returns an object with a member for each category.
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
