package rest_test

import (
	"fmt"
	"strings"
	"testing"
)

const (
	zoesContact    = " /v1/customers/TORC:g1/contact"
	zoe            = `{"name":" Zoë Côté ","email":"Zoe@Bücher.example","signIn":true}`
	searchContacts = "POST /v1/contact-searches"
	writeContacts  = "POST /v1/contact-writes"
)

func TestContactIsStoredFoundAndErased(t *testing.T) {
	s := newDesk(t)
	s.expect(404, "GET"+zoesContact, "", "contact_not_found")
	s.expect(201, "PUT"+zoesContact, zoe, `{"outcome":"created","customerID":"TORC:g1"}`)
	s.expect(200, "GET"+zoesContact, "", `"name":"Zoë Côté","email":"Zoe@Bücher.example","signIn":true`)
	s.expect(201, "POST /v1/customers/TORC:g1/bookings", `{"eventType":"seminar","eventID":"TOR:pan"}`)

	// A search ignores case and accents, and matches parts of words. xn--bcher-kva is the ASCII form of Bücher.
	for _, text := range []string{"COTE zo", "bucher", "zoe@xn--bcher-kva.example"} {
		s.expect(200, searchContacts, `{"text":"`+text+`"}`, `"TORC:g1"`, `"more":false`)
	}
	s.expect(200, searchContacts, `{"customerIDs":["TORC:unknown","TORC:g1"]}`, "Côté", lacks("unknown"))
	s.expect(200, searchTickets, `{"query":"cote"}`, `"customerID":"TORC:g1"`, lacks("Côté"))
	s.as("TORS:web").wantFound("cote", "[]") // a shop can't search by name

	s.as("TORC:g1").expect(200, "PUT"+zoesContact, `{"name":"Zoë Roy"}`, "updated")
	s.expect(200, "GET"+zoesContact, "", `"name":"Zoë Roy","email":"Zoe@Bücher.example","signIn":true`)

	s.expect(200, "DELETE"+zoesContact, "", `{"outcome":"erased","customerID":"TORC:g1"}`)
	s.expect(404, "DELETE"+zoesContact, "", "contact_not_found")
	s.expect(200, searchContacts, `{"text":"zoe"}`, `{"contacts":[],"more":false}`)
	s.wantFound("zoe", "[]")
	s.expect(200, "GET /v1/tickets/1", "") // her ticket outlives her contact
}

// contactRequests has a request for each route. They succeed in this order if the contact exists.
var contactRequests = []struct {
	request, body string
	isForOwner    bool // the customer may send it too, and not only managers
}{
	{request: "GET" + zoesContact, isForOwner: true},
	{request: "PUT" + zoesContact, body: `{"name":"Zoë"}`, isForOwner: true},
	{request: "PUT" + zoesContact, body: `{"name":"Zoë","email":"other@example.org"}`},
	{request: "PUT" + zoesContact, body: `{"name":"Zoë","signIn":false}`},
	{request: searchContacts, body: `{"text":"zoe"}`},
	{request: searchContacts, body: `{"customerIDs":["TORC:g1"]}`},
	{request: searchContacts, body: `{"before":"2099-01-01"}`},
	{request: writeContacts, body: `{"writes":[{"customerID":"TORC:g1","name":"Zoë"}]}`},
	{request: "DELETE" + zoesContact, isForOwner: true},
}

func TestWhoMayUseContacts(t *testing.T) {
	s := newSite(t)
	for _, user := range []string{"TORM0001", "MTLM0001", "TORC:g1", "TORC:g2", "TORS:web", "TORD:gate"} {
		for _, caller := range []site{s.as(user), s.withTokens().withBearer(user)} {
			s.send("PUT"+zoesContact, zoe) // the previous caller may have erased it
			for _, c := range contactRequests {
				if isManager := strings.HasSuffix(user, "M0001"); isManager || user == "TORC:g1" && c.isForOwner {
					caller.expect(200, c.request, c.body)
				} else {
					caller.expect(403, c.request, c.body, "forbidden_", lacks("Zoë"))
				}
			}
		}
	}
	for _, c := range contactRequests {
		s.as("").expect(401, c.request, c.body)
	}
}

