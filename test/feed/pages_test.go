package feed

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

var (
	toronto, torontoAfternoon, montreal = seminar("TORM100531"), seminar("TORA100531"), seminar("MTLM100531")
	anna, bert                          = user("MTLC0001"), user("OTWC0002")
)

func namesOf(changes []dems.Change) string {
	var names []string
	for i := range changes {
		names = append(names, changes[i].Name())
	}
	return strings.Join(names, " ")
}

func TestRolesAndFilters(t *testing.T) {
	run(t, func(s *scenario) {
		// Bert books the only seat in Toronto, and Anna joins the waiting list. Bert's swap to Montreal gives her the
		// seat. The removal then moves her to the afternoon (TORA100531).
		swap := byCustomer(dems.SwapEvent, bert, montreal)
		swap.OldEvent, swap.Key = toronto, "secret"
		s.do(addEvent(toronto, 1), addEvent(torontoAfternoon, 1), addEvent(montreal, 1), byCustomer(dems.BookEvent, bert, toronto))
		s.try(byCustomer(dems.BookEvent, anna, toronto)) // refused, so no change
		s.do(byCustomer(dems.JoinWaitlist, anna, toronto), swap)
		s.do(swap) // a replay, so no change
		s.do(dems.Command{Op: dems.RemoveEvent, By: managerOf(toronto), Event: toronto, Key: "secret"})

		for _, c := range []struct{ token, query, want string }{
			{auditor, "", "addEvent addEvent addEvent bookEvent joinWaitlist swapEvent removeEvent"},
			{auditor, "city=mtl", "addEvent swapEvent"},
			{auditor, "eventID=TORA100531&eventType=Seminars", "addEvent removeEvent"},
			{auditor, "eventType=conference", ""},
			{auditor, "customerID=OTWC0002", "bookEvent swapEvent"},
			{auditor, "eventID=TORM100531&last=2", "swapEvent removeEvent"},
			{auditor, "after=now", ""},
			{"MTLM0001", "", "addEvent swapEvent"},
			{anna.String(), "", "joinWaitlist swapEvent removeEvent"},
			{anna.String(), "city=MTL", ""},
		} {
			if got := namesOf(s.changes(c.token, c.query)); got != c.want {
				s.t.Errorf("%s with %q: %s, want %s", c.token, c.query, got, c.want)
			}
		}

		_, seen := s.get(http.StatusOK, anna.String(), "/v1/changes")
		for _, hidden := range []string{"OTWC0002", "secret", "MTLM100531"} {
			if bytes.Contains(seen, []byte(hidden)) {
				s.t.Errorf("a customer sees %s:\n%s", hidden, seen)
			}
		}

		_, export := s.get(http.StatusOK, "MTLM0001", "/v1/export")
		if bytes.Count(export, []byte("\n")) != 2 || bytes.Contains(export, []byte("TOR")) { // Montreal's event, and Bert's booking
			s.t.Errorf("a manager's export:\n%s", export)
		}

		s.expectError(http.StatusForbidden, dems.ForbiddenCustomer, anna.String(), "/v1/changes?customerID=OTWC0002")
		s.expectError(http.StatusForbidden, dems.ForbiddenCity, "MTLM0001", "/v1/changes?city=TOR")
		s.expectError(http.StatusForbidden, dems.ForbiddenCity, "MTLM0001", "/v1/changes?eventID=TORM100531")
		s.expectError(http.StatusForbidden, dems.ForbiddenCity, "MTLM0001", "/v1/export?city=TOR")
		s.expectError(http.StatusForbidden, dems.ForbiddenRole, anna.String(), "/v1/export")
	})
}

