package client_test

import (
	"io"
	"net/http"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/internal/program/version"
)

// recording returns a client whose requests all get one answer, and the last request in a line.
func recording(t *testing.T, answer string) (*client.Client, *string) {
	last := new(string)
	api := clientOf(t, func(request *http.Request) (*http.Response, error) {
		check(t, nil, "dems-client/"+version.Release, request.UserAgent())

		body, _ := io.ReadAll(request.Body)
		*last = strings.TrimSpace(request.Method + " " + request.URL.RequestURI() + " " + string(body))
		if request.URL.Path == "/v1/changes" {
			return linesAnswer(http.NoBody, "1.0"), nil
		}
		return jsonAnswer(200, "application/json", answer), nil
	}, nil)
	return api.As(userID(t, "TORM:alice")), last
}

func ownKey(t *testing.T, text string) (key dems.EventKey) {
	t.Helper()
	if err := key.UnmarshalText([]byte(text)); err != nil {
		t.Fatal(err)
	}
	return key
}

func TestRequestsOfTheCatalogue(t *testing.T) {
	api, last := recording(t, "{}")
	ctx, hamlet, next := t.Context(), ownKey(t, "play/TOR:hamlet"), ownKey(t, "seminar/TOR:next")
	sent := func(_ any, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return *last
	}
	browse := dems.Browse{
		Type: dems.OwnType, TypeName: "play", ID: hamlet.ID, After: ownKey(t, "play/TOR:a@2031-01-15T19:30"),
	}

	for _, request := range [][2]string{
		{sent(api.AddType(ctx, "Children Play", "For <kids>")), `PUT /v1/types/childrenplay {"label":"For <kids>"}`},
		{sent(api.Types(ctx)), "GET /v1/types"},
		{sent(api.ListEventsOfType(ctx, "play")), "GET /v1/events/play"},
		{sent(api.Settings(ctx)), "GET /v1/settings"},
		{sent(api.PutSettings(ctx, dems.Settings{})), `PUT /v1/settings {"monthlyLimit":null}`},
		{sent(api.PutSettings(ctx, dems.Settings{MonthlyLimit: new(0)})), `PUT /v1/settings {"monthlyLimit":0}`},
		{sent(api.PutCityZone(ctx, hamlet.ID.City, "", "UTC")), `PUT /v1/cities/TOR {"zone":"UTC"}`},
		{sent(api.PutCityZone(ctx, hamlet.ID.City, "York", "UTC")), `PUT /v1/cities/TOR {"name":"York","zone":"UTC"}`},
		{
			sent(api.RemoveEventTo(ctx, hamlet, next)),
			"DELETE /v1/events/play/TOR:hamlet?to=seminar/TOR:next",
		},
		{
			sent(api.PreviewRemovalTo(ctx, hamlet, next)),
			"GET /v1/events/play/TOR:hamlet/removal?to=seminar/TOR:next",
		},
		{sent(api.GetBookingSchedule(ctx, userID(t, "TORC:Auth0|a:b"))), "GET /v1/customers/TORC:Auth0%7Ca:b/bookings"},
		{
			sent(api.Browse(ctx, browse)),
			"GET /v1/events?after=play%2FTOR%3Aa%402031-01-15T19%3A30&eventID=TOR%3Ahamlet&eventType=play&limit=100",
		},
		{
			sent(indexesOf(t, api, client.ChangesQuery{Type: dems.OwnType, TypeName: "play"}, 9)),
			"GET /v1/changes?eventType=play",
		},
		{sent(indexesOf(t, api, client.ChangesQuery{Op: dems.RemoveEvent}, 9)), "GET /v1/changes?op=removeEvent"},
	} {
		check(t, nil, request[1], request[0])
	}
}

func TestMistakesInTheCatalogueAreNamedAndNotSent(t *testing.T) {
	api, last := recording(t, "{}")
	ctx, short := t.Context(), ownKey(t, "play/TORM100531")
	failure := func(_ any, err error) error { return err }
	dated := func(details dems.Details) error {
		return failure(api.PutEvent(ctx, short, 1, dems.NewPatch(details), dems.Precondition{}))
	}

	for cause, err := range map[string]error{
		"2 to 32 letters":    failure(api.AddType(ctx, "../x", "")),
		"label must be text": failure(api.AddType(ctx, "play", "a\nb")),
		"in the same city":   failure(api.RemoveEventTo(ctx, short, ownKey(t, "play/MTL:a"))),
		"a type and an ID":   failure(api.RemoveEventTo(ctx, short, dems.EventKey{})),
		"add a new event":    dated(dems.Details{Date: dems.Date{Year: 31, Month: 5, Day: 11}}),
		"not before date":    dated(dems.Details{EndDate: dems.Date{Year: 31, Month: 5, Day: 9}}),
		"invalid_event_typ":  failure(api.Browse(ctx, dems.Browse{Type: dems.OwnType})),
	} {
		if err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%v does not say %q", err, cause)
		}
	}
	check(t, nil, "", *last)
}

