package rest_test

import "testing"

func TestChangesOfOneOperation(t *testing.T) {
	s := newSite(t)
	s.expect(201, "PUT /v1/events/seminar/TORM100131", `{"capacity":1}`)
	s.expect(200, "DELETE /v1/events/seminar/TORM100131?bookings=cancel", "")

	s.expect(200, "GET /v1/changes?op=removeEvent", "", "removeEvent", lacks("addEvent"))
	s.expect(200, "GET /v1/changes?op=addEvent&last=1", "", "addEvent", lacks("removeEvent"))
	s.expect(400, "GET /v1/changes?op=getEvent", "", "malformed_request") // a read
	s.expect(400, "GET /v1/changes?op=remove", "", "malformed_request")
}
