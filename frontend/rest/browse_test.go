package rest_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/frontend/rest"
	"dems/test/fakecluster"
)

// askManager sends a request as a manager. The headers are names and values in turn.
func askManager(t *testing.T, h http.Handler, method, target, body string, headers ...string) *httptest.ResponseRecorder {
	t.Helper()
	request := httptest.NewRequest(method, "http://127.0.0.1"+target, strings.NewReader(body))
	request.Header.Set("Dems-User", "TORM0001")
	request.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}

	response := httptest.NewRecorder()
	if h.ServeHTTP(response, request); response.Code >= http.StatusBadRequest {
		t.Fatalf("%s %s: %s", method, target, response.Body)
	}
	return response
}

// handlerWithProgramme serves twenty events, for each of which TORC0001 has a ticket.
func handlerWithProgramme(t *testing.T) *rest.Handler {
	fake, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	h := rest.NewHandler(fake, rest.Config{})
	for day := 1; day <= 20; day++ {
		id := fmt.Sprintf("TORM%02d0533", day) // that day of May 2033
		askManager(t, h, http.MethodPut, "/v1/events/seminar/"+id, `{"capacity":5}`)
		askManager(t, h, http.MethodPost, "/v1/customers/TORC0001/bookings", `{"eventType":"seminar","eventID":"`+id+`"}`)
	}
	return h
}

func TestOnlySharedPagesAreCompressed(t *testing.T) {
	h := handlerWithProgramme(t)
	plain := askManager(t, h, http.MethodGet, "/v1/events", "", "Accept-Encoding", "gzip;q=0")
	packed := askManager(t, h, http.MethodGet, "/v1/events", "", "Accept-Encoding", "br, gzip")
	tag := plain.Header().Get("ETag")
	if packed.Header().Get("Content-Encoding") != "gzip" || packed.Header().Get("ETag") != tag ||
		!strings.Contains(plain.Header().Get("Vary"), "Accept-Encoding") {
		t.Fatalf("the headers are %v and %v", plain.Header(), packed.Header())
	}

	reader, err := gzip.NewReader(packed.Body)
	if err != nil {
		t.Fatal(err)
	}
	if body, err := io.ReadAll(reader); err != nil || !bytes.Equal(body, plain.Body.Bytes()) {
		t.Errorf("the compressed page is %s (%v), want %s", body, err, plain.Body)
	}

	again := askManager(t, h, http.MethodGet, "/v1/events", "", "Accept-Encoding", "gzip", "If-None-Match", tag)
	if again.Code != http.StatusNotModified || again.Body.Len() > 0 || again.Header().Get("Content-Encoding") != "" {
		t.Errorf("a revalidation gets %d with %v", again.Code, again.Header())
	}

	// A customer's own bookings are not compressed, although at over 1 KiB they are large enough.
	personal := askManager(t, h, http.MethodGet, "/v1/customers/TORC0001/bookings", "", "Accept-Encoding", "gzip")
	if personal.Header().Get("Content-Encoding") != "" || personal.Body.Len() < 1<<10 {
		t.Errorf("%d bytes of bookings have %v", personal.Body.Len(), personal.Header())
	}
}

// The Dems-Setup header is a hash of the cities, types, zones, settings and feature level. A client asks for it with
// "Prefer: setup".
func TestSetupTagIsSentOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := handlerWithProgramme(t)
		tag := func(headers ...string) string {
			return askManager(t, h, http.MethodGet, "/v1/events", "", headers...).Header().Get("Dems-Setup")
		}

		first := tag("Prefer", "setup")
		if cached, unasked := tag("Prefer", "setup"), tag(); first == "" || cached != first || unasked != "" {
			t.Errorf("the tags are %q, %q and %q, want two equal ones and none", first, cached, unasked)
		}

		for prefer, want := range map[string]bool{
			"setup, wait=5": true, "wait=5,SETUP": true, `Setup=""; a=b`: true, `a="\"", setup ;b`: true,
			"setups": false, "wait=setup": false, "wait; setup": false, `a="b, setup, c"`: false,
		} {
			if got := tag("Prefer", prefer); (got == first) != want {
				t.Errorf("with Prefer: %s, the tag is %q", prefer, got)
			}
		}

		askManager(t, h, http.MethodPut, "/v1/events/seminar/TORM210533", `{"capacity":5}`)
		time.Sleep(time.Second) // longer than the tag is cached (setupAge)
		if later := tag("Prefer", "setup"); later != first {
			t.Errorf("a new event has changed the tag from %q to %q", first, later)
		}
		time.Sleep(time.Second) // lets the timers of the page cache fire before the test ends
	})
}

func TestZonesAreSentToAnonymousCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, err := fakecluster.NewCluster()
		if err != nil {
			t.Fatal(err)
		}
		h := rest.NewHandler(fake, rest.Config{})
		zones := func(user string) string {
			return askManager(t, h, http.MethodGet, "/v1/events", "", "Dems-User", user).Header().Get("Dems-Zones")
		}

		for _, zone := range []string{"America/Toronto", "America/Vancouver"} {
			askManager(t, h, http.MethodPut, "/v1/cities/TOR", `{"zone":"`+zone+`"}`)
			time.Sleep(3 * time.Second) // longer than the zones are cached (zonesAge)
			want := "MTL=America/Toronto, OTW=America/Toronto, TOR=" + zone
			if first, cached, ofUser := zones(""), zones(""), zones("TORC0001"); first != want || cached != want || ofUser != "" {
				t.Errorf("the zones are %q, %q and %q, want %q twice and none", first, cached, ofUser, want)
			}
		}
		time.Sleep(time.Second) // lets the timers of the page cache fire before the test ends
	})
}
