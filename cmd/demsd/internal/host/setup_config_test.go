package host

import (
	"testing"

	"dems/internal/program/input"
)

func TestOnlyNewSettingsGetDefaultsForAccounts(t *testing.T) {
	const (
		holds       = "DEMSD_NO_PAID_HOLDS"
		withoutMail = "DEMSD_LISTEN=:443\n"
		withMail    = withoutMail + "DEMSD_SMTP=smtp://old.test\n"
	)
	type variables = map[string]string
	smtp := variables{"DEMSD_SMTP": "smtp://new.test"}

	for name, test := range map[string]struct {
		found                 input.EnvFile
		isEmpty               bool
		passed                variables
		wantHolds, wantBudget string
	}{
		"new server":           {isEmpty: true},
		"new server with mail": {isEmpty: true, passed: smtp, wantBudget: "4000"},
		"new server with other choices": {
			isEmpty: true, passed: variables{"DEMSD_SMTP": "smtp://new.test", holds: "false", budgetVariable: "90"},
			wantHolds: "false", wantBudget: "90",
		},
		"interrupted after opting out": {found: withoutMail + holds + "=false\n", isEmpty: true, wantHolds: "false"},
		"start over":                   {found: withMail, isEmpty: true},
		"purged package":               {},
		"existing server":              {found: withoutMail},
		"mail is turned on":            {found: withoutMail, passed: smtp, wantBudget: "4000"},
		"another mail server":          {found: withMail, passed: smtp},
		"chosen budget":                {found: withMail + budgetVariable + "=90\n", passed: smtp, wantBudget: "90"},
	} {
		options := Options{Domains: []string{"tickets.test"}, FrontEnd: test.passed}
		run := &setup{Host: &Host{Root: t.TempDir()}, Options: options, found: &config{frontEnd: test.found}, isEmpty: test.isEmpty}
		got := run.wantedConfig().frontEnd
		if got.Get(holds) != test.wantHolds || got.Get(budgetVariable) != test.wantBudget {
			t.Errorf("%s: want %s=%q and %s=%q in:\n%s", name, holds, test.wantHolds, budgetVariable, test.wantBudget, got)
		}
	}
}
