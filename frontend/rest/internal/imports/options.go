package imports

import (
	"net/url"
	"slices"
	"unicode/utf8"

	"dems/frontend/rest/internal/api"
	"dems/internal/importing/importer"
	"dems/internal/importing/planfile"
	"dems/internal/importing/sheet"
)

// These query parameters exist in addition to those that correspond to flags of demsctl import.
const (
	nameParameter  = "name"
	sheetParameter = "sheet"
	planParameter  = "plan"
)

var (
	// PreviewParameters are the query parameters of a preview, and ImportParameters are those of an import.
	PreviewParameters = slices.Concat(importer.Flags, []string{sheetParameter, nameParameter})
	ImportParameters  = slices.Concat(PreviewParameters, []string{planParameter})
	// HallParameters are the query parameters for previewing a seating plan.
	HallParameters = slices.Concat(planfile.Flags, []string{sheetParameter, nameParameter})
	// Repeatable lists the parameters that may be sent several times.
	Repeatable = sheet.Repeatable

	switches = []string{
		sheet.FlagAddTypes, sheet.FlagShorten, sheet.FlagTwoYears, sheet.FlagContacts, importer.FlagSkipInvalid, importer.FlagOverLimit,
		importer.FlagRebook,
	}
)

// parseOptions validates the values that query has for parameters, and calls set for each that corresponds to a flag.
func parseOptions(query url.Values, parameters []string, set func(sheet.Flag) error) error {
	for _, name := range Repeatable {
		if len(query[name]) > maxMappings {
			return api.Malformed("The parameter %s was sent too many times: the limit is %d.", name, maxMappings)
		}
	}

	for _, name := range parameters {
		for _, value := range query[name] {
			if err := setOption(set, name, value); err != nil {
				return err
			}
		}
	}
	return nil
}

func setOption(set func(sheet.Flag) error, name, value string) error {
	isSwitch := slices.Contains(switches, name)

	switch {
	case value == "" || !utf8.ValidString(value) || len(value) > maxSentence:
		return api.Malformed("The parameter %s needs a value of at most %d bytes in UTF-8.", name, maxSentence)
	case isSwitch && value != "true" && value != "false":
		return api.Malformed("The parameter %s must be true or false.", name)
	case isSwitch && value == "false", name == nameParameter, name == sheetParameter:
		return nil
	}

	if err := set(sheet.Flag{Name: name, Value: value}); err != nil {
		return api.Malformed("The option %v.", err)
	}
	return nil
}
