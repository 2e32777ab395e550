// Package instrument writes the compiler overlay that puts a switch (package tripwire) at the top of the functions of
// demsd. It never changes the source tree, and starts no goroutine.
package instrument

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Program is the main package whose functions get switches, as do those of all packages of this module that it imports.
const Program = "dems/cmd/demsd"

const tripwireDir = "test/sweep/instrument/tripwire"

// The overlay includes the switch, because the source tree may be older than the sweep.
//
//go:embed tripwire/tripwire.go
var tripwireSource []byte

// Function is a function or method that has a switch.
type Function struct {
	// Name is the package's directory, the receiver's type if any, and the function's name, for example
	// node/election.Member.Propose. The root package is called dems.
	Name         string
	ReturnsError bool // its last result is an error
}

// Matches reports whether short is name, or its end after a dot or slash, such as Member.Propose.
func Matches(name, short string) bool {
	return name == short || strings.HasSuffix(name, "."+short) || strings.HasSuffix(name, "/"+short)
}

// Overlay writes instrumented copies of the files of the module in source to dir. Only the functions for whose names
// isWanted returns true get a switch. It returns the file for go build's flag -overlay, and those functions.
//
// A copy depends only on its original, so Go's build cache works as it does without the overlay.
func Overlay(source, dir string, isWanted func(name string) bool) (overlay string, functions []Function, err error) {
	files, root, err := listFiles(source)
	if err != nil {
		return "", nil, err
	}

	texts := map[string][]byte{tripwireDir + "/tripwire.go": tripwireSource}
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			return "", nil, err
		}
		text, found, err := rewrite(file, text, isWanted)
		if err != nil {
			return "", nil, err
		}
		if len(found) > 0 {
			texts[file] = text
			functions = append(functions, found...)
		}
	}

	copies := map[string]string{} // by the path of the original
	for file, text := range texts {
		name := filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(name, text, 0o644); err != nil {
			return "", nil, err
		}
		copies[filepath.Join(root, file)] = name
	}
	data, err := json.Marshal(map[string]any{"Replace": copies})
	if err != nil {
		return "", nil, err
	}
	overlay = filepath.Join(dir, "overlay.json")
	return overlay, functions, os.WriteFile(overlay, data, 0o644)
}

// listFiles returns the module's Go files that are compiled into Program, relative to the module's root directory.
func listFiles(source string) (files []string, root string, err error) {
	const format = `{{if and .Module .Module.Main}}{{range .GoFiles}}{{$.Module.Dir}}{{"\t"}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}`
	var stderr strings.Builder
	command := exec.Command("go", "list", "-deps", "-f", format, Program)
	command.Dir = source
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		return nil, "", fmt.Errorf("go list in %s: %w\n%s", source, err, &stderr)
	}

	for line := range strings.Lines(string(output)) {
		if moduleDir, file, found := strings.Cut(strings.TrimSuffix(line, "\n"), "\t"); found {
			root = moduleDir
			files = append(files, strings.TrimPrefix(file, root+"/"))
		}
	}
	return files, root, nil
}
