package advice

import (
	"strings"
	"testing"
	"time"

	"dems"
)

// The nodes go by a confirmed time, so they can refuse a request at the very moment when sales open.
func TestEventThatIsStillToComeGetsThePlainAdvice(t *testing.T) {
	opens := time.Date(2031, 5, 10, 10, 0, 0, 0, time.UTC)
	event := dems.EventView{
		Key: dems.KeyOf("seminar", dems.EventID{City: dems.City{'T', 'O', 'R'}, Name: "gala"}),
		Details: &dems.Details{
			Date: dems.Date{Year: 31, Month: 5, Day: 10}, Opens: opens,
			StartTime: dems.NewTimeOfDay(19, 0), EndTime: dems.NewTimeOfDay(22, 0),
		},
	}

	refusal := Refusal{Code: dems.SalesClosed, Op: dems.BookEvent, Plain: "plain"}
	for now, isPlain := range map[time.Time]bool{opens.Add(-time.Second): false, opens: true, opens.AddDate(0, 0, 2): false} {
		if got := refusal.With(&event, now); (got == refusal.Plain) != isPlain {
			t.Errorf("at %s the advice is %q; want the plain one: %t", now, got, isPlain)
		}
	}
}

func TestAdviceNamesTheLastDay(t *testing.T) {
	id, _ := dems.ParseEventID("TORE100531")
	event := dems.EventView{
		Key:     dems.KeyOf("seminar", id),
		Details: &dems.Details{StartTime: dems.NewTimeOfDay(19, 0), EndTime: dems.NewTimeOfDay(9, 0)},
	}

	refusal, now := Refusal{Code: dems.SalesClosed, Op: dems.BookEvent}, time.Date(2031, 6, 1, 0, 0, 0, 0, time.UTC)
	if got, want := refusal.With(&event, now), "2031-05-11"; !strings.Contains(got, want) {
		t.Errorf("the advice is %q; want one with %s", got, want)
	}
}
