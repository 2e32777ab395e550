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

// These tests cover level 8, which adds features for the box-office desk: closing sales when an event ends, overriding
// the limit on seats per customer, and searching despite differences in spelling.

func loadZone(t testing.TB, name string) *time.Location {
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// offsetsOf returns the offsets from UTC, in minutes, that some zones have from 2018 to 2032.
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

func closeAtEndChange(closes bool) cluster.Change {
	return cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{CloseAtEnd: &closes}, KeepsLimit: true}
}

// level8Scenario returns a scenario at level 8 in which TOR is in zone, and sales close when an event ends (closeAtEnd).
func level8Scenario(t testing.TB, zone string) scenario {
	s := level3Scenario(t)
	s.mustChange(raiseToLevel(cluster.Level8))
	s.mustChange(closeAtEndChange(true))
	s.setTimeZone(zone)
	return s
}

func (s scenario) setTimeZone(zone string) {
	s.mustChange(cluster.Change{Kind: cluster.PutOffsets, Offsets: offsetsOf(s.t, zone)})
	s.mustChange(cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: user(testManager).City}, Zone: zone})
}

// showAt parses an event's date, start time, end time and last day, as in "2031-05-10 14:00 16:00 2031-05-12". Trailing
// parts can be omitted, and "-" stands for no time.
func showAt(text string) (d dems.Details) {
	words := append(strings.Fields(text), "", "", "")
	d.Date, _ = dems.ParseDate(words[0])
	d.StartTime, _ = dems.ParseTimeOfDay(words[1])
	d.EndTime, _ = dems.ParseTimeOfDay(words[2])
	d.EndDate, _ = dems.ParseDate(words[3])
	return d
}

// advanceTo lets the time pass until a moment in UTC.
func (s scenario) advanceTo(moment string) {
	s.t.Helper()
	at, err := time.Parse("2006-01-02 15:04", moment)
	if err != nil {
		s.t.Fatal(err)
	}
	s.tick(at.Sub(s.now))
}

