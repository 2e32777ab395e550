package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// dayAfter returns the date that many days after 2030-12-20. Small numbers already cross the end of a month and a year.
func dayAfter(days int) dems.Date {
	return dateOf(time.Date(2030, 12, 20+days, 0, 0, 0, 0, time.UTC).Format(time.DateOnly))
}

// browsed follows the cursors of a browse to its end.
func browsed(t testing.TB, p *Picture, b dems.Browse) (keys []dems.EventKey) {
	for {
		results, err := cluster.DecodeResults(p.Browse(&b).Result)
		if err != nil {
			t.Fatal(err)
		}

		events := results[0].Events
		for _, view := range events[:min(len(events), b.Limit)] {
			keys = append(keys, view.Key)
		}
		if len(events) <= b.Limit {
			return keys
		}
		b.After = events[b.Limit-1].Cursor()
	}
}

// randomEventChange adds, changes or removes one of few events, which share days, times and names.
func randomEventChange(random *rand.Rand, types []string) dems.Command {
	city, first := dems.DefaultCities()[random.IntN(3)].City, random.IntN(50)
	id := dems.EventID{City: city, Name: fmt.Sprint("e", random.IntN(30))}
	if random.IntN(3) == 0 {
		id = dems.EventID{City: city, Slot: dems.Slot(1 + random.IntN(3)), Date: dayAfter(first)}
	}

	event := dems.KeyOf(types[random.IntN(len(types))], id).String()
	if random.IntN(8) == 0 {
		return removeTo(event, "")
	}

	times := []dems.TimeOfDay{0, 0, dems.NewTimeOfDay(0, 0), dems.NewTimeOfDay(2, 0), dems.NewTimeOfDay(23, 59)}
	details := dems.Details{Date: dayAfter(first), StartTime: times[random.IntN(5)], EndTime: times[random.IntN(5)]}
	if random.IntN(2) == 0 {
		details.EndDate = dayAfter(first + random.IntN(1<<random.IntN(15))) // lengths of every magnitude, up to 45 years
	}

	command := putEvent(event, 1, details)
	command.Patch = dems.NewPatch(details, dems.ParamStartTime, dems.ParamEndTime, dems.ParamEndDate)
	return command
}

func randomBrowse(random *rand.Rand, views []dems.EventView) dems.Browse {
	b, some := dems.Browse{Limit: 1 + random.IntN(40), ShortOnly: random.IntN(5) == 0}, views[random.IntN(len(views))].Key
	first := random.IntN(1 << (5 + random.IntN(4)*random.IntN(4))) // mostly near the events' first days, but up to 45 years on

	if random.IntN(4) > 0 {
		b.From = dayAfter(first)
	}
	if random.IntN(3) > 0 {
		b.Until = dayAfter(first + random.IntN(4))
	}
	if random.IntN(4) == 0 {
		b.City = some.ID.City
	}
	if random.IntN(4) == 0 {
		b.Type, b.TypeName = some.Type, some.TypeName
	}
	if random.IntN(6) == 0 {
		b.ID, b.Limit = some.ID, 1
	}
	return b
}

// TestBrowseAgainstFilter compares pages with a sorted list of all views. The pictures are browsed only at the end,
// to show that later changes don't affect them.
func TestBrowseAgainstFilter(t *testing.T) {
	random, types := rand.New(rand.NewPCG(1, 2)), []string{"conference", "tradeshow", "opera", "play"}
	h := level3Harness(t)
	h.do(addType("play", ""), addType("opera", ""))

	var pictures []*Picture
	var lists [][]dems.EventView
	var views []dems.EventView
	for round := range 4 {
		var commands []dems.Command
		for range 200 {
			commands = append(commands, randomEventChange(random, types))
		}
		for i, result := range h.do(commands...) {
			views = slices.DeleteFunc(views, func(v dems.EventView) bool { return v.Key == commands[i].Event })
			if commands[i].Op == dems.AddEvent {
				views = append(views, result.Event)
			}
		}

		if round == 1 { // the later pictures come from rebuilt indexes
			h.restart()
		}
		pictures = append(pictures, h.machine.Picture())
		lists = append(lists, slices.SortedFunc(slices.Values(views), dems.EventView.Compare))
	}

	for range 400 {
		at := random.IntN(len(pictures))
		b := randomBrowse(random, lists[at])

		var want []dems.EventKey
		for _, v := range lists[at] {
			lastDay := h.machine.endRule().LastDay(v.Key.ID, v.Details)
			touches := lastDay.Compare(b.From) >= 0 && (b.Until == dems.Date{} || v.Start().Date.Compare(b.Until) <= 0)
			isOfType := b.Type == 0 || v.Key.Type == b.Type && v.Key.TypeName == b.TypeName
			isNamed := (b.City == dems.City{} || v.Key.ID.City == b.City) && (b.ID == dems.EventID{} || v.Key.ID == b.ID)
			if touches && isOfType && isNamed && (!b.ShortOnly || v.Key.IsShort()) {
				want = append(want, v.Key)
			}
		}

		if got := browsed(t, pictures[at], b); !slices.Equal(got, want) {
			t.Fatalf("%+v:\n got %v\nwant %v", b, got, want)
		}
	}
}

func TestEventOfTheWholeCenturyTouchesEveryDay(t *testing.T) {
	h := level3Harness(t)
	h.want(dems.OK, putEvent("seminar/TOR:all", 1, during("2000-01-01", "2099-12-31")))

	// These are the first and last days that a date can have, and those around 2064. Years are stored from 2000, so
	// that one needs another bit.
	for _, text := range []string{"2000-01-01", "2000-01-02", "2063-12-31", "2064-01-01", "2099-12-31"} {
		b := dems.Browse{From: dateOf(text), Until: dateOf(text), Limit: 1}
		h.wantText(browsed(t, h.machine.Picture(), b), "[seminar/TOR:all]")
	}

	backwards := dems.Browse{From: dateOf("2031-01-02"), Until: dateOf("2031-01-01"), Limit: 1}
	h.wantText(browsed(t, h.machine.Picture(), backwards), "[]")
}

func TestPictureListsOwnTypes(t *testing.T) {
	h := level3Harness(t)
	h.do(addType("play", ""), putEvent("play/TOR:b", 1, onDate("2019-05-10")), putEvent("play/TORM100519", 1, dems.Details{}),
		putEvent("play/MTL:z", 1, dems.Details{Date: dateOf("2019-05-10"), StartTime: dems.NewTimeOfDay(9, 0)}))

	list := dems.Command{Op: dems.ListEventAvailability, By: user("TORM:ann"), Event: dems.KeyOf("play", dems.EventID{})}
	query := cluster.Query{Kind: cluster.ListQuery, Command: list}
	h.wantText(h.machine.Picture().List(&query), fmt.Sprint(h.machine.Query(&query)))

	// A picture lists only events.
	schedule := cluster.Query{Kind: cluster.ListQuery, Command: commandBy(dems.GetBookingSchedule, "TORC:1", show)}
	refused, _ := cluster.DecodeResults(h.machine.Picture().List(&schedule).Result)
	h.wantText(refused[0].Code, "malformed_request")

	// All three are on the same day, and the two without a start time come first.
	result, _ := h.query(dems.OK, list)
	h.wantText([]dems.EventKey{result.Events[0].Key, result.Events[1].Key, result.Events[2].Key},
		"[play/TORM100519 play/TOR:b play/MTL:z]")
}
