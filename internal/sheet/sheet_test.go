package sheet

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"dems"
)

// testOptions are those of a manager in Toronto who gives --type seminar.
func testOptions() Options {
	user, _ := dems.ParseUserID("TORM0001")
	cities := dems.DefaultCities()

	return Options{User: user, Cities: cities, Type: dems.Seminar, CityNamed: func(name string) (dems.City, error) {
		for _, city := range cities {
			if strings.EqualFold(city.Name, name) {
				return city.City, nil
			}
		}
		return dems.City{}, errors.New("no such city")
	}}
}

// commandsOf returns the commands and the notes of a file.
func commandsOf(data []byte, name, sheet string, options Options) ([]dems.Command, []string, error) {
	file, err := Open(context.Background(), bytes.NewReader(data), name, sheet)
	if err != nil {
		return nil, nil, err
	}
	defer file.Close()

	plan, err := file.Check(options)
	if err != nil {
		return nil, file.Notes, err
	}

	var commands []dems.Command
	for step, err := range plan.Steps() {
		if err != nil {
			return nil, nil, err
		}
		commands = append(commands, step.Command)
	}
	return commands, file.Notes, nil
}

// reading returns a line for each row of a file, with the values that are set, then the notes; or the error.
func reading(data []byte, sheet string, options Options) string {
	commands, notes, err := commandsOf(data, "file", sheet, options)
	if err != nil {
		return "error: " + err.Error()
	}

	var lines []string
	for _, command := range commands {
		values := []string{command.Event.String()}
		for _, p := range append([]dems.Parameter{dems.ParamCustomerID}, eventColumns[2:]...) {
			if text := cellText(&command, p); text != "" && text != "0" {
				values = append(values, text)
			}
		}
		lines = append(lines, strings.Join(values, "|"))
	}
	for _, note := range notes {
		lines = append(lines, "note: "+note)
	}
	return strings.Join(lines, "\n")
}

// expect compares a reading. A wanted error need only be a part of the real one.
func expect(t *testing.T, name, got, want string) {
	t.Helper()

	cause, refused := strings.CutPrefix(want, "error: ")
	if got != want && !(refused && strings.HasPrefix(got, "error: ") && strings.Contains(got, cause)) {
		t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
	}
}
