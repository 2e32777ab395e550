package cli

import (
	"regexp"
	"testing"

	"dems"
)

func TestNoDefaultAdviceKeepsTheTermsOfREST(t *testing.T) {
	ofREST := regexp.MustCompile(`/v1/|/openapi|header|\bnull\b|\w=\w|\b[a-z]+[A-Z]\w*`)
	exceptions := map[dems.Code]string{
		dems.NotFound:         "a wrong URL",
		dems.MethodNotAllowed: "a wrong URL",
		dems.HistoryGone:      "the export is for the application that consumes the changes",
		dems.OtherCheckIn:     "only the console's door sends checkedIn",
		dems.SeveralAccounts:  "demsctl doesn't sign in by email",
	}
	for _, code := range dems.Codes() {
		if term := ofREST.FindString(InOwnTerms(code.Advice())); (term != "") != (exceptions[code] != "") {
			t.Errorf("the advice for %s has the term %q, and the exception %q", code, term, exceptions[code])
		}
	}
}

func TestUsersTextKeepsItsTerms(t *testing.T) {
	for detail, want := range map[string]string{
		`"a \" endDate" is not valid. Set endDate.`: `"a \" endDate" is not valid. Set --end-date.`,
		"TORC:overLimit can't use overLimit.":       "TORC:overLimit can't use --over-limit.",
	} {
		if got := InOwnTerms(detail); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
