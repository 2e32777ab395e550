package rest

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"dems"
	"dems/frontend/rest/internal/api"
)

// TestStatuses pins the status of each code.
func TestStatuses(t *testing.T) {
	for status, names := range map[int]string{
		400: "malformed_request invalid_user_id invalid_event_id invalid_event_type invalid_capacity invalid_idempotency_key",
		401: "unauthenticated",
		403: "forbidden_role forbidden_city forbidden_customer",
		404: "event_not_found not_booked not_found not_held not_waiting",
		410: "history_gone", 412: "precondition_failed",
		405: "method_not_allowed", 413: "payload_too_large", 415: "unsupported_media_type",
		409: "already_booked event_full monthly_limit capacity_below_booked has_bookings ambiguous_event_type " +
			"same_event sales_closed already_held too_many_holds already_waiting seats_available waitlist_full",
		422: "idempotency_key_reused", 429: "rate_limited", 503: "unavailable no_majority", 504: "indeterminate", 500: "internal",
	} {
		for name := range strings.FieldsSeq(names) {
			if code, ok := dems.ParseCode(name); !ok || api.StatusOf(code) != status {
				t.Errorf("%s has status %d, want %d", name, api.StatusOf(code), status)
			}
		}
	}
}

func TestProblem(t *testing.T) {
	for _, test := range []struct {
		code     dems.Code
		detail   string // "" selects the code's default advice
		sequence uint64 // 0 is omitted
		want     string
	}{
		{dems.EventFull, "", 812, `{"type":"urn:dems:error:event_full","title":"Event full","status":409,` +
			`"detail":"All seats are taken. Choose another event, or try again after someone cancels.","code":"event_full","sequence":812}`},
		{dems.ForbiddenCity, "No.", 0, `{"type":"urn:dems:error:forbidden_city","title":"Event in another city","status":403,` +
			`"detail":"No.","code":"forbidden_city"}`},
		{dems.MalformedRequest, "a \"b\" \\ \n é\xff", 0, `{"type":"urn:dems:error:malformed_request","title":"Malformed request","status":400,` +
			`"detail":"a \"b\" \\ \n é\ufffd","code":"malformed_request"}`},
	} {
		x := &exchange{response: response{header: make(http.Header)}}
		// Invalid UTF-8 becomes U+FFFD, which want shows as an escape.
		if x.problem(test.detail, &dems.Result{Code: test.code, Sequence: test.sequence}); strings.ReplaceAll(string(x.output), "\ufffd", `\ufffd`) != test.want {
			t.Errorf("got  %s\nwant %s", x.output, test.want)
		}
	}
}

func TestProblemOfEveryCode(t *testing.T) {
	for _, code := range dems.Codes() {
		x := &exchange{response: response{header: make(http.Header)}}
		x.problem("", &dems.Result{Code: code, Sequence: 1})
		var problem dems.Problem
		if err := json.Unmarshal(x.output, &problem); err != nil {
			t.Errorf("%s: %v", code, err)
		}
		if problem.Code != code.String() || problem.Type != "urn:dems:error:"+code.String() || problem.Detail == "" ||
			problem.Title == "" || problem.Status != api.StatusOf(code) {
			t.Errorf("%s: %+v", code, problem)
		}
	}
}
