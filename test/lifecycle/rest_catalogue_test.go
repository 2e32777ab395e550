package lifecycle

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems/frontend/rest"
)

// The second front end gets no time to poll, so it learns of each change only by reading.
func TestOtherFrontEndServesTheCatalogueAtOnce(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		other := s.Core("fe2")
		s.book(other) // fe2 has now seen the default catalogue
		first, second := rest.NewHandler(s.core, rest.Config{}), rest.NewHandler(other, rest.Config{})

		expect := func(want int, h http.Handler, method, path, body string) string {
			s.t.Helper()
			request := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
			request.Header.Set("Content-Type", "application/json")
			request.Header.Set("Dems-User", "TORM0001")

			answer := httptest.NewRecorder()
			h.ServeHTTP(answer, request)
			if answer.Code != want {
				s.t.Fatalf("%s %s: %d %s, want %d", method, path, answer.Code, answer.Body, want)
			}
			return answer.Body.String()
		}
		shows := func(path, part string) {
			s.t.Helper()
			if body := expect(http.StatusOK, second, "GET", path, ""); !strings.Contains(body, part) {
				s.t.Errorf("%s: %s lacks %s", path, body, part)
			}
		}

		shows("/v1/settings", `{"monthlyLimit":3,`)                         // the default
		expect(http.StatusBadRequest, second, "GET", "/v1/events/play", "") // an unknown type

		expect(http.StatusCreated, first, "PUT", "/v1/types/play", "")
		expect(http.StatusCreated, second, "PUT", "/v1/events/play/TOR:a", `{"capacity":3,"date":"2031-01-15"}`)

		for range 2 { // the repetition changes nothing
			expect(http.StatusOK, first, "PUT", "/v1/settings", `{"monthlyLimit":null}`)
			shows("/v1/settings", `{"monthlyLimit":null,"closeWhenOver":false,`)
			expect(http.StatusOK, first, "PUT", "/v1/cities/TOR", `{"zone":"UTC"}`)
			shows("/v1/registry", `"name":"Toronto","zone":"UTC"`)
		}

		expect(http.StatusCreated, first, "PUT", "/v1/cities/VAN", `{"name":"Vancouver","zone":"America/Vancouver"}`)
		shows("/v1/registry", "America/Vancouver")
	})
}
