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
	toronto, later, montreal = seminar("TORM100531"), seminar("TORA100531"), seminar("MTLM100531")
	anna, bert               = user("MTLC0001"), user("OTWC0002")
)

func namesOf(changes []dems.Change) string {
	var names []string
	for i := range changes {
		names = append(names, changes[i].Name())
	}
	return strings.Join(names, " ")
}

func TestRolesAndFilters(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		swap := seat(dems.SwapEvent, bert, montreal)
		swap.OldEvent, swap.Key = toronto, "secret"
		s.do(adding(toronto, 1), adding(later, 1), adding(montreal, 1), seat(dems.BookEvent, bert, toronto))
		s.try(seat(dems.BookEvent, anna, toronto)) // refused, so no change
		s.do(seat(dems.JoinWaitlist, anna, toronto), swap)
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
			{"MTLC0001", "", "joinWaitlist swapEvent removeEvent"},
			{"MTLC0001", "city=MTL", ""},
		} {
			if got := namesOf(s.changes(c.token, c.query)); got != c.want {
				s.t.Errorf("%s with %q: %s, want %s", c.token, c.query, got, c.want)
			}
		}

		_, seen := s.get(http.StatusOK, "MTLC0001", "/v1/changes")
		for _, hidden := range []string{"OTWC0002", "secret", "MTLM100531"} {
			if bytes.Contains(seen, []byte(hidden)) {
				s.t.Errorf("a customer sees %s:\n%s", hidden, seen)
			}
		}

		_, export := s.get(http.StatusOK, "MTLM0001", "/v1/export")
		if bytes.Count(export, []byte("\n")) != 2 || bytes.Contains(export, []byte("TOR")) {
			s.t.Errorf("a manager's export:\n%s", export)
		}

		s.refused(http.StatusForbidden, dems.ForbiddenCustomer, "MTLC0001", "/v1/changes?customerID=OTWC0002")
		s.refused(http.StatusForbidden, dems.ForbiddenCity, "MTLM0001", "/v1/changes?city=TOR")
		s.refused(http.StatusForbidden, dems.ForbiddenCity, "MTLM0001", "/v1/changes?eventID=TORM100531")
		s.refused(http.StatusForbidden, dems.ForbiddenCity, "MTLM0001", "/v1/export?city=TOR")
		s.refused(http.StatusForbidden, dems.ForbiddenRole, "MTLC0001", "/v1/export")
	})
}

