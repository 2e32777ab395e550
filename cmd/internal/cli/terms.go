package cli

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"dems/internal/field"
)

// terms maps the REST API's routes, headers and fields, as error messages spell them, to the command line's names for them.
// No term may be the beginning of another.
var terms = func() map[string]string {
	all := map[string]string{
		"GET /v1/cluster":  "demsctl cluster status",
		"GET /v1/registry": "demsctl city list",
		"GET /v1/settings": "demsctl settings",
		"GET /v1/types":    "demsctl type list",

		"Send the Dems-User header":                                     "Pass --user",
		"Send one in the header Authorization: Bearer TOKEN":            "Set DEMS_TOKEN",
		"the Dems-User header identifies someone else. Omit the header": "--user identifies someone else. Omit --user",
		"for the number of seconds in the Retry-After header":           "a moment",

		"a capacity of null (auto)": "--capacity auto",
		"bookings=archive":          "--bookings archive",
		"bookings=cancel":           "--bookings cancel",
		"bookings=rebook":           "--bookings rebook",
		"fromOrder":                 "--from-order",
		"holdSeconds":               "--hold-seconds",
		"Omit customerID":           "Omit --customer",
		"omit after":                "omit --after",
		"overLimit":                 "--over-limit",
		"signIn":                    "--sign-in",
		"state=held":                "--if-held",
		"the to parameter":          "--to",
	}
	for _, detail := range field.Table {
		if detail.Flag() != detail.Name { // a name such as date or title is an ordinary word, too
			all[detail.Name] = "--" + detail.Flag()
		}
	}
	return all
}()

// termOrValue returns a pattern that matches a term. It also matches quotations and IDs, so that a term within a user's own
// text is skipped.
var termOrValue = sync.OnceValue(func() *regexp.Regexp {
	patterns := []string{`"(?:[^"\\]|\\.)*"`, `\b[A-Z]{3,4}:\S+`}
	for _, term := range slices.Sorted(maps.Keys(terms)) {
		patterns = append(patterns, `\b`+regexp.QuoteMeta(term))
	}
	return regexp.MustCompile(strings.Join(patterns, "|"))
})

// InOwnTerms returns detail, the message of a rejection, with commands and flags in place of the REST API's names.
func InOwnTerms(detail string) string {
	return termOrValue().ReplaceAllStringFunc(detail, func(match string) string {
		if own, isTerm := terms[match]; isTerm {
			return own
		}
		return match
	})
}
