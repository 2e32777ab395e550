package domain

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/cluster"
	"dems/internal/field"
	"dems/test/draw"
)

// addEventWith returns an addEvent with nothing but the event and the given parameter.
func addEventWith(p dems.Parameter, text string) dems.Request {
	r := dems.Request{Op: "addEvent", By: "TORM0001", EventID: "TORM100519", EventType: "seminar"}
	r.Give(p, text)
	return r
}

// Details are an event's optional fields. Those in this test need feature level 2.
func TestDetailsAsPeopleWriteThem(t *testing.T) {
	for _, test := range []struct {
		p          dems.Parameter
		text, want string
	}{
		{dems.ParamTitle, strings.Repeat("東", dems.MaxTitleCharacters), strings.Repeat("東", dems.MaxTitleCharacters)},
		{dems.ParamTitle, " =1+1 ", " =1+1 "}, // neither trimmed nor escaped as a spreadsheet formula
		{dems.ParamVenue, "", ""},
		{dems.ParamDescription, "a\r\nb\tc", "a\r\nb\tc"},
		{dems.ParamStartTime, "00:00", "00:00"},
		{dems.ParamStartTime, " 9:05", "09:05"},
		{dems.ParamEndTime, "23:59", "23:59"},
		{dems.ParamOpens, "2031-05-10T09:00:00-04:00", "2031-05-10T13:00:00Z"},
		{dems.ParamOpens, "2031-05-10 09:00:00.123456z", "2031-05-10T09:00:00.123Z"},
		{dems.ParamOpens, "1970-01-01T00:00:00Z", "1970-01-01T00:00:00Z"},
		{dems.ParamCloses, "9999-12-31T23:59:59.999Z", "9999-12-31T23:59:59.999Z"},
		{dems.ParamOfferSeconds, "604800", "604800"}, // a week, the maximum
		{dems.ParamOfferSeconds, "0", ""},            // clears it
	} {
		parsed, err := draw.Cities.Parse(addEventWith(test.p, test.text))
		if err != nil {
			t.Errorf("%s %q: %v", test.p, test.text, err)
			continue
		}

		encoded := cluster.Append(nil, &parsed, cluster.CommandFields)
		command, err := cluster.Decode(encoded, "command", cluster.CommandFields)
		if err != nil || draw.Cities.Check(&command) != dems.OK || len(encoded) > cluster.CommandBytes(&command) {
			t.Fatalf("%s %q is not carried: %v", test.p, test.text, err)
		}

		got := command.Patch.Details.Text(test.p)
		if got != test.want || !command.Patch.Set.Has(test.p) || command.Level() != 2 {
			t.Errorf("%s %q becomes %q at level %d, want %q at 2", test.p, test.text, got, command.Level(), test.want)
		}
	}
}

func TestWrongDetailsAreNamed(t *testing.T) {
	for p, texts := range map[dems.Parameter][]string{
		dems.ParamTitle:       {strings.Repeat("a", dems.MaxTitleCharacters+1), "a\nb", "\x1b[2J", "\u009b", "\xff"},
		dems.ParamVenue:       {"a\tb"},
		dems.ParamDescription: {strings.Repeat("é", dems.MaxDescriptionCharacters+1), "\x00"},
		dems.ParamStartTime:   {"24:00", "12:60", "noon", "7"},
		// A time needs a zone, and must not be before 1970.
		dems.ParamOpens:        {"2031-05-10", "2031-05-10T09:00:00", "1969-12-31T23:59:59Z", "0001-01-01T00:00:00Z"},
		dems.ParamCloses:       {"9999-12-31T23:59:59-01:00"}, // the year 10000 in UTC
		dems.ParamOfferSeconds: {"604801", "-1", "1.5"},
		dems.ParamIfMatch:      {`"1", "2"`, `"1`, "seven", `"`},
		dems.ParamIfNoneMatch:  {`"1"`}, // only * is allowed
	} {
		for _, text := range texts {
			request := addEventWith(p, text)
			request.Capacity = "3"

			_, err := draw.Cities.Parse(request)
			if dems.CodeOf(err) != dems.MalformedRequest || !strings.Contains(err.Error(), p.String()) {
				t.Errorf("%s %.20q: %v", p, text, err)
			}
		}
	}

	request := addEventWith(dems.ParamOpens, "2031-05-10T09:00:00Z")
	request.Closes = "2031-05-10T11:00:00+02:00"
	if _, err := draw.Cities.Parse(request); err == nil || !strings.Contains(err.Error(), "later than opens") {
		t.Errorf("sales that close as they open: %v", err)
	}
}