// Bert swaps from Montreal to Toronto, which gives Anna his old seat. Toronto's manager sees the swap, but not that
// effect.
func TestManagersSeeTheEffectsOfTheirCity(t *testing.T) {
	run(t, func(s *scenario) {
		swap := byCustomer(dems.SwapEvent, bert, toronto)
		swap.OldEvent = montreal
		s.do(addEvent(toronto, 1), addEvent(montreal, 1), byCustomer(dems.BookEvent, bert, montreal))
		s.do(byCustomer(dems.JoinWaitlist, anna, montreal), swap)

		for _, c := range []struct {
			token    string
			seesAnna bool
		}{{token: "TORM0001"}, {token: "MTLM0001", seesAnna: true}, {token: auditor, seesAnna: true}} {
			_, page := s.get(http.StatusOK, c.token, "/v1/changes?last=1")
			stream := s.stream(c.token, "last=1")
			stream.expect(s.t, ": open", "id: …")

			for _, seen := range []string{string(page), stream.next()} {
				if !strings.Contains(seen, "swapEvent") || strings.Contains(seen, anna.String()) != c.seesAnna {
					s.t.Errorf("%s sees %s", c.token, seen)
				}
			}
		}

		if got := s.changes("TORM0001", "customerID="+anna.String()); len(got) > 0 {
			s.t.Errorf("a filter tells Toronto who got the seat: %v", got)
		}
		if _, log := s.cityLog("TOR", 0); bytes.Contains(log, []byte(anna.String())) {
			s.t.Errorf("the log of Toronto has %s", log)
		}
	})
}

func TestBadQueries(t *testing.T) {
	run(t, func(s *scenario) {
		// A position is 0, now or INDEX.NUMBER, and a bookmark adds a checksum after a hyphen. The maximums are 1000
		// for last, 10000 for limit and 5m for wait. Neither the city VAN nor 31 February exists, and TORM0001 is a
		// manager.
		for code, queries := range map[dems.Code]string{
			dems.MalformedRequest: "after= after=x after=812 after=1.2.3 after=-1.0 after=0&last=1 last=0 last=1001 " +
				"after=1.0- after=1.0-abc after=now-00112233 " +
				"limit=0 limit=10001 limit=x wait= wait=-1s wait=6m wait=soon city=VAN city=",
			dems.InvalidEventID:   "eventID=TORM310231 eventID=VANM100531 eventID=",
			dems.InvalidEventType: "eventType=party eventType=",
			dems.InvalidUserID:    "customerID=TORM0001 customerID=VANC0001 customerID=",
		} {
			for query := range strings.FieldsSeq(queries) {
				s.expectError(http.StatusBadRequest, code, auditor, "/v1/changes?"+query)
			}
		}

		s.expectError(http.StatusGone, dems.HistoryGone, auditor, "/v1/changes?after=1000.0") // beyond the end of the log
		if header, _ := s.get(http.StatusOK, auditor, "/v1/changes?after=0"); header.Get("Dems-Position") != "0" {
			s.t.Errorf("an empty history ends at %q", header.Get("Dems-Position"))
		}
	})
}

// cityLog returns the records of a log from a number on, and the number of the first one.
func (f *front) cityLog(city string, from int) (first string, records []byte) {
	f.t.Helper()
	for {
		header, page := f.get(http.StatusOK, auditor, fmt.Sprintf("/v1/logs/%s?from=%d", city, from))
		if first == "" {
			first = header.Get("Dems-Log-First")
		}

		_, _ = fmt.Sscan(header.Get("Dems-Log-First"), &from) // the total shows a failure
		records, from = append(records, page...), from+bytes.Count(page, []byte{'\n'})
		if fmt.Sprint(from) == header.Get("Dems-Log-Total") {
			return first, records
		}
		if len(page) == 0 {
			f.t.Fatalf("the log ends at %d of %s", from, header.Get("Dems-Log-Total"))
		}
	}
}

// bookedAtLevel1 leaves two records in the city log of Toronto.
var bookedAtLevel1 = oldData(cluster.Level1, addEvent(toronto, 5), byCustomer(dems.BookEvent, anna, toronto))

