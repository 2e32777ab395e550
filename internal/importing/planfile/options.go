package planfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
	"dems/internal/program/input"
)

// FlagCategory names the category of the lines that have none.
const FlagCategory = "category"

// FlagFront names the side of a drawing that the guests face.
const FlagFront = "front"

// Flags has the names of all flags that Options.Set takes.
var Flags = slices.Concat(tableFlags, []string{sheet.FlagEncoding})

// tableFlags are the flags that do not apply to a DEMS seating plan in JSON.
var tableFlags = []string{
	sheet.FlagColumn, sheet.FlagSet, sheet.FlagOnly, FlagCategory, sheet.FlagShorten, importer.FlagSkipInvalid, FlagFront,
}

// Options say what a table does not say itself.
type Options struct {
	shared   importer.Options // --encoding, --only, --shorten and --skip-invalid
	mappings []mapping
	values   [meaningCount]string
	category string
	front    string // a key of fronts, or ""
	anyGiven bool
}

type mapping struct {
	heading string
	meaning meaning
}

// Set applies flag to o. Earlier copies of o are not affected.
func (o *Options) Set(flag sheet.Flag) (err error) {
	o.anyGiven = o.anyGiven || flag.Name != sheet.FlagEncoding
	switch flag.Name {
	case sheet.FlagColumn:
		err = o.addMapping(flag.Value)
	case sheet.FlagSet:
		err = o.setValue(flag.Value)
	case FlagCategory:
		o.category = input.Trim(flag.Value)
	case FlagFront:
		o.front = strings.ToLower(input.Trim(flag.Value))
		if _, known := fronts[o.front]; !known {
			err = errors.New("use top, bottom, left, right or middle")
		}
	default:
		return o.shared.Set(flag)
	}

	if err != nil {
		return fmt.Errorf("--%s %q: %w", flag.Name, flag.Value, err)
	}
	return nil
}

func (o *Options) addMapping(text string) error {
	heading, meaning, _ := strings.CutLast(text, "=")
	m, known := parseMeaning(meaning)
	if heading == "" || !known {
		return errors.New("use HEADING=MEANING, where the meaning is one of " + strings.Join(meaningNames[:], ", "))
	}
	if heading != "*" || m != ignored { // unknown columns are left out anyway
		o.mappings = append(slices.Clip(o.mappings), mapping{heading, m})
	}
	return nil
}

func (o *Options) setValue(text string) error {
	name, value, _ := strings.Cut(text, "=")
	m, known := parseMeaning(name)
	if !known || m == ignored || input.Trim(value) == "" {
		return errors.New("use COLUMN=VALUE, such as section=Stalls; the columns are " +
			strings.Join(meaningNames[:ignored], ", "))
	}
	o.values[m] = input.Trim(value)
	return nil
}

// ForOpening returns the options for sheet.OpenTexts.
func (o *Options) ForOpening() sheet.TextOptions {
	return sheet.TextOptions{IsHeading: o.IsHeading, Shared: &o.shared.Options}
}

// IsHeading reports whether a cell may be part of a hall's header. Package sheet finds the header with it.
func (o *Options) IsHeading(text string) bool {
	folded := sheet.Fold(text)
	_, known := headingOf(text)
	isMapped := func(m mapping) bool { return len(folded) > 1 && sheet.Fold(m.heading) == folded } // A may be a column's letter
	return known || slices.ContainsFunc(o.mappings, isMapped)
}