func TestManagersSeeTheEffectsOfTheirCity(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		swap := seat(dems.SwapEvent, bert, toronto)
		swap.OldEvent = montreal
		s.do(adding(toronto, 1), adding(montreal, 1), seat(dems.BookEvent, bert, montreal))
		s.do(seat(dems.JoinWaitlist, anna, montreal), swap)

		for _, c := range []struct {
			token    string
			seesAnna bool
		}{{"TORM0001", false}, {"MTLM0001", true}, {auditor, true}} {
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
	run(t, cluster.Level2, func(s *site) {
		for code, queries := range map[dems.Code]string{
			dems.MalformedRequest: "after= after=x after=812 after=1.2.3 after=-1.0 after=0&last=1 last=0 last=1001 " +
				"after=1.0- after=1.0-abc after=now-00112233 " +
				"limit=0 limit=10001 limit=x wait= wait=-1s wait=6m wait=soon city=VAN city=",
			dems.InvalidEventID:   "eventID=TORM310231 eventID=VANM100531 eventID=",
			dems.InvalidEventType: "eventType=party eventType=",
			dems.InvalidUserID:    "customerID=TORM0001 customerID=VANC0001 customerID=",
		} {
			for query := range strings.FieldsSeq(queries) {
				s.refused(http.StatusBadRequest, code, auditor, "/v1/changes?"+query)
			}
		}

		s.refused(http.StatusGone, dems.HistoryGone, auditor, "/v1/changes?after=1000.0")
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

func TestRaiseAndTrim(t *testing.T) {
	run(t, cluster.Level1, func(s *site) {
		other := serve(s.t, s.Core("fe2"))
		s.do(adding(toronto, 5), seat(dems.BookEvent, anna, toronto))
		other.refused(http.StatusConflict, dems.UpgradeRequired, auditor, "/v1/changes")
		other.refused(http.StatusConflict, dems.UpgradeRequired, auditor, "/v1/export")

		s.change(cluster.Change{Kind: cluster.Raise})
		other.refused(http.StatusGone, dems.HistoryGone, auditor, "/v1/changes?after=0")
		header, _ := other.get(http.StatusOK, auditor, "/v1/export")
		raise := header.Get("Dems-Position")

		s.fill(toronto, 150)
		s.do(seat(dems.BookEvent, bert, toronto))
		lines, end := other.pages(auditor, raise, "")
		_, all := other.cityLog("TOR", 0)
		records := slices.Collect(bytes.Lines(all))
		if changes := bytes.Count(lines, []byte{'\n'}); changes != 151 || len(records) != 153 {
			s.t.Fatalf("%d changes and %d records, want 151 and 153", changes, len(records))
		}
		if _, rest := other.cityLog("TOR", 100); !bytes.Equal(rest, bytes.Join(records[100:], nil)) {
			s.t.Errorf("the log from 100 on has %d bytes", len(rest))
		}

		s.try(seat(dems.BookEvent, bert, toronto)) // the trim drops this refusal, and no change after the end
		time.Sleep(2 * time.Second)
		s.change(cluster.Change{Kind: cluster.TrimHistory, Before: time.Now().Add(-time.Second)})
		s.do(seat(dems.CancelEvent, bert, toronto))

		other.refused(http.StatusGone, dems.HistoryGone, auditor, "/v1/changes?after="+raise)
		for _, query := range []string{"after=" + end, "", "last=5"} {
			if got := namesOf(other.changes(auditor, query)); got != "cancelEvent" {
				s.t.Errorf("after the trim, %q gives %s", query, got)
			}
		}
		if first, kept := other.cityLog("TOR", 0); first != "154" || !bytes.Contains(kept, []byte("cancelEvent")) {
			s.t.Errorf("after the trim, the log begins at %s with %s", first, kept)
		}
	})
}

func TestLostRecordsOfLevel1(t *testing.T) {
	run(t, cluster.Level1, func(s *site) {
		s.do(adding(toronto, 5), seat(dems.BookEvent, anna, toronto))
		s.change(cluster.Change{Kind: cluster.Raise})
		s.do(seat(dems.BookEvent, bert, toronto))
		s.WaitEqual()

		s.meddle("n1", meddled{lacksRecords: true})
		s.meddle("n2", meddled{lacksRecords: true})
		s.refused(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/logs/TOR") // they can fetch them

		s.meddle("n3", meddled{lacksRecords: true})
		if first, kept := s.cityLog("TOR", 0); first != "2" || bytes.Count(kept, []byte{'\n'}) != 1 {
			s.t.Errorf("the log begins at %s with %s", first, kept)
		}
	})
}

// A proxy takes a front end for dead that is silent for a minute.
func TestLongPollIsAnsweredWithin55Seconds(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		start := time.Now()
		s.changes(auditor, "wait=2m")
		if waited := time.Since(start); waited < 50*time.Second || waited > 55*time.Second {
			s.t.Errorf("the answer comes after %v", waited)
		}
	})
}

func TestLongPolls(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		s.do(adding(toronto, 5))
		start := time.Now()
		got := s.changes(auditor, "after=now&wait=41s") // longer than the server's limit for other answers
		if waited := time.Since(start).Round(time.Second); len(got) > 0 || waited != 41*time.Second {
			s.t.Errorf("%d changes after %v", len(got), waited)
		}

		start = time.Now()
		time.AfterFunc(time.Second, func() { s.try(seat(dems.BookEvent, bert, toronto)) })
		time.AfterFunc(2*time.Second, func() { s.try(seat(dems.BookEvent, anna, toronto)) })
		got = s.changes("MTLC0001", "wait=30")
		if late := time.Since(start) - 2*time.Second; len(got) != 1 || late > 241*time.Millisecond {
			s.t.Errorf("%d changes, %v after the booking", len(got), late)
		}

		time.AfterFunc(time.Second, func() { s.revoked.Store("MTLC0001", true) })
		s.refused(http.StatusUnauthorized, dems.Unauthenticated, "MTLC0001", "/v1/changes?after=now&wait=30s")
	})
}
