package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/internal/commandline"
	"dems/internal/input"
)

// detailFlags has the flag of each detail of an event.
var detailFlags = []struct {
	parameter   dems.Parameter
	name, usage string
}{
	{dems.ParamTitle, "title", "its name, as `text` of up to 200 characters"},
	{dems.ParamVenue, "venue", "its place, as `text` of up to 200 characters"},
	{dems.ParamDescription, "description", "`text` of up to 2000 characters, with line breaks if you like"},
	{dems.ParamStartTime, "start-time", "`time` at the venue, as in 19:30"},
	{dems.ParamEndTime, "end-time", "`time` at the venue, as in 22:00"},
	{dems.ParamOpens, "opens", "`time` at which sales begin, as in 2031-05-01T09:00:00-04:00"},
	{dems.ParamCloses, "closes", "`time` at which sales and the waiting list end"},
	{dems.ParamOfferSeconds, "offer-seconds",
		"`seconds` for which a freed seat is held for the first in line; with 0 it is booked at once"},
}

func (p *program) addCommand() *cobra.Command {
	var command *cobra.Command
	command = p.operation(dems.AddEvent, "add EVENT --capacity SEATS", "Add an event, or change it", `
  demsctl --user TORM2345 event add TORM100519 seminar --capacity 3
  demsctl --user MTLM0001 event add conference/MTLA110519 --capacity 3
  demsctl --user TORM2345 event add seminar/TORE120531 --capacity 80 --title 'Night Sky' --start-time 19:30 --if-absent
  demsctl --user TORM2345 event add seminar/TORM100519 --venue 'Hall 2' --clear opens,closes`,
		func(c *dems.Command, arguments []string) error {
			if err := readEvent(c, arguments); err != nil {
				return err
			}
			return readAddition(c, command.Flags())
		})
	command.Long = `Add an event, or change one that exists. What you leave out keeps its value, so --capacity is
needed only for a new event. --clear, or an empty value, removes a detail.

event show prints the revision. With --if-revision, a colleague's change since then is not overwritten.`

	flags := command.Flags()
	flags.String("capacity", "", "seats, from 1 to 1000000")
	for _, detail := range detailFlags {
		flags.String(detail.name, "", detail.usage)
	}
	for _, text := range []string{"title", "venue", "description"} {
		commandline.KeepQuotes(flags.Lookup(text))
	}
	flags.StringSlice("clear", nil, "`details` to remove, as in venue,closes")
	flags.Bool("if-absent", false, "only add: refuse if the event exists")
	addIfRevision(flags)
	return command
}

func addIfRevision(flags *pflag.FlagSet) {
	flags.String("if-revision", "", "refuse unless the event has this `revision`")
}

// given returns the text of a flag, and whether it was given.
func given(flags *pflag.FlagSet, name string) (string, bool) {
	flag := flags.Lookup(name)
	return flag.Value.String(), flag.Changed
}

// readAddition parses the flags of event add.
func readAddition(c *dems.Command, flags *pflag.FlagSet) (err error) {
	c.Patch, err = readPatch(flags)
	if err != nil {
		return err
	}

	c.If.Revision, err = readRevision(flags)
	if err != nil {
		return err
	}
	c.If.Absent, _ = flags.GetBool("if-absent") // the flag exists
	if c.If.Absent && c.If.Revision != 0 {
		return errors.New("no event is absent and has a revision: leave --if-absent or --if-revision out")
	}

	capacity, isGiven := given(flags, "capacity")
	if !isGiven && c.Patch != nil {
		return nil
	}
	if capacity == "" {
		return errors.New("the number of seats is required, as in --capacity 3")
	}

	seats, err := strconv.ParseUint(capacity, 10, 32)
	if err != nil || seats == 0 && c.Patch != nil { // there 0 would keep the capacity
		return dems.Errorf(dems.InvalidCapacity, "--capacity %q: %s", capacity, dems.InvalidCapacity.Advice())
	}
	c.Capacity = uint32(seats)
	return nil
}

// readRevision parses --if-revision. It returns 0 if there is none.
func readRevision(flags *pflag.FlagSet) (uint64, error) {
	text, isGiven := given(flags, "if-revision")
	if !isGiven {
		return 0, nil
	}

	revision, err := strconv.ParseUint(text, 10, 64)
	if err != nil || revision == 0 {
		return 0, fmt.Errorf("--if-revision %q: write the revision that event show -o json prints, as in 7", text)
	}
	return revision, nil
}

// readPatch parses the flags of details. It returns nil if they change nothing.
func readPatch(flags *pflag.FlagSet) (*dems.Patch, error) {
	cleared, err := readCleared(flags)
	if err != nil {
		return nil, err
	}

	patch := dems.Patch{Set: cleared}
	for _, detail := range detailFlags {
		text, isGiven := given(flags, detail.name)
		if isGiven {
			patch.Set = patch.Set.With(detail.parameter)
		}
		if text == "" {
			continue
		}

		if cleared.Has(detail.parameter) {
			return nil, fmt.Errorf("--%s sets what --clear removes: leave one out", detail.name)
		}
		if err := setDetail(&patch.Details, detail.parameter, text); err != nil {
			return nil, fmt.Errorf("--%s %q: %w", detail.name, text, err)
		}
	}

	if patch.Set == 0 {
		return nil, nil
	}
	return &patch, patch.Details.Validate()
}

