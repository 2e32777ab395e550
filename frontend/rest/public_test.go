package rest

import (
	"fmt"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func withPublicEvents(c *Config) { c.PublicEvents = true }

func TestOnlyEventsAndTypesArePublic(t *testing.T) {
	h, closed := newRESTTest(new(restFake), withTokens, withPublicEvents), newRESTTest(new(restFake), withTokens)
	walk(t, func(name string, _ *route, _ object) {
		stranger := validCalls[name].with(func(c *call) { c.user = "" })
		before, _ := send(t, closed, stranger)

		want := before.StatusCode
		if name == "browseEvents" || name == "getTypes" {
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

// browseFrom returns the status of a stranger's request.
func browseFrom(h *Handler, remote, forwarded string) int {
	request, response := validCalls["browseEvents"].request(), httptest.NewRecorder()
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

			for range publicRate {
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

func TestCountsOfStrangersAreBounded(t *testing.T) {
	public, served := new(publicAccess), 0
	for i := range maxPublicAddresses + 10 {
		if public.count(netip.MustParsePrefix(fmt.Sprintf("2001:db8:%x:%x::/64", i>>16, i&0xffff)), restTime) {
			served++
		}
	}
	if served != maxPublicAddresses || len(public.counts) != served {
		t.Errorf("%d addresses were served, and %d are kept", served, len(public.counts))
	}
}
