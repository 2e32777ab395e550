package domain

import (
	"strings"
	"testing"

	"dems"
	"dems/test/draw"
)

func TestAnotherDateForAShortIDGetsAWayOut(t *testing.T) {
	for name, test := range map[string]struct {
		id, date   string
		wantAdvice bool
	}{
		"another date":     {id: "TORM100531", date: "2031-05-17", wantAdvice: true},
		"a malformed date": {id: "TORM100531", date: "2031-02-30"},
		"a custom ID":      {id: "TOR:gala", date: "2131-05-17"},
	} {
		request := dems.Request{Op: "addEvent", By: "TORM0001", EventType: "seminar", EventID: test.id, Capacity: "3"}
		*request.Field(dems.ParamDate) = test.date
		_, err := draw.Cities.Parse(request)
		if dems.CodeOf(err) != dems.MalformedRequest || strings.Contains(err.Error(), "add a new event") != test.wantAdvice {
			t.Errorf("%s: got %v, want malformed_request, and the advice: %t", name, err, test.wantAdvice)
		}
	}
}
