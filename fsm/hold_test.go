package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// boxOfficeHarness returns a cluster that began at level 2. Its batches are stamped.
func boxOfficeHarness(t testing.TB) *harness {
	h := newHarness(t)
	h.change(raiseOf(""))
	h.stamped = true
	return h
}

// stamp returns the time of the next entry, or none.
func (h *harness) stamp() cluster.Time {
	if !h.stamped {
		return cluster.Time{}
	}
	return cluster.Time{AtLeast: h.now, AtMost: h.now.Add(h.doubt)}
}

// tick lets time pass and applies a TimeEntry. It returns its effects.
func (h *harness) tick(passed time.Duration) string {
	h.t.Helper()
	h.now = h.now.Add(passed)
	h.apply(cluster.Entry{Kind: cluster.TimeEntry, Time: h.stamp()})
	return h.effects()
}

// effects returns those of the last entry as text.
func (h *harness) effects() string {
	var effects []string
	for _, fact := range factsOf(h.t, h.last.Facts) {
		for _, e := range fact.Effects {
			effects = append(effects, fmt.Sprint(e.Customer, " ", e.Outcome, " ", e.Reason))
		}
	}
	return strings.Join(effects, ", ")
}

func (h *harness) wantEffects(got, want string) {
	h.t.Helper()
	if got != want {
		h.t.Fatalf("the effects are %q, want %q", got, want)
	}
}

// own returns a customer's command about an event that is written type/ID.
func own(op dems.Op, customer, event string) dems.Command {
	eventType, id, _ := strings.Cut(event, "/")
	return dems.Command{Op: op, By: user(customer), Customer: user(customer), Event: key(eventType, id)}
}

func holdSeat(customer, event string, seconds uint32) dems.Command {
	command := own(dems.HoldSeat, customer, event)
	command.Seconds = seconds
	return command
}

// put returns an addEvent by a manager of the event's city.
func put(event string, capacity uint32, details dems.Details) dems.Command {
	eventType, id, _ := strings.Cut(event, "/")
	command := add(id[:3]+"M0001", eventType, id, capacity)
	command.Patch = dems.NewPatch(details)
	return command
}

const show = "seminar/TORM100519"

// soldOut returns a cluster whose show has one seat, booked by TORC0000, and TORC0001 and so on waiting.
func soldOut(t testing.TB, details dems.Details, waiting int) *harness {
	h := boxOfficeHarness(t)
	h.want(dems.OK, put(show, 1, details))
	h.want(dems.OK, own(dems.BookEvent, "TORC0000", show))
	for number := 1; number <= waiting; number++ {
		h.want(dems.OK, own(dems.JoinWaitlist, fmt.Sprintf("TORC%04d", number), show))
	}
	return h
}

func TestLevel2CommandsAtLevel1HaveNoEffect(t *testing.T) {
	h := newHarness(t)
	h.want(dems.OK, put(show, 1, dems.Details{}))
	clock := h.machine.Clock()
	h.now = h.now.Add(time.Hour)

	conditional := remove("TORM0001", "seminar", "TORM100519", dems.Rebook)
	conditional.If.Exists = true
	for _, command := range []dems.Command{
		put(show, 2, dems.Details{Title: "Jazz"}), conditional, holdSeat("TORC0001", show, 5),
		own(dems.ReleaseHold, "TORC0001", show), own(dems.JoinWaitlist, "TORC0001", show),
		own(dems.LeaveWaitlist, "TORC0001", show),
	} {
		h.want(dems.UpgradeRequired, withKey(command, "k"))
		if len(h.last.Records)+len(h.last.Facts)+h.machine.keys.count != 0 || h.machine.Clock() != clock {
			t.Errorf("%s has left a trace", command.Op)
		}
	}

	list := dems.Command{Op: dems.ListWaitlist, By: user("TORM0001"), Event: conditional.Event, Limit: 1}
	_, before := h.query(dems.UpgradeRequired, list)
	h.stamped = true
	h.tick(0)
	if h.last.Refused == "" || h.machine.now != (confirmedTime{}) {
		t.Error("a time was accepted")
	}

	h.change(raiseOf(""))
	result, after := h.query(dems.OK, list)
	if after <= before || result.Event.Revision != 1 || result.Event.Capacity != 1 {
		t.Errorf("version %d after %d: %+v", after, before, result.Event)
	}
}

