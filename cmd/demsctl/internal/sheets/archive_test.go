package sheets

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/cmd/demsctl/internal/cli"
)

func TestOnlyAbandonedFilesAreSwept(t *testing.T) {
	for _, test := range []struct {
		name  string
		age   time.Duration
		stays bool
	}{
		{".dems-1.tmp", 0, true}, {".dems-1.tmp", 2 * abandonedAfter, false}, {"gala.csv", 2 * abandonedAfter, true},
	} {
		path, written := filepath.Join(t.TempDir(), test.name), time.Now().Add(-test.age)
		err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, written, written), prepareFolder(filepath.Dir(path)))
		if _, missing := os.Stat(path); err != nil || test.stays != (missing == nil) {
			t.Errorf("%+v: %v, %v", test, err, missing)
		}
	}
}

func TestArchivedTitleIsPrintedAsWritten(t *testing.T) {
	const title = "Carmen\u00a0: gala"

	var printed strings.Builder
	program := &cli.Program{Stdout: &printed}
	job := &archiveJob{program: program, meter: newMeter(program)}
	if err := job.print("Archived", &pastEvent{Title: title}); err != nil || !strings.Contains(printed.String(), title) {
		t.Errorf("%q, %v", printed.String(), err)
	}
}
