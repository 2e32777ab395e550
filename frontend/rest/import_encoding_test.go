package rest_test

import "testing"

func TestUploadUsesTheChosenEncoding(t *testing.T) {
	const file = "eventID,eventType,capacity,title\nTORE040331,seminar,9,L\x8ea\n"
	s := newSite(t)

	s.expect(400, "POST /v1/import/preview?encoding=klingon", file, "malformed_request")
	s.expect(200, s.requestAfterPreview("encoding=macintosh", file), file, `"created":1`)
	s.expect(200, "GET /v1/events/seminar/TORE040331", "", "Léa")
	s.expect(200, "POST /v1/import/plan?encoding=mac-roman", "section,row,place\nC\x99t\x8e,A,1-3\n", "Côté")
}
