package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/field"
	"dems/internal/importing/sheet"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
)

func addCommand(p *cli.Program) *cobra.Command {
	var command *cobra.Command
	command = operation(p, dems.AddEvent, "add EVENT --capacity SEATS", "Add or update an event", `
  demsctl --user TORM2345 event add TORM100519 seminar --capacity 3
  demsctl --user MTLM0001 event add conference/MTLA110519 --capacity 3
  demsctl --user TORM2345 event add seminar/TORE120531 --capacity 80 --title 'Night Sky' --start-time 19:30 --if-absent
  demsctl --user TORM2345 event add seminar/TORM100519 --venue 'Hall 2' --clear opens,closes
  demsctl --user TORM2345 event add play/TOR:lear-0201 --date 2031-02-01 --start-time 19:30 --title Lear --capacity 300
  demsctl --user TORM2345 event add play/TOR:hamlet-0115 --date 2031-01-22
  demsctl --user TORM2345 event add play/TOR:gala --seats-per-customer 6 --categories stalls=300,student=50 --paid
  demsctl --user TORM2345 event add play/TOR:gala --ticket-types Adult,Child`,
		func(c *dems.Command, arguments []string) error {
			if err := cli.ReadEvent(c, takeSwitch(command.Flags(), arguments)); err != nil {
				return err
			}
			return readAddition(c, command.Flags())
		})
	command.Long = `Add an event, or update an existing one. Any detail that you omit keeps its value, so --capacity is
required only for a new event. To remove a detail, use --clear or pass an empty value.

By default, each customer can book only one seat per event. Use --seats-per-customer to allow more.

A new event with a custom ID, such as TOR:hamlet-0115, needs --date. To reschedule the event, run
the command again with another --date; all guests keep their seats. An event with a short ID takes
its date from the ID.

--categories replaces all categories, so also list the ones that you want to keep. Use --paid=false to
turn --paid off.

To sell numbered seats, assign a seating plan with --plan. The event's capacity is then calculated
from the plan and the categories, unless you have set a fixed capacity. To switch back from a fixed
capacity to a calculated one, pass --capacity auto. --blocked replaces the whole list of blocked
seats, which are seats that only managers can select.

To avoid overwriting a colleague's change, pass --if-revision with the revision that "event show" printed.`

	flags := command.Flags()
	flags.String("capacity", "",
		"number of seats, from 1 to 1000000, or auto to calculate it from the seating plan and categories")
	for _, detail := range field.Table {
		addDetailFlag(flags, &detail)
	}
	flags.StringSlice("clear", nil, "comma-separated `details` to remove, such as venue,closes")
	flags.Bool("dry-run", false, "only show how many guests of an existing event would be emailed about its new time or venue")
	flags.Bool("if-absent", false, "fail if the event already exists")
	addIfRevision(flags, "event")
	return command
}

// noteSeatLimit mentions the default limit of one seat per customer when an event is created with it. Events with short
// IDs are left out: they are the classic one-seat bookings, for which the limit is no surprise.
func noteSeatLimit(p *cli.Program, asked *dems.Command, result *client.Result) {
	isNew := asked.Op == dems.AddEvent && result.Outcome == dems.Created
	isChosen := asked.Patch.Changes(dems.ParamSeatsPerCustomer)
	if isNew && asked.Event.ID.IsOwn() && !isChosen && result.Event.Capacity > 1 {
		p.Note("by default, each customer can book only one seat at this event. " +
			"To allow more, run event add again with --seats-per-customer.")
	}
}

func addDetailFlag(flags *pflag.FlagSet, detail *field.Field) {
	switch detail.Kind {
	case field.Switch:
		flags.Bool(detail.Flag(), false, detail.Help)
	case field.Quotas, field.Places, field.Names:
		flags.Var(&commandline.RepeatedFlag{Kind: "list"}, detail.Flag(), detail.Help)
	case field.Text:
		flags.String(detail.Flag(), "", detail.Help)
		commandline.KeepQuotes(flags.Lookup(detail.Flag()))
	default:
		flags.String(detail.Flag(), "", detail.Help)
	}
}

// takeSwitch treats "--paid false" as "--paid=false". Users write it that way because the other details take their
// value after a space, but a Boolean flag leaves the word among the arguments. It returns arguments without it.
func takeSwitch(flags *pflag.FlagSet, arguments []string) []string {
	name := field.Of(dems.ParamPaid).Flag()
	if !flags.Changed(name) {
		return arguments
	}

	for i, word := range arguments {
		others := slices.Delete(slices.Clone(arguments), i, i+1)
		isTruth := slices.Contains([]string{"true", "false", "yes", "no"}, strings.ToLower(word))
		if _, err := cli.ParseWholeEvent(others...); isTruth && err == nil && flags.Set(name, word) == nil {
			return others
		}
	}
	return arguments
}

