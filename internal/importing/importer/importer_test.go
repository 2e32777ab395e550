package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"dems"
	"dems/internal/importing/sheet"
)

// model is a cluster that does every step.
type model struct {
	t      rapid.TB
	today  time.Time
	types  []dems.NamedType
	events map[dems.EventKey]dems.EventView
	guests map[dems.EventKey][]dems.UserID

	contacts        map[dems.UserID]dems.Contact
	accountSearches int

	level   uint8
	mu      sync.Mutex
	records map[dems.EventKey]*GuestRecord
}

func newModel(t rapid.TB) *model {
	return &model{
		t: t, events: map[dems.EventKey]dems.EventView{}, guests: map[dems.EventKey][]dems.UserID{},
		contacts: map[dems.UserID]dems.Contact{}, records: map[dems.EventKey]*GuestRecord{},
	}
}

func (m *model) keys() []dems.EventKey {
	return slices.SortedFunc(maps.Keys(m.events), func(a, b dems.EventKey) int { return m.events[a].Compare(m.events[b]) })
}

// Read passes on no more than query asks for.
func (m *model) Read(_ context.Context, query Query, each func(dems.ExportLine) error) (err error) {
	keys := slices.Collect(maps.Keys(query.Events))
	if query.AllEvents || len(query.Days) > 0 {
		keys = m.keys()
	}

	for _, key := range keys {
		event, exists := m.events[key]
		days, date := query.Days[key.ID.City], event.Start().Date
		isOnOtherDay := len(query.Days) > 0 && (date.Compare(days.From) < 0 || date.Compare(days.Until) > 0)
		if !exists || isOnOtherDay || !strings.Contains(fold(event.Body().Details.Title), fold(days.Text)) {
			continue
		}

		err = cmp.Or(err, each(dems.ExportLine{Kind: dems.ExportEvent, Event: event}))
		for _, guest := range m.guests[key] {
			if query.Events[key] {
				err = cmp.Or(err, each(dems.ExportLine{Kind: dems.ExportBooking, Event: event, Customer: guest}))
			}
		}
	}
	return err
}

// Ask answers only getBooking.
func (m *model) Ask(_ context.Context, questions []dems.Command, found func(*dems.Command, *Answer)) error {
	for _, question := range questions {
		if question.Op == dems.GetBooking && slices.Contains(m.guests[question.Event], question.Customer) {
			var answer Answer
			answer.Booking.Tickets = []answeredTicket{{Number: question.Customer.Fingerprint()}} // one plain seat
			found(&question, &answer)
		}
	}
	return nil
}

func (m *model) Plan(context.Context, dems.PlanID) (*dems.Plan, error) { return nil, nil }

func (m *model) Places(context.Context, dems.EventKey) (*dems.PlaceMap, error) { return nil, nil }

func (m *model) book(key dems.EventKey, customer dems.UserID) {
	event := m.events[key]
	event.Booked++
	m.events[key], m.guests[key] = event, append(m.guests[key], customer)
}

func (m *model) bookAll() {
	for _, key := range m.keys() {
		m.book(key, dems.UserID{City: key.ID.City, Role: dems.Customer})
	}
}

func (m *model) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// plan reads a table with flags such as "similar=add".
func (m *model) plan(table string, flags ...string) *Plan {
	var options Options
	options.User, _ = dems.ParseUserID("TORM0001")
	options.Today = m.today
	options.Catalogue = dems.Catalogue{Cities: dems.DefaultCities(), Types: m.types, Level: m.level}
	options.CityNamed = func(name string) (dems.City, error) { return dems.City{}, fmt.Errorf("%q is not a city", name) }

	for _, flag := range flags {
		name, value, _ := strings.Cut(flag, "=")
		m.must(options.Set(sheet.Flag{Name: name, Value: value}))
	}

	file, err := sheet.Open(context.Background(), strings.NewReader(table), "", "", options.Columns...)
	m.must(err)
	plan, err := Prepare(context.Background(), file, options, m)
	m.must(err)
	return plan
}

// run imports a table of seminars with 9 seats and short IDs, and returns a line for each step, or the problems.
func (m *model) run(table string, flags ...string) string {
	return m.do(m.plan(table, append([]string{"type=seminar", "capacity=9", "ids=auto"}, flags...)...))
}

