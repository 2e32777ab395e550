package rest_test

import "testing"

func TestPreviewShowsTheRemovalOfACancelledShow(t *testing.T) {
	const cancelled = "Event,Type,Status\nhamlet,seminar,cancelled\n"
	s := newSite(t)
	s.expect(200, s.requestAfterPreview("", twoShows), twoShows)
	s.expect(200, previewImport, cancelled, lacks(`"plan"`), `"invalid":1`, `"cancelled":0`)

	// The preview has not shown the ticket that is sold after it.
	confirm := s.requestAfterPreview("cancelled=cancel", cancelled, `"op":"removeEvent"`, `"outcome":"removed"`, `"removed":1`)
	s.expect(201, "POST /v1/customers/TORC0001/bookings", `{"eventType":"seminar","eventID":"TOR:hamlet"}`)
	s.expect(412, confirm, cancelled)

	s.expect(200, s.requestAfterPreview("cancelled=cancel", cancelled, `"field":"bookings"`), cancelled, `"removed":1`)
	s.expect(200, "GET /v1/export", "", lacks("hamlet"), lacks("TORC0001"))
}

func TestPreviewAsksAboutACorrectedDate(t *testing.T) {
	const first, corrected = "Type,Date,Title,Seats\nseminar,2031-03-04,Hamlet,9\n", "Type,Date,Title,Seats\nseminar,2031-05-06,Hamlet,9\n"
	s := newSite(t)
	s.expect(200, s.requestAfterPreview("", first, `"eventID":"TOR:hamlet-`), first)

	s.expect(200, previewImport, corrected, lacks(`"plan"`), `"option":"similar"`)
	s.expect(200, s.requestAfterPreview("similar=update", corrected), corrected, `"created":0,"updated":1`)
}
