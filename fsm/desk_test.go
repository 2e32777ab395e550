package fsm

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"dems"
	"dems/cluster"
)

func loadZone(t testing.TB, name string) *time.Location {
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// offsetsOf returns the offsets of some zones from 2018 to 2032.
func offsetsOf(t testing.TB, names ...string) (zones []cluster.ZoneOffsets) {
	for _, name := range names {
		at := time.Date(2018, 1, 1, 0, 0, 0, 0, time.UTC).In(loadZone(t, name))
		offset := func(at time.Time) int64 { _, seconds := at.Zone(); return int64(seconds / 60) }

		periods := []cluster.ZonePeriod{{Offset: offset(at)}}
		for ; at.Year() < 2033; at = at.Add(24 * time.Hour) {
			if next := offset(at.Add(24 * time.Hour)); next != offset(at) {
				_, end := at.ZoneBounds()
				periods = append(periods, cluster.ZonePeriod{From: end.Unix() / 60, Offset: next})
			}
		}
		zones = append(zones, cluster.ZoneOffsets{Zone: name, Periods: periods})
	}
	return zones
}

func closingAtEnd(closes bool) cluster.Change {
	return cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{CloseAtEnd: &closes}, KeepsLimit: true}
}

func raiseToLevel(level cluster.Level) cluster.Change {
	raise := raiseToCatalogue()
	raise.Level = level
	return raise
}

// deskTill returns a till of level 8 with closeAtEnd, whose city is in a zone.
func deskTill(t testing.TB, zone string) till {
	s := newTill(t)
	s.wantText(s.change(raiseToLevel(cluster.Level8))+s.change(closingAtEnd(true)), "")
	s.moveTo(zone)
	return s
}

func (s till) moveTo(zone string) {
	s.wantText(s.change(cluster.Change{Kind: cluster.PutOffsets, Offsets: offsetsOf(s.t, zone)}), "")
	s.wantText(s.change(cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: user(tillManager).City}, Zone: zone}), "")
}

// showAt returns the details of an event that is written as in "2031-05-10 14:00 16:00 2031-05-12". A time can be "-".
func showAt(text string) (d dems.Details) {
	words := append(strings.Fields(text), "", "", "")
	d.Date, _ = dems.ParseDate(words[0])
	d.StartTime, _ = dems.ParseTimeOfDay(words[1])
	d.EndTime, _ = dems.ParseTimeOfDay(words[2])
	d.EndDate, _ = dems.ParseDate(words[3])
	return d
}

// passTo lets the time pass until a moment in UTC.
func (s till) passTo(moment string) {
	s.t.Helper()
	at, err := time.Parse("2006-01-02 15:04", moment)
	if err != nil {
		s.t.Fatal(err)
	}
	s.tick(at.Sub(s.now))
}

// listed returns the names of the events on a page.
func (s till) listed(browse dems.Browse) string {
	browse.Limit = dems.MaxPage
	results, err := cluster.DecodeResults(s.machine.Picture().Browse(&browse).Result)
	if err != nil {
		s.t.Fatal(err)
	}

	var names []string
	for _, e := range results[0].Events {
		names = append(names, e.Key.ID.Name)
	}
	return strings.Join(names, " ")
}