func (m *model) do(plan *Plan) string {
	if plan.Blocked() {
		return "problems: " + strings.Join(plan.Problems.Lines(nil), "\n")
	}
	m.types = append(m.types, plan.NewTypes()...)

	var lines []string
	for step, err := range plan.Steps() {
		m.must(err)
		command, outcome := step.Command, step.Expected.String()
		event, exists := m.events[command.Event]

		switch {
		case step.Unchanged:
			outcome = "unchanged"
		case step.Refusal != nil:
			outcome = step.Refusal.Code.String()
		case command.Op == dems.BookEvent:
			m.book(command.Event, command.Customer)
		case command.Op == dems.RemoveEvent:
			delete(m.events, command.Event)
		case exists != (step.Expected == dems.Updated):
			m.t.Fatalf("%s is to be %s", command.Event, outcome)
		default:
			event.Key, event.Capacity = command.Event, cmp.Or(command.Capacity, event.Capacity)
			event.Details = new(command.Patch.Apply(event.Body().Details))
			m.events[command.Event] = event
		}
		lines = append(lines, outcome+" "+digest.ReplaceAllString(command.Event.ID.String(), "$1"))
	}
	return strings.Join(lines, ", ")
}

var digest = regexp.MustCompile(`-[0-9a-f]{4}(\.\d+)?$`)

const (
	header = "date,time,title,venue\n"
	chess  = "2031-03-04,18:00,Chess club,East\n"
)

