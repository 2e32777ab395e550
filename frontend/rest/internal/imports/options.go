package imports

import (
	"net/url"
	"slices"
	"unicode/utf8"

	"dems/frontend/rest/internal/api"
	"dems/internal/importer"
	"dems/internal/sheet"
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
	// Repeatable are those of them that may be sent several times.
	Repeatable = sheet.Repeatable

	switches = []string{sheet.FlagAddTypes, sheet.FlagShorten, sheet.FlagTwoYears, importer.FlagSkipInvalid}
)

// parseOptions returns the options that a query sets.
func parseOptions(query url.Values) (options importer.Options, err error) {
	for _, name := range Repeatable {
		if len(query[name]) > maxMappings {
			return options, api.Malformed("The parameter %s was sent too often: the limit is %d.", name, maxMappings)
		}
	}

	for _, name := range PreviewParameters {
		for _, value := range query[name] {
			if err := setOption(&options, name, value); err != nil {
				return options, err
			}
		}
	}
	return options, nil
}

func setOption(options *importer.Options, name, value string) error {
	isSwitch := slices.Contains(switches, name)

	switch {
	case value == "" || !utf8.ValidString(value) || len(value) > maxSentence:
		return api.Malformed("The parameter %s needs a value of at most %d bytes in UTF-8.", name, maxSentence)
	case isSwitch && value != "true" && value != "false":
		return api.Malformed("The parameter %s is true or false.", name)
	case isSwitch && value == "false", name == nameParameter, name == sheetParameter:
		return nil
	}

	if err := options.Set(sheet.Flag{Name: name, Value: value}); err != nil {
		return api.Malformed("The option %v.", err)
	}
	return nil
}
