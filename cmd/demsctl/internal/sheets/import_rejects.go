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
		if file, err = openPrivate(j.rejects, 0); err == nil {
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

// openPrivate opens or creates the file at path for writing, with the additional flags of os.OpenFile. Only its owner can
// read it afterwards, because rejected rows have all their columns. A device such as /dev/null keeps its mode.
func openPrivate(path string, flags int) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|flags, 0o600)
	if err != nil {
		return nil, err
	}

	info, err := file.Stat()
	if err == nil && info.Mode().IsRegular() && info.Mode().Perm() != 0o600 {
		err = file.Chmod(0o600)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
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

	file, err := openPrivate(j.rejects, os.O_TRUNC)
	if err == nil {
		err = cmp.Or(j.file.WriteRejects(file, rejectsFormat(j.rejects), j.plan.Causes), file.Close())
	}
	if err != nil {
		return fmt.Errorf("--rejects %s: %w", j.rejects, err)
	}
	return nil
}
