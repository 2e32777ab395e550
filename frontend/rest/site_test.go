package rest_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"dems/frontend/rest"
	"dems/test/fakecluster"
)

// site is a front end over the real state machine, as one user sees it. Every answer is compared with
// openapi.json.
type site struct {
	t       *testing.T
	cluster *fakecluster.Cluster
	handler *rest.Handler
	user    string
	headers []string
}

// newSite returns the site of a new cluster, for a manager in Toronto.
func newSite(t *testing.T) site {
	t.Parallel()
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	return site{t: t, cluster: cluster, user: "TORM0001"}.viaNewFrontEnd(cluster)
}

// viaNewFrontEnd returns the site as seen through a new front end, which uses cluster and has nothing cached.
func (s site) viaNewFrontEnd(cluster rest.Cluster) site {
	s.handler = rest.NewHandler(cluster, rest.Config{})
	return s
}

func (s site) as(user string) site {
	s.user = user
	return s
}

func (s site) with(header, value string) site {
	s.headers = []string{header, value}
	return s
}

// send sends a request such as "GET /v1/types".
func (s site) send(request, body string) (*http.Response, string) {
	s.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	response, answer := rest.Send(s.t, s.handler, method, target, s.user, body, s.headers...)
	// Encoding a Go struct directly would show a custom type as "eventType":"(own)","typeName":"play".
	if strings.Contains(answer, "typeName") || strings.Contains(answer, "(own)") {
		s.t.Errorf("%s shows the internal form of a custom type: %s", request, answer)
	}
	return response, answer
}

// lacks marks a part that a response must not contain.
func lacks(part string) string { return unwantedMark + part }

const unwantedMark = "!"

// expect sends a request. Its response must have the status and contain the parts, except those marked by lacks.
func (s site) expect(status int, request, body string, parts ...string) {
	s.t.Helper()
	response, answer := s.send(request, body)
	if response.StatusCode != status {
		s.t.Fatalf("%s %s: %d %.2000s, want %d", request, body, response.StatusCode, answer, status)
	}

	for _, part := range parts {
		part, unwanted := strings.CutPrefix(part, unwantedMark)
		if strings.Contains(answer, part) == unwanted {
			s.t.Errorf("%s %s: %.2000s\nhas %s: %t", request, body, answer, part, unwanted)
		}
	}
}

// expectBatch sends lines, whose answers must have the statuses. It returns the answers.
func (s site) expectBatch(statuses string, lines ...string) string {
	s.t.Helper()
	_, answers := s.send("POST /v1/batch", strings.Join(lines, "\n"))

	var got []string
	for line := range strings.Lines(answers) {
		var answer struct{ Status int }
		if err := json.Unmarshal([]byte(line), &answer); err != nil {
			s.t.Fatalf("%s: %v", line, err)
		}
		got = append(got, fmt.Sprint(answer.Status))
	}

	if strings.Join(got, " ") != statuses {
		s.t.Errorf("%.2000s\nwant the statuses %.200s", answers, statuses)
	}
	return answers
}

// create creates a booking, hold or waiting-list entry for customer. what is "bookings", "holds" or "waits", and event is
// for example seminar/TORM100531.
func (s site) create(what, customer, event string) {
	s.t.Helper()
	eventType, id, _ := strings.Cut(event, "/")
	s.expect(201, "POST /v1/customers/"+customer+"/"+what, fmt.Sprintf(`{"eventType":%q,"eventID":%q}`, eventType, id),
		fmt.Sprintf(`"eventType":%q`, eventType), fmt.Sprintf(`"eventID":%q`, id))
}
