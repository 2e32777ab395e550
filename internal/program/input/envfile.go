package input

import (
	"errors"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	envAssignment = regexp.MustCompile(`^\s*(\w+)\s*=\s*(.*?)\s*$`)
	envPlain      = regexp.MustCompile(`^[\w.,:=/@+-]+$`)
	envSpecial    = regexp.MustCompile("[\"\\\\$`]") // within double quotes
	envEscaped    = regexp.MustCompile(`\\(` + envSpecial.String() + `)`)
)

// EnvFile is the text of a file of variables, as systemd's EnvironmentFile takes them. Each value has to be on one line.
type EnvFile string

// ReadEnvFile reads a file. A missing one is empty.
func ReadEnvFile(path string) (EnvFile, error) {
	text, err := ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return EnvFile(text), err
}

// Values returns the variables. If one is assigned several times, the last line wins.
func (f EnvFile) Values() map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(string(f)) {
		if match := envAssignment.FindStringSubmatch(line); match != nil {
			values[match[1]] = unquoteEnvValue(match[2])
		}
	}
	return values
}

// Get returns a variable, "" if it is not set.
func (f EnvFile) Get(name string) string { return f.Values()[name] }

// With returns the file with some variables changed. An empty value removes its variable. Other lines stay as they are.
func (f EnvFile) With(changes map[string]string) EnvFile {
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		value := changes[name]
		if f.Get(name) == value {
			continue
		}

		f = f.without(name)
		if value != "" {
			f += EnvFile(name + "=" + quoteEnvValue(value) + "\n")
		}
	}
	return f
}

func (f EnvFile) without(name string) (rest EnvFile) {
	for line := range strings.Lines(string(f)) {
		if match := envAssignment.FindStringSubmatch(line); match == nil || match[1] != name {
			rest += EnvFile(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return rest
}

func quoteEnvValue(value string) string {
	if envPlain.MatchString(value) {
		return value
	}
	return `"` + envSpecial.ReplaceAllString(value, `\$0`) + `"`
}

func unquoteEnvValue(value string) string {
	last := len(value) - 1
	switch {
	case last < 1 || value[0] != value[last]:
		return value
	case value[0] == '\'':
		return value[1:last]
	case value[0] == '"':
		return envEscaped.ReplaceAllString(value[1:last], "$1")
	}
	return value
}
