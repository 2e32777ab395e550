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

// level2Harness returns a cluster that began at level 2. Its batches are stamped.
func level2Harness(t testing.TB) *harness {
	h := newHarness(t)
	h.change(raiseToLevel(cluster.Level2))
	h.stamped = true
	return h
}

// stamp returns the time of the next entry, or none.
func (h *harness) stamp() cluster.Time {
	if !h.stamped {
		return cluster.Time{}
	}
	return cluster.Time{AtLeast: h.now, AtMost: h.now.Add(h.uncertainty)}
}

// tick lets time pass and applies a TimeEntry. It returns its effects.
func (h *harness) tick(passed time.Duration) string {
	h.t.Helper()
	h.now = h.now.Add(passed)
	h.apply(cluster.Entry{Kind: cluster.TimeEntry, Time: h.stamp()})
	return h.effects()
}

// effects returns the side effects of the last entry, each as "customer outcome reason". For example, "TORC0001 booked
// waitlist" got a seat from the waiting list, and "TORC0001 left sales_closed" was taken off it.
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

// commandBy returns a command that a user sends on their own behalf, for an event that is written type/ID.
func commandBy(op dems.Op, customer, event string) dems.Command {
	eventType, id, _ := strings.Cut(event, "/")
	return dems.Command{Op: op, By: user(customer), Customer: user(customer), Event: key(eventType, id)}
}

func holdSeat(customer, event string, holdFor time.Duration) dems.Command {
	command := commandBy(dems.HoldSeat, customer, event)
	command.Seconds = uint32(holdFor / time.Second)
	return command
}

// putEvent returns an addEvent by a manager of the event's city.
func putEvent(event string, capacity uint32, details dems.Details) dems.Command {
	eventType, id, _ := strings.Cut(event, "/")
	command := add(id[:3]+"M0001", eventType, id, capacity)
	command.Patch = dems.NewPatch(details)
	return command
}

// show is the event of most tests: a seminar in TOR on the morning (M) of 10 May 2019.
const show = "seminar/TORM100519"

// soldOut returns a cluster whose show has one seat, booked by TORC0000, and TORC0001 and so on waiting.
func soldOut(t testing.TB, details dems.Details, waiting int) *harness {
	h := level2Harness(t)
	h.want(dems.OK, putEvent(show, 1, details))
	h.want(dems.OK, commandBy(dems.BookEvent, "TORC0000", show))
	for number := 1; number <= waiting; number++ {
		h.want(dems.OK, commandBy(dems.JoinWaitlist, fmt.Sprintf("TORC%04d", number), show))
	}
	return h
}