func TestRaiseAndTrim(t *testing.T) {
	runFrom(t, bookedAtLevel1, func(s *scenario) {
		other := serve(s.t, s.Core("fe2"))
		// The feed begins at the raise.
		other.expectError(http.StatusGone, dems.HistoryGone, auditor, "/v1/changes?after=0")
		header, _ := other.get(http.StatusOK, auditor, "/v1/export")
		raise := header.Get("Dems-Position")

		s.addLargeChanges(toronto, 150) // more than two segments
		s.do(byCustomer(dems.BookEvent, bert, toronto))
		lines, end := other.pages(auditor, raise, "")
		_, all := other.cityLog("TOR", 0)
		records := slices.Collect(bytes.Lines(all))
		// The feed has those 150 changes and Bert's booking. The city log also has the two records from level 1.
		if changes := bytes.Count(lines, []byte{'\n'}); changes != 151 || len(records) != 153 {
			s.t.Fatalf("%d changes and %d records, want 151 and 153", changes, len(records))
		}
		if _, rest := other.cityLog("TOR", 100); !bytes.Equal(rest, bytes.Join(records[100:], nil)) {
			s.t.Errorf("the log from 100 on has %d bytes", len(rest))
		}

		// A rejected booking adds a 154th record, but no change. So the position end stays valid when the trim drops
		// it.
		s.try(byCustomer(dems.BookEvent, bert, toronto))
		time.Sleep(2 * time.Second)
		s.change(cluster.Change{Kind: cluster.TrimHistory, Before: time.Now().Add(-time.Second)})
		s.do(byCustomer(dems.CancelEvent, bert, toronto))

		other.expectError(http.StatusGone, dems.HistoryGone, auditor, "/v1/changes?after="+raise)
		for _, query := range []string{"after=" + end, "", "last=5"} {
			if got := namesOf(other.changes(auditor, query)); got != "cancelEvent" {
				s.t.Errorf("after the trim, %q gives %s", query, got)
			}
		}
		if first, kept := other.cityLog("TOR", 0); first != "154" || !bytes.Contains(kept, []byte("cancelEvent")) { // records are numbered from 0
			s.t.Errorf("after the trim, the log begins at %s with %s", first, kept)
		}
	})
}

func TestLostRecordsOfLevel1(t *testing.T) {
	runFrom(t, bookedAtLevel1, func(s *scenario) {
		s.do(byCustomer(dems.BookEvent, bert, toronto))
		s.WaitEqual()

		s.alterNode("n1", alteredNode{lacksRecords: true})
		s.alterNode("n2", alteredNode{lacksRecords: true})
		s.expectError(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/logs/TOR") // temporary: they can fetch n3's copy

		s.alterNode("n3", alteredNode{lacksRecords: true})
		// Records 0 and 1 are now lost everywhere, so the log has only Bert's booking.
		if first, kept := s.cityLog("TOR", 0); first != "2" || bytes.Count(kept, []byte{'\n'}) != 1 {
			s.t.Errorf("the log begins at %s with %s", first, kept)
		}
	})
}

// Proxies consider a front end dead if it is silent for a minute, so it waits at most 50 s, whatever the request asks
// for.
func TestLongPollIsAnsweredWithin55Seconds(t *testing.T) {
	run(t, func(s *scenario) {
		start := time.Now()
		s.changes(auditor, "wait=2m")
		if waited := time.Since(start); waited < 50*time.Second || waited > 55*time.Second {
			s.t.Errorf("the answer comes after %v", waited)
		}
	})
}

func TestLongPolls(t *testing.T) {
	run(t, func(s *scenario) {
		s.do(addEvent(toronto, 5))
		start := time.Now()
		got := s.changes(auditor, "after=now&wait=41s") // over twice the write timeout of other responses, 20 s
		if waited := time.Since(start).Round(time.Second); len(got) > 0 || waited != 41*time.Second {
			s.t.Errorf("%d changes after %v", len(got), waited)
		}

		// Only Anna's own booking, after 2 s, ends her poll. The front end polls the nodes every 100 ms, so it can
		// be that late. The rest of the limit is an arbitrary margin.
		start = time.Now()
		time.AfterFunc(time.Second, func() { s.try(byCustomer(dems.BookEvent, bert, toronto)) })
		time.AfterFunc(2*time.Second, func() { s.try(byCustomer(dems.BookEvent, anna, toronto)) })
		got = s.changes(anna.String(), "wait=30")
		if late := time.Since(start) - 2*time.Second; len(got) != 1 || late > 241*time.Millisecond {
			s.t.Errorf("%d changes, %v after the booking", len(got), late)
		}

		time.AfterFunc(time.Second, func() { s.revoked.Store(anna.String(), true) })
		s.expectError(http.StatusUnauthorized, dems.Unauthenticated, anna.String(), "/v1/changes?after=now&wait=30s")
	})
}
