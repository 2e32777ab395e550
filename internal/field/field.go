// Package field is the table of an event's fields, which are those of dems.Details. The parser, the
// checks, the codec, JSON, OpenAPI, demsctl and spreadsheets read it.
// docs/internals/adding-an-operation.md shows how to extend it.
//
// Range over Table for all fields in their order, or ask Of for the row of a dems.Parameter. A row has the Name that
// JSON uses, the Kind, the limit Max, the Level that a cluster needs, and in Caption whether schedules show it. Every
// field is optional: responses leave out one that is not set, and null clears it in a request. addEvent has every field
// as a parameter, and no other operation has one.
//
// The package holds no values and does not import the domain, so the domain can use it. It starts no
// goroutine.
package field

import (
	"fmt"
	"strings"

	"dems/internal/feature"
)

// Field describes a field of events.
type Field struct {
	Name    string // in JSON and logs, and the heading in spreadsheets
	Kind    Kind
	Feature feature.Feature // that a cluster needs for it; MoreDetails or a later one after the first eight

	Min  int    // the smallest Number that a request may give
	Max  int    // the most characters of a Text, the most bytes of Places, or the largest Number
	Unit string // what a Number counts, in the plural
	Long bool   // unpaged lists omit it, and a Text may have line breaks and tabs
	// After is the number of an earlier field that this one must follow, or 0. An Instant must be later than that
	// field, and a Day must not be before it.
	After int

	Caption  bool     // schedules show it, so dems.Caption has it, too
	Help     string   // one line for the flag; the word in back quotes stands for the value
	Headings []string // other headings that import accepts

	Parameter uint8 // its dems.Parameter, which follows from its place in Table
}

// Kind says which values a field has.
type Kind uint8

// The kinds, with their types in dems.Details. JSON has a Number as a number, Quotas as an object, a Switch
// as true or false, Places and Names as lists, and the others as strings.
const (
	Text      Kind = iota + 1 // string, without control characters
	TimeOfDay                 // dems.TimeOfDay, written as HH:MM
	Instant                   // time.Time from 1970 to 9999, written as in RFC 3339
	Number                    // uint32, a count from 0 to Max
	Day                       // dems.Date from 2000 to 2099, written as in 2031-05-10
	Quotas                    // dems.Categories
	Switch                    // bool; false is the same as not set
	PlanID                    // dems.PlanID
	Places                    // dems.PlaceList, which may have ranges
	Names                     // dems.TicketTypes
)

// The first eight fields have a bit each in a dems.ParameterSet. That has too few bits for the later
// ones, so its last bit stands for all of them, and their parameters are numbered from there.
const (
	First = 8             // how many fields level 2 has
	Later = Count - First // how many follow them; dems.Patch has room for 192, and the encoding for any number

	FirstParameter = 12 // dems.ParamTitle
	LaterParameter = 63 // that of the ninth field

	// Parameters is the dems.ParameterSet of all fields.
	Parameters = (1<<First-1)<<FirstParameter | 1<<LaterParameter
)

// numbered gives each row its parameter.
func numbered(table [Count]Field) [Count]Field {
	for n := range table {
		table[n].Parameter = uint8(FirstParameter + n)
		if n >= First {
			table[n].Parameter = uint8(LaterParameter + n - First)
		}
	}
	return table
}

// Of returns the row of a dems.Parameter, or nil if that is no field.
func Of[P ~uint8](p P) *Field {
	switch number := int(p); {
	case number >= FirstParameter && number < FirstParameter+First:
		return &Table[number-FirstParameter]
	case number >= LaterParameter && number < LaterParameter+Later:
		return &Table[number-LaterParameter+First]
	}
	return nil
}

// Long returns the parameters of the fields that unpaged lists omit.
func Long[P ~uint8]() (long []P) {
	for _, row := range Table {
		if row.Long {
			long = append(long, P(row.Parameter))
		}
	}
	return long
}

// Level returns the level that a cluster needs for the field.
func (f *Field) Level() uint8 { return f.Feature.Level() }

// Flag returns the name of the field's flag, as in start-time.
func (f *Field) Flag() string {
	var flag strings.Builder
	for _, letter := range f.Name {
		if letter >= 'A' && letter <= 'Z' {
			flag.WriteByte('-')
		}
		flag.WriteRune(letter)
	}
	return strings.ToLower(flag.String())
}

// Advice returns the sentence that says which values the field accepts.
func (f *Field) Advice() string {
	const instant = " must be an RFC 3339 time in 1970 or later, with an offset, such as 2031-05-10T09:00:00-04:00"
	const day = " must be a date between 2000 and 2099, such as 2031-05-10"

	switch {
	case f.Kind == Text && f.Long:
		return fmt.Sprintf("%s must be text of at most %d characters. The only control characters allowed are line "+
			"breaks and tabs.", f.Name, f.Max)
	case f.Kind == Text:
		return fmt.Sprintf("%s must be text of at most %d characters, without line breaks or other control characters.",
			f.Name, f.Max)
	case f.Kind == Quotas:
		return f.Name + ` must be an object that maps up to 32 names to 0 to 1000000 seats each, such as {"stalls":300}. ` +
			"Each name must be 1 to 64 characters from a-z 0-9 . _ -"
	case f.Kind == PlanID:
		return f.Name + " must be a city, a colon and the name of a seating plan, such as TOR:main."
	case f.Kind == Places:
		return fmt.Sprintf("%s must be a list of seat numbers or ranges, at most %d KiB in total, such as "+
			`["Stalls/B/1-4"].`, f.Name, f.Max>>10)
	case f.Kind == Names:
		return f.Name + ` must be a list of at most 16 different names, such as ["Adult","Child"]. ` +
			"Each must have 1 to 32 characters, without line breaks or other control characters."
	case f.Kind == Switch:
		return f.Name + " must be true or false."
	case f.Kind == TimeOfDay:
		return f.Name + " must be a time from 00:00 to 23:59 in HH:MM format, such as 19:30."
	case f.Kind == Day && f.After != 0:
		return f.Name + day + ", and not before " + Table[f.After].Name + "."
	case f.Kind == Day:
		return f.Name + day + ". For an event with a short ID, it must be the date in the ID."
	case f.Kind == Instant && f.After != 0:
		return f.Name + instant + ", and later than " + Table[f.After].Name + "."
	case f.Kind == Instant:
		return f.Name + instant + "."
	}
	return fmt.Sprintf("%s must be a whole number from %d to %d.", f.Name, f.Min, f.Max)
}

// FixedDateAdvice is the message for a date that differs from the one in the short event ID id.
func FixedDateAdvice(id fmt.Stringer) string {
	return fmt.Sprintf("The date is part of the event ID %s, so you can change only the times and venue. To use another date, "+
		"add a new event on that date, then remove this one and move its bookings to the new event.", id)
}
