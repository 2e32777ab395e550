package sheet

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"dems"
)

// testOptions are those of a manager in Toronto who gives --type seminar.
func testOptions() Options {
	user, _ := dems.ParseUserID("TORM0001")
	cities := dems.DefaultCities()

	return Options{User: user, Catalogue: dems.Catalogue{Cities: cities}, Type: "seminar", CityNamed: func(name string) (dems.City, error) {
		for _, city := range cities {
			if strings.EqualFold(city.Name, name) {
				return city.City, nil
			}
		}
		return dems.City{}, errors.New("no such city")
	}}
}

// ownOptions are testOptions with a date, a time zone and types, and with some flags such as "year=2031".
func ownOptions(flags ...string) Options {
	options := testOptions()
	options.Today = time.Date(2030, 6, 1, 0, 0, 0, 0, time.UTC)
	options.Catalogue.Zones = []dems.CityZone{{City: options.User.City, Zone: dems.DefaultZone}}
	for _, name := range []string{"conference", "seminar", "tradeshow", "play"} {
		options.Catalogue.Types = append(options.Catalogue.Types, dems.NamedType{Name: name})
	}

	for _, flag := range flags {
		name, value, _ := strings.Cut(flag, "=")
		if err := options.Set(Flag{Name: name, Value: value}); err != nil {
			panic(err)
		}
	}
	return options
}

// commandsOf returns the commands and the notes of a file, or all its problems, each with its flag. A row without
// an ID has the short one of its slot, and a cancelled row has no command.
func commandsOf(data []byte, name, sheet string, options Options) ([]dems.Command, []string, error) {
	file, err := options.Open(context.Background(), bytes.NewReader(data), name, sheet)
	if err != nil {
		return nil, nil, err
	}
	defer file.Close()

	reading, err := file.Read(options)
	if err != nil {
		return nil, nil, err
	}

	var commands []dems.Command
	problems := reading.Problems
	for row, err := range reading.Rows() {
		if err != nil {
			return nil, nil, err
		}

		problems = append(problems, row.Problems...)
		if !row.Cancelled {
			commands = append(commands, commandOf(row))
		}
	}

	for _, problem := range problems {
		err = errors.Join(err, problem)
		if problem.Fix != nil {
			err = errors.Join(err, errors.New("fix: "+problem.Fix.String()))
		}
	}
	if err != nil {
		return nil, nil, err
	}
	return commands, append(file.Notes, reading.Notes...), nil
}

func commandOf(row *Row) dems.Command {
	command, details := row.Command, row.Details
	if row.Line != 0 {
		return command
	}

	if !command.Event.ID.Valid() {
		command.Event.ID = dems.EventID{City: row.City, Slot: cmp.Or(row.Slot, dems.Morning), Date: details.Date}
	}
	if !command.Event.ID.IsOwn() {
		details.Date = dems.Date{}
	}
	if command.Op == dems.AddEvent {
		command.Patch = dems.NewPatch(details, row.Zeros...)
	}
	return command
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
			inID := p == dems.ParamDate && !command.Event.ID.IsOwn()
			if text := cellText(&command, p); text != "" && text != "0" && !inID {
				values = append(values, text)
			}
		}
		lines = append(lines, strings.Join(values, "|"))
	}
	for _, note := range notes {
		if !strings.Contains(note, "--column") { // TestSuggestions has these
			lines = append(lines, "note: "+note)
		}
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
