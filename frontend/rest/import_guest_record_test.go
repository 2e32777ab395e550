package rest_test

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

const (
	keyGuests      = "POST /v1/import/guest-keys"
	getGuestRecord = "POST /v1/import/guest-record"
	linkGuests     = "POST /v1/import/guest-links"

	ofGala  = `{"event":"seminar/TOR:gala"}`
	addGala = `{"op":"addEvent","eventType":"seminar","eventID":"TOR:gala","date":"2033-06-01","capacity":20}`
	addBall = `{"op":"addEvent","eventType":"seminar","eventID":"TOR:ball","date":"2033-06-02","capacity":20}`
)

func (s site) raiseForGuestRecords() {
	s.t.Helper()
	if _, err := s.cluster.Change(s.t.Context(), cluster.Change{Kind: cluster.Raise, Level: cluster.Level11}); err != nil {
		s.t.Fatal(err)
	}
}

func (s site) galasRecord() (record dems.GuestRecord) {
	s.t.Helper()
	response, answer := s.send(getGuestRecord, ofGala)
	if err := json.Unmarshal([]byte(answer), &record); err != nil || response.StatusCode != 200 {
		s.t.Fatalf("%d %s: %v", response.StatusCode, answer, err)
	}
	return record
}

// expectLeft checks who has left the gala. A name such as eve/o1 stands for an order.
func (s site) expectLeft(names ...string) {
	s.t.Helper()
	var want []dems.GuestKey
	for _, name := range names {
		name, orderID, isOrder := strings.Cut(name, "/")
		customer, _ := dems.ParseUserID("TORC:" + name)
		if isOrder {
			want = append(want, dems.GuestKey(dems.OrderKey{Customer: customer, ID: orderID}.Fingerprint()))
		} else {
			want = append(want, dems.GuestKey(customer.Fingerprint()))
		}
	}
	if got := s.galasRecord().Left; !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Errorf("%x have left, want %x for %q", got, want, names)
	}
}

func atGala(op, name string) string {
	return fmt.Sprintf(`{"op":%q,"customerID":"TORC:%s","eventType":"seminar","eventID":"TOR:gala"}`, op, name)
}

func orderOf(name string, holdSeconds int, events ...string) string {
	var items []string
	for _, event := range events {
		items = append(items, fmt.Sprintf(`{"eventType":"seminar","eventID":"TOR:%s"}`, event))
	}
	var hold string
	if holdSeconds > 0 {
		hold = fmt.Sprintf(`"holdSeconds":%d,`, holdSeconds)
	}
	return fmt.Sprintf(`{"op":"putOrder","customerID":"TORC:%s","orderID":"o1",%s"items":[%s]}`, name, hold, strings.Join(items, ","))
}

func (s site) expectSuccess(lines ...string) {
	s.t.Helper()
	s.expect(200, "POST /v1/batch", strings.Join(lines, "\n"), lacks(`"status":4`), lacks(`"status":5`))
}

func TestGuestRecordHasTheSameCancellationsAtBothLevels(t *testing.T) {
	for name, isRaised := range map[string]bool{"from the history": false, "from the state": true} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			if isRaised {
				s.raiseForGuestRecords()
			}
			s.expectLeft()

			s.expectSuccess(addGala, addBall, atGala("bookEvent", "ann"), atGala("bookEvent", "bob"), atGala("bookEvent", "cat"),
				atGala("bookEvent", "dan"), atGala("bookEvent", "stays"),
				`{"op":"cancelTicket","ticket":1}`, `{"op":"replaceTicket","ticket":2,"customerID":"TORC:receives"}`,
				`{"op":"replaceTicket","ticket":5}`, atGala("cancelEvent", "cat"),
				`{"op":"swapEvent","customerID":"TORC:dan","oldEventType":"seminar","oldEventID":"TOR:gala",`+
					`"newEventType":"seminar","newEventID":"TOR:ball"}`,
				orderOf("eve", 0, "gala"), `{"op":"cancelOrder","customerID":"TORC:eve","orderID":"o1"}`,
				orderOf("fay", 0, "gala", "ball"), orderOf("fay", 0, "ball"),
				orderOf("keeps", 0, "gala", "ball"), orderOf("keeps", 0, "gala"),
				orderOf("hesitates", 60, "gala", "ball"), orderOf("hesitates", 0, "ball"),
				orderOf("releases", 60, "gala"), `{"op":"cancelOrder","customerID":"TORC:releases","orderID":"o1"}`)
			s.expectLeft("ann", "bob", "cat", "dan", "eve", "eve/o1", "fay", "fay/o1")

			s.raiseForGuestRecords()
			s.expectSuccess(atGala("cancelEvent", "stays"))
			s.expectLeft("ann", "bob", "cat", "dan", "eve", "eve/o1", "fay", "fay/o1", "stays")
			s.expect(200, getGuestRecord, ofGala, fmt.Sprintf(`"inherited":%t`, !isRaised))
		})
	}
}

