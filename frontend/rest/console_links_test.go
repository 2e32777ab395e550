package rest

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestDamagedLinksLeadToTheConsole(t *testing.T) {
	const (
		site  = "http://localhost/tickets" // a proxy strips this prefix
		event = "#events/seminar/TOR:sky"
	)
	h := http.StripPrefix("/tickets", NewHandler(new(restFake), Config{}))

	for name, test := range map[string]struct{ path, want string }{ // want is empty for a 404
		"escaped #":              {"/%23events/seminar/TOR:sky", "/" + event},
		"all escaped":            {"/%23events%2Fseminar%2FTOR%3Asky", "/" + event},
		"escaped twice":          {"/%2523events%252Fseminar%252FTOR%253Asky", "/" + event},
		"with a query":           {"/%23events/seminar/TOR:sky?lang=fr", "/?lang=fr" + event},
		"after an escaped query": {"/%3Futm_source=news%23events/seminar/TOR:sky", "/" + event},
		"the list of events":     {"/%23events", "/#events"},
		"sign-in":                {"/%2523sign-in%253Dsecret", "/#sign-in=secret"},
		"punctuation":            {"/).", "/"},
		"French quotation mark":  {"/%C2%A0%C2%BB", "/"},
		"parameter without a ?":  {"/&utm_source=news", "/"},
		"two slashes":            {"//", "/"},
		"another host":           {"/%23//example.org", "/#//example.org"},
		"line break":             {"/%23a%0D%0Ab", "/#a%0D%0Ab"},
		"a path of the API":      {"//v1/events", ""},
		"a # in another path":    {"/v1/%23events", ""},
	} {
		request := httptest.NewRequest(http.MethodGet, site+test.path, nil)
		response := httptest.NewRecorder()
		h.ServeHTTP(response, request)

		if test.want == "" {
			if response.Code != http.StatusNotFound {
				t.Errorf("%s: got %d, want 404", name, response.Code)
			}
			continue
		}
		got, err := request.URL.Parse(response.Header().Get("Location"))
		if err != nil || response.Code != http.StatusSeeOther || got.String() != site+test.want {
			t.Errorf("%s: got %d to %s (%v), want 303 to %s", name, response.Code, got, err, site+test.want)
		}
	}
}