func addIfRevision(flags *pflag.FlagSet, subject string) {
	flags.String("if-revision", "", "fail unless the "+subject+" has this `revision`")
}

// given returns the value of the flag name as text, and whether the flag was set.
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

	if err := checkDateInID(c); err != nil {
		return err
	}

	c.If, err = readCondition(flags, "event")
	if err != nil {
		return err
	}

	capacity, isGiven := given(flags, "capacity")
	if !isGiven && c.Patch != nil {
		return nil
	}
	if strings.EqualFold(capacity, sheet.Following) {
		c.CapacityFollows = true
		return nil
	}
	if capacity == "" {
		return errors.New("the number of seats is required, for example --capacity 3")
	}

	seats, err := strconv.ParseUint(capacity, 10, 32)
	if err != nil || seats == 0 && c.Patch != nil { // with a patch, 0 would be accepted as "keep the capacity"
		return dems.Errorf(dems.InvalidCapacity, "--capacity %q: %s", capacity, dems.InvalidCapacity.Advice())
	}
	c.Capacity = uint32(seats)
	return nil
}

// checkDateInID rejects a --date that differs from the one in a short ID. Unlike the client's own check, it also applies
// to a dry run, and gives the commands that move the guests.
func checkDateInID(c *dems.Command) error {
	moved := c.Event
	moved.ID.Date = c.Patch.Apply(dems.Details{Date: c.Event.ID.Date}).Date
	if c.Event.ID.IsOwn() || !moved.ID.Date.Valid() || moved == c.Event {
		return nil
	}
	// The removal has no --bookings, so that it is rejected if the new event can't take every paid ticket.
	return dems.Errorf(dems.MalformedRequest, "%s Give it all the details that demsctl event show lists, such as --paid and "+
		"--categories. The waiting list is not moved. For example:\n  demsctl event add %s --if-absent --capacity SEATS\n"+
		"  demsctl event remove %s --to %[2]s", field.FixedDateAdvice(c.Event.ID), moved, c.Event)
}

// readCondition parses --if-revision and --if-absent of an event or an order.
func readCondition(flags *pflag.FlagSet, subject string) (condition dems.Precondition, err error) {
	condition.Revision, err = readRevision(flags, subject)
	condition.Absent, _ = flags.GetBool("if-absent") // the flag exists
	if condition.Absent && condition.Revision != 0 {
		err = fmt.Errorf("--if-absent and --if-revision cannot be combined, because only an existing %s has a "+
			"revision", subject)
	}
	return condition, err
}

// readRevision parses --if-revision of an event or an order. It returns 0 if there is none.
func readRevision(flags *pflag.FlagSet, subject string) (uint64, error) {
	text, isGiven := given(flags, "if-revision")
	if !isGiven {
		return 0, nil
	}

	revision, err := strconv.ParseUint(text, 10, 64)
	if err != nil || revision == 0 {
		return 0, fmt.Errorf("--if-revision %q: use the revision number printed "+
			"by %s show -o json, such as 7", text, subject)
	}
	return revision, nil
}

// readPatch parses the flags of details. It returns nil if they change nothing.
func readPatch(flags *pflag.FlagSet) (*dems.Patch, error) {
	cleared, err := readCleared(flags)
	if err != nil {
		return nil, err
	}

	var details dems.Details
	var named []dems.Parameter
	for _, detail := range field.Table {
		parameter := dems.Parameter(detail.Parameter)
		text, isGiven := given(flags, detail.Flag())
		if isGiven || cleared[parameter] {
			named = append(named, parameter)
		}
		if text == "" || !isGiven {
			continue
		}

		if cleared[parameter] {
			return nil, fmt.Errorf("--%s sets a detail that --clear removes: pass only one of them", detail.Flag())
		}
		if err := setDetail(&details, &detail, text); err != nil {
			return nil, fmt.Errorf("--%s %q: %w", detail.Flag(), text, err)
		}
	}
	return dems.NewPatch(details, named...), details.Validate()
}

// readCleared parses --clear, which accepts both flag names (start-time) and JSON field names (startTime).
func readCleared(flags *pflag.FlagSet) (map[dems.Parameter]bool, error) {
	parameters := map[string]dems.Parameter{}
	for _, detail := range field.Table {
		parameters[strings.ToLower(detail.Name)] = dems.Parameter(detail.Parameter)
	}

	cleared := map[dems.Parameter]bool{}
	for _, name := range flags.Lookup("clear").Value.(pflag.SliceValue).GetSlice() {
		parameter, known := parameters[strings.ToLower(input.Letters(name))]
		if !known {
			return nil, fmt.Errorf("--clear %q: choose one or more of %s", name, strings.Join(detailNames(), ", "))
		}
		cleared[parameter] = true
	}
	return cleared, nil
}

