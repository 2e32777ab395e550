package domain

import (
	"cmp"
	stdjson "encoding/json"
	"encoding/json/v2"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dems"
	"dems/test/draw"
)

// "" means that the ID is rejected. The name of a user keeps its case, and that of an event is lowercased. U+212A is
// the Kelvin sign, which Unicode would lowercase to an ASCII k.
func TestOwnIDs(t *testing.T) {
	longest := strings.Repeat("a", dems.MaxOwnNameBytes)
	for text, want := range map[string]string{
		"TORC:48213": "TORC:48213", " torm:Alice\n": "TORM:Alice", "TORC:a.b_c-d:e|F": "TORC:a.b_c-d:e|F",
		"TORC:" + longest: "TORC:" + longest, "TORC:a" + longest: "", "TORC:": "", "TORC: a": "", "TORC:a b": "",
		"TORC:a@b": "", "TORC:é": "", "TORX:a": "", "TOR:a": "", ":a": "", "TORC1:a": "", `TORC:"`: "",
	} {
		if got, ok := dems.ParseUserID(text); ok != (want != "") || ok && got.String() != want {
			t.Errorf("the user %q is %q (%t), want %q", text, got, ok, want)
		}
	}

	for text, want := range map[string]string{
		"TOR:hamlet-0115": "TOR:hamlet-0115", " tor:Hamlet.1_A ": "TOR:hamlet.1_a", "TOR:" + longest: "TOR:" + longest,
		"TOR:a" + longest: "", "TOR:": "", "TOR:a:b": "", "TOR:a|b": "", "TOR:a/b": "", "TORM:a": "", "TOR:\u212a": "",
	} {
		if got, ok := dems.ParseEventID(text); ok != (want != "") || ok && got.String() != want {
			t.Errorf("the event %q is %q (%t), want %q", text, got, ok, want)
		}
	}

	short, _ := dems.ParseUserID("TORC2345")
	own, _ := dems.ParseUserID("TORC:2345")
	if short == own || short.Compare(own) >= 0 {
		t.Errorf("%s does not precede %s", short, own)
	}
}

// Case and separators are ignored. A final s is taken for a plural only if no type has the name with it.
func TestNamesOfTypes(t *testing.T) {
	catalogue := dems.Catalogue{Types: []dems.NamedType{{Name: "class"}, {Name: "new"}, {Name: "news"}, {Name: "play"}}}
	for text, want := range map[string]string{
		"Plays": "play", "p-l a_y": "play", "class": "class", "news": "news", "new": "new", "Trade shows": "tradeshow",
		"clas": "", "concert": "", "p": "", "pläy": "", "": "",
	} {
		if got, ok := catalogue.ParseType(text); ok != (want != "") || got.TypeString() != want {
			t.Errorf("%q is %q (%t), want %q", text, got.TypeString(), ok, want)
		}
	}
}

// The example request is about the seminar TORM100519, on 10 May 2019, and a removal cancels its bookings. A target
// (To) is the event to move them to instead, which needs the default policy. The catalogue has the type play, but no
// opera.
func TestRequestsOfLevel3(t *testing.T) {
	for name, test := range map[string]struct {
		op     dems.Op
		change func(*dems.Request)
		want   dems.Code
	}{
		"own user":     {dems.GetEvent, func(r *dems.Request) { r.By = "TORM:alice" }, dems.OK},
		"own customer": {dems.BookEvent, func(r *dems.Request) { r.CustomerID = "TORC:1" }, dems.OK},
		"own event":    {dems.SwapEvent, func(r *dems.Request) { r.OldEventID = "TOR:a" }, dems.OK},
		"own type":     {dems.BookEvent, func(r *dems.Request) { r.EventType = "Plays" }, dems.OK},
		"new type":     {dems.AddType, func(r *dems.Request) { r.EventType = "concerts" }, dems.OK},
		"the ID's day": {dems.AddEvent, func(r *dems.Request) { r.Give(dems.ParamDate, "2019-05-10") }, dems.OK},
		"target":       {dems.RemoveEvent, func(r *dems.Request) { r.Bookings, r.To = "rebook", "plays/TOR:b" }, dems.OK},

		// The capacity is wrong too, but the type is checked first.
		"unknown type":       {dems.AddEvent, func(r *dems.Request) { r.EventType, r.Capacity = "opera", "0" }, dems.InvalidEventType},
		"malformed type":     {dems.AddType, func(r *dems.Request) { r.EventType = "it's" }, dems.InvalidEventType},
		"label":              {dems.AddType, func(r *dems.Request) { r.Label = "a\nb" }, dems.MalformedRequest},
		"unknown city":       {dems.BookEvent, func(r *dems.Request) { r.EventID = "VAN:a" }, dems.InvalidEventID},
		"another day":        {dems.AddEvent, func(r *dems.Request) { r.Give(dems.ParamDate, "2019-05-11") }, dems.MalformedRequest},
		"early end":          {dems.AddEvent, func(r *dems.Request) { r.Give(dems.ParamEndDate, "2019-05-09") }, dems.MalformedRequest},
		"target in MTL":      {dems.RemoveEvent, func(r *dems.Request) { r.Bookings, r.To = "", "play/MTL:b" }, dems.MalformedRequest},
		"target's type":      {dems.RemoveEvent, func(r *dems.Request) { r.Bookings, r.To = "", "opera/TOR:b" }, dems.InvalidEventType},
		"target, but cancel": {dems.RemoveEvent, func(r *dems.Request) { r.To = "play/TOR:b" }, dems.MalformedRequest},
		"target with a date": {dems.RemoveEvent, func(r *dems.Request) { r.Bookings, r.To = "", "play/TOR:b@2031-01-01" }, dems.MalformedRequest},
	} {
		request := draw.ExampleRequest(test.op)
		test.change(&request)

		command, err := draw.Catalogue.Parse(request)
		if dems.CodeOf(err) != test.want {
			t.Errorf("%s: %v, want %s", name, err, test.want.String())
		}
		if err == nil && (command.Level() != 3 || draw.Cities.Check(&command) != dems.OK) {
			t.Errorf("%s: %+v has level %d, or fails the check", name, command, command.Level())
		}
	}

	request := draw.ExampleRequest(dems.BookEvent)
	request.EventType = "play"
	if _, err := draw.Cities.Parse(request); !errors.Is(err, dems.InvalidEventType) {
		t.Errorf("Cities.Parse answers an own type with %v", err)
	}
}

