package drill

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"dems/drill/history"
	"dems/drill/linearizability"
	"dems/drill/report"
)

const maxViolations = 3 // how many violations get an HTML page

// folder keeps the files of a drill. Without a path it keeps nothing.
type folder struct {
	path  string
	names []string // of the files, with the path
}

// newFolder returns a directory that is empty. It makes the directory if necessary.
func newFolder(path string) (*folder, error) {
	if path == "" {
		return &folder{}, nil
	}
	err := os.MkdirAll(path, 0o755)
	if err == nil {
		var entries []os.DirEntry
		if entries, err = os.ReadDir(path); len(entries) > 0 {
			err = fmt.Errorf("it already contains %s", entries[0].Name())
		}
	}
	if err != nil {
		return nil, fmt.Errorf("the report cannot be saved in %s (%w); pass another directory to --keep", path, err)
	}
	return &folder{path: path}, nil
}

func (f *folder) history(operations []history.Operation) error {
	return f.write("history.jsonl", func(w io.Writer) error { return history.Write(w, operations) })
}

// violations writes an HTML timeline for each of the first maxViolations violations.
func (f *folder) violations(ctx context.Context, violations []linearizability.Violation) error {
	var problems []error
	for _, violation := range violations[:min(len(violations), maxViolations)] {
		name := fmt.Sprintf("violation-group-%d.html", violation.Group)
		problems = append(problems, f.write(name, func(w io.Writer) error { return violation.WriteHTML(ctx, w) }))
	}
	return errors.Join(problems...)
}

// report writes r as JSON and as HTML. It first adds both files to r.Kept, so that the report lists them.
func (f *folder) report(r *report.Report) error {
	if f.path != "" {
		r.Kept = append(r.Kept, filepath.Join(f.path, "report.json"), filepath.Join(f.path, "report.html"))
	}
	return errors.Join(
		f.write("report.json", func(w io.Writer) error {
			encoder := json.NewEncoder(w)
			encoder.SetIndent("", "  ")
			return encoder.Encode(r)
		}),
		f.write("report.html", func(w io.Writer) error { return report.Page(w, r) }))
}

func (f *folder) write(name string, fill func(io.Writer) error) error {
	if f.path == "" {
		return nil
	}
	path := filepath.Join(f.path, name)
	f.names = append(f.names, path)
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	if err := errors.Join(fill(file), file.Close()); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