func TestSalesCloseAtTheEnd(t *testing.T) {
	for name, test := range map[string]struct{ zone, show, end string }{
		"east":                 {"Asia/Tokyo", "2031-05-10 14:00 16:00", "2031-05-10 07:00"},
		"west":                 {"America/Phoenix", "2031-05-10 19:00 22:00", "2031-05-11 05:00"},
		"far east":             {"Pacific/Kiritimati", "2031-05-10 09:00 10:00", "2031-05-09 20:00"},
		"half an hour":         {"Asia/Kolkata", "2031-05-10 14:00 16:00", "2031-05-10 10:30"},
		"until midnight":       {"Europe/London", "2031-05-10 20:00 00:00", "2031-05-10 23:00"},
		"past midnight":        {"Europe/London", "2031-05-10 22:00 02:00", "2031-05-11 01:00"},
		"a whole day":          {"Europe/London", "2031-05-10 10:00 10:00", "2031-05-11 09:00"},
		"no times":             {"Europe/London", "2031-05-10", "2031-05-10 23:00"},
		"no end":               {"Europe/London", "2031-05-10 14:00", "2031-05-10 23:00"},
		"no start":             {"Europe/London", "2031-05-10 - 01:00", "2031-05-10 23:00"},
		"several days":         {"Europe/London", "2031-05-10 10:00 16:00 2031-05-12", "2031-05-12 15:00"},
		"a run of late shows":  {"Europe/London", "2031-05-10 22:00 02:00 2031-05-12", "2031-05-13 01:00"},
		"clocks go forward":    {"Europe/London", "2031-03-29 22:00 03:00", "2031-03-30 02:00"},
		"a time that is never": {"Europe/London", "2031-03-29 22:00 01:30", "2031-03-30 01:30"},
		"clocks go back":       {"Europe/London", "2031-10-25 22:00 02:00", "2031-10-26 02:00"},
		"a time that is twice": {"Europe/London", "2031-10-25 22:00 01:30", "2031-10-26 01:30"},
	} {
		t.Run(name, func(t *testing.T) {
			s := deskTill(t, test.zone)
			s.ok(s.event("gala", 9, showAt(test.show)))
			s.passTo(test.end)
			end := s.now
			isOutdated := func(at time.Time) bool { return s.machine.IsOutdated(cluster.Time{AtLeast: at, AtMost: at}) }

			s.tick(-time.Hour)
			s.ok(s.seats(dems.HoldSeat, "early", "gala"))
			s.wantText(fmt.Sprint(isOutdated(end.Add(-time.Millisecond)), isOutdated(end)), "false true")

			s.tick(time.Hour - time.Millisecond)
			s.ok(s.seats(dems.HoldSeat, "ann", "gala"))
			s.wantText(s.listed(dems.Browse{OnSale: true}), "gala")

			s.tick(time.Millisecond)
			s.wantText(s.listed(dems.Browse{OnSale: true}), "")
			s.wantText(isOutdated(end.Add(30*time.Minute)), "false")
			s.step(dems.SalesClosed, s.seats(dems.BookEvent, "bob", "gala"))
			s.step(dems.SalesClosed, s.order("bob/o1", 0, "gala*1"))
			s.ok(s.by(tillManager, s.seats(dems.BookEvent, "bob", "gala")), s.seats(dems.BookEvent, "ann", "gala"))
			s.ok(s.scan("gala", s.code("ann", 2)))
			s.step(dems.NotOver, s.removal("gala", dems.Archive))
		})
	}
}

func TestWhatKeepsSalesOpenAfterTheEnd(t *testing.T) {
	s := deskTill(t, "Asia/Tokyo")
	matinee := showAt("2031-05-10 14:00 16:00")
	late := matinee
	late.Closes = time.Date(2031, 6, 1, 0, 0, 0, 0, time.UTC)

	s.change(cluster.Change{Kind: cluster.PutCity, City: dems.NamedCity{City: dems.City{'V', 'A', 'N'}, Name: "No zone"}})
	s.ok(s.event("gala", 9, matinee), s.event("own-end", 9, late), s.event("VAN:no-zone", 9, matinee), s.event("put-off", 9, matinee))
	s.passTo("2031-05-10 08:00")
	s.ok(s.event("put-off", 0, showAt("2031-05-11")))
	s.wantText(s.listed(dems.Browse{OnSale: true}), "own-end no-zone put-off")

	s.moveTo("Europe/London")
	s.ok(s.seats(dems.BookEvent, "ann", "gala"))
	s.moveTo("Asia/Tokyo")
	s.step(dems.SalesClosed, s.seats(dems.BookEvent, "bob", "gala"))

	// A zone without offsets could be the last of all.
	s.change(cluster.Change{Kind: cluster.PutOffsets})
	s.passTo("2031-05-11 03:59")
	s.ok(s.seats(dems.BookEvent, "bob", "gala"))
	s.passTo("2031-05-11 04:00")
	s.step(dems.SalesClosed, s.seats(dems.BookEvent, "cy", "gala"))
}

