package rest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/test/fakecluster"
)

const (
	previewImport = "POST /v1/import/preview?"
	twoShows      = "Event,Type,Date,Title,Seats\nhamlet,seminar,2031-03-04,Hamlet,30\nlear,seminar,2031-04-05,Lear,1\n"
)

// requestAfterPreview requests a preview of file, checks that it contains parts, and returns the request that confirms it.
//
// That request carries the token in the preview's field "plan". A preview has no such field if the file can't be
// imported without more options. The token has nothing to do with seating plans.
func (s site) requestAfterPreview(query, file string, parts ...string) string {
	s.t.Helper()
	s.expect(200, previewImport+query, file, parts...)

	var preview struct{ Plan string }
	_, answer := s.send(previewImport+query, file)
	if err := json.Unmarshal([]byte(answer), &preview); err != nil || preview.Plan == "" {
		s.t.Fatalf("the preview has no plan: %v: %.2000s", err, answer)
	}
	return "POST /v1/import?" + query + "&plan=" + preview.Plan
}

func TestPreviewAdvisesOptions(t *testing.T) {
	const gigs = "Date,Artists,Poster\n03/07/2031,The Quiet Ones,a.png\n04/07/2031,Zoë Trio,b.png\nSoon,Lost,c.png\n"
	s := newSite(t)

	s.expect(200, previewImport, gigs, lacks(`"plan"`), `"invalid":3`, `"option":"date-order"`, `"row":4,"column":"Date","value":"Soon"`,
		`{"letters":"B","heading":"Artists","key":"Artists","meaning":"ignore","samples":["The Quiet Ones","Zoë Trio","Lost"]}`,
		`"name":"column","value":"Artists=title"`, `"name":"type"`, `"name":"capacity"`, `"name":"skip-invalid"`)

	query := "column=Artists%3Dtitle&column=C%3Ddescription&type=Gig&add-types=true&capacity=80&date-order=mdy&skip-invalid=true"
	confirm := s.requestAfterPreview(query, gigs, `"created":2`, `"invalid":1`, `"firstDate":"2031-03-07","lastDate":"2031-04-07"`,
		`"addedTypes":[{"eventType":"gig","label":"Gig"}]`, `{"field":"description","after":"b.png"}`)
	s.expect(200, "GET /v1/export", "", lacks("gig"))

	s.expect(200, confirm, gigs, `"created":2`, `"invalid":1`, `"eventType":"gig"`)
	s.expect(200, "GET /v1/export", "", `"title":"Zoë Trio"`, `"capacity":80`)
}

func TestGuestListIsPreviewedAsItIsImported(t *testing.T) {
	const guests = "Member ID,RSVP,Quantity\n17,Yes,2\n18,Maybe,1\n19,Yes,3\n20,Yes,2\n"
	const event = "set=event%3Dseminar/TOR:gala"
	s := newSite(t)
	s.expect(201, "PUT /v1/events/seminar/TOR:gala", `{"capacity":3,"date":"2031-03-04","seatsPerCustomer":2}`)

	s.expect(200, previewImport, guests, lacks(`"plan"`), `"name":"set","value":"event=TYPE/ID"`)
	// "trial" is a dry run with the advised options, and "arriving" counts the rows that it would import: only member 17.
	s.expect(200, previewImport+event, guests, lacks(`"plan"`), `"name":"only","value":"RSVP=Yes"`, `"trial":{"arriving":1,`,
		`"first":"row 2 is 2 seats for TORC:guest-`)

	// Member 17 gets two of the three seats, and the option "only" skips 18. Member 19 exceeds the limit per customer,
	// and too few seats are left for 20.
	outcome := []string{`"booked":1`, `"refused":2`, `"unchosen":1`, `"code":"too_many_seats"`, `"code":"event_full"`,
		"at most 2 seats at this event", "does not have enough free seats"}
	s.expect(200, s.requestAfterPreview(event+"&only=RSVP%3DYes", guests, outcome...), guests, outcome...)
}

// A second import must not create duplicates. If an event's type has changed, the preview asks what to do about the
// similar event. It also asks if guests were imported by other columns.
func TestCorrectedFilesSellNothingTwice(t *testing.T) {
	s := newSite(t)
	s.expect(200, s.requestAfterPreview("type=seminar", twoShows), twoShows, `"created":2`)
	s.expect(200, previewImport, strings.Replace(twoShows, "seminar", "conference", 1), lacks(`"plan"`), `"option":"similar"`)

	const guests, event = "Name,Email\nAnn Lee,ann@example.org\nBob Smyth,bob@example.org\n", "set=event%3Dseminar/TOR:hamlet"
	s.expect(200, previewImport+event, guests, `"value":"Email=person"`, `"value":"Name=person"`)
	s.expect(200, s.requestAfterPreview(event+"&column=Name%3Dperson", guests), guests, `"booked":2`)

	const byBoth = event + "&column=Name%3Dperson&column=Email%3Dperson"
	s.expect(200, previewImport+byBoth, guests, lacks(`"plan"`), `"id":"similar"`)
	s.expect(200, s.requestAfterPreview(byBoth+"&similar=update", guests), guests, `"booked":0`, `"unchanged":2`)
}

