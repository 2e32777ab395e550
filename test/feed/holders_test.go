package feed

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
	"dems/frontend/rest"
)

// write sends a request as a manager, and returns the response.
func (f *front) write(method, target, key, contentType, body string) *httptest.ResponseRecorder {
	request := httptest.NewRequest(method, "http://localhost"+target, strings.NewReader(body))
	request.Header.Set("Dems-User", "TORM0001")
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	if body != "" {
		request.Header.Set("Content-Type", contentType)
	}

	response := httptest.NewRecorder()
	rest.NewHandler(f.core, rest.Config{}).ServeHTTP(response, request)
	return response
}

// expectCancellation cancels the ticket in target, and checks that the response has the code want.
func (f *front) expectCancellation(target, key string, want dems.Code) (isReplay bool) {
	f.t.Helper()
	wanted := `"code":"` + want.String() + `"`
	if want == dems.OK {
		wanted = `"outcome":"cancelled"`
	}

	response := f.write(http.MethodDelete, "/v1/tickets/"+target, key, "", "")
	if !strings.Contains(response.Body.String(), wanted) {
		f.t.Errorf("DELETE %s with the key %q: %s, want %s", target, key, response.Body, wanted)
	}
	return response.Header().Get("Idempotency-Replayed") != ""
}

func TestRefundCancelsOnlyTheCustomersTicket(t *testing.T) {
	event := seminar("TORM100531")
	book := func(customer string) dems.Command { return byCustomer(dems.BookEvent, user(customer), event) }

	for name, isRaised := range map[string]bool{"at the floor": false, "at the highest level": true} {
		t.Run(name, func(t *testing.T) {
			runFrom(t, oldData(cluster.Floor, addEvent(event, 9)), func(s *scenario) {
				raise := cluster.Change{Kind: cluster.Raise, Level: cluster.MaxLevel}
				if isRaised {
					s.change(raise)
				}

				s.expectCancellation("1?customerID=TORC0001", "unsold", dems.UnknownTicket)
				s.do(book("TORC0002"), book("TORC0003")) // tickets 1 and 2
				s.expectCancellation("1?customerID=TORC0001", "unsold", dems.UnknownTicket)
				s.expectCancellation("1?customerID=TORC0001", "", dems.UnknownTicket)
				s.expectCancellation("1?customerID=", "", dems.InvalidUserID)

				batch := s.write(http.MethodPost, "/v1/batch", "", "application/x-ndjson",
					`{"op":"cancelTicket","ticket":2,"customerID":"TORC0001"}`+"\n"+
						`{"op":"cancelTicket","ticket":2,"customerID":"TORC0003"}`+"\n")
				wrong, right, _ := strings.Cut(batch.Body.String(), "\n")
				if !strings.Contains(wrong, `"unknown_ticket"`) || !strings.Contains(right, `"cancelled"`) {
					s.t.Errorf("the batch gives %s, want unknown_ticket and then cancelled", batch.Body)
				}

				if s.expectCancellation("1?customerID=TORC0002", "refund", dems.OK) {
					s.t.Error("the first attempt is a replay")
				}
				for _, when := range []string{"before", "after"} {
					if !s.expectCancellation("1?customerID=TORC0002", "refund", dems.OK) {
						s.t.Errorf("the retry %s the raise is no replay", when)
					}
					s.expectCancellation("1?customerID=TORC0001", "refund", dems.IdempotencyKeyReused)
					s.change(raise)
				}
			})
		})
	}
}
