package sheets

import (
	"strings"
	"testing"

	"dems"
	"dems/client"
	"dems/internal/importing/sheet"
)

func TestUnansweredImportAsksForNoKey(t *testing.T) {
	job := &importJob{file: &sheet.File{Format: sheet.CSV}}
	cause := &client.Error{Code: dems.Indeterminate, Detail: dems.Indeterminate.Advice(), Key: "k"}

	got := job.interrupted(sheet.Location{Row: 7}, cause).Error()
	const want = "may have been imported. The import stopped at row 7. Run the same command again to import the rest."
	if !strings.Contains(got, want) {
		t.Errorf("%q is not in %q", want, got)
	}
	if strings.Contains(got, "key") {
		t.Errorf("import takes no key, but the advice is %q", got)
	}
}