func TestCapacityMayBeAbsentButNotEmpty(t *testing.T) {
	for _, capacity := range []string{"", "0"} {
		request := addEventWith(dems.ParamCapacity, capacity)
		request.Title = "A title"
		if code := refusal(t, request); code != dems.InvalidCapacity {
			t.Errorf("capacity %q beside a title: %v", capacity, code)
		}
	}

	if code := refusal(t, addEventWith(dems.ParamIfMatch, "*")); code != dems.InvalidCapacity {
		t.Errorf("neither a capacity nor a detail: %v", code)
	}
}

func TestPatchKeepsSetsAndClears(t *testing.T) {
	command, err := draw.Cities.Parse(draw.ExtendedRequest(dems.AddEvent))
	if err != nil {
		t.Fatal(err)
	}

	all := command.Patch.Apply(dems.Details{})
	if diff := cmp.Diff(command.Patch.Details, all); diff != "" {
		t.Fatalf("a patch of all fields: %s", diff)
	}

	for p := range dems.DetailParameters.All() {
		patch := dems.NewPatch(dems.Details{}, p)
		left := patch.Apply(all)
		for other := range dems.DetailParameters.All() {
			if !all.Has(other) || left.Has(other) != (other != p) {
				t.Errorf("clearing %s in %+v leaves %+v", p, all, left)
			}
		}

		members := (&dems.Command{Patch: patch}).AppendMembers(nil, dems.DetailParameters.With(dems.ParamCapacity))
		if want := `,"` + p.String() + `":null`; string(members) != want {
			t.Errorf("clearing %s is sent as %s", p, members)
		}
	}

	if dems.NewPatch(dems.Details{}) != nil {
		t.Error("a patch of nothing is not nil")
	}
}

// TestEveryDetailIsDescribed compares field.Table with the structs and the constants. A Caption is the part of the
// details that a schedule shows.
func TestEveryDetailIsDescribed(t *testing.T) {
	var details dems.Details
	members, inCaption := reflect.ValueOf(&details).Elem(), 0
	// Patch.Later has one bit, in words of 64, for each field that was added after level 2.
	if members.NumField() != field.Count || field.Later > 64*len(dems.Patch{}.Later) {
		t.Fatalf("Details has %d fields, and the table %d", members.NumField(), field.Count)
	}

	types := map[field.Kind]any{
		field.Text: "", field.TimeOfDay: dems.TimeOfDay(0), field.Instant: time.Time{}, field.Number: uint32(0), field.Day: dems.Date{},
		field.Quotas: dems.Categories(""), field.Switch: false, field.PlanID: dems.PlanID(""), field.Places: dems.PlaceList(""),
		field.Names: dems.TicketTypes(""),
	}
	for n, row := range field.Table {
		p, member := dems.Parameter(row.Parameter), members.Type().Field(n)
		captioned, shown := reflect.TypeFor[dems.Caption]().FieldByName(member.Name)
		if shown {
			inCaption++
		}

		isText := row.Kind == field.Text || row.Kind == field.Places
		for rule, holds := range map[string]bool{
			"the JSON tag has its name":      member.Tag.Get("json") == row.Name+",omitzero" && p.String() == row.Name,
			"the type is that of its kind":   member.Type == reflect.TypeOf(types[row.Kind]),
			"Details.Field returns it":       details.Field(p) == members.Field(n).Addr().Interface(),
			"field.Of finds it":              field.Of(p) == &field.Table[n],
			"addEvent may have it":           dems.AddEvent.Describe().Optional.Has(p),
			"Caption has it if the row says": shown == row.Caption && (!shown || captioned.Tag == member.Tag),
			"texts and numbers have a limit": (row.Max > 0) == (isText || row.Kind == field.Number),
			"numbers have a unit":            (row.Unit != "") == (row.Kind == field.Number),
			"only texts are long":            !row.Long || isText,
			"it has help":                    row.Help != "",
			// After refers to a field whose value this one must not precede, as closes does to opens.
			"it follows one of its kind":       row.After == 0 || row.After < n && field.Table[row.After].Kind == row.Kind,
			"level 2 has just the first eight": (row.Level() > 2) == (n >= field.First),
			"so has DetailParameters":          dems.DetailParameters.Has(p) == (n < field.First),
		} {
			if !holds {
				t.Errorf("%s: it is not true that %s", member.Name, rule)
			}
		}
	}

	if inCaption != reflect.TypeFor[dems.Caption]().NumField() {
		t.Error("Caption has a field that is no detail")
	}
	for n, limit := range map[int]int{
		field.Title: dems.MaxTitleCharacters, field.Venue: dems.MaxTitleCharacters,
		field.Description: dems.MaxDescriptionCharacters, field.OfferSeconds: dems.MaxOfferSeconds,
	} {
		if field.Table[n].Max != limit {
			t.Errorf("the limit of %s is %d in the table, and %d in its constant", field.Table[n].Name, field.Table[n].Max, limit)
		}
	}
}