// drawDatedView returns an event on one of only two days, so that dates are often equal. With a custom ID, the date is
// a detail.
func drawDatedView(t *rapid.T) dems.EventView {
	view := dems.EventView{Key: draw.Event(t), Details: &dems.Details{StartTime: draw.Maybe(t, "start", draw.TimeOfDay)}}
	date := dems.Date{Year: 31, Month: 1, Day: rapid.Uint8Range(1, 2).Draw(t, "day")}
	if view.Key.ID.IsOwn() {
		view.Details.Date = date
	} else {
		view.Key.ID.Date = date
	}
	return view
}

func TestCursorsKeepTheOrder(t *testing.T) {
	// sortText returns a text that sorts as events should: by date, slot, start time, city, type and name.
	sortText := func(e dems.EventView) string {
		id, start, slot := e.Key.ID, "", e.Key.ID.Slot
		if id.IsOwn() {
			start = e.Details.StartTime.String()
			// The afternoon begins at 12:00, and the evening at 17:00. Each of the two terms is 0 or 1.
			slot = dems.Morning + dems.Slot(max(0, cmp.Compare(start, "11:59"))+max(0, cmp.Compare(start, "16:59")))
		}
		return strings.Join([]string{
			// One of the dates is empty.
			id.Date.String() + e.Details.Date.String(), string(rune('0' + slot)), start, id.City.String(),
			string(rune(e.Key.Type)), e.Key.TypeName, id.Name,
		}, " ")
	}

	rapid.Check(t, func(t *rapid.T) {
		a, b := drawDatedView(t), drawDatedView(t)
		if got, want := a.Compare(b), strings.Compare(sortText(a), sortText(b)); got != want {
			t.Fatalf("%s compared with %s: %d, want %d", a.Cursor(), b.Cursor(), got, want)
		}

		browse, err := draw.Catalogue.ParseBrowse(dems.Request{After: a.Cursor().String()})
		if err != nil || browse.After != a.Cursor() {
			t.Fatalf("%s is read as %s, %v", a.Cursor(), browse.After, err)
		}
	})
}

// The last day is the one that contains the event's last minute, with either kind of ID.
func TestLastDay(t *testing.T) {
	day := func(text string) dems.Date {
		date, _ := dems.ParseDate(text)
		return date
	}

	for _, test := range []struct{ id, date, endDate, start, end, wantEnd, wantLastDay string }{
		{"TOR:a", "2031-12-31", "", "22:00", "02:00", "2032-01-01 02:00", "2032-01-01"},
		{"TOR:a", "2031-12-31", "", "22:00", "00:00", "2032-01-01 00:00", "2031-12-31"},
		{"TOR:a", "2031-12-31", "", "10:00", "10:00", "2032-01-01 10:00", "2032-01-01"},
		{"TOR:a", "2031-12-31", "", "", "02:00", "2032-01-01 00:00", "2031-12-31"},
		{"TOR:a", "2031-12-31", "2031-12-31", "22:00", "02:00", "2032-01-01 02:00", "2032-01-01"},
		{"TOR:a", "2031-12-30", "2031-12-31", "22:00", "02:00", "2031-12-31 02:00", "2031-12-31"},
		{"TOR:a", "2031-12-30", "2031-12-31", "22:00", "00:00", "2031-12-31 00:00", "2031-12-30"},
		{"TORE311231", "", "", "22:00", "02:00", "2032-01-01 02:00", "2032-01-01"},
		{"TORE311231", "", "2032-01-05", "", "", "2032-01-06 00:00", "2032-01-05"},
	} {
		id, _ := dems.ParseEventID(test.id)
		details := dems.Details{Date: day(test.date), EndDate: day(test.endDate)}
		details.StartTime, _ = dems.ParseTimeOfDay(test.start)
		details.EndTime, _ = dems.ParseTimeOfDay(test.end)
		event := dems.EventView{Key: dems.EventKey{Type: dems.Seminar, ID: id}, Details: &details}

		end := dems.LocalEndOf(id, &details).Format("2006-01-02 15:04")
		if end != test.wantEnd || event.LastDay() != day(test.wantLastDay) {
			t.Errorf("%+v: the end is %s and the last day %s", test, end, event.LastDay())
		}

		lastDay, _ := time.Parse(time.DateOnly, test.wantLastDay)
		if overAt := lastDay.Add(36 * time.Hour); event.IsOver(overAt.Add(-time.Millisecond)) || !event.IsOver(overAt) {
			t.Errorf("%+v: the event does not become over at %s", test, overAt)
		}
	}
}

