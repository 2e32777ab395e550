package dems_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/cluster"
	"dems/test/draw"
)

// put returns an addEvent with nothing but the event and the given parameter.
func put(p dems.Parameter, text string) dems.Request {
	r := dems.Request{Op: "addEvent", By: "TORM0001", EventID: "TORM100531", EventType: "seminar"}
	*r.Field(p), r.Given = text, r.Given.With(p)
	return r
}

func TestDetailsAsPeopleWriteThem(t *testing.T) {
	for _, test := range []struct {
		p          dems.Parameter
		text, want string
	}{
		{dems.ParamTitle, strings.Repeat("東", 200), strings.Repeat("東", 200)},
		{dems.ParamTitle, " =1+1 ", " =1+1 "},
		{dems.ParamVenue, "", ""},
		{dems.ParamDescription, "a\r\nb\tc", "a\r\nb\tc"},
		{dems.ParamStartTime, "00:00", "00:00"},
		{dems.ParamStartTime, " 9:05", "09:05"},
		{dems.ParamEndTime, "23:59", "23:59"},
		{dems.ParamOpens, "2031-05-10T09:00:00-04:00", "2031-05-10T13:00:00Z"},
		{dems.ParamOpens, "2031-05-10 09:00:00.123456z", "2031-05-10T09:00:00.123Z"},
		{dems.ParamOpens, "1970-01-01T00:00:00Z", "1970-01-01T00:00:00Z"},
		{dems.ParamCloses, "9999-12-31T23:59:59.999Z", "9999-12-31T23:59:59.999Z"},
		{dems.ParamOfferSeconds, "604800", "604800"},
		{dems.ParamOfferSeconds, "0", ""},
	} {
		parsed, err := draw.Cities.Parse(put(test.p, test.text))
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
		dems.ParamTitle:        {strings.Repeat("a", 201), "a\nb", "\x1b[2J", "\u009b", "\xff"},
		dems.ParamVenue:        {"a\tb"},
		dems.ParamDescription:  {strings.Repeat("é", 2001), "\x00"},
		dems.ParamStartTime:    {"24:00", "12:60", "noon", "7"},
		dems.ParamOpens:        {"2031-05-10", "2031-05-10T09:00:00", "1969-12-31T23:59:59Z", "0001-01-01T00:00:00Z"},
		dems.ParamCloses:       {"9999-12-31T23:59:59-01:00"},
		dems.ParamOfferSeconds: {"604801", "-1", "1.5"},
		dems.ParamIfMatch:      {`"1", "2"`, `"1`, "seven", `"`},
		dems.ParamIfNoneMatch:  {`"1"`},
	} {
		for _, text := range texts {
			request := put(p, text)
			request.Capacity = "3"

			_, err := draw.Cities.Parse(request)
			if dems.CodeOf(err) != dems.MalformedRequest || !strings.Contains(err.Error(), p.String()) {
				t.Errorf("%s %.20q: %v", p, text, err)
			}
		}
	}

	request := put(dems.ParamOpens, "2031-05-10T09:00:00Z")
	request.Closes = "2031-05-10T11:00:00+02:00"
	if _, err := draw.Cities.Parse(request); err == nil || !strings.Contains(err.Error(), "later than opens") {
		t.Errorf("sales that close as they open: %v", err)
	}
}

func TestCapacityMayBeAbsentButNotEmpty(t *testing.T) {
	for _, capacity := range []string{"", "0"} {
		request := put(dems.ParamCapacity, capacity)
		request.Title = "A title"
		if code := refusal(t, request); code != dems.InvalidCapacity {
			t.Errorf("capacity %q beside a title: %v", capacity, code)
		}
	}

	if code := refusal(t, put(dems.ParamIfMatch, "*")); code != dems.InvalidCapacity {
		t.Errorf("neither a capacity nor a detail: %v", code)
	}
}

func TestPatchKeepsSetsAndClears(t *testing.T) {
	command, err := draw.Cities.Parse(draw.ExtendedRequest(dems.AddEvent))
	if err != nil {
		t.Fatal(err)
	}

	all := command.Patch.Apply(dems.Details{})
	if diff := cmp.Diff(command.Patch.Details, all); diff != "" || all.Fields() != dems.DetailParameters {
		t.Fatalf("a patch of all fields: %s", diff)
	}

	for p := range dems.DetailParameters.All() {
		patch := dems.NewPatch(dems.Details{}, p)
		left := patch.Apply(all)
		if left.Fields().With(p) != dems.DetailParameters || left.Fields().Has(p) {
			t.Errorf("clearing %s leaves %+v", p, left)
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

func TestPreconditions(t *testing.T) {
	for _, test := range []struct {
		ifMatch, ifNoneMatch  string
		absent, seven, others bool // whether it holds for such an event
	}{
		{"", "", true, true, true},
		{"", "*", true, false, false},
		{"*", "", false, true, true},
		{`"7"`, "", false, true, false},
		{`W/"7"`, "", false, true, false},
		{"7", "", false, true, false},
		{`"0"`, "", false, false, false},
		{`"other"`, "", false, false, false},
		{`"7"`, "*", false, false, false},
	} {
		request := put(dems.ParamCapacity, "3")
		request.IfMatch, request.IfNoneMatch = test.ifMatch, test.ifNoneMatch
		command, err := draw.Cities.Parse(request)

		p := command.If
		if err != nil || p.Holds(0) != test.absent || p.Holds(7) != test.seven || p.Holds(8) != test.others {
			t.Errorf("%+v: %+v, %v", test, p, err)
		}

		request.IfMatch, request.IfNoneMatch = p.Headers()
		if again, err := draw.Cities.Parse(request); err != nil || again.If != p {
			t.Errorf("%+v is sent as %q and %q", p, request.IfMatch, request.IfNoneMatch)
		}
	}
}

func TestScheduleShowsCaptions(t *testing.T) {
	example := draw.Example(t, dems.SwapEvent)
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
