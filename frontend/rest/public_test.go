package rest

import (
	"fmt"
	"log/slog"
	"net/http/httptest"
	"net/netip"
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
	h, private := newRESTTest(new(restFake), withTokens, withPublicEvents), newRESTTest(new(restFake), withTokens)
	forEachRoute(t, func(name string, _ *route, _ object) {
		anonymous := validCalls[name].with(func(c *call) { c.user = "" })
		before, _ := send(t, private, anonymous)

		want := before.StatusCode
		if slices.Contains([]string{"browseEvents", "getTypes", "listPlans", "getPlan", "getPlaces"}, name) {
			want = 200
			expectStatus(t, h, anonymous.withBearer("expired"), 401)
		}
		expectStatus(t, h, anonymous, want)
	})
}

func TestAnonymousCallersLearnThatEventsArePublic(t *testing.T) {
	const want = `{"authentication":"token","publicEvents":true,"cities":[{"city":"MTL","name":"Montreal"},`

	_, body := send(t, newRESTTest(new(restFake), withTokens, withPublicEvents), validCalls["getIdentity"])
	if !strings.HasPrefix(body, want) {
		t.Errorf("the identity is %s", body)
	}
}

var searches atomic.Int64

// browseFrom sends an anonymous search with a query that hasn't been used before, and returns the status.
func browseFrom(h *Handler, remote, forwarded string) int {
	return askFrom(h, fmt.Sprint("/v1/events?limit=", 1+searches.Add(1)%1000), remote, forwarded) // limit can be 1 to 1000
}

func askFrom(h *Handler, target, remote, forwarded string) int {
	request, response := call{method: "GET", target: target}.request(), httptest.NewRecorder()
	request.RemoteAddr = remote
	request.Header.Set("X-Forwarded-For", forwarded)
	h.ServeHTTP(response, request)
	return response.Code
}

// The rate is limited per IPv4 address or IPv6 /64 network. Behind a proxy, or from loopback, the last address in
// X-Forwarded-For counts, if it has one.
func TestRateLimitOfAnonymousCallers(t *testing.T) {
	type origin struct{ remote, forwarded string }
	for name, test := range map[string]struct {
		behindProxy        bool
		first, same, other origin // same shares the limit of first, and other doesn't
	}{
		"IPv4": {
			first: origin{"192.0.2.1:1", ""},
			same:  origin{"[::ffff:192.0.2.1]:2", "192.0.2.9"},
			other: origin{"192.0.2.2:1", ""},
		},
		"IPv6": {
			first: origin{"[2001:db8::1]:1", ""},
			same:  origin{"[2001:db8::2]:1", ""},
			other: origin{"[2001:db8:1::1]:1", ""},
		},
		"proxy": {
			behindProxy: true,
			first:       origin{"10.0.0.1:1", "192.0.2.7"},
			same:        origin{"[fd00::1]:1", "192.0.2.9, 192.0.2.7:80"},
			other:       origin{"10.0.0.1:1", "192.0.2.7, 192.0.2.8"},
		},
		"a visitor who bypasses the proxy": {
			behindProxy: true,
			first:       origin{"192.0.2.1:1", "192.0.2.7"},
			same:        origin{"192.0.2.1:1", "192.0.2.8"},
			other:       origin{"192.0.2.2:1", "192.0.2.7"},
		},
		"a private address without a proxy": {
			first: origin{"10.0.0.1:1", "192.0.2.7"},
			same:  origin{"10.0.0.1:1", "192.0.2.8"},
			other: origin{"10.0.0.2:1", "192.0.2.7"},
		},
		"named proxy": {
			first: origin{"198.51.100.1:1", "192.0.2.7"},
			same:  origin{"[::ffff:198.51.100.2]:1", "192.0.2.7"},
			other: origin{"198.51.100.1:1", "192.0.2.8"},
		},
		"proxy on this machine": {
			first: origin{"127.0.0.1:1", "192.0.2.7"},
			same:  origin{"[::1]:2", "192.0.2.9, 192.0.2.7"},
			other: origin{"127.0.0.1:1", "192.0.2.8"},
		},
		"silent proxy": {
			behindProxy: true,
			first:       origin{"10.0.0.1:1", ""},
			same:        origin{"10.0.0.1:2", "unknown"},
			other:       origin{"10.0.0.2:1", ""},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newRESTTest(new(restFake), withTokens, withPublicEvents, func(c *Config) {
				c.SharedAddress = test.behindProxy
				c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24")}
			})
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
			expectStatus(t, h, validCalls["browseEvents"].withBearer("customer-token"), 200)

			time.Sleep(time.Second) // the limits are per second
			expect(200, test.first)
		})
	}
}