func TestUploadKnowsTicketTypes(t *testing.T) {
	const events = "type,eventID,capacity,seats per customer,ticket types\nseminar,TORE040331,9,2,\"Adult, Child\"\n"
	const guests = "customer,event,Ticket Type\nann,seminar/TORE040331,Adult\nann,seminar/TORE040331,Child\n"
	s := newSite(t)

	for _, file := range []string{events, guests} {
		s.expect(200, s.requestAfterPreview("", file), file, lacks(`"refused":1`))
		s.expect(200, previewImport, file, `"unchanged":`, lacks(`"unchanged":0`), lacks(`"fields"`))
	}
	s.expect(200, "GET /v1/customers/TORC:ann/orders/TORE040331", "", `"ticketTypes":["Adult","Child"]`)
	s.expect(200, previewImport, "customer,event,Ticket Type\nbob,seminar/TORE040331,Dog\n", "unknown_ticket_type")
}

func TestImportDoesOnlyWhatWasShown(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT /v1/events/seminar/TOR:hamlet", `{"capacity":5,"date":"2031-03-04","title":"Amleth"}`)
	confirm := s.requestAfterPreview("", twoShows, `"created":1,"updated":1`,
		`"fields":[{"field":"capacity","before":"5","after":"30"},{"field":"title","before":"Amleth","after":"Hamlet"}]`)

	s.expect(412, confirm, strings.Replace(twoShows, "30", "31", 1), "differ from those of the preview")
	s.expect(412, confirm+"&shorten=true", twoShows, "differ from those of the preview")
	s.as("TORM0002").expect(412, confirm, twoShows, "differ from those of the preview")

	s.expect(200, "PUT /v1/events/seminar/TOR:hamlet", `{"capacity":50}`)
	s.expect(412, confirm, twoShows, "The cluster's data has changed")
	s.expect(200, "GET /v1/export", "", lacks("lear"))

	// Bookings don't invalidate a preview, and another front end accepts its token.
	confirm = s.requestAfterPreview("", twoShows, `"before":"50"`)
	s.expect(201, "POST /v1/customers/TORC0001/bookings", `{"eventType":"seminar","eventID":"TOR:hamlet"}`)
	s.viaNewFrontEnd(s.cluster).expect(200, confirm, twoShows, `"created":1,"updated":1`)
	s.expect(200, confirm, twoShows, `"created":0,"updated":0`, `"unchanged":2`)
}

// Retrying a confirmed import doesn't bring back a booking that was cancelled in the meantime. A new preview does.
func TestPlanHasItsEffectOnce(t *testing.T) {
	const guest = "Customer,Event\nann,seminar/TOR:hamlet\n"
	const line = `{"op":"bookEvent","customerID":"TORC:bob","eventType":"seminar","eventID":"TOR:hamlet"}`
	s := newSite(t)
	s.expect(200, s.requestAfterPreview("", twoShows), twoShows)

	for customer, file := range map[string]string{"TORC:ann": guest, "TORC:bob": line} {
		booking := "/v1/customers/" + customer + "/bookings/TOR:hamlet"
		confirm := s.requestAfterPreview("rebook=true", file) // otherwise a guest who has cancelled is skipped anyway
		s.expect(200, confirm, file, `"booked":1`)
		s.expect(200, "DELETE "+booking, "")

		s.expect(200, confirm, file, `"booked":0`, `"unchanged":1`)
		s.expect(404, "GET "+booking, "")
		s.expect(200, s.requestAfterPreview("rebook=true", file), file, `"booked":1`)
	}
}