func TestNobodyIsRebookedToAnEventThatHasEnded(t *testing.T) {
	s := deskTill(t, "Europe/London")
	for name, times := range map[string]string{"noon": "11:00 12:00", "matinee": "14:00 16:00", "evening": "20:00 22:00"} {
		show := showAt("2031-05-10 " + times)
		show.Title = "Hamlet"
		s.ok(s.event(name, 9, show))
	}
	s.ok(s.seats(dems.BookEvent, "ann", "noon"))

	s.passTo("2031-05-10 15:00")
	s.wantText(s.ok(s.removal("noon", dems.Rebook)).Affected[0].Event.ID.Name, "evening")
}

func (s till) overLimit(command dems.Command) dems.Command {
	command.By, command.OverLimit = user(tillManager), true
	return command
}

func TestOverLimitLiftsOneRuleForOneRequest(t *testing.T) {
	s := deskTill(t, "UTC")
	s.ok(s.event("gala", 200, dems.Details{Categories: "box=30,stalls=150"}), s.event("MTL:away", 50, dems.Details{}))

	s.step(dems.TooManySeats, s.by(tillManager, s.order("class/o1", 600, "gala*28/stalls")))
	for _, other := range []string{tillShop, tillDoor, "class"} {
		s.step(dems.ForbiddenRole, s.by(other, s.overLimit(s.order("class/o1", 600, "gala*28/stalls"))))
	}
	s.refuseItem(dems.TooManySeats, 1, s.overLimit(s.order("class/o1", 600, "gala*28/stalls MTL:away*28")))
	s.step(dems.EventFull, s.overLimit(s.order("class/o1", 600, "gala*31/box")))

	s.ok(s.overLimit(s.order("class/o1", 600, "gala*28/stalls")))
	takeOver := s.order("other/o1", 0, "gala*28/stalls")
	takeOver.FromOrder = &dems.OrderKey{Customer: s.user("class"), ID: "o1"}
	s.step(dems.TooManySeats, takeOver)

	s.ok(s.order("class/o1", 0, "gala*28/stalls"), s.order("class/o1", 0, "gala*26/stalls"))
	s.step(dems.TooManySeats, s.order("class/o1", 0, "gala*27/stalls"))
	s.step(dems.TooManySeats, s.order("class/o1", 0, "gala*26/box"))
	s.ok(s.overLimit(s.order("class/o1", 0, "gala*27/box")), s.overLimit(s.order("class/o2", 0, "gala*73/stalls")))
	s.step(dems.TooManySeats, s.overLimit(s.order("class/o3", 0, "gala*1/stalls")))
}

func TestEventSearchForgivesSpellingFromLevel8(t *testing.T) {
	s := seasonTill(t)
	for name, d := range map[string]dems.Details{
		"mis": {Title: "Les Misérables"}, "quartet": {Title: "Haydn and Ravel", Venue: "Łódź Hall"},
		"dream": {Title: "A Midsummer Night's Dream"}, "yoga": {Title: "Йога"},
	} {
		s.ok(s.event(name, 9, d))
	}

	searches := map[string][2]string{ // what is found before and after the raise
		"miserables": {"", "mis"}, "MISÉRABLES": {"mis", "mis"}, "haydn ravel": {"", "quartet"}, "ravel lodz": {"", "quartet"},
		"Night’s Dream": {"", "dream"}, "nights": {"", "dream"}, "'": {"dream", "dream"}, "n and r": {"quartet", "quartet"},
		"haydn dream": {}, "йога": {"yoga", "yoga"}, "иога": {},
	}
	for i := range 2 {
		for query, want := range searches {
			if got := s.listed(dems.Browse{Query: query}); !strings.Contains(got, want[i]) || (got == "") != (want[i] == "") {
				t.Errorf("at level %d %q finds %q, want %q", s.machine.Level(), query, got, cmp.Or(want[i], "nothing"))
			}
		}
		s.change(raiseToLevel(cluster.Level8))
	}
}

func TestLevel7RefusesLevel8(t *testing.T) {
	s := seasonTill(t)
	s.ok(s.event("gala", 99, dems.Details{}))
	s.step(dems.UpgradeRequired, s.overLimit(s.order("class/o1", 0, "gala*28")))
	s.wantText(s.change(closingAtEnd(true)), "the cluster has not begun level 8")
	s.wantText(s.change(cluster.Change{Kind: cluster.PutOffsets}), "the cluster has not begun level 8")
}
