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

// The parameters of a query, beside the flags of demsctl import.
const (
	nameParameter  = "name"
	sheetParameter = "sheet"
	planParameter  = "plan"
)

var (
	// PreviewParameters are those of a preview's query, and ImportParameters those of an import's.
	PreviewParameters = slices.Concat(importer.Flags, []string{sheetParameter, nameParameter})
	ImportParameters  = slices.Concat(PreviewParameters, []string{planParameter})
	// HallParameters are those of the query that reads the plan of a hall.
	HallParameters = slices.Concat(planfile.Flags, []string{sheetParameter, nameParameter})
	// Repeatable are those of them that may be sent several times.
	Repeatable = sheet.Repeatable

	switches = []string{sheet.FlagAddTypes, sheet.FlagShorten, sheet.FlagTwoYears, importer.FlagSkipInvalid, importer.FlagOverLimit}
)

// parseOptions passes on those of some parameters that a query sets.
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
