package sheet

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/encoding"

	"dems"
	"dems/internal/importing/sheet/when"
	"dems/internal/program/safetext"
)

// Options describe the user and the cluster, and supply what a file leaves out.
type Options struct {
	// User is the user who imports. Rows without a city, and IDs without a prefix, get this user's city.
	User dems.UserID
	// Catalogue has the cities, types and zones of the cluster.
	Catalogue dems.Catalogue
	// CityNamed finds a city by its name.
	CityNamed func(name string) (dems.City, error)
	// Today is the present moment.
	Today time.Time
	// HidesNames keeps guests' names out of the notes, because these may end up in a log.
	HidesNames bool

	// The remaining fields come from flags; see Set.

	Type      string     // of rows without one
	Capacity  uint32     // of all events if a table lacks the column, else of new events with an empty cell
	DateOrder when.Order // overrides what the file shows
	Year      int        // of dates without one
	TwoYears  bool       // those dates run into the next year
	// Earliest is the time before which a start without AM or PM is twelve hours later. It may be nil.
	Earliest *time.Duration
	Zones    string // "keep" or "convert" times that are not in the city's time zone
	Doubtful string // "skip" or "import" events that may be cancelled, private or unpublished
	Columns  Mappings
	Values   Values   // from --set; they override the file in all rows
	Choices  []Choice // from --only
	AddTypes bool     // add the event types that the cluster lacks
	Shorten  bool     // texts are made to fit
	Contacts bool     // read the guests' names and addresses

	contactColumns []contactMapping
	encoding       encoding.Encoding // nil for UTF-8
	hiddenRows     string            // readHidden, skipHidden, or "" to ask
}

// Flag is an option as a command line has it.
type Flag struct {
	Name  string `json:"name"`           // without the hyphens
	Value string `json:"value,omitzero"` // "" for a switch
	Why   string `json:"why,omitzero"`   // for a flag that is advised: what it does to this file

	// StandIn replaces Value in the dry run that tests the advice, if Value has a placeholder that only the user
	// can fill in.
	StandIn string `json:"-"`
	// With is another flag that belongs to the same answer, or nil. It may have a With of its own.
	With *Flag `json:"with,omitzero"`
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
	FlagTwoYears  = "two-years"
	FlagSet       = "set"
	FlagOnly      = "only"
	FlagEarliest  = "earliest"
	FlagZones     = "zones"
	FlagDoubtful  = "doubtful"
	FlagContacts  = "contacts"
)

// The values of --zones.
const keepZones, convertZones = "keep", "convert"

// The values of --doubtful.
const skipDoubtful, importDoubtful = "skip", "import"

// Repeatable has the flags that may be given several times.
var Repeatable = []string{FlagColumn, FlagSet, FlagOnly}

// Set applies flag to o. Earlier copies of o are not affected.
func (o *Options) Set(flag Flag) (err error) {
	switch flag.Name {
	case FlagType:
		o.Type = flag.Value
		if typeName(o.Type) == "" {
			err = errors.New("use a name of 2 to 32 letters and digits, such as seminar")
		}
	case FlagCapacity:
		o.Capacity, err = ParseCapacity(flag.Value)
	case FlagDateOrder:
		o.DateOrder = when.Order(strings.ToLower(flag.Value))
		if o.DateOrder != when.DayFirst && o.DateOrder != when.MonthFirst {
			err = errors.New("use dmy or mdy")
		}
	case FlagYear:
		err = o.setYear(flag.Value)
	case FlagTwoYears:
		o.TwoYears = true
	case FlagSet:
		if err = o.Values.set(flag.Value); err == nil && o.Values[colYear] != "" {
			err = o.setYear(o.Values[colYear])
		}
	case FlagOnly:
		var choice Choice
		choice, err = parseChoice(flag.Value)
		o.Choices = append(slices.Clip(o.Choices), choice)
	case FlagEarliest:
		hour, wrong := strconv.ParseUint(strings.TrimSuffix(flag.Value, ":00"), 10, 8)
		o.Earliest = new(time.Duration(hour) * time.Hour)
		if wrong != nil || *o.Earliest > noon {
			err = errors.New("use an hour from 0 to 12")
		}
	case FlagZones:
		o.Zones = strings.ToLower(flag.Value)
		if o.Zones != keepZones && o.Zones != convertZones {
			err = errors.New("use keep or convert")
		}
	case FlagDoubtful:
		o.Doubtful = strings.ToLower(flag.Value)
		if o.Doubtful != skipDoubtful && o.Doubtful != importDoubtful {
			err = errors.New("use skip or import")
		}
	case FlagColumn:
		err = o.addMapping(flag.Value)
	case FlagHiddenRows:
		o.hiddenRows = strings.ToLower(flag.Value)
		if o.hiddenRows != readHidden && o.hiddenRows != skipHidden {
			err = errors.New("use read or skip")
		}
	case FlagEncoding:
		o.encoding, err = parseEncoding(flag.Value)
	case FlagContacts:
		o.Contacts = true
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

func (o *Options) addMapping(text string) error {
	if mapping, found := parseContactMapping(text); found {
		o.contactColumns = append(slices.Clip(o.contactColumns), mapping)
		return nil
	}

	mapping, err := ParseMapping(text)
	if err != nil {
		return fmt.Errorf("%w; a guest list can also have %s, %s and %s", err, meaningNumber, meaningName, meaningEmail)
	}
	o.Columns = append(slices.Clip(o.Columns), mapping)
	return nil
}

// HeaderHints returns the mappings by which Open recognises a header.
func (o *Options) HeaderHints() Mappings {
	hints := slices.Clone(o.Columns)
	for _, m := range o.contactColumns {
		hints = slices.Insert(hints, 0, newMapping(m.heading, colPerson))
	}
	return hints
}

func (o *Options) setYear(text string) error {
	o.Year, _ = strconv.Atoi(text)
	if o.Year < 2000 || o.Year > 2099 {
		return errors.New("use a year from 2000 to 2099")
	}
	return nil
}

// CapacityFlag is the advice for new events without a number of seats.
var CapacityFlag = Flag{Name: FlagCapacity, Value: "100", Why: "the capacity of events that have none in the " +
	"file; 100 is only an example"}

// String returns the flag as a shell reads it.
func (f *Flag) String() string {
	switch {
	case f.Value == "":
		return "--" + f.Name
	case slices.Contains(Repeatable, f.Name) && !strings.Contains(f.Value, "'"):
		return "--" + f.Name + " '" + f.Value + "'"
	}
	return "--" + f.Name + " " + safetext.ShellWord(f.Value)
}
