package lifecycle

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems/cluster"
	"dems/frontend/rest"
	"dems/node"
)

// The second front end gets no time to poll, so it learns of the raise and of each change only by reading.
func TestOtherFrontEndServesTheCatalogueAtOnce(t *testing.T) {
	runWithNodes(t, 3, func(config *node.Config) { config.Level = cluster.Level2 }, func(s *scenario) {
		other := s.Core("fe2")
		s.book(other) // fe2 has now seen the cluster at level 2
		first, second := rest.NewHandler(s.core, rest.Config{}), rest.NewHandler(other, rest.Config{})

		// This User-Agent identifies a client from before level 3, for which the front end lists only short IDs.
		agent := "dems-client"
		expect := func(want int, h http.Handler, method, path, body string) string {
			s.t.Helper()
			request := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
			request.Header.Set("Content-Type", "application/json")
			request.Header.Set("Dems-User", "TORM0001")
			request.Header.Set("User-Agent", agent)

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

		expect(http.StatusOK, second, "GET", "/v1/events", "") // that filter must also work at level 2
		agent = "curl"
		shows("/v1/settings", `{"monthlyLimit":3}`)                         // the default
		expect(http.StatusBadRequest, second, "GET", "/v1/events/play", "") // an unknown type
		// Custom types, settings, time zones and custom IDs need level 3, so these fail with upgrade_required.
		expect(http.StatusConflict, second, "PUT", "/v1/types/play", "")
		expect(http.StatusConflict, second, "PUT", "/v1/settings", `{"monthlyLimit":1}`)
		expect(http.StatusConflict, second, "PUT", "/v1/cities/TOR", `{"zone":"UTC"}`)
		expect(http.StatusConflict, second, "GET", "/v1/events?eventID=TOR:a", "")
		expect(http.StatusConflict, second, "GET", "/v1/customers/TORC:ann/bookings", "")
		expect(http.StatusConflict, second, "POST", "/v1/revocations", `{"subject":"TORC:ann"}`)

		expect(http.StatusOK, first, "POST", "/v1/cluster/upgrade", "")
		expect(http.StatusCreated, first, "PUT", "/v1/types/play", "")
		expect(http.StatusCreated, second, "PUT", "/v1/events/play/TOR:a", `{"capacity":3,"date":"2031-01-15"}`)

		for range 2 { // the repetition changes nothing
			expect(http.StatusOK, first, "PUT", "/v1/settings", `{"monthlyLimit":null}`)
			shows("/v1/settings", `{"monthlyLimit":null,"closeWhenOver":false,"closeAtEnd":false,"offlineDoors":false}`)
			expect(http.StatusOK, first, "PUT", "/v1/cities/TOR", `{"zone":"UTC"}`)
			shows("/v1/registry", `"name":"Toronto","zone":"UTC"`)
		}

		expect(http.StatusCreated, first, "PUT", "/v1/cities/VAN", `{"name":"Vancouver","zone":"America/Vancouver"}`)
		shows("/v1/registry", "America/Vancouver")
	})
}