func TestAnswersWithOwnTypesAreRead(t *testing.T) {
	api, _ := recording(t, `{"eventType":"play","events":[
		{"eventID":"TOR:hamlet","eventType":"play","date":"2031-01-15"},
		{"eventID":"TORM100519","eventType":"théâtre"}]}`)

	list, err := api.ListEventsOfType(t.Context(), "plays")
	if err != nil {
		t.Fatal(err)
	}
	check(t, nil, dems.OwnType, list.Type)
	check(t, nil, "play", list.TypeName)
	check(t, nil, "play/TOR:hamlet", list.Events[0].Key().String())
	check(t, nil, "2031-01-15", list.Events[0].Details.Date.String())
	check(t, nil, "/events/1/eventType théâtre", list.Unknown.String())
}

func TestCatalogue(t *testing.T) {
	const registry = `"cities":[{"city":"TOR","name":"Toronto","zone":"America/Toronto"},{"city":"VAN","name":"V"}]`
	toronto := dems.City{'T', 'O', 'R'}

	api, _ := recording(t, `{`+registry+`,"types":[{"eventType":"play","label":"Plays"}],"monthlyLimit":null}`)
	catalogue, err := api.Catalogue(t.Context())
	check(t, err, &dems.Catalogue{
		Cities: dems.Cities{{City: toronto, Name: "Toronto"}, {City: dems.City{'V', 'A', 'N'}, Name: "V"}},
		Zones:  []dems.CityZone{{City: toronto, Zone: "America/Toronto"}},
		Types:  []dems.NamedType{{Name: "play", Label: "Plays"}},
	}, catalogue)
}

func TestOwnChangesAndLinesAreReadAsWritten(t *testing.T) {
	hamlet, next := ownKey(t, "play/TOR:hamlet"), ownKey(t, "opera/TOR:next")
	day := dems.Date{Year: 31, Month: 1, Day: 15}
	customer, details := userID(t, "TORC:Auth0|a"), dems.Details{Venue: "Hall", Date: day, EndDate: day}

	for _, change := range []dems.Change{
		{Command: dems.Command{Op: dems.AddType, Event: ownKey(t, "seminarseries/"), Label: `"Series"`}},
		{Command: dems.Command{Op: dems.SwapEvent, Customer: customer, Event: hamlet, OldEvent: next}},
		{Command: dems.Command{Op: dems.AddEvent, Event: hamlet, Capacity: 1}, Before: &dems.Details{}},
		{
			Command: dems.Command{Op: dems.AddEvent, Event: hamlet, Capacity: 1, Patch: dems.NewPatch(details)},
			Before:  &details, Holders: []dems.UserID{customer},
		},
		{
			Command: dems.Command{Op: dems.RemoveEvent, Event: hamlet, To: next}, Title: "Hamlet", Date: day,
			Affected: []dems.Affected{
				{Customer: customer, Outcome: dems.Rebooked, Event: next},
				{Customer: customer, Outcome: dems.Rebooked, Event: hamlet.WithID(next.ID)},
			},
			Effects: []dems.SeatEffect{{Customer: customer, Event: hamlet, Outcome: dems.Left, Reason: 1}},
		},
	} {
		change.ID, change.Time, change.By = dems.Position{Index: 1}, time.UnixMilli(1).UTC(), userID(t, "TORM:alice")

		read, unknown, err := client.ReadChange(change.AppendJSON(nil, nil))
		if err != nil || unknown != nil || !reflect.DeepEqual(read, change) {
			t.Errorf("%s is read as %+v, %v, %v", change.AppendJSON(nil, nil), read, unknown, err)
		}
	}

	for _, line := range []dems.ExportLine{
		{Kind: dems.ExportType, Event: dems.EventView{Key: ownKey(t, "play/")}, Label: "Plays"},
		{Kind: dems.ExportEvent, Event: dems.EventView{Key: hamlet, Capacity: 2, Booked: 1, Details: &details}},
		{Kind: dems.ExportBooking, Event: dems.EventView{Key: hamlet}, Customer: customer},
	} {
		read, err := client.ReadExportLine(line.AppendJSON(nil))
		if err != nil || read.Unknown != nil || !reflect.DeepEqual(read.ExportLine, line) {
			t.Errorf("%s is read as %+v, %v", line.AppendJSON(nil), read, err)
		}
	}
}

func TestEveryUserHasALogFileWithAPortableName(t *testing.T) {
	log, err := client.OpenUserLog(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	check(t, nil, "TORC2345.log", filepath.Base(log.Path(userID(t, "TORC2345"))))
	check(t, nil, "TORC-2345.log", filepath.Base(log.Path(userID(t, "TORC:2345"))))

	longest := strings.Repeat("A", dems.MaxOwnNameBytes)
	names, letters := []string{"con", longest}, []string{"", "a", "A", "1", "2", ".", "_", "-", ":", "|"}
	for i := range 1000 {
		names = append(names, letters[i%10]+letters[i/10%10]+letters[i/100])
	}

	portable, owners := regexp.MustCompile(`^TORC-[a-z0-9._-]{1,128}\.log$`), map[string]string{}
	for _, name := range names {
		if name == "" {
			continue
		}

		file := filepath.Base(log.Path(userID(t, "TORC:"+name)))
		if other, taken := owners[file]; taken && other != name || !portable.MatchString(file) {
			t.Errorf("%q has the file %q, and so has %q", name, file, other)
		}
		owners[file] = name
	}
}
