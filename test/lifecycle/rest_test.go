package lifecycle

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems"
	"dems/frontend/rest"
)

func TestOtherFrontEndServesANewCityAtOnce(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		other := s.Core("fe2")
		s.book(other) // fe2 has now seen the cluster without the new city
		first, second := rest.NewHandler(s.core, rest.Config{}), rest.NewHandler(other, rest.Config{})

		expect := func(want int, h http.Handler, method, path, body string) {
			s.t.Helper()
			request := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
			request.Header.Set("Content-Type", "application/json")
			request.Header.Set("Dems-User", "VANM0001")

			answer := httptest.NewRecorder()
			h.ServeHTTP(answer, request)
			if answer.Code != want {
				s.t.Fatalf("%s %s: %d %s, want %d", method, path, answer.Code, answer.Body, want)
			}
		}

		expect(http.StatusBadRequest, second, "GET", "/v1/events/seminar", "") // the user's city, VAN, doesn't exist yet
		expect(http.StatusCreated, first, "PUT", "/v1/cities/VAN", `{"name":"Vancouver"}`)
		expect(http.StatusOK, second, "GET", "/v1/events?city=VAN", "")
		expect(http.StatusOK, second, "GET", "/v1/logs/VAN", "")
		expect(http.StatusCreated, second, "PUT", "/v1/events/seminar/VANM100519", `{"capacity":3}`)

		// FreshCities reads from the nodes. It must also update the cached list of Cities, which token verification
		// uses.
		expect(http.StatusCreated, first, "PUT", "/v1/cities/HAL", `{"name":"Halifax"}`)
		_, err := other.FreshCities(s.t.Context())
		cities, _ := other.Cities(s.t.Context())
		if err != nil || !cities.Has(dems.City{'H', 'A', 'L'}) {
			s.t.Errorf("the cities after a read: %s, %v", cities, err)
		}
	})
}
