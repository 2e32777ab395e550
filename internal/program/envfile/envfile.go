// Package envfile reads and edits files of variables, as systemd's EnvironmentFile takes them. Each value has to be
// on one line. It starts no goroutine.
package envfile

import (
	"errors"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"dems/internal/program/input"
)

var (
	assignment = regexp.MustCompile(`^\s*(\w+)\s*=\s*(.*?)\s*$`)
	plain      = regexp.MustCompile(`^[\w.,:=/@+-]+$`)
	special    = regexp.MustCompile("[\"\\\\$`]") // within double quotes
	escaped    = regexp.MustCompile(`\\(` + special.String() + `)`)
)

// File is the text of a file.
type File string

// Read reads a file. A missing one is empty.
func Read(path string) (File, error) {
	text, err := input.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return File(text), err
}

// Values returns the variables. If one is assigned several times, the last line wins.
func (f File) Values() map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(string(f)) {
		if match := assignment.FindStringSubmatch(line); match != nil {
			values[match[1]] = unquote(match[2])
		}
	}
	return values
}

// Get returns a variable, "" if it is not set.
func (f File) Get(name string) string { return f.Values()[name] }

// With returns the file with some variables changed. An empty value removes its variable. Other lines stay as they are.
func (f File) With(changes map[string]string) File {
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		value := changes[name]
		if f.Get(name) == value {
			continue
		}

		f = f.without(name)
		if value != "" {
			f += File(name + "=" + quote(value) + "\n")
		}
	}
	return f
}

func (f File) without(name string) (rest File) {
	for line := range strings.Lines(string(f)) {
		if match := assignment.FindStringSubmatch(line); match == nil || match[1] != name {
			rest += File(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return rest
}

func quote(value string) string {
	if plain.MatchString(value) {
		return value
	}
	return `"` + special.ReplaceAllString(value, `\$0`) + `"`
}

func unquote(value string) string {
	last := len(value) - 1
	switch {
	case last < 1 || value[0] != value[last]:
		return value
	case value[0] == '\'':
		return value[1:last]
	case value[0] == '"':
		return escaped.ReplaceAllString(value[1:last], "$1")
	}
	return value
}
