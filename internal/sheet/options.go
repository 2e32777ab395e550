package sheet

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/internal/feature"
	"dems/internal/quote"
	"dems/internal/sheet/when"
)

// Options are what a file need not say itself.
type Options struct {
	// User is who imports. Rows without a city, and bare IDs, have the user's.
	User dems.UserID
	// Catalogue has the cities, types and zones of the cluster, and Level is its level.
	Catalogue dems.Catalogue
	Level     uint8
	// CityNamed finds a city by its name.
	CityNamed func(name string) (dems.City, error)
	// Today is near the year that is advised for dates without one.
	Today time.Time

	// The rest is what Set sets.

	Type      string     // of rows without one
	Capacity  uint32     // of all events if a table lacks the column, else of new events with an empty cell
	DateOrder when.Order // overrides what the file shows
	Year      int        // of dates without one
	Columns   Mappings
	AddTypes  bool // unknown types are new ones
	Shorten   bool // texts are made to fit
}

// HasCatalogue reports whether the cluster knows own IDs, own types and end dates.
func (o *Options) HasCatalogue() bool { return feature.Has(o.Level, feature.Catalogue) }

// HasOrders reports whether the cluster knows several seats, categories and orders.
func (o *Options) HasOrders() bool { return feature.Has(o.Level, feature.Orders) }

// Flag is an option as a command line has it.
type Flag struct {
	Name  string `json:"name"`           // without the hyphens
	Value string `json:"value,omitzero"` // "" for a switch
	Why   string `json:"why,omitzero"`   // for a flag that is advised: what it does to this file
}

// The names of the flags.
const (
	FlagType      = "type"
	FlagCapacity  = "capacity"
	FlagDateOrder = "date-order"
	FlagYear      = "year"
	FlagColumn    = "column"
	FlagAddTypes  = "add-types"
	FlagShorten   = "shorten"
)

// Set takes a flag. A copy of the options that was made before stays as it is.
func (o *Options) Set(flag Flag) (err error) {
	switch flag.Name {
	case FlagType:
		o.Type = flag.Value
		if typeName(o.Type) == "" {
			err = errors.New("write a name of 2 to 32 letters and digits, such as seminar")
		}
	case FlagCapacity:
		o.Capacity, err = ParseCapacity(flag.Value)
	case FlagDateOrder:
		o.DateOrder = when.Order(strings.ToLower(flag.Value))
		if o.DateOrder != when.DayFirst && o.DateOrder != when.MonthFirst {
			err = errors.New("write dmy or mdy")
		}
	case FlagYear:
		o.Year, _ = strconv.Atoi(flag.Value)
		if o.Year < 2000 || o.Year > 2099 {
			err = errors.New("write a year from 2000 to 2099")
		}
	case FlagColumn:
		var mapping Mapping
		mapping, err = ParseMapping(flag.Value)
		o.Columns = append(slices.Clip(o.Columns), mapping)
	case FlagAddTypes:
		o.AddTypes = true
	case FlagShorten:
		o.Shorten = true
	default:
		err = errors.New("there is no such flag")
	}

	if err != nil {
		return fmt.Errorf("--%s %q: %w", flag.Name, flag.Value, err)
	}
	return nil
}

// NeedsCatalogue ends the cause of a row that only a higher level can take.
var NeedsCatalogue = fmt.Sprintf("needs level %d, to which demsctl cluster upgrade raises the cluster",
	feature.Catalogue.Level())

// CapacityFlag is the advice for new events without a number of seats.
var CapacityFlag = Flag{FlagCapacity, "100", "seats of the events that have none in the file; 100 is only an example"}

// String returns the flag as a shell reads it.
func (f *Flag) String() string {
	switch {
	case f.Value == "":
		return "--" + f.Name
	case f.Name == FlagColumn && !strings.Contains(f.Value, "'"):
		return "--column '" + f.Value + "'"
	}
	return "--" + f.Name + " " + quote.Shell(f.Value)
}