func detailNames() (all []string) {
	for _, detail := range field.Table {
		all = append(all, detail.Flag())
	}
	return all
}

func setDetail(d *dems.Details, detail *field.Field, text string) (err error) {
	switch value := d.Field(dems.Parameter(detail.Parameter)).(type) {
	case *string:
		*value = text
	case *dems.TimeOfDay:
		*value, err = parseTimeOfDay(text)
	case *time.Time:
		*value, err = parseInstant(text)
	case *dems.Date:
		*value, err = parseDate(text)
	case *uint32:
		*value, err = parseNumber(text, detail.Unit, uint64(detail.Min), uint64(detail.Max))
	case *dems.Categories:
		*value, err = parseCategories(text)
	case *dems.PlanID:
		var valid bool
		*value, valid = dems.ParsePlanID(text)
		if !valid {
			err = errors.New("specify a city, a colon and the name of a seating plan, such as TOR:main")
		}
	case *dems.PlaceList:
		*value, err = parsePlaces(text)
	case *dems.TicketTypes:
		var valid bool
		*value, valid = sheet.ParseListedTypes(text)
		if !valid {
			err = errors.New("specify up to 16 different types of up to 32 characters each, such as Adult,Child, " +
				"or a JSON list, such as [\"Child, under 12\"]")
		}
	case *bool:
		*value, err = strconv.ParseBool(text)
	}
	return err
}

func parseCategories(text string) (dems.Categories, error) {
	categories, valid := dems.ParseCategories(text)
	if !valid || categories == "" {
		return "", errors.New("specify up to 32 different categories with their capacities, such as " +
			"stalls=300,student=50; names can contain a-z 0-9 . _ -")
	}
	return categories, nil
}

func parseDate(text string) (dems.Date, error) {
	date, valid := dems.ParseDate(text)
	if !valid {
		return date, errors.New("specify a date from 2000 to 2099 as year, month and day, such as 2031-05-10")
	}
	return date, nil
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
	return 0, errors.New("specify the hour and minute, such as 19:30 or 7:30 PM")
}

// parseInstant parses an absolute time. It rejects text that depends on this machine's clock or time zone, because the
// venue may be in another zone.
func parseInstant(text string) (time.Time, error) {
	moment, err := time.Parse(time.RFC3339, text)
	if err != nil {
		// ParseMoment also accepts relative and local times. Detect those by parsing text with two arbitrary values for
		// the current time and zone: only an absolute time gives the same result for both.
		moment, err = commandline.ParseMoment(text, time.Unix(0, 0).UTC())
		elsewhere, _ := commandline.ParseMoment(text, time.Unix(1e6, 0).In(time.FixedZone("", 60)))
		if err != nil || !moment.Equal(elsewhere) {
			return time.Time{}, errors.New("specify the date, time and UTC offset, such as 2031-05-01T09:00:00-04:00")
		}
	}
	return moment.UTC().Truncate(time.Millisecond), nil
}

func parseNumber(text, unit string, least, most uint64) (uint32, error) {
	number, err := strconv.ParseUint(text, 10, 32)
	if err != nil || number < least || number > most {
		return 0, fmt.Errorf("specify a whole number of %s from %d to %d", unit, least, most)
	}
	return uint32(number), nil
}

// writeDetails prints event's details, followed by its revision for use with --if-revision. It prints nothing if the
// event has no details.
func writeDetails(page io.Writer, event *dems.EventBody) {
	if event.Details == (dems.Details{}) {
		return
	}

	for _, detail := range field.Table {
		label, text := detail.Flag()+":", event.Details.Text(dems.Parameter(detail.Parameter))
		for line := range strings.Lines(breaks.Replace(text)) {
			fmt.Fprintf(page, "  %s\t%s\n", label, strings.TrimSuffix(line, "\n"))
			label = ""
		}
	}
	fmt.Fprintf(page, "  revision:\t%d\n", event.Revision)
}

// breaks normalises line breaks and replaces tabs, so that a description doesn't disturb the table's columns.
var breaks = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\t", " ")

// caption formats c as one line, or returns "" if it is empty. It omits the date, for which tables have a column.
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

	details := c.Details()
	for _, later := range field.Table[field.First:] {
		parameter := dems.Parameter(later.Parameter)
		text := details.Text(parameter)

		switch {
		case text == "" || parameter == dems.ParamDate:
		case parameter == dems.ParamEndDate:
			parts = append(parts, "last day "+text)
		default:
			parts = append(parts, text)
		}
	}
	return strings.Join(parts, ", ")
}