func TestWhichEventARowIs(t *testing.T) {
	const film, later = "2031-03-04,20:00,Film night,West\n", "2031-03-04,18:30,Chess club,East\n"
	const ownChess, ownFilm = "TOR:chess-club-20310304-1800", "TOR:film-night-20310304-2000"

	for _, test := range []struct {
		name, before string
		booked       bool
		rows, flag   string
		want         string
	}{
		{name: "a free slot", rows: chess, want: "created TORE040331"},
		{name: "own IDs", rows: chess, flag: "ids=own", want: "created " + ownChess},
		{name: "two for a slot", rows: chess + film, want: "created " + ownChess + ", created " + ownFilm},
		{name: "no time", rows: "2031-03-04,,Café d'été,", want: "created TOR:cafe-dete-20310304"},
		{name: "twice", rows: chess + chess, want: `problems: row 3, column title, value "Chess club": row 2 is for the same`},

		{name: "the same", before: chess, rows: chess, want: "unchanged TORE040331"},
		{name: "empty cells", before: chess, rows: "2031-03-04,,chess  club,", want: "updated TORE040331"},
		{name: "more cells", before: "2031-03-04,evening,,", rows: chess, want: "updated TORE040331"},
		{name: "only a slot", before: chess, rows: "2031-03-04,evening,,West", want: "updated TORE040331"},
		{name: "several fit", before: chess + later, rows: "2031-03-04,,Chess club,", want: "problems: the row fits 2 events"},
		{name: "another event", before: chess, booked: true, rows: film, want: "created " + ownFilm},
		{name: "another, unbooked", before: chess, rows: film, want: "created " + ownFilm},

		{name: "similar", before: chess, rows: later, want: "updated TORE040331"},
		{name: "similar to another row's", before: chess, rows: later + chess, want: "created TOR:chess-club-20310304-1830, unchanged"},
		{name: "similar and booked", before: chess, booked: true, rows: later,
			want: `problems: this row ("Chess club" at 18:30) is similar to seminar/TORE040331 ("Chess club" at 18:00 in "East")`},
		{name: "renamed and booked", before: chess, booked: true, rows: "2031-03-04,18:00,Go club,East", want: "problems: is similar to"},
		{name: "update", before: chess, booked: true, rows: later, flag: "similar=update", want: "updated TORE040331"},
		{name: "add", before: chess, booked: true, rows: later, flag: "similar=add", want: "created TOR:chess-club-20310304-1830"},
		{name: "another slot", before: chess, rows: "2031-03-04,16:30,Chess club,East", want: "problems: similar to seminar/TORE040331"},
		{name: "update into another slot", before: chess, rows: "2031-03-04,16:30,Chess club,East", flag: "similar=update",
			want: "problems: a short ID cannot move"},
		{name: "update an own event", before: chess + film, rows: "2031-03-04,16:30,Chess club,East", flag: "similar=update",
			want: "updated " + ownChess},
	} {
		m := newModel(t)
		m.run(header + test.before)
		if test.booked {
			m.bookAll()
		}

		got := m.run(header+test.rows, strings.Fields(test.flag)...)
		want, isProblem := strings.CutPrefix(test.want, "problems: ")
		if !strings.Contains(got, want) || isProblem != strings.HasPrefix(got, "problems: ") {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

func (m *model) expect(table, want string, flags ...string) {
	m.t.Helper()
	if got := m.run(table, flags...); !strings.Contains(got, want) {
		m.t.Errorf("%q: got %s, want %s", table, got, want)
	}
}

func TestEventThatHasMovedIsNotReplaced(t *testing.T) {
	m := newModel(t)
	m.run(header+chess, "ids=own")
	id := m.keys()[0].ID.String()

	m.expect("eventID,date\n"+id+",2031-05-01", "updated TOR:chess-club-20310304-1800")
	m.expect(header+chess, "problems: row 2, column date", "ids=own")
	m.expect(header+chess, "created TOR:chess-club-20310304-1800.2", "ids=own", "similar=add")
	m.expect(header+chess, "unchanged TOR:chess-club-20310304-1800.2", "ids=own")
	m.expect("eventID,title\nhamlet,Hamlet", "a new one needs a date")
}

func TestEndDateFollowsTheFile(t *testing.T) {
	m := newModel(t)
	const table = "title,start,end\nFair,2031-03-04 20:00,"

	for _, step := range [][2]string{
		{"2031-03-06 17:00", "2031-03-06"}, {"2031-03-05 01:00", "2031-03-05"}, {"2031-03-04 22:00", ""},
	} {
		m.run(table + step[0])
		if got := m.events[m.keys()[0]].Details.EndDate.String(); got != step[1] {
			t.Errorf("after %s the end date is %q", step[0], got)
		}
		m.expect(table+step[0], "unchanged")
	}
}

func TestBookingsFindTheirEvents(t *testing.T) {
	m := newModel(t)
	m.run(header + chess + "2031-03-04,18:00,Film night,West\n2031-03-05,9:00,Yoga,\n")
	const bookings = "customer,date,time,title\n"

	m.expect(bookings+"17,2031-03-04,,Film night\n17,2031-03-05,9:00,", "booked TOR:film-night-20310304-1800, booked TORM050331")
	m.expect(bookings+"17,2031-03-04,18:00,Film night", "unchanged")
	m.expect(bookings+"17,2031-03-04,18:00,", "the row fits 2 events")
	m.expect(bookings+"17,2031-03-05,10:00,Pilates", "event_not_found")
}

func TestAdviceNamesEveryFlag(t *testing.T) {
	const row = ",4/3,10h - 13h,Town,0,"
	long := strings.Repeat("x", 2001)

	for table, want := range map[string]string{
		"Artists,Quand,Heure,city,seats,description\nA" + row + long + "\nB" + row + "\nC" + row + "\nD,never,,,,": "column=Quand=date " +
			"column=Artists=title column=city=ignore shorten= year=2000 type=event capacity=100 date-order=dmy add-types= skip-invalid=",
		"id,type,seats," + header + "a7,seminar,3," + chess + "b8,seminar,3," + chess: "column=id=eventID",
		"type,seats,room," + header + "seminar,3,2," + chess:                          "column=room=ignore",
	} {
		m := newModel(t)
		advice, err := m.plan(table).Advise(t.Context(), m)
		m.must(err)

		var flags []string
		for _, flag := range advice.Flags {
			flags = append(flags, flag.Name+"="+flag.Value)
		}
		if got := strings.Join(flags, " "); got != want {
			t.Errorf("%.60q: got %s, want %s", table, got, want)
		}
		if got := m.do(m.plan(table, flags...)); !strings.HasPrefix(got, "created") {
			t.Errorf("%.60q with %s: %s", table, flags, got)
		}
	}
}

func TestAdviceForCaptionsInTheTypeColumn(t *testing.T) {
	for table, want := range map[string]string{
		"date,seats,type\n2031-03-04,3,Jazz at dusk\n2031-03-05,3,Hamlet\n":    "column=type=title type=event add-types=",
		"date,seats,type\n2031-03-04 9:00,3,Seminar\n2031-03-05 9:00,3,Play\n": "add-types=",
		"date,seats,type,title\n2031-03-04,3,Play,Hamlet\n":                    "add-types=",
		"date,seats,type,artist\n2031-03-04,3,Concert,The Band\n":              "column=artist=title add-types=",
		"eventID,seats,type\nTORM040331,3,Play\n":                              "add-types=",
	} {
		m := newModel(t)
		advice, err := m.plan(table).Advise(t.Context(), m)
		m.must(err)

		var flags []string
		for _, flag := range advice.Flags {
			flags = append(flags, flag.Name+"="+flag.Value)
		}
		if got := strings.Join(flags, " "); got != want {
			t.Errorf("%q: got %s, want %s", table, got, want)
		}
		if got := m.do(m.plan(table, flags...)); !strings.HasPrefix(got, "created") {
			t.Errorf("%q with %s: %s", table, flags, got)
		}
	}
}

func TestProblemsAreGroupedByCause(t *testing.T) {
	table := "event,type,seats\nTORM040331,Gig,lots\n" + strings.Repeat("TORM040331,Film,3\n", 20) + "TORM040331,Talk,3\n"

	newModel(t).expect(table, `problems: row 2, column type, value "Gig": the cluster has no such type; --add-types adds it
  22 rows have this cause: also row 3 "Film", row 4, row 5, row 6, row 7, row 8, row 9, row 10, row 11, row 23 "Talk", and 11 more
row 2, column seats, value "lots": enter a whole number from 1 to 1000000`)
}

// drawTable draws a few rows from so few values that they often collide.
func drawTable(t *rapid.T) string {
	table := "date,time,title,venue,type,description\n"
	for range rapid.IntRange(1, 6).Draw(t, "rows") {
		for _, values := range [][]string{
			{"2031-03-04"}, {"", "evening", "9:00", "18:00", "20:00"}, {"", "Chess", "chess", "Film", "東京"}, {"", "East", "West"},
			{"seminar", "seminar", "play"},
		} {
			table += rapid.SampledFrom(values).Draw(t, "cell") + ","
		}
		table += rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "description") + "\n"
	}
	return table
}

func TestImportingAgainChangesNothingAndReplacesNoEvent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newModel(t)

		for range 4 {
			table := drawTable(t)
			similar := rapid.SampledFrom([]string{"ids=auto", "ids=own", "similar=add", "similar=update"}).Draw(t, "flag")
			flags := []string{"add-types", similar}
			if rapid.Bool().Draw(t, "skip") {
				flags = append(flags, "skip-invalid")
			}

			before := maps.Clone(m.events)
			for _, key := range m.keys() {
				t.Logf("before: %s, %d booked", pack(m.events[key]).event(), m.events[key].Booked)
			}
			first := m.run(table, flags...)
			for key, old := range before {
				checkNotReplaced(t, old, m.events[key], similar == "similar=update")
			}

			if again := m.run(table, flags...); strings.Contains(again, "created ") || strings.Contains(again, "updated TOR") {
				t.Fatalf("%s%v\nfirst: %s\nagain: %s", table, flags, first, again)
			}

			for _, key := range m.keys() {
				if rapid.Bool().Draw(t, "book") {
					m.book(key, dems.UserID{City: key.ID.City, Role: dems.Customer})
				}
			}
		}
	})
}

