package fsm

import (
	"cmp"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func TestClosesMovesWithTheStart(t *testing.T) {
	at := func(text string) time.Time {
		moment, err := time.Parse(time.RFC3339, text)
		if err != nil {
			t.Fatal(err)
		}
		return moment
	}
	day := func(year, month, day uint8) dems.Date { return dems.Date{Year: year, Month: month, Day: day} }
	closes := at("2031-01-10T18:00:00-05:00") // an hour before the show
	show := dems.Details{Date: day(31, 1, 10), StartTime: dems.NewTimeOfDay(19, 0), Closes: closes}
	run := dems.Details{EndDate: day(31, 1, 31), Closes: at("2031-01-31T16:00:00-05:00")} // on sale until its last day
	lastCall := dems.Details{EndTime: dems.NewTimeOfDay(22, 0), Closes: at("2031-01-10T21:45:00-05:00")}

	for name, test := range map[string]struct {
		level    cluster.Level
		noZone   bool
		before   dems.Details // changes to show
		change   dems.Details
		cleared  []dems.Parameter
		want     time.Time
		wantCode dems.Code
	}{
		"a later day":    {change: dems.Details{Date: day(31, 2, 1)}, want: at("2031-02-01T18:00:00-05:00")},
		"an earlier day": {change: dems.Details{Date: day(30, 12, 24)}, want: at("2030-12-24T18:00:00-05:00")},
		"a later hour":   {change: dems.Details{StartTime: dems.NewTimeOfDay(20, 30)}, want: at("2031-01-10T19:30:00-05:00")},
		"into summer time": {
			change: dems.Details{Date: day(31, 7, 4)}, want: at("2031-07-04T18:00:00-04:00"),
		},
		"a later end":           {change: dems.Details{EndDate: day(31, 1, 12)}, want: closes},
		"no start time":         {cleared: []dems.Parameter{dems.ParamStartTime}, want: closes},
		"at level 10":           {level: cluster.Level10, change: dems.Details{Date: day(31, 2, 1)}, want: closes},
		"the request sets it":   {change: dems.Details{Date: day(31, 2, 1), Closes: closes}, want: closes},
		"the request clears it": {change: dems.Details{Date: day(31, 2, 1)}, cleared: []dems.Parameter{dems.ParamCloses}},
		"it has passed": {
			before: dems.Details{Closes: at("2018-01-01T00:00:00Z")}, change: dems.Details{Date: day(31, 2, 1)},
			want: at("2018-01-01T00:00:00Z"),
		},
		"a late entry follows the start": {
			before: dems.Details{EndTime: dems.NewTimeOfDay(22, 0), Closes: at("2031-01-10T19:30:00-05:00")},
			change: dems.Details{StartTime: dems.NewTimeOfDay(20, 0)}, want: at("2031-01-10T20:30:00-05:00"),
		},
		"a run opens earlier":  {before: run, change: dems.Details{Date: day(31, 1, 3)}, want: run.Closes},
		"a run opens later":    {before: run, change: dems.Details{Date: day(31, 1, 20)}, want: run.Closes},
		"a run moves and ends": {before: run, change: dems.Details{Date: day(31, 6, 1), EndDate: day(31, 6, 5)}, want: at("2031-06-05T16:00:00-04:00")},
		"no zone, and no end": {
			noZone: true, change: dems.Details{StartTime: dems.NewTimeOfDay(17, 0)}, want: at("2031-01-10T16:00:00-05:00"),
		},
		"no zone, and the end moves too": {
			noZone: true, before: lastCall, want: at("2031-01-10T22:45:00-05:00"),
			change: dems.Details{StartTime: dems.NewTimeOfDay(20, 0), EndTime: dems.NewTimeOfDay(23, 0)},
		},
		"no zone, and a run opens later": {noZone: true, before: run, change: dems.Details{Date: day(31, 1, 20)}, want: run.Closes},
		"no zone, and the end stays": {
			noZone: true, before: lastCall, change: dems.Details{StartTime: dems.NewTimeOfDay(21, 0)}, wantCode: dems.ClosesCannotMove,
		},
		"a last call stays with the end": {
			before: lastCall, change: dems.Details{StartTime: dems.NewTimeOfDay(21, 0)}, want: lastCall.Closes,
		},
		"a start after the end": {
			before: dems.Details{EndDate: day(31, 1, 31), Closes: at("2031-01-15T16:00:00-05:00")},
			change: dems.Details{Date: day(31, 6, 1)}, wantCode: dems.MalformedRequest,
		},
		"past the end": {
			before: dems.Details{EndDate: day(31, 1, 31), Closes: at("2031-01-15T16:00:00-05:00")},
			change: dems.Details{Date: day(31, 1, 30)}, wantCode: dems.ClosesCannotMove,
		},
		"past midnight, without an end": {
			before: dems.Details{Closes: at("2031-01-10T23:00:00-05:00")},
			change: dems.Details{StartTime: dems.NewTimeOfDay(21, 0)}, want: at("2031-01-11T01:00:00-05:00"),
		},
		"into the past": {change: dems.Details{Date: day(18, 1, 10)}, wantCode: dems.ClosesCannotMove},
		"before opens": {
			before: dems.Details{Opens: at("2031-01-05T00:00:00Z")}, change: dems.Details{Date: day(31, 1, 2)},
			wantCode: dems.ClosesCannotMove,
		},
		"before a new opens": {
			change: dems.Details{Date: day(31, 2, 1), Opens: at("2031-02-02T00:00:00Z")}, wantCode: dems.ClosesCannotMove,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := level3Scenario(t)
			s.mustChange(raiseToLevel(cmp.Or(test.level, cluster.Level11)))
			if !test.noZone {
				s.mustChange(cluster.Change{Kind: cluster.PutOffsets, Offsets: offsetsOf(t, dems.DefaultZone)})
			}
			s.ok(s.event("lear", 5, dems.NewPatch(test.before).Apply(show)))

			result := s.wantCode(test.wantCode, s.event("lear", omitCapacity, test.change, test.cleared...))
			if got := result.Event.Body().Closes; !got.Equal(test.want) {
				t.Errorf("sales close at %s, want %s", got, test.want)
			}
		})
	}
}

func TestPostponementKeepsTheWaitingList(t *testing.T) {
	s := level3Scenario(t)
	s.mustChange(raiseToLevel(cluster.Level11))
	s.ok(s.event("lear", 1, dems.Details{Closes: s.now.Add(time.Hour)}))
	s.ok(s.seats(dems.BookEvent, "ann", "lear"), s.seats(dems.JoinWaitlist, "bob", "lear"))
	s.ok(s.event("lear", omitCapacity, dems.Details{Date: dems.Date{Year: 31, Month: 5, Day: 11}}))

	s.tick(2 * time.Hour)
	s.ok(s.seats(dems.CancelEvent, "ann", "lear"))
	s.wantCode(dems.AlreadyBooked, s.seats(dems.BookEvent, "bob", "lear"))
}

// A front end sends a removal without a policy as Rebook until the raise, so a retry after it has other bytes.
func TestRemovalIsRetriedAcrossTheRaise(t *testing.T) {
	s := level3Scenario(t)
	s.mustChange(raiseToLevel(cluster.Level10))
	s.ok(s.event("lear", 1, dems.Details{}))
	removal := withKey(s.removal("lear", dems.RebookIfSafe), "once")
	s.wantCode(dems.UpgradeRequired, removal)
	s.ok(admitted(s.machine, removal))

	s.mustChange(raiseToLevel(cluster.Level11))
	if result := s.ok(removal); !result.Replayed {
		t.Errorf("got %+v, want the first result again", result)
	}
}
