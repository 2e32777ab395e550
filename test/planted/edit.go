package planted

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Edit replaces a text that occurs exactly once in a file of the product.
type Edit struct {
	File     string // relative to the root of the module
	Old, New string
}

// Import returns the edit that gives a file another import.
func Import(file, path string) Edit {
	clause := "package " + packageOf(file) + "\n"
	return Edit{file, clause, fmt.Sprintf("%simport %q\n", clause, path)}
}

func packageOf(file string) string {
	switch folder := filepath.Dir(file); {
	case folder == ".":
		return "dems"
	case filepath.Dir(folder) == "cmd":
		return "main"
	default:
		return filepath.Base(folder)
	}
}

// Overlay applies edits, in their order, to copies of the source in a folder. It returns the file for
// the flag -overlay of go build and go test. The source itself stays as it is.
func Overlay(folder string, edits []Edit) (string, error) {
	module, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOMOD: %w", err)
	}
	root := filepath.Dir(strings.TrimSpace(string(module)))

	var misfits error
	copies := map[string]string{} // by the path of the original
	for _, edit := range edits {
		original := filepath.Join(root, edit.File)
		edited := filepath.Join(folder, strings.ReplaceAll(edit.File, "/", "-")+".edited") // gofmt shall not find it
		if err := edit.apply(cmp.Or(copies[original], original), edited); err != nil {
			misfits = errors.Join(misfits, fmt.Errorf("a planted bug no longer fits %s: %w", edit.File, err))
			continue
		}
		copies[original] = edited
	}
	if misfits != nil {
		return "", misfits
	}

	data, err := json.Marshal(map[string]any{"Replace": copies})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(folder, "overlay.json")
	return overlay, os.WriteFile(overlay, data, 0o644)
}

func (e Edit) apply(from, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if count := strings.Count(string(text), e.Old); count != 1 {
		return fmt.Errorf("%q occurs %d times", e.Old, count)
	}
	return os.WriteFile(to, []byte(strings.Replace(string(text), e.Old, e.New, 1)), 0o644)
}