func TestRevisionsAreNeverReused(t *testing.T) {
	h := boxOfficeHarness(t)
	create := put(show, 1, dems.Details{})
	results := h.do(create, create, remove("TORM0001", "seminar", "TORM100519", dems.Rebook), create)

	for i, want := range []uint64{1, 2, 2, 3} {
		if got := results[i].Event.Revision; got != want {
			t.Errorf("command %d has revision %d, want %d", i, got, want)
		}
	}
}

func TestHoldCountsFromTheLatestTimeAndEndsByTheEarliest(t *testing.T) {
	h := boxOfficeHarness(t)
	h.doubt = 3 * time.Second
	h.want(dems.OK, put(show, 1, dems.Details{}))
	expires := h.want(dems.OK, holdSeat("TORC0001", show, 10)).Holds[0].Expires

	if due, _ := h.machine.NextDue(); !due.Equal(h.now.Add(13*time.Second)) || !due.Equal(expires) {
		t.Fatalf("a hold from %v expires at %v and is due at %v", h.now, expires, due)
	}

	ahead := own(dems.BookEvent, "TORC0002", show)
	ahead.Time = h.now.Add(5 * time.Minute) // the clock of a front end ends nothing
	h.want(dems.EventFull, ahead)

	h.wantEffects(h.tick(13*time.Second-time.Millisecond), "")
	h.wantEffects(h.tick(time.Millisecond), "TORC0001 released expired")
	if _, due := h.machine.NextDue(); due || h.machine.NeedsTime() {
		t.Error("time is still needed")
	}
}

func TestTimeGoesBackOnlyWhenClocksAreSetRight(t *testing.T) {
	h := boxOfficeHarness(t)
	h.want(dems.OK, put(show, 5, dems.Details{Closes: h.now.Add(time.Hour)}))
	h.tick(time.Hour)

	h.now = h.now.Add(-time.Second) // stamped earlier, ordered later
	h.want(dems.SalesClosed, own(dems.BookEvent, "TORC0001", show))
	h.now = testTime
	h.want(dems.OK, own(dems.BookEvent, "TORC0001", show))
}

func TestTimedWorkIsBounded(t *testing.T) {
	h := soldOut(t, dems.Details{Closes: testTime.Add(time.Minute)}, 7)
	h.machine.limits.timedWork = 2

	h.wantEffects(h.tick(time.Minute), "TORC0006 left sales_closed, TORC0007 left sales_closed")
	if due, found := h.machine.NextDue(); !found || due.After(h.now) {
		t.Fatalf("the rest is due at %v", due)
	}

	// A seat that is freed before the list has ended still goes to the first.
	h.want(dems.OK, own(dems.CancelEvent, "TORC0000", show))
	h.wantEffects(h.effects(), "TORC0004 left sales_closed, TORC0005 left sales_closed, TORC0001 booked waitlist")
	h.wantEffects(h.tick(0), "TORC0002 left sales_closed, TORC0003 left sales_closed")

	h.want(dems.OK, put("seminar/TORA100519", 3, dems.Details{}))
	for i, seconds := range []uint32{3, 1, 2} {
		h.want(dems.OK, holdSeat(fmt.Sprint("MTLC000", i), "seminar/TORA100519", seconds))
	}
	h.wantEffects(h.tick(time.Minute), "MTLC0001 released expired, MTLC0002 released expired")
	h.wantEffects(h.tick(0), "MTLC0000 released expired")
}

func TestOffersOutliveTheList(t *testing.T) {
	h := soldOut(t, dems.Details{OfferSeconds: 60, Closes: testTime.Add(90 * time.Second)}, 3)
	h.want(dems.OK, own(dems.CancelEvent, "TORC0000", show))
	h.wantEffects(h.effects(), "TORC0001 held waitlist")

	h.wantEffects(h.tick(time.Minute), "TORC0001 released expired, TORC0002 held waitlist")
	h.wantEffects(h.tick(30*time.Second), "TORC0003 left sales_closed")
	h.want(dems.SalesClosed, own(dems.JoinWaitlist, "TORC0003", show))
	h.want(dems.NotBooked, own(dems.CancelEvent, "TORC0002", show))
	h.want(dems.OK, own(dems.BookEvent, "TORC0002", show))
}

