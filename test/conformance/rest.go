package conformance

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// REST is the REST API at a base URL such as http://127.0.0.1:8080, with the identity in the header
// Dems-User.
type REST struct {
	BaseURL string
	Client  *http.Client
}

// Do does one operation on behalf of a user. A refusal is an answer, not an error.
func (r REST) Do(ctx context.Context, as string, operation Operation) (Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	request, err := r.request(ctx, operation)
	if err != nil {
		return Answer{}, err
	}
	request.Header.Set("Dems-User", as)
	for member, header := range headers {
		if value, found := operation[member]; found {
			request.Header.Set(header, fmt.Sprint(value))
		}
	}
	response, err := r.Client.Do(request)
	if err != nil {
		return Answer{}, err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return Answer{}, err
	}
	answer := Answer{Status: response.StatusCode, Replayed: response.Header.Get("Idempotency-Replayed") == "true"}
	answer.Sequence, _ = strconv.ParseUint(response.Header.Get("Dems-Sequence"), 10, 64) // 0 where nothing was ordered
	if err := decode(data, &answer.Body); err != nil {
		return Answer{}, fmt.Errorf("status %d, body %.200q: %w", response.StatusCode, data, err)
	}
	return answer, checkContentType(response, answer)
}

// checkContentType checks that problems, and only problems, have the content type of a problem.
func checkContentType(response *http.Response, answer Answer) error {
	want := "application/json"
	if response.StatusCode >= 400 {
		want = "application/problem+json"
		if object, _ := answer.Body.(map[string]any); object["status"] != json.Number(fmt.Sprint(response.StatusCode)) {
			return fmt.Errorf("status %d, but the problem says %v", response.StatusCode, object["status"])
		}
	}
	if got := response.Header.Get("Content-Type"); got != want {
		return fmt.Errorf("content type %q, want %q", got, want)
	}
	return nil
}

// requests maps each operation to the method, the address, whose parts in braces are parameters,
// and the parameters of the body. All other parameters go into the query.
var requests = map[string][]string{
	"addEvent": {http.MethodPut, "/v1/events/{eventType}/{eventID}", "capacity",
		"title", "venue", "description", "startTime", "endTime", "opens", "closes", "offerSeconds"},
	"removeEvent":           {http.MethodDelete, "/v1/events/{eventType}/{eventID}"},
	"listEventAvailability": {http.MethodGet, "/v1/events/{eventType}"},
	"getEvent":              {http.MethodGet, "/v1/events/{eventType}/{eventID}"},
	"bookEvent":             {http.MethodPost, "/v1/customers/{customerID}/bookings", "eventID", "eventType"},
	"getBookingSchedule":    {http.MethodGet, "/v1/customers/{customerID}/bookings"},
	"cancelEvent":           {http.MethodDelete, "/v1/customers/{customerID}/bookings/{eventID}"},
	"swapEvent": {http.MethodPost, "/v1/customers/{customerID}/swaps",
		"newEventID", "newEventType", "oldEventID", "oldEventType"},

	"holdSeat":      {http.MethodPost, "/v1/customers/{customerID}/holds", "eventID", "eventType", "seconds"},
	"releaseHold":   {http.MethodDelete, "/v1/customers/{customerID}/holds/{eventType}/{eventID}"},
	"joinWaitlist":  {http.MethodPost, "/v1/customers/{customerID}/waits", "eventID", "eventType"},
	"leaveWaitlist": {http.MethodDelete, "/v1/customers/{customerID}/waits/{eventType}/{eventID}"},
	"listWaitlist":  {http.MethodGet, "/v1/events/{eventType}/{eventID}/waits"},
}

// headers maps the members of an operation that are headers to their names.
var headers = map[string]string{"key": "Idempotency-Key", "ifMatch": "If-Match", "ifNoneMatch": "If-None-Match"}

var inBraces = regexp.MustCompile(`{(\w+)}`)

// request builds the HTTP request of an operation.
func (r REST) request(ctx context.Context, operation Operation) (*http.Request, error) {
	form, found := requests[operation.Text("op")]
	if !found {
		return nil, fmt.Errorf("no operation %v", operation["op"])
	}
	query, body := url.Values{}, Operation{}
	for name, value := range operation {
		switch {
		case slices.Contains(form[2:], name):
			body[name] = value
		case name != "op" && headers[name] == "" && !strings.Contains(form[1], "{"+name+"}"):
			query.Set(name, fmt.Sprint(value))
		}
	}
	address := strings.TrimSuffix(r.BaseURL, "/") + inBraces.ReplaceAllStringFunc(form[1], func(part string) string {
		return url.PathEscape(operation.Text(part[1 : len(part)-1]))
	})
	if len(query) > 0 {
		address += "?" + query.Encode()
	}
	if len(form) == 2 {
		return http.NewRequestWithContext(ctx, form[0], address, nil)
	}
	data, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, form[0], address, bytes.NewReader(data))
	if err == nil {
		request.Header.Set("Content-Type", "application/json")
	}
	return request, err
}