// TestEveryDetailIsCarriedAlone sets and clears each field with no other beside it.
func TestEveryDetailIsCarriedAlone(t *testing.T) {
	example := draw.ExtendedRequest(dems.AddEvent)
	all := extended(t, dems.AddEvent).Patch.Details

	for _, row := range field.Table {
		p := dems.Parameter(row.Parameter)
		for _, text := range []string{*example.Field(p), ""} {
			parsed, err := draw.Cities.Parse(addEventWith(p, text))
			encoded := cluster.Append(nil, &parsed, cluster.CommandFields)
			command, _ := cluster.Decode(encoded, "command", cluster.CommandFields)
			if err != nil || draw.Cities.Check(&command) != dems.OK || len(encoded) > cluster.CommandBytes(&command) {
				t.Fatalf("%s %q is not carried: %v", p, text, err)
			}
			if command.Level() != row.Level() {
				t.Errorf("%s %q needs level %d, want %d", p, text, command.Level(), row.Level())
			}

			patched := command.Patch.Apply(all)
			for other := range dems.ParameterSet(field.Parameters).All() {
				want := all.Text(other)
				if other == p {
					want = text
				}
				if patched.Text(other) != want || command.Patch.Changes(other) != (other == p) {
					t.Errorf("%s %q makes %s %q, want %q", p, text, other, patched.Text(other), want)
				}
			}
		}

		if _, err := draw.Cities.Parse(addEventWith(p, "\x00")); err == nil || !strings.Contains(err.Error(), row.Advice()) {
			t.Errorf("a wrong %s: %v", p, err)
		}

		caption := all.Caption()
		if shown := caption.Details(); shown.Has(p) != row.Caption || row.Caption && shown.Text(p) != all.Text(p) {
			t.Errorf("Details.Caption and Caption.Details make %q of %s", shown.Text(p), p)
		}
	}
}

func TestPreconditions(t *testing.T) {
	for _, test := range []struct {
		ifMatch, ifNoneMatch               string
		ifAbsent, atRevision7, atRevision8 bool // whether it holds; an event that does not exist has revision 0
	}{
		{ifAbsent: true, atRevision7: true, atRevision8: true},
		{ifNoneMatch: "*", ifAbsent: true},
		{ifMatch: "*", atRevision7: true, atRevision8: true},
		{ifMatch: `"7"`, atRevision7: true},
		{ifMatch: `W/"7"`, atRevision7: true},
		{ifMatch: "7", atRevision7: true},
		{ifMatch: `"0"`},
		{ifMatch: `"other"`},
		{ifMatch: `"7"`, ifNoneMatch: "*"},
	} {
		request := addEventWith(dems.ParamCapacity, "3")
		request.IfMatch, request.IfNoneMatch = test.ifMatch, test.ifNoneMatch
		command, err := draw.Cities.Parse(request)

		p := command.If
		if err != nil || p.Holds(0) != test.ifAbsent || p.Holds(7) != test.atRevision7 || p.Holds(8) != test.atRevision8 {
			t.Errorf("%+v: %+v, %v", test, p, err)
		}

		request.IfMatch, request.IfNoneMatch = p.Headers()
		if again, err := draw.Cities.Parse(request); err != nil || again.If != p {
			t.Errorf("%+v is sent as %q and %q", p, request.IfMatch, request.IfNoneMatch)
		}
	}
}

func TestScheduleShowsCaptions(t *testing.T) {
	example := draw.Example(t, dems.SwapEvent) // only as a source of the customer and the two events below
	titled, plain, customer := example.Event, example.OldEvent, example.Customer
	result := dems.Result{
		Customer: customer, Bookings: []dems.EventKey{plain},
		Holds: []dems.Hold{{Customer: customer, Event: titled, Expires: time.UnixMilli(1500).UTC()}},
		Captions: []dems.EventCaption{
			{Event: titled, Caption: dems.Caption{Title: "Go", StartTime: dems.NewTimeOfDay(0, 0)}},
		},
	}

	got, err := json.Marshal(result.Body(dems.GetBookingSchedule))
	want := `{"customerID":"MTLC0002","bookings":[{"eventID":"OTWE120519","eventType":"tradeshow","city":"OTW"}],` +
		`"holds":[{"customerID":"MTLC0002","eventID":"MTLA110519","eventType":"conference",` +
		`"expires":"1970-01-01T00:00:01.5Z","title":"Go","startTime":"00:00"}],"waits":[]}`
	if err != nil || string(got) != want {
		t.Errorf("%s, %v\nwant %s", got, err, want)
	}
}
