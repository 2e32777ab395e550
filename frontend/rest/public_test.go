package rest

import (
	"fmt"
	"log/slog"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/frontend/rest/internal/admission"
)

func withPublicEvents(c *Config) { c.PublicEvents = true }

func TestOnlyBrowsingIsPublic(t *testing.T) {
	h, closed := newRESTTest(new(restFake), withTokens, withPublicEvents), newRESTTest(new(restFake), withTokens)
	walk(t, func(name string, _ *route, _ object) {
		stranger := validCalls[name].with(func(c *call) { c.user = "" })
		before, _ := send(t, closed, stranger)

		want := before.StatusCode
		if slices.Contains([]string{"browseEvents", "getTypes", "listPlans", "getPlan", "getPlaces"}, name) {
			want = 200
			expectStatus(t, h, stranger.bearing("expired"), 401)
		}
		expectStatus(t, h, stranger, want)
	})
}

func TestStrangersLearnThatEventsArePublic(t *testing.T) {
	const want = `{"authentication":"token","publicEvents":true,"cities":[{"city":"MTL","name":"Montreal"},`

	_, body := send(t, newRESTTest(new(restFake), withTokens, withPublicEvents), validCalls["getIdentity"])
	if !strings.HasPrefix(body, want) {
		t.Errorf("the identity is %s", body)
	}
}

var searches atomic.Int64

// browseFrom sends an anonymous search with a query that hasn't been used before, and returns the status.
func browseFrom(h *Handler, remote, forwarded string) int {
	return askFrom(h, fmt.Sprint("/v1/events?limit=", 1+searches.Add(1)%1000), remote, forwarded)
}

func askFrom(h *Handler, target, remote, forwarded string) int {
	request, response := call{method: "GET", target: target}.request(), httptest.NewRecorder()
	request.RemoteAddr = remote
	request.Header.Set("X-Forwarded-For", forwarded)
	h.ServeHTTP(response, request)
	return response.Code
}

func TestRateOfStrangers(t *testing.T) {
	type origin struct{ remote, forwarded string }
	for name, test := range map[string]struct {
		behindProxy        bool
		first, same, other origin
	}{
		"IPv4": {false, origin{"192.0.2.1:1", ""}, origin{"[::ffff:192.0.2.1]:2", "192.0.2.9"}, origin{"192.0.2.2:1", ""}},
		"IPv6": {false, origin{"[2001:db8::1]:1", ""}, origin{"[2001:db8::2]:1", ""}, origin{"[2001:db8:1::1]:1", ""}},
		"proxy": {true, origin{"192.0.2.1:1", "192.0.2.7"}, origin{"192.0.2.1:1", "192.0.2.9, 192.0.2.7:80"},
			origin{"192.0.2.1:1", "192.0.2.7, 192.0.2.8"}},
		"proxy on this machine": {false, origin{"127.0.0.1:1", "192.0.2.7"}, origin{"[::1]:2", "192.0.2.9, 192.0.2.7"},
			origin{"127.0.0.1:1", "192.0.2.8"}},
		"silent proxy": {true, origin{"192.0.2.1:1", ""}, origin{"192.0.2.1:2", "unknown"}, origin{"192.0.2.2:1", ""}},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newRESTTest(new(restFake), withTokens, withPublicEvents, func(c *Config) { c.SharedAddress = test.behindProxy })
			expect := func(want int, from origin) {
				t.Helper()
				if got := browseFrom(h, from.remote, from.forwarded); got != want {
					t.Fatalf("%s: %v gets %d, want %d", name, from, got, want)
				}
			}

			for range admission.Limits[admission.PublicRate].One {
				expect(200, test.first)
			}
			expect(429, test.same)
			expect(200, test.other)
			expectStatus(t, h, validCalls["browseEvents"].bearing("customer-token"), 200)

			time.Sleep(time.Second)
			expect(200, test.first)
		})
	}
}

// Visitors behind one address request the same pages. The address still has a limit, which doesn't affect other
// addresses.
func TestVisitorsBehindOneAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRESTTest(new(restFake), withTokens, withPublicEvents)
		for visitor := range 500 {
			for _, name := range []string{"browseEvents", "getTypes", "getPlan", "getPlaces"} {
				if got := askFrom(h, validCalls[name].target, fmt.Sprint("192.0.2.1:", 1+visitor), ""); got != 200 {
					t.Fatalf("visitor %d gets %d for %s", visitor, got, name)
				}
			}
		}

		time.Sleep(time.Second)
		places := validCalls["getPlaces"].target
		for range admission.Limits[admission.PublicPolls].One {
			askFrom(h, places, "192.0.2.1:1", "")
		}
		if own, other := askFrom(h, places, "192.0.2.1:1", ""), askFrom(h, places, "192.0.2.2:1", ""); own != 429 || other != 200 {
			t.Errorf("beyond its limit the address gets %d, and another one %d", own, other)
		}
	})
}

func TestLogSaysWhatAProxyHasToSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		h := newRESTTest(new(restFake), withTokens, withPublicEvents, func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})

		for range admission.Limits[admission.PublicRate].One + 2 {
			browseFrom(h, "127.0.0.1:1", "192.0.2.7")
		}
		if log.Len() > 0 {
			t.Errorf("a visitor whom the proxy names is logged: %s", &log)
		}

		time.Sleep(time.Second)
		for range admission.Limits[admission.PublicRate].One + 2 {
			browseFrom(h, "127.0.0.1:1", "")
		}
		if text := log.String(); strings.Count(text, "X-Forwarded-For") != 1 || !strings.Contains(text, "--plain-http") {
			t.Errorf("the log has: %s", text)
		}
	})
}

func TestPublicPagesCanBeCached(t *testing.T) {
	for _, name := range []string{"browseEvents", "getTypes"} {
		h := newRESTTest(new(restFake), withTokens, withPublicEvents)
		stranger := validCalls[name].with(func(c *call) { c.user = "" })

		first, _ := send(t, h, stranger)
		tag := first.Header.Get("ETag")
		if first.Header.Get("Cache-Control") != "public, max-age=1" || !strings.Contains(first.Header.Get("Vary"), "Authorization") {
			t.Errorf("%s: %v", name, first.Header)
		}

		strong, compressed := strings.TrimPrefix(tag, "W/"), strings.TrimSuffix(tag, `"`)+`-gzip"`
		for sent, want := range map[string]int{tag: 304, strong: 304, compressed: 304, `"1", ` + tag: 304, `W/"1"`: 200} {
			again, body := send(t, h, stranger.with(func(c *call) { c.headers = []string{"If-None-Match", sent} }))
			if again.StatusCode != want || (body == "") != (want == 304) || again.Header.Get("ETag") != tag {
				t.Errorf("%s with %s: %d %v %s", name, sent, again.StatusCode, again.Header, body)
			}
		}

		if known, _ := send(t, h, validCalls[name].bearing("customer-token")); known.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s with a token: %v", name, known.Header)
		}
	}
}