func TestHistoryCountsOnlySinceTheEventWasCreated(t *testing.T) {
	s := newSite(t)
	s.expectSuccess(addGala, atGala("bookEvent", "ann"), atGala("bookEvent", "bob"), atGala("cancelEvent", "ann"),
		`{"op":"removeEvent","eventType":"seminar","eventID":"TOR:gala","bookings":"cancel"}`, addGala)
	s.expectLeft()

	for range 150 { // more changes than one page has
		s.expectSuccess(atGala("bookEvent", "cat"), atGala("cancelEvent", "cat"))
	}
	s.expectSuccess(atGala("bookEvent", "dan"), atGala("cancelEvent", "dan"))
	s.expectLeft("cat", "dan")
	s.as("MTLM0001").expectLeft("cat", "dan")
}

// linksFrom returns a request with count links, whose keys begin with first.
func linksFrom(first, count int) string {
	var links []string
	for key := first; key < first+count; key++ {
		links = append(links, fmt.Sprintf(`{"key":"%016x","customerID":"TORC:zoe"}`, key))
	}
	return `{"event":"seminar/TOR:gala","links":[` + strings.Join(links, ",") + `]}`
}

func TestLinkGuests(t *testing.T) {
	s := newSite(t)
	s.expect(409, linkGuests, linksFrom(0, 1), "upgrade_required")
	s.raiseForGuestRecords()
	s.expect(200, linkGuests, linksFrom(5000, 1)) // the event doesn't exist

	s.expectSuccess(addGala, atGala("bookEvent", "ann"), atGala("cancelEvent", "ann"))
	s.expect(200, linkGuests, linksFrom(0, dems.MaxPage))
	s.expect(200, linkGuests, linksFrom(dems.MaxPage-1, 2))
	if record := s.galasRecord(); len(record.Left) != 1 || len(record.Links) != dems.MaxPage+1 {
		t.Errorf("got %d who have left and %d links, want 1 and %d", len(record.Left), len(record.Links), dems.MaxPage+1)
	}
	s.as("MTLM0001").expect(200, getGuestRecord, ofGala, `"links":[]`)

	s.as("TORC0001").expect(403, linkGuests, linksFrom(0, 1))
	s.expect(400, linkGuests, linksFrom(0, dems.MaxPage+1), "malformed_request")
	s.expect(400, linkGuests, `{"event":"seminar/TOR:gala","links":[{"key":"0000000000000001"}]}`, "malformed_request")
	s.expect(400, getGuestRecord, `{"event":"seminar/"}`, "malformed_request")
}

func TestKeyGuests(t *testing.T) {
	const hashes = `{"keys":["0000000000000001","ffffffffffffffff","0000000000000001"]}`
	s := newSite(t)
	s.expect(409, keyGuests, hashes, "upgrade_required")
	s.raiseForGuestRecords()

	// Stored customer IDs depend on these values, so they must never change.
	s.expect(200, keyGuests, hashes, `{"keys":["ae313b053ff660b9","cff74531e7d371e9","ae313b053ff660b9"]}`)
	s.as("TORC0001").expect(403, keyGuests, hashes)
	s.expect(400, keyGuests, `{"keys":["01"]}`, "malformed_request")
}