func TestImportHasTheRightsOfSingleRequests(t *testing.T) {
	const elsewhere = "Event,Type,Seats\nMTLM040331,seminar,9\nTORM040331,seminar,9\n"
	const lines = `{"op":"removeEvent","eventType":"seminar","eventID":"MTLM040331"}` + "\n" +
		`{"op":"addType","eventType":"play"}` + "\n" + `{"op":"addEvent","eventType":"play","eventID":"TORM040331","capacity":1}`
	s := newSite(t)
	s.as("MTLM0001").expect(201, "PUT /v1/events/seminar/MTLM040331", `{"capacity":1,"startTime":"09:00"}`)

	s.expect(200, s.requestAfterPreview("", elsewhere, `"code":"forbidden_city"`), elsewhere, `"created":1`, `"code":"forbidden_city"`)
	s.expect(200, s.requestAfterPreview("", lines), lines, `"created":2`, `"code":"forbidden_city"`)
	s.as("MTLM0001").expect(200, "GET /v1/events/seminar/MTLM040331", "", `"capacity":1`)

	// A manager books in any city. Ann gets the only seat, so Bob in row 3 is rejected.
	const guests = "Customer,City,Type,Date,Time,Order ID\nann,MTL,seminar,2031-03-04,9:00,a\nbob,MTL,seminar,2031-03-04,9:00,\n"
	s.expect(200, s.requestAfterPreview("", guests), guests, `"booked":1`, `"code":"event_full"`, `"row":3`)
	s.requestAfterPreview("", guests, `"refused":1`, `"unchanged":1`)

	for _, user := range []string{"TORC0001", "TORS:web", "TORD:gate"} {
		s.as(user).expect(403, previewImport, twoShows, "forbidden_role")
	}
}

func TestImportFindsWhatExistsUnderShortIDs(t *testing.T) {
	const events = "Event,Type,Seats\nTORM040331,seminar,9\n"
	const guests = "Customer,Event\nTORC0001,seminar/TORM040331\nTORC0002,seminar/TORM040331\n"

	s := newSite(t)
	s.expect(200, s.requestAfterPreview("", events), events, `"created":1`)
	s.expect(201, "POST /v1/customers/TORC0001/bookings", `{"eventType":"seminar","eventID":"TORM040331"}`)

	s.requestAfterPreview("", events, `"created":0`, `"unchanged":1`)
	s.expect(200, s.requestAfterPreview("", guests, `"booked":1`), guests, `"booked":1`, `"unchanged":1`)
}

// failingOnce is a cluster that has no majority during one write.
type failingOnce struct {
	*fakecluster.Cluster
	failingWrite *atomic.Int32 // counts down to the write that fails
}

func (f failingOnce) DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error) {
	if commands[0].Op.Mutates() && f.failingWrite.Add(-1) == 0 {
		return frontend.Replies{}, &dems.Error{Code: dems.Unavailable}
	}
	return f.Cluster.DoSome(ctx, commands)
}

func TestImportThatStops(t *testing.T) {
	s, failingWrite := newSite(t), new(atomic.Int32)
	s = s.viaNewFrontEnd(failingOnce{s.cluster, failingWrite})
	confirm := s.requestAfterPreview("", twoShows)

	failingWrite.Store(1)
	s.expect(503, confirm, twoShows, "unavailable")
	s.expect(200, "GET /v1/export", "", lacks("hamlet"))

	failingWrite.Store(2)
	s.expect(504, confirm, twoShows, "stopped after 1 of 2 rows")
	s.expect(412, confirm, twoShows, "earlier attempt")
	s.expect(200, s.requestAfterPreview("", twoShows), twoShows, `"created":1`, `"unchanged":1`)
}

func TestUploadKeepsUnlistedTypesOfAnExport(t *testing.T) {
	const event = "/v1/events/seminar/TORE040331"
	const file = "customerID,eventID,eventType,seats,category,orderID,place,ticketType\nTORC:ann,TORE040331,seminar,1,,a,,Early\n"
	s := newSite(t)

	s.expect(201, "PUT "+event, `{"capacity":9}`)
	s.expect(409, "POST /v1/import/preview", file, "upgrade_required", "demsctl cluster upgrade")
	s.expect(200, "POST /v1/cluster/upgrade", "")
	s.expect(200, s.requestAfterPreview("", file, `"booked":1`), file, `"booked":1`)
	s.expect(200, "GET "+event, "", lacks("ticketTypes"))
	s.expect(200, "GET /v1/customers/TORC:ann/orders/a", "", `"Early"`)

	const order = "PUT /v1/customers/TORC:bob/orders/b"
	const items = `{"items":[{"eventType":"seminar","eventID":"TORE040331","seats":1,"ticketTypes":["Early"]}]`
	s.expect(409, order, items+"}", "unknown_ticket_type")
	s.expect(201, order, items+`,"unlistedTypes":true}`)
	s.expect(200, "GET /v1/changes", "", `"unlistedTypes":true`)
}

func TestImportEndsWithItsToken(t *testing.T) {
	s := newSite(t)
	confirm, applied := s.requestAfterPreview("", twoShows), s.cluster.Applied()

	manager, _ := dems.ParseUserID(s.user)
	s.handler = rest.NewHandler(s.cluster, rest.Config{Verify: func(string) (access.Identity, error) {
		if s.cluster.Applied() > applied { // the token is revoked after the first write
			return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
		}
		return access.UserIdentity(manager), nil
	}})

	s.withBearer("token").expect(504, confirm, twoShows, "stopped after 1 of 2 rows")
	s.viaNewFrontEnd(s.cluster).expect(200, "GET /v1/export", "", "hamlet", lacks("lear"))
}