// readCleared parses --clear, which takes the names of flags and those of JSON.
func readCleared(flags *pflag.FlagSet) (set dems.ParameterSet, err error) {
	parameters := map[string]dems.Parameter{}
	for _, detail := range detailFlags {
		parameters[strings.ToLower(detail.parameter.String())] = detail.parameter
	}

	for _, name := range flags.Lookup("clear").Value.(pflag.SliceValue).GetSlice() {
		parameter, known := parameters[strings.ToLower(letters(name))]
		if !known {
			return 0, fmt.Errorf("--clear %q: write some of %s", name, strings.Join(detailNames(), ", "))
		}
		set = set.With(parameter)
	}
	return set, nil
}

func detailNames() (all []string) {
	for _, detail := range detailFlags {
		all = append(all, detail.name)
	}
	return all
}

func setDetail(d *dems.Details, parameter dems.Parameter, text string) (err error) {
	switch parameter {
	case dems.ParamTitle:
		d.Title = text
	case dems.ParamVenue:
		d.Venue = text
	case dems.ParamDescription:
		d.Description = text
	case dems.ParamStartTime:
		d.StartTime, err = parseTimeOfDay(text)
	case dems.ParamEndTime:
		d.EndTime, err = parseTimeOfDay(text)
	case dems.ParamOpens:
		d.Opens, err = parseInstant(text)
	case dems.ParamCloses:
		d.Closes, err = parseInstant(text)
	case dems.ParamOfferSeconds:
		d.OfferSeconds, err = parseSeconds(text, 0, dems.MaxOfferSeconds)
	}
	return err
}

// parseTimeOfDay parses a time on a clock of 24 hours, or with AM or PM.
func parseTimeOfDay(text string) (dems.TimeOfDay, error) {
	text = strings.ToUpper(strings.Join(strings.FieldsFunc(text, input.IsSpace), ""))
	text = strings.NewReplacer("A.M.", "AM", "P.M.", "PM").Replace(text)

	for _, layout := range []string{"15:04", "15:04:05", "3:04PM", "3PM"} {
		clock, err := time.Parse(layout, text)
		if err == nil && clock.Second() == 0 {
			return dems.NewTimeOfDay(clock.Hour(), clock.Minute()), nil
		}
	}
	return 0, errors.New("write hour and minute, as in 19:30 or 7:30 PM")
}

// parseInstant parses a moment that means the same whenever and wherever demsctl runs: the venue's zone
// need not be that of this machine.
func parseInstant(text string) (time.Time, error) {
	moment, err := time.Parse(time.RFC3339, text)
	if err != nil {
		moment, err = commandline.ParseMoment(text, time.Unix(0, 0).UTC())
		elsewhere, _ := commandline.ParseMoment(text, time.Unix(1e6, 0).In(time.FixedZone("", 60)))
		if err != nil || !moment.Equal(elsewhere) {
			return time.Time{}, errors.New("write date, time and offset, as in 2031-05-01T09:00:00-04:00")
		}
	}
	return moment.UTC().Truncate(time.Millisecond), nil
}

func parseSeconds(text string, least, most uint64) (uint32, error) {
	seconds, err := strconv.ParseUint(text, 10, 32)
	if err != nil || seconds < least || seconds > most {
		return 0, fmt.Errorf("write a whole number of seconds from %d to %d", least, most)
	}
	return uint32(seconds), nil
}

// writeDetails prints the details of an event under its first line, with the revision that changes of
// them can name. An event without details has no such lines.
func writeDetails(page io.Writer, event *dems.EventBody) {
	if event.Details == (dems.Details{}) {
		return
	}

	for _, detail := range detailFlags {
		label := detail.name + ":"
		for line := range strings.Lines(breaks.Replace(event.Details.Text(detail.parameter))) {
			fmt.Fprintf(page, "  %s\t%s\n", label, strings.TrimSuffix(line, "\n"))
			label = ""
		}
	}
	fmt.Fprintf(page, "  revision:\t%d\n", event.Revision)
}

// breaks keeps a description from breaking the columns around it.
var breaks = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\t", " ")

// caption returns title, venue and times in one line, or "" if none is set.
func caption(c dems.Caption) string {
	times := c.StartTime.String()
	switch {
	case c.StartTime != 0 && c.EndTime != 0:
		times += "-" + c.EndTime.String()
	case c.EndTime != 0:
		times = "until " + c.EndTime.String()
	}

	var parts []string
	for _, part := range []string{c.Title, c.Venue, times} {
		if part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, ", ")
}

// instant returns a time as people read it and as flags take it.
func instant(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// until says when something expires, after a space. It returns "" for the zero time.
func until(expires time.Time) string {
	if expires.IsZero() {
		return ""
	}
	return " until " + instant(expires)
}
