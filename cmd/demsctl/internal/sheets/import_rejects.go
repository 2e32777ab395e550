package sheets

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"dems/internal/importing/sheet"
	"dems/internal/program/commandline"
)

func rejectsFormat(path string) sheet.Format {
	if strings.EqualFold(filepath.Ext(path), ".xlsx") {
		return sheet.XLSX
	}
	return sheet.CSV
}

// checkRejects finds out before anything is sent whether the rejected rows can be written.
func (j *importJob) checkRejects() error {
	if j.rejects == "" {
		return nil
	}

	source, _ := os.Stat(j.path) // nil for standard input
	target, _ := os.Stat(j.rejects)
	err := j.file.CheckRejects(rejectsFormat(j.rejects))

	switch {
	case j.rejects == commandline.Dash:
	case source != nil && target != nil && os.SameFile(source, target):
		err = errors.New("that is the file being imported; specify a different one")
	case err == nil:
		var file *os.File
		if file, err = os.OpenFile(j.rejects, os.O_WRONLY|os.O_CREATE, 0o666); err == nil {
			err = file.Close()
		}
		if err == nil && target == nil {
			err = os.Remove(j.rejects)
		}
	}

	if err != nil {
		return fmt.Errorf("--rejects %s: %w", j.rejects, err)
	}
	return nil
}

// writeRejects writes the invalid and rejected rows to the --rejects file. If there are none, it still writes the
// header, so that the file doesn't keep the rows of an earlier run.
func (j *importJob) writeRejects(stdout io.Writer) error {
	if j.rejects == "" || len(j.plan.Problems.Headers) > 0 {
		return nil
	}
	if j.rejects == commandline.Dash {
		return j.file.WriteRejects(stdout, sheet.CSV, j.plan.Causes)
	}

	file, err := os.Create(j.rejects)
	if err == nil {
		err = cmp.Or(j.file.WriteRejects(file, rejectsFormat(j.rejects), j.plan.Causes), file.Close())
	}
	if err != nil {
		return fmt.Errorf("--rejects %s: %w", j.rejects, err)
	}
	return nil
}