func TestBodiesHaveTheNameOfTheirType(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		view, hold, wait, effect := drawDatedView(t), draw.Hold(t), draw.Wait(t), draw.SeatEffect(t)
		key := view.Key
		hold.Event, wait.Event, effect.Event = key, key, key
		// The random times are replaced by ones that JSON can represent: one in 2031, and none.
		hold.Expires, effect.Expires = hold.Expires.AddDate(2031-hold.Expires.Year(), 0, 0), dems.Hold{}.Expires

		for _, body := range []any{
			view.Body(), hold.Body(), wait.Body(), effect.Body(),
			dems.BookingBody{ID: key.ID, Type: key.Type, TypeName: key.TypeName},
			dems.AffectedBody{Customer: hold.Customer, Outcome: dems.Rebooked, Type: key.Type, TypeName: key.TypeName},
		} {
			text, err := json.Marshal(body)
			if err != nil || !strings.Contains(string(text), `"eventType":"`+key.TypeString()+`"`) ||
				strings.Contains(string(text), "typeName") {
				t.Fatalf("%+v is written as %s, %v", body, text, err)
			}

			again := reflect.New(reflect.TypeOf(body))
			if err := json.Unmarshal(text, again.Interface()); err != nil || again.Elem().Interface() != body {
				t.Fatalf("%s is read as %+v, %v", text, again.Elem(), err)
			}
		}
	})
}

// A struct that embeds a body inherits its methods. If encoding/json used them, the struct would lose its other fields.
func TestProgramsCanEmbedBodies(t *testing.T) {
	type row struct {
		dems.BookingBody
		Note string `json:"note"`
	}

	for _, want := range []row{
		{dems.BookingBody{Type: dems.Seminar}, "a"}, {dems.BookingBody{Type: dems.OwnType, TypeName: "play"}, "b"},
	} {
		for _, value := range []any{want, &want} { // only a pointer has the body's methods
			var got row
			text, _ := stdjson.Marshal(value)
			if err := stdjson.Unmarshal(text, &got); err != nil || got != want {
				t.Errorf("%T: %s is read as %+v, %v", value, text, got, err)
			}
		}
	}
}

// An automatic capacity is a sum, such as that of the categories. If it is invalid, the advice has to mention that
// total, because the request has no capacity to correct.
func TestAdviceNamesTheSumThatACapacityFollows(t *testing.T) {
	for _, command := range []dems.Command{
		{Op: dems.AddEvent, CapacityFollows: true},
		{Op: dems.AddEvent, Patch: dems.NewPatch(dems.Details{Categories: "a=1000000,b=4"})},
	} {
		if advice := command.Advice(dems.InvalidCapacity); !strings.Contains(advice, "seats in total") {
			t.Errorf("%+v: %s", command, advice)
		}
	}
}

// The nodes return only a code, so the advice lists the ways in which this command can conflict with the stored event.
func TestAdviceNamesOnlyWhatAPatchCanGetWrong(t *testing.T) {
	const (
		undated = "needs a date" // a new event with a custom ID has none
		cleared = "cleared"      // its date cannot be removed
		late    = "after the event's current endDate"
		early   = "before the event's current date"
		window  = "opens" // sales would close before they open
	)
	day, moment := dems.Date{Year: 31, Month: 5, Day: 10}, time.Date(2031, 5, 1, 0, 0, 0, 0, time.UTC)
	hamlet, _ := dems.ParseEventID("TOR:hamlet")

	for _, c := range []struct {
		patch  *dems.Patch
		causes []string
	}{
		{nil, []string{undated}},
		{dems.NewPatch(dems.Details{Date: day}), []string{late}},
		{dems.NewPatch(dems.Details{EndDate: day}), []string{undated, early}},
		{dems.NewPatch(dems.Details{}, dems.ParamDate), []string{cleared}},
		{dems.NewPatch(dems.Details{Date: day, EndDate: day, Closes: moment}), []string{window}},
	} {
		command := dems.Command{Op: dems.AddEvent, Event: dems.KeyOf("play", hamlet), Capacity: 1, Patch: c.patch}
		advice := command.Advice(dems.MalformedRequest)

		for _, cause := range []string{undated, cleared, late, early, window} {
			if strings.Contains(advice, cause) != slices.Contains(c.causes, cause) {
				t.Errorf("the advice %q should have exactly %q", advice, c.causes)
			}
		}
	}
}