// TestServingSeesTheStepBefore frees two seats at once for a customer who has room for one in the month.
func TestServingSeesTheStepBefore(t *testing.T) {
	h := boxOfficeHarness(t)
	events := []string{show, "seminar/TORA100519", "seminar/TORM110519", "seminar/TORM120519"}
	for _, event := range events {
		h.want(dems.OK, put(event, 1, dems.Details{}))
	}
	for _, event := range events[2:] {
		h.want(dems.OK, own(dems.BookEvent, "MTLC0001", event))
	}
	for _, event := range events[:2] {
		h.do(holdSeat("TORC0001", event, 1), own(dems.JoinWaitlist, "MTLC0001", event))
	}
	h.want(dems.OK, own(dems.JoinWaitlist, "TORC0002", events[1]))

	h.wantEffects(h.tick(time.Second), "TORC0001 released expired, MTLC0001 booked waitlist, "+
		"TORC0001 released expired, MTLC0001 left monthly_limit, TORC0002 booked waitlist")
}

func TestPositionsInALongList(t *testing.T) {
	h := soldOut(t, dems.Details{}, 0)
	var joins, leaves []dems.Command
	for number := range 500 {
		customer := fmt.Sprintf("MTLC%04d", number)
		joins = append(joins, own(dems.JoinWaitlist, customer, show))
		if number%2 == 0 {
			leaves = append(leaves, own(dems.LeaveWaitlist, customer, show))
		}
	}
	h.do(joins...)
	h.do(leaves...)

	for number := 1; number < 500; number += 2 {
		result, _ := h.query(dems.OK, own(dems.GetBookingSchedule, fmt.Sprintf("MTLC%04d", number), show))
		if got := result.Waits[0].Position; int(got) != (number+1)/2 {
			t.Fatalf("customer %d has position %d", number, got)
		}
	}
}

func TestSearch(t *testing.T) {
	h := boxOfficeHarness(t)
	titles := []string{"Café Zoë", "Straße", "ΟΔΥΣΣΕΥΣ", "İstanbul", "Kırıkkale", "東京 Jazz", "Cafe\u0301 noir"}
	for i, title := range titles {
		details := dems.Details{Title: title, Venue: "Hall", Description: "secret"}
		h.want(dems.OK, put(fmt.Sprintf("seminar/TORM%02d0519", i+1), 1, details))
	}

	for query, want := range map[string][]string{
		"CAFÉ": {titles[0], titles[6]}, "zoe\u0308": {titles[0]}, "STRASSE": {titles[1]}, "οδυσσευς": {titles[2]},
		"οδυσ": {titles[2]}, "istanbul": {titles[3]}, "KIRIKKALE": {titles[4]}, "京 j": {titles[5]}, "hAL": titles,
		"secret": nil, "Jazz Hall": nil, "JazzHall": nil,
	} {
		results, err := cluster.DecodeResults(h.machine.Picture().Browse(&dems.Browse{Query: query, Limit: 10}).Result)
		if err != nil {
			t.Fatal(err)
		}

		var got []string
		for _, e := range results[0].Events {
			got = append(got, e.Details.Title)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q finds %q, want %q", query, got, want)
		}
	}
}

func TestExportOfOneCityStopsWhenAsked(t *testing.T) {
	h := soldOut(t, dems.Details{}, 2)
	h.want(dems.OK, put("seminar/MTLM010519", 1, dems.Details{}))
	export := h.machine.Snapshot().Export(user("TORC0001").City)
	h.want(dems.OK, own(dems.CancelEvent, "TORC0000", show))

	want := []dems.ExportKind{dems.ExportEvent, dems.ExportBooking, dems.ExportWait, dems.ExportWait}
	for most := 1; most <= len(want)+1; most++ {
		var got []dems.ExportKind
		for line := range export {
			got = append(got, line.Kind)
			if len(got) == most {
				break
			}
		}
		if !slices.Equal(got, want[:min(most, len(want))]) {
			t.Errorf("the first %d are %v", most, got)
		}
	}

	if holds, waits := h.machine.Claims(); holds != 0 || waits != 1 {
		t.Errorf("%d holds and %d waits", holds, waits)
	}
}