// listed returns the names of the events on a page.
func (s scenario) listed(browse dems.Browse) string {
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

// show is in the local time of zone, as showAt parses it. end is the moment in UTC at which sales close.
func TestSalesCloseAtTheEnd(t *testing.T) {
	for name, test := range map[string]struct{ zone, show, end string }{
		// The offsets from UTC are +9, -7, +14 and +5:30.
		"east":         {"Asia/Tokyo", "2031-05-10 14:00 16:00", "2031-05-10 07:00"},
		"west":         {"America/Phoenix", "2031-05-10 19:00 22:00", "2031-05-11 05:00"},
		"far east":     {"Pacific/Kiritimati", "2031-05-10 09:00 10:00", "2031-05-09 20:00"},
		"half an hour": {"Asia/Kolkata", "2031-05-10 14:00 16:00", "2031-05-10 10:30"},
		// London is at UTC+1 in May. An end that isn't after the start is on the next day. Unless an event has both
		// times, it ends at midnight.
		"until midnight":      {"Europe/London", "2031-05-10 20:00 00:00", "2031-05-10 23:00"},
		"past midnight":       {"Europe/London", "2031-05-10 22:00 02:00", "2031-05-11 01:00"},
		"a whole day":         {"Europe/London", "2031-05-10 10:00 10:00", "2031-05-11 09:00"},
		"no times":            {"Europe/London", "2031-05-10", "2031-05-10 23:00"},
		"no end":              {"Europe/London", "2031-05-10 14:00", "2031-05-10 23:00"},
		"no start":            {"Europe/London", "2031-05-10 - 01:00", "2031-05-10 23:00"},
		"several days":        {"Europe/London", "2031-05-10 10:00 16:00 2031-05-12", "2031-05-12 15:00"},
		"a run of late shows": {"Europe/London", "2031-05-10 22:00 02:00 2031-05-12", "2031-05-13 01:00"},
		// London skips 01:00 to 02:00 on 30 March, and repeats it on 26 October. A time in that hour counts as the
		// later of its two possible moments.
		"clocks go forward":    {"Europe/London", "2031-03-29 22:00 03:00", "2031-03-30 02:00"},
		"a time that is never": {"Europe/London", "2031-03-29 22:00 01:30", "2031-03-30 01:30"},
		"clocks go back":       {"Europe/London", "2031-10-25 22:00 02:00", "2031-10-26 02:00"},
		"a time that is twice": {"Europe/London", "2031-10-25 22:00 01:30", "2031-10-26 01:30"},
	} {
		t.Run(name, func(t *testing.T) {
			s := level8Scenario(t, test.zone)
			s.ok(s.event("gala", 9, showAt(test.show)))
			s.advanceTo(test.end)
			end := s.now
			isOutdated := func(at time.Time) bool { return s.machine.IsOutdated(cluster.Time{AtLeast: at, AtMost: at}) }

			// An hour before the end, sales are open. IsOutdated asks for an entry with the time exactly at the end.
			s.tick(-time.Hour)
			s.ok(s.seats(dems.HoldSeat, "early", "gala"))
			s.wantText(fmt.Sprint(isOutdated(end.Add(-time.Millisecond)), isOutdated(end)), "false true")

			s.tick(time.Hour - time.Millisecond)
			s.ok(s.seats(dems.HoldSeat, "ann", "gala"))
			s.wantText(s.listed(dems.Browse{OnSale: true}), "gala")

			s.tick(time.Millisecond)
			s.wantText(s.listed(dems.Browse{OnSale: true}), "")
			s.wantText(isOutdated(end.Add(30*time.Minute)), "false")
			s.wantCode(dems.SalesClosed, s.seats(dems.BookEvent, "bob", "gala"))
			s.wantCode(dems.SalesClosed, s.bookOrder("bob/o1", "gala*1"))
			// A manager can still sell (ticket 1), and Ann can confirm her hold (ticket 2) and check in.
			s.ok(s.by(testManager, s.seats(dems.BookEvent, "bob", "gala")), s.seats(dems.BookEvent, "ann", "gala"))
			s.ok(s.scan("gala", s.ticketCode("ann", 2)))
			s.wantCode(dems.NotOver, s.removal("gala", dems.Archive)) // it is over only at noon UTC after its last day
		})
	}
}

func TestWhatKeepsSalesOpenAfterTheEnd(t *testing.T) {
	s := level8Scenario(t, "Asia/Tokyo")
	matinee := showAt("2031-05-10 14:00 16:00")
	late := matinee
	late.Closes = time.Date(2031, 6, 1, 0, 0, 0, 0, time.UTC)

	s.change(cluster.Change{Kind: cluster.PutCity, City: dems.NamedCity{City: dems.City{'V', 'A', 'N'}, Name: "No zone"}})
	s.ok(s.event("gala", 9, matinee), s.event("own-end", 9, late), s.event("VAN:no-zone", 9, matinee), s.event("put-off", 9, matinee))
	s.advanceTo("2031-05-10 08:00") // 17:00 in Tokyo, an hour after the end
	s.ok(s.event("put-off", omitCapacity, showAt("2031-05-11")))
	s.wantText(s.listed(dems.Browse{OnSale: true}), "own-end no-zone put-off")

	s.setTimeZone("Europe/London") // where it is only 09:00
	s.ok(s.seats(dems.BookEvent, "ann", "gala"))
	s.setTimeZone("Asia/Tokyo")
	s.wantCode(dems.SalesClosed, s.seats(dems.BookEvent, "bob", "gala"))

	// If a zone's offsets are unknown, sales stay open until the event has ended even in the westernmost zone, UTC-12.
	// There, 16:00 is 04:00 UTC of the next day.
	s.change(cluster.Change{Kind: cluster.PutOffsets})
	s.advanceTo("2031-05-11 03:59")
	s.ok(s.seats(dems.BookEvent, "bob", "gala"))
	s.advanceTo("2031-05-11 04:00")
	s.wantCode(dems.SalesClosed, s.seats(dems.BookEvent, "cy", "gala"))
}

func TestNobodyIsRebookedToAnEventThatHasEnded(t *testing.T) {
	s := level8Scenario(t, "Europe/London")
	for name, times := range map[string]string{"noon": "11:00 12:00", "matinee": "14:00 16:00", "evening": "20:00 22:00"} {
		show := showAt("2031-05-10 " + times)
		show.Title = "Hamlet"
		s.ok(s.event(name, 9, show))
	}
	s.ok(s.seats(dems.BookEvent, "ann", "noon"))

	s.advanceTo("2031-05-10 15:00") // 16:00 in London, so the matinee has just ended
	s.wantText(s.ok(s.removal("noon", dems.Rebook)).Affected[0].Event.ID.Name, "evening")
}

// overLimit returns command as sent by a manager who overrides the event's limit on seats per customer.
func (s scenario) overLimit(command dems.Command) dems.Command {
	command.By, command.OverLimit = user(testManager), true
	return command
}

// Both events allow ten seats per customer, which is the default of scenario.event.
func TestOverLimitLiftsOneRuleForOneRequest(t *testing.T) {
	s := level8Scenario(t, "UTC")
	s.ok(s.event("gala", 200, dems.Details{Categories: "box=30,stalls=150"}), s.event("MTL:away", 50, dems.Details{}))

	s.wantCode(dems.TooManySeats, s.by(testManager, s.holdOrder("class/o1", 10*time.Minute, "gala*28/stalls")))
	for _, other := range []string{testShop, testDoor, "class"} {
		s.wantCode(dems.ForbiddenRole, s.by(other, s.overLimit(s.holdOrder("class/o1", 10*time.Minute, "gala*28/stalls"))))
	}
	// A manager of TOR can't override the limit of an event in MTL.
	s.wantRejectedItem(dems.TooManySeats, itemIndex(1), s.overLimit(s.holdOrder("class/o1", 10*time.Minute, "gala*28/stalls MTL:away*28")))
	s.wantCode(dems.EventFull, s.overLimit(s.holdOrder("class/o1", 10*time.Minute, "gala*31/box")))

	s.ok(s.overLimit(s.holdOrder("class/o1", 10*time.Minute, "gala*28/stalls")))
	takeOver := s.bookOrder("other/o1", "gala*28/stalls")
	takeOver.FromOrder = &dems.OrderKey{Customer: s.user("class"), ID: "o1"}
	s.wantCode(dems.TooManySeats, takeOver)

	// Without overLimit, the order can be confirmed and reduced, but gets no new seats.
	s.ok(s.bookOrder("class/o1", "gala*28/stalls"), s.bookOrder("class/o1", "gala*26/stalls"))
	s.wantCode(dems.TooManySeats, s.bookOrder("class/o1", "gala*27/stalls"))
	s.wantCode(dems.TooManySeats, s.bookOrder("class/o1", "gala*26/box"))
	s.ok(s.overLimit(s.bookOrder("class/o1", "gala*27/box")), s.overLimit(s.bookOrder("class/o2", "gala*73/stalls")))
	// The class has 27 + 73 seats, which is dems.MaxSeats. Even a manager cannot exceed that.
	s.wantCode(dems.TooManySeats, s.overLimit(s.bookOrder("class/o3", "gala*1/stalls")))
}

func TestEventSearchForgivesSpellingFromLevel8(t *testing.T) {
	s := level7Scenario(t)
	for name, d := range map[string]dems.Details{
		"mis": {Title: "Les Misérables"}, "quartet": {Title: "Haydn and Ravel", Venue: "Łódź Hall"},
		"dream": {Title: "A Midsummer Night's Dream"}, "yoga": {Title: "Йога"},
	} {
		s.ok(s.event(name, 9, d))
	}

	searches := map[string][2]string{ // what is found before and after the raise
		"miserables": {"", "mis"}, "MISÉRABLES": {"mis", "mis"}, "haydn ravel": {"", "quartet"}, "ravel lodz": {"", "quartet"},
		"Night’s Dream": {"", "dream"}, "nights": {"", "dream"}, "'": {"dream", "dream"}, "n and r": {"quartet", "quartet"},
		"haydn dream": {}, "йога": {"yoga", "yoga"}, "иога": {}, // й is a letter of its own, not и with an accent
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
	s := level7Scenario(t)
	s.ok(s.event("gala", 99, dems.Details{}))
	s.wantCode(dems.UpgradeRequired, s.overLimit(s.bookOrder("class/o1", "gala*28")))
	s.wantText(s.change(closeAtEndChange(true)), "the cluster has not begun level 8")
	s.wantText(s.change(cluster.Change{Kind: cluster.PutOffsets}), "the cluster has not begun level 8")
}