func TestLevel2CommandsAtLevel1HaveNoEffect(t *testing.T) {
	h := newHarness(t)
	h.want(dems.OK, putEvent(show, 1, dems.Details{}))
	clock := h.machine.Clock()
	h.now = h.now.Add(time.Hour)

	conditional := remove("TORM0001", "seminar", "TORM100519", dems.Rebook)
	conditional.If.Exists = true
	for _, command := range []dems.Command{
		putEvent(show, 2, dems.Details{Title: "Jazz"}), conditional, holdSeat("TORC0001", show, 5*time.Second),
		commandBy(dems.ReleaseHold, "TORC0001", show), commandBy(dems.JoinWaitlist, "TORC0001", show),
		commandBy(dems.LeaveWaitlist, "TORC0001", show),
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

	h.change(raiseToLevel(cluster.Level2))
	result, after := h.query(dems.OK, list)
	if after <= before || result.Event.Revision != 1 || result.Event.Capacity != 1 {
		t.Errorf("version %d after %d: %+v", after, before, result.Event)
	}
}

func TestRevisionsAreNeverReused(t *testing.T) {
	h := level2Harness(t)
	create := putEvent(show, 1, dems.Details{})
	results := h.do(create, create, remove("TORM0001", "seminar", "TORM100519", dems.Rebook), create)

	for i, want := range []uint64{1, 2, 2, 3} { // created, updated, removed with that revision, created again
		if got := results[i].Event.Revision; got != want {
			t.Errorf("command %d has revision %d, want %d", i, got, want)
		}
	}
}

// An entry's time is a range, here of 3 seconds. A hold starts at its upper bound and expires by its lower bound, so a
// hold of 10 seconds is due after 13.
func TestHoldCountsFromTheLatestTimeAndEndsByTheEarliest(t *testing.T) {
	h := level2Harness(t)
	h.uncertainty = 3 * time.Second
	h.want(dems.OK, putEvent(show, 1, dems.Details{}))
	expires := h.want(dems.OK, holdSeat("TORC0001", show, 10*time.Second)).Holds[0].Expires

	if due, _ := h.machine.NextDue(); !due.Equal(h.now.Add(13*time.Second)) || !due.Equal(expires) {
		t.Fatalf("a hold from %v expires at %v and is due at %v", h.now, expires, due)
	}

	ahead := commandBy(dems.BookEvent, "TORC0002", show)
	ahead.Time = h.now.Add(5 * time.Minute) // a command's own time, which a front end sets, doesn't expire holds
	h.want(dems.EventFull, ahead)

	h.wantEffects(h.tick(13*time.Second-time.Millisecond), "")
	h.wantEffects(h.tick(time.Millisecond), "TORC0001 released expired")
	if _, due := h.machine.NextDue(); due || h.machine.NeedsTime() {
		t.Error("time is still needed")
	}
}

func TestTimeGoesBackOnlyWhenClocksAreSetRight(t *testing.T) {
	h := level2Harness(t)
	h.want(dems.OK, putEvent(show, 5, dems.Details{Closes: h.now.Add(time.Hour)}))
	h.tick(time.Hour)

	h.now = h.now.Add(-time.Second) // a slightly older stamp doesn't reopen the sales
	h.want(dems.SalesClosed, commandBy(dems.BookEvent, "TORC0001", show))
	h.now = testTime // a whole hour back means that the clocks were corrected
	h.want(dems.OK, commandBy(dems.BookEvent, "TORC0001", show))
}

// Each entry may end only two holds or waiting-list entries. A list of seven is emptied from the back when sales close,
// and holds are released in order of expiry.
func TestTimedWorkIsBounded(t *testing.T) {
	h := soldOut(t, dems.Details{Closes: testTime.Add(time.Minute)}, 7)
	h.machine.limits.timedWork = 2

	h.wantEffects(h.tick(time.Minute), "TORC0006 left sales_closed, TORC0007 left sales_closed")
	if due, found := h.machine.NextDue(); !found || due.After(h.now) {
		t.Fatalf("the rest is due at %v", due)
	}

	// A seat that is freed before the list has ended still goes to the first.
	h.want(dems.OK, commandBy(dems.CancelEvent, "TORC0000", show))
	h.wantEffects(h.effects(), "TORC0004 left sales_closed, TORC0005 left sales_closed, TORC0001 booked waitlist")
	h.wantEffects(h.tick(0), "TORC0002 left sales_closed, TORC0003 left sales_closed")

	h.want(dems.OK, putEvent("seminar/TORA100519", 3, dems.Details{}))
	for i, holdFor := range []time.Duration{3 * time.Second, time.Second, 2 * time.Second} {
		h.want(dems.OK, holdSeat(fmt.Sprint("MTLC000", i), "seminar/TORA100519", holdFor))
	}
	h.wantEffects(h.tick(time.Minute), "MTLC0001 released expired, MTLC0002 released expired")
	h.wantEffects(h.tick(0), "MTLC0000 released expired")
}

func TestOffersOutliveTheList(t *testing.T) {
	h := soldOut(t, dems.Details{OfferSeconds: 60, Closes: testTime.Add(90 * time.Second)}, 3)
	h.want(dems.OK, commandBy(dems.CancelEvent, "TORC0000", show))
	h.wantEffects(h.effects(), "TORC0001 held waitlist")

	h.wantEffects(h.tick(time.Minute), "TORC0001 released expired, TORC0002 held waitlist")
	h.wantEffects(h.tick(30*time.Second), "TORC0003 left sales_closed")
	h.want(dems.SalesClosed, commandBy(dems.JoinWaitlist, "TORC0003", show))
	h.want(dems.NotBooked, commandBy(dems.CancelEvent, "TORC0002", show))
	h.want(dems.OK, commandBy(dems.BookEvent, "TORC0002", show))
}

// TestServingSeesTheStepBefore frees seats at two events in one entry. MTLC0001 waits for both, but the monthly limit
// allows only one more. The second waiting list must take into account the booking that the first has just made.
func TestServingSeesTheStepBefore(t *testing.T) {
	h := level2Harness(t)
	events := []string{show, "seminar/TORA100519", "seminar/TORM110519", "seminar/TORM120519"}
	for _, event := range events {
		h.want(dems.OK, putEvent(event, 1, dems.Details{}))
	}
	for _, event := range events[2:] { // two of the three foreign events that the monthly limit allows
		h.want(dems.OK, commandBy(dems.BookEvent, "MTLC0001", event))
	}
	for _, event := range events[:2] {
		h.do(holdSeat("TORC0001", event, 1*time.Second), commandBy(dems.JoinWaitlist, "MTLC0001", event))
	}
	h.want(dems.OK, commandBy(dems.JoinWaitlist, "TORC0002", events[1]))

	h.wantEffects(h.tick(time.Second), "TORC0001 released expired, MTLC0001 booked waitlist, "+
		"TORC0001 released expired, MTLC0001 left monthly_limit, TORC0002 booked waitlist")
}

func TestPositionsInALongList(t *testing.T) {
	h := soldOut(t, dems.Details{}, 0)
	var joins, leaves []dems.Command
	for number := range 500 {
		customer := fmt.Sprintf("MTLC%04d", number)
		joins = append(joins, commandBy(dems.JoinWaitlist, customer, show))
		if number%2 == 0 {
			leaves = append(leaves, commandBy(dems.LeaveWaitlist, customer, show))
		}
	}
	h.do(joins...)
	h.do(leaves...)

	for number := 1; number < 500; number += 2 {
		result, _ := h.query(dems.OK, commandBy(dems.GetBookingSchedule, fmt.Sprintf("MTLC%04d", number), show))
		if got := result.Waits[0].Position; int(got) != (number+1)/2 { // only the odd numbers are left
			t.Fatalf("customer %d has position %d", number, got)
		}
	}
}

func TestSearch(t *testing.T) {
	h := level2Harness(t)
	titles := []string{"Café Zoë", "Straße", "ΟΔΥΣΣΕΥΣ", "İstanbul", "Kırıkkale", "東京 Jazz", "Cafe\u0301 noir"}
	for i, title := range titles {
		details := dems.Details{Title: title, Venue: "Hall", Description: "secret"}
		h.want(dems.OK, putEvent(fmt.Sprintf("seminar/TORM%02d0519", i+1), 1, details))
	}

	for query, want := range map[string][]string{
		"CAFÉ": {titles[0], titles[6]}, "zoe\u0308": {titles[0]}, "STRASSE": {titles[1]}, "οδυσσευς": {titles[2]},
		"οδυσ": {titles[2]}, "istanbul": {titles[3]}, "KIRIKKALE": {titles[4]}, "京 j": {titles[5]}, "hAL": titles,
		"secret": nil, "Jazz Hall": nil, "JazzHall": nil, // neither the description, nor across title and venue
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
	h.want(dems.OK, putEvent("seminar/MTLM010519", 1, dems.Details{}))
	export := h.machine.Snapshot().Export(user("TORC0001").City)
	h.want(dems.OK, commandBy(dems.CancelEvent, "TORC0000", show))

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

	if holds, waits := h.machine.Claims(); holds != 0 || waits != 1 { // the cancelled seat went to the first of the two who waited
		t.Errorf("%d holds and %d waits", holds, waits)
	}
}
