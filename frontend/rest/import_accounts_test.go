package rest_test

import (
	"strings"
	"testing"
)

const (
	findAccounts = "POST /v1/import/accounts"
	zoesAccount  = `{"name":"Zoë Côté","email":"Zoe@example.org","signIn":true}`
	zoesList     = "Attendee #,Name,Email\n7,cote zoe,zoe@example.org\n"
)

func newSiteWithAccount(t *testing.T, id string) site {
	s := newSite(t)
	s.expect(200, s.requestAfterPreview("", twoShows), twoShows)
	s.expect(201, "PUT /v1/customers/"+id+"/contact", zoesAccount)
	return s
}

func TestImportUsesAnAccountByDefault(t *testing.T) {
	const options = toHamlet + "&contacts=true"
	s := newSiteWithAccount(t, "MTLC:zoe")
	s.expect(200, previewImport+options+"&accounts=ignore", zoesList, lacks(`"accounts":`), `"customerID":"TORC:guest-`)

	confirm := s.requestAfterPreview(options, zoesList, `"accounts":{"used":1,"offered":0}`, `"customerID":"MTLC:zoe"`)
	s.expect(412, confirm+"&accounts=ignore", zoesList)
	s.expect(200, confirm, zoesList, `"booked":1`)
	s.expect(200, confirm, zoesList, `"booked":0`, `"unchanged":1`)
	s.expect(200, "GET /v1/customers/MTLC:zoe/contact", "", strings.Trim(zoesAccount, "{}"))
}

func TestConfirmationCoversOnlyThePreviewedAccounts(t *testing.T) {
	s := newSiteWithAccount(t, "MTLC:zoe")
	confirm := s.requestAfterPreview(toHamlet+"&accounts=use", zoesList)
	s.expect(201, "PUT /v1/customers/TORC:zoe/contact", zoesAccount) // it is in the event's city, so it is preferred
	s.expect(412, confirm, zoesList)
}

func TestOnlyTheSameOrderIsRecognised(t *testing.T) {
	const order = "Order #,Name,Email\n7001,Zoë Côté,zoe@example.org\n"
	s := newSiteWithAccount(t, "TORC:zoe")
	s.expect(200, s.requestAfterPreview(toHamlet+"&accounts=use", order), order, `"booked":1`)
	s.expect(200, previewImport+toHamlet+"&accounts=use", order, `"booked":0`, `"unchanged":1`)

	another := strings.Replace(order, "7001", "7002", 1)
	s.expect(200, previewImport+toHamlet, another, lacks(`"plan"`), `"offered":1`, `"id":"similar"`)
	s.expect(200, previewImport+toHamlet+"&similar=update", another, `"used":1`, `"unchanged":1`)
	s.expect(200, previewImport+toHamlet+"&similar=add", another, `"booked":1`, `"customerID":"TORC:guest-`)
}

func TestAccountGetsOnePartyWithTicketTypes(t *testing.T) {
	const party = "Attendee #,Name,Email,Ticket type\n7,Zoë Côté,zoe@example.org,Child\n7,Zoë Côté,zoe@example.org,\n"
	const play = "Event,Type,Date,Seats,Seats per customer,Ticket types\nTOR:play,seminar,2033-06-01,9,4,Child\n"
	s := newSiteWithAccount(t, "TORC:zoe")
	s.expect(200, s.requestAfterPreview("", play), play, `"created":1`)
	s.expect(200, previewImport+"set=event%3Dseminar/TOR:play&accounts=use", party, `"putOrder"`, `"booked":2`, lacks(`"bookEvent"`))
}

func TestFindAccounts(t *testing.T) {
	s := newSiteWithAccount(t, "TORC:zoe")
	s.expect(201, "PUT /v1/customers/TORC:ann/contact", `{"email":"ann@example.org"}`) // it cannot sign in
	s.expect(200, findAccounts, "ann@example.org\r\nZOE@example.org\r\n", `"TORC:zoe"`, lacks("ann"))
	s.expect(200, findAccounts, strings.Repeat("bob@example.org\n", 1000), `{"accounts":[]}`)
	s.expect(400, findAccounts, strings.Repeat("bob@example.org\n", 1001), "malformed_request")
	s.expect(400, findAccounts, "Mark Lee\n", "malformed_request", lacks("Mark"))
}

func TestConfirmationCancelsOnlyThePreviewedTicket(t *testing.T) {
	const refunded, booking = "Customer,Status\nann,Refunded\n", `"customerID":"TORC:ann","eventType":"seminar","eventID":"TOR:hamlet"}`
	s := newSiteWithAccount(t, "TORC:zoe")
	s.expectSuccess(`{"op":"bookEvent",` + booking)
	confirm := s.requestAfterPreview(toHamlet+"&cancelled=cancel", refunded, `"op":"cancelTicket"`)

	s.expectSuccess(`{"op":"cancelEvent",`+booking, `{"op":"bookEvent",`+booking)
	s.expect(412, confirm, refunded)
	s.expect(200, s.requestAfterPreview(toHamlet+"&cancelled=cancel", refunded), refunded, `"removed":1`)
}