// checkNotReplaced fails if an event has become another one, or if a booked one has changed its title or time unasked.
func checkNotReplaced(t *rapid.T, before, after dems.EventView, asked bool) {
	was, is := pack(before).event(), pack(after).event()
	keepsTitle, keepsStart := was.title == "" || was.title == is.title, was.start == 0 || was.start == is.start

	if !keepsTitle && !keepsStart || before.Booked > 0 && !asked && !(keepsTitle && keepsStart) {
		t.Fatalf("%s became %s", was, is)
	}
}

// queryRecorder is a model that counts the lines that it passes on, and its exports.
type queryRecorder struct {
	*model
	lines, exports atomic.Int64
}

func (r *queryRecorder) Read(ctx context.Context, query Query, each func(dems.ExportLine) error) error {
	if query.AllEvents {
		r.exports.Add(1)
	}
	return r.model.Read(ctx, query, func(line dems.ExportLine) error {
		r.lines.Add(1)
		return each(line)
	})
}

func TestShortTableReadsOnlyWhatItTouches(t *testing.T) {
	cluster, season := &queryRecorder{model: newModel(t)}, "date,time,title\n"
	for day := range 300 {
		season += time.Date(2031, 1, 1+day, 0, 0, 0, 0, time.UTC).Format(time.DateOnly) + ",19:30,Hamlet\n"
	}
	cluster.run(season)
	cluster.bookAll()

	for table, want := range map[string]int64{
		"date,time,title\n2031-03-04,19:30,Hamlet\n": 2, // on its page, and by its key
		"date,time,title\n2034-03-04,19:30,Hamlet\n": 0,
		"date,time,title\n2031-12-04,19:30,Lear\n":   0,
		"eventID,title\nTORE040331,Macbeth\n":        1,
		"eventID,customerID\nTORE040331,TORC0007\n":  2, // the event and its guest
	} {
		_, err := cluster.plan(table, "type=seminar").with(t.Context(), nil, false, cluster)
		cluster.must(err)
		if got := cluster.lines.Swap(0); got != want || cluster.exports.Load() > 0 {
			t.Errorf("%q has read %d lines, want %d", table, got, want)
		}
	}
}