// "Mark" stands for personal data, which no error may quote. The long values just exceed 200 bytes for a name, and 254
// for an address or a search.
func TestInvalidContactChangesNothingAndIsNotQuoted(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT"+zoesContact, zoe)
	_, before := s.send("GET"+zoesContact, "")

	for _, fields := range []string{
		`"name":" "`, `"name":"Mark\nBcc: x"`, `"name":"Mark` + strings.Repeat("é", 99) + `"`, `"name":["Mark"]`, `"name":"\uMark"`,
		`"email":"Mark"`, `"email":"Mark@example.org\r\nBcc: x"`, `"email":"Mark` + strings.Repeat("a", 250) + `@example.org"`,
		`"name":"Mark","signIn":true`, `"name":"Ann","signIn":"Mark"`, `"Mark":1`, `"name":Mark`, `"name":"Mark","erase":true`,
		`"erase":true,"before":"Mark"`, `"erase":true,"before":""`, `"name":"Mark","ifRevision":0`,
	} {
		s.expect(400, "PUT"+zoesContact, "{"+fields+"}", "malformed_request", lacks("Mark"))
		writes := `{"writes":[{"customerID":"TORC:g1","name":"Valid"},{"customerID":"TORC:g1",` + fields + `}]}`
		s.expect(400, writeContacts, writes, "malformed_request", lacks("Mark"))
	}
	for _, id := range []string{"Mark@example.org", "TORM0001", "XYZC0001"} {
		s.expect(400, "PUT /v1/customers/"+id+"/contact", zoe, "invalid_user_id", lacks("Mark"))
		s.expect(400, searchContacts, `{"customerIDs":["TORC:g1","`+id+`"]}`, "invalid_user_id", `"item":1`, lacks("Mark"))
	}
	for _, body := range []string{
		`{}`, `{"text":" "}`, `{"text":"Mark","customerIDs":[]}`, `{"after":"TORC:g1"}`, `{"text":"` + strings.Repeat("Mark", 64) + `"}`,
	} {
		s.expect(400, searchContacts, body, "malformed_request", lacks("Mark"))
	}
	s.expect(200, "GET"+zoesContact, "", before)
}

// The error can't quote the field, because that may be a name.
func TestMisspeltContactFieldGetsTheValidOnes(t *testing.T) {
	s := newSite(t)
	s.expect(400, "PUT"+zoesContact, `{"e-mail":"zoe@example.org"}`, "name, email, signIn")
	s.expect(400, writeContacts, `{"writes":[{"id":"TORC:g1"}]}`, "customerID, name")
	s.expect(400, searchContacts, `{"query":"zoe"}`, "text, customerIDs")
	s.expect(400, searchTickets, `{"text":"zoe"}`, "query")
}

// A request may have 1,000 writes or IDs. A search by text returns at most 100 contacts, and one by date 1,000.
func TestLargestRequestsForContacts(t *testing.T) {
	var ids, writes []string
	for i := range 1001 {
		// The ID (64), the name (200) and the address (254 bytes) have their maximum lengths.
		ids = append(ids, fmt.Sprintf(`"TORC:%064d"`, i))
		writes = append(writes, fmt.Sprintf(`{"customerID":%s,"name":"%0200d","email":"%0242d@example.org","ifAbsent":true}`, ids[i], i, i))
	}
	listOf := func(field string, items []string) string {
		return `{"` + field + `":[` + strings.Join(items, ",") + "]}"
	}

	s := newSite(t)
	s.expect(400, writeContacts, listOf("writes", writes), "malformed_request")
	s.expect(200, writeContacts, listOf("writes", writes[:1000]), lacks(`"code"`))
	// Contact 999 exists by now, so ifAbsent fails. Contact 1000 is new.
	s.expect(200, writeContacts, listOf("writes", writes[999:]), `[{"code":"precondition_failed"`, `{"outcome":"created"`)

	s.expect(400, searchContacts, listOf("customerIDs", ids), "malformed_request")
	s.expect(200, searchContacts, listOf("customerIDs", ids[1:]), ids[1], ids[1000])
	s.expect(200, searchContacts, `{"text":"example"}`, ids[99], lacks(ids[100]), `"more":true`)
	s.expect(200, searchContacts, `{"before":"2099-12-31"}`, ids[999], lacks(ids[1000]), `"more":true`)
	s.expect(200, searchContacts, `{"before":"2099-12-31","after":`+ids[999]+`}`, lacks(ids[999]), ids[1000], `"more":false`)
}