func TestImportRefusals(t *testing.T) {
	s := newSite(t)

	for query, cause := range map[string]string{
		"surprise=1": "unknown query parameter", "type=a&type=b": "Send it only once", "plan=x": "unknown query parameter",
		"capacity=many": "--capacity", "year=31": "from 2000 to 2099", "date-order=ymd": "dmy or mdy",
		"similar=maybe": "update or add", "ids=mine": "own or auto", "shorten=1": "true or false",
		"type=": "needs a value", "name=%FF": "UTF-8", "sheet=One": "not a workbook",
		"column=Title": "use HEADING=MEANING", "column=Artists%3Dtitle": `no column \"Artists\"`,
		strings.Repeat("column=A%3Dignore&", 101): "the limit is 100",
	} {
		s.expect(400, previewImport+query, twoShows, cause)
	}

	for file, cause := range map[string]string{
		"": "empty", "%PDF-1.4": "PDF", "PK\x03\x04rubbish": "damaged", "one\ntwo\n": "No header",
		`{"op":"getEvent","eventType":"seminar","eventID":"TORM040331"}`: "only reads data",
	} {
		s.expect(400, previewImport, file, cause)
	}

	s.expect(400, previewImport+"type=seminar", `{"op":"addType","eventType":"play"}`, "this file is NDJSON")
	s.expect(400, "POST /v1/import", twoShows, "plan parameter")
	s.with("Content-Encoding", "gzip").expect(http.StatusUnsupportedMediaType, previewImport, twoShows, "uncompressed")
}

// The file has 150 new events, 150 rows with an invalid date, and one update. A report lists the first 100 new events,
// lists updates separately, and truncates values to 200 characters.
func TestReportsAreBounded(t *testing.T) {
	var file strings.Builder
	file.WriteString("Event,Type,Date,Seats,Description\n")
	for i := range 150 {
		fmt.Fprintf(&file, "new%d,seminar,2031-03-04,9,%s\nbad%[1]d,seminar,%[2]s,9,\n", i, strings.Repeat("x", 2000))
	}
	file.WriteString("old,seminar,2031-03-04,9,\n")

	s := newSite(t)
	s.expect(201, "PUT /v1/events/seminar/TOR:old", `{"capacity":5,"date":"2031-03-04"}`)
	s.requestAfterPreview("skip-invalid=true", file.String(), `"created":150,"updated":1`, `"count":150`,
		`"TOR:new99"`, lacks(`"TOR:new100"`), `"TOR:old"`, lacks(strings.Repeat("x", 201)))
}

// In this test and the next, "plan" is a seating plan, and not the token that confirms an import.
func TestPreviewOfAHall(t *testing.T) {
	const preview, hall = "POST /v1/import/plan?", "row,seat,category\nA,1-4,stalls\nA,4,stalls\n"
	s := newSite(t)

	s.expect(200, preview, hall, lacks(`"plan"`), "/A/4 occurs twice, in row 2 and in row 3", `"name":"skip-invalid"`)
	s.expect(200, preview+"skip-invalid=true", hall, `"categories":[{"name":"stalls","places":4}]`,
		`"plan":{"rows":[{"row":"A","category":"stalls","places":"1-4"}]}`)
	s.expect(200, preview, `{"name":"Studio","rows":[{"places":"1-9"}]}`, `"format":"json"`, `"places":9`)

	s.expect(400, preview+"column=price%3Dcategory", hall, "there is no column")
	s.expect(400, preview, "row,seats\nA,1-60000\nB,1-60000\n", "at most 100000")
	s.as("TORC0001").expect(403, preview, hall, "forbidden_role")
}

func TestUploadKnowsWhichPlacesAreTaken(t *testing.T) {
	const guests = "customer,event,place\nann,seminar/TORE040331,/A/1\nbob,seminar/TORE040331,/A/2-3\ncy,seminar/TORE040331,/B/1\n"
	s := newSite(t)
	s.expect(201, "PUT /v1/plans/TOR:club", `{"rows":[{"row":"A","places":"1-4"}]}`)
	s.expect(201, "PUT /v1/events/seminar/TORE040331", `{"plan":"TOR:club","seatsPerCustomer":2}`)
	s.expect(201, "POST /v1/customers/TORC0001/holds", `{"eventType":"seminar","eventID":"TORE040331"}`)

	// The hold has taken seat /A/1, which Ann wants, and Cy's row B doesn't exist. The preview learns that from the
	// export for a manager in the event's city, and from the seat map for any other.
	for _, user := range []string{"TORM2345", "MTLM2345"} {
		s.as(user).expect(200, previewImport, guests, `"booked":1`, `"places":["/A/2","/A/3"]`, "place_taken", "unknown_place")
	}
}