// A request that a cache has forwarded is spared a rejection in a rush, so a visitor must not be able to claim that.
func TestOnlyATrustedProxyCanSayThatItHasForwardedARequest(t *testing.T) {
	h := newRESTTest(new(restFake), func(c *Config) { c.SharedAddress = true })
	for remote, want := range map[string]bool{"10.0.0.1:1": true, "192.0.2.1:1": false} {
		for _, header := range []string{"Via", "X-Forwarded-For"} {
			request := validCalls["browseEvents"].request()
			request.RemoteAddr = remote
			request.Header.Set(header, "192.0.2.7")
			if got := h.public.isProxied(request); got != want {
				t.Errorf("%s from %s is believed: %t, want %t", header, remote, got, want)
			}
		}
	}
}

// Visitors behind one address request the same pages. The address still has a limit, which doesn't affect other
// addresses.
func TestVisitorsBehindOneAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRESTTest(new(restFake), withTokens, withPublicEvents)
		for visitor := range 500 { // with four requests each, exactly the 2,000 of admission.PublicPolls
			for _, name := range []string{"browseEvents", "getTypes", "getPlan", "getPlaces"} {
				if got := askFrom(h, validCalls[name].target, fmt.Sprint("192.0.2.1:", 1+visitor), ""); got != 200 {
					t.Fatalf("visitor %d gets %d for %s", visitor, got, name)
				}
			}
		}

		time.Sleep(time.Second) // the limits are per second
		places := validCalls["getPlaces"].target
		for range admission.Limits[admission.PublicPolls].One {
			askFrom(h, places, "192.0.2.1:1", "")
		}
		if own, other := askFrom(h, places, "192.0.2.1:1", ""), askFrom(h, places, "192.0.2.2:1", ""); own != 429 || other != 200 {
			t.Errorf("beyond its limit the address gets %d, and another one %d", own, other)
		}
	})
}

// Each loop sends two requests beyond the rate limit. That is logged only if the proxy doesn't send X-Forwarded-For, and
// only once.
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

		time.Sleep(time.Second) // the limits are per second
		for range admission.Limits[admission.PublicRate].One + 2 {
			browseFrom(h, "127.0.0.1:1", "")
		}
		if text := log.String(); strings.Count(text, "X-Forwarded-For") != 1 || !strings.Contains(text, "--trusted-proxies") {
			t.Errorf("the log has: %s", text)
		}
	})
}

// ProxyHops counts from the end of X-Forwarded-For. With 1, all visitors seem to have the balancer's address.
func TestBalancerThatAppendsItsOwnAddress(t *testing.T) {
	for hops, sharesLimit := range map[int]bool{1: true, 2: false} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			h := newRESTTest(new(restFake), withTokens, withPublicEvents, func(c *Config) {
				c.Logger = slog.New(slog.NewTextHandler(&log, nil))
				c.ProxyHops = hops
			})

			const forged, balancer = "203.0.113.9", "198.51.100.1"
			var last int
			for visitor := range admission.Limits[admission.PublicRate].One + 2 {
				last = browseFrom(h, "127.0.0.1:1", fmt.Sprintf("%s, 192.0.2.%d, %s", forged, visitor, balancer))
			}
			if (last == 429) != sharesLimit || strings.Contains(log.String(), "--proxy-hops") != sharesLimit {
				t.Errorf("with %d hops, the last visitor gets %d, and the log has %q", hops, last, &log)
			}
		})
	}
}

func TestPublicPagesCanBeCached(t *testing.T) {
	for _, name := range []string{"browseEvents", "getTypes"} {
		h := newRESTTest(new(restFake), withTokens, withPublicEvents)
		anonymous := validCalls[name].with(func(c *call) { c.user = "" })

		first, _ := send(t, h, anonymous)
		tag := first.Header.Get("ETag")
		if first.Header.Get("Cache-Control") != "public, max-age=1" || !strings.Contains(first.Header.Get("Vary"), "Authorization") {
			t.Errorf("%s: %v", name, first.Header)
		}

		// Proxies rewrite an ETag in these two ways.
		strong, compressed := strings.TrimPrefix(tag, "W/"), strings.TrimSuffix(tag, `"`)+`-gzip"`
		for sent, want := range map[string]int{tag: 304, strong: 304, compressed: 304, `"1", ` + tag: 304, `W/"1"`: 200} {
			again, body := send(t, h, anonymous.with(func(c *call) { c.headers = []string{"If-None-Match", sent} }))
			if again.StatusCode != want || (body == "") != (want == 304) || again.Header.Get("ETag") != tag {
				t.Errorf("%s with %s: %d %v %s", name, sent, again.StatusCode, again.Header, body)
			}
		}

		if known, _ := send(t, h, validCalls[name].withBearer("customer-token")); known.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s with a token: %v", name, known.Header)
		}
	}
}