func TestAwaitPage(t *testing.T) {
	for catchesUp, want := range map[time.Duration]time.Duration{0: 0, 4 * pagePause: 4 * pagePause, time.Hour: MaxPageAge} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := AwaitPage(t.Context(), 8, func() (uint64, error) {
				if time.Since(began) < catchesUp {
					return 7, nil
				}
				return 8, nil
			})
			if took := time.Since(began); err != nil || took != want {
				t.Errorf("it took %v, want %v: %v", took, want, err)
			}
		})
	}
}

func TestLongTableAsksForAllEvents(t *testing.T) {
	for rows, wantsAll := range map[int]bool{maxListed: false, maxListed + 1: true} {
		table := "eventID,date\n"
		for row := range rows {
			table += fmt.Sprintf("e%d,2031-03-04\n", row)
		}

		cluster := &queryRecorder{model: newModel(t)}
		cluster.run(table)
		plan := cluster.plan(table, "type=seminar")
		plan, err := plan.with(t.Context(), nil, false, cluster)
		cluster.must(err)

		if got := cluster.exports.Load(); (got > 0) != wantsAll {
			t.Errorf("%d rows take %d exports", rows, got)
		}
		if got := strings.Count(cluster.do(plan), "unchanged"); got != rows {
			t.Errorf("%d of %d rows are unchanged", got, rows)
		}
	}
}

func TestKeysOfOtherEventsAreNotAdvisedAsIDs(t *testing.T) {
	const table = "id,type,seats," + header + "a7,seminar,3," + chess + "b8,seminar,3," + chess

	for title, wantsIDs := range map[string]bool{"chess  club": true, "Film night": false} {
		m := newModel(t)
		m.expect("eventID,date,title\na7,2031-05-01,"+title, "created TOR:a7")
		advice, err := m.plan(table).Advise(t.Context(), m)
		m.must(err)

		makesIDs := func(flag sheet.Flag) bool { return flag.Value == "id=eventID" }
		if slices.ContainsFunc(advice.Flags, makesIDs) != wantsIDs {
			t.Errorf("a7 is %q: got %v", title, advice.Flags)
		}
	}
}

func TestKeysUnderForeignHeadingsTellDoublesApart(t *testing.T) {
	m := newModel(t)
	plan := m.plan("Tunnus,"+header+"4711,"+chess+"4790,"+chess, "type=seminar", "capacity=9")
	advice, err := plan.Advise(t.Context(), m)
	m.must(err)

	if len(advice.Flags) != 1 || advice.Flags[0].Value != "Tunnus=eventID" || advice.Forecast.Arriving != 2 {
		t.Errorf("got %v and %+v", advice.Flags, advice.Forecast)
	}
}

func TestLaterRefusalOfAGuestIsNamed(t *testing.T) {
	m := newModel(t)
	m.run(header + chess)

	m.expect("customer,RSVP\n17,Yes\n17,No", `problems: row 2, value "TORC:17": row 3 says that this guest is not coming`,
		"set=event=TORE040331")
	m.expect("customer,RSVP\n17,No\n17,Yes", "booked TORE040331", "set=event=TORE040331")
}
