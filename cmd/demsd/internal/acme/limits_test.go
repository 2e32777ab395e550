package acme

import (
	"context"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"dems/test/pebble"
	"dems/test/testport"
)

// Each order here is a failed authorization. Let's Encrypt allows an account five in an hour.
func TestFailuresOfAnHour(t *testing.T) {
	nobody := testport.Address(t)
	authority := pebble.Start(t, pebble.Config{HTTP: nobody, HTTPS: nobody, Lifetime: time.Hour})
	for frontEnds, want := range map[int]int64{1: 4, 2: 4, 3: 3, 5: 5} {
		config := configFor(t, authority)
		config.HasHTTP, config.FrontEnds = true, func(context.Context) int { return frontEnds }
		m := open(t, config)

		authority.Orders.Store(0)
		for elapsed, pause := time.Duration(0), time.Duration(0); elapsed < time.Hour; elapsed += pause {
			pause = m.nextPause(t.Context(), pause, wantFailure(t, m, "does not find this server"))
		}
		if got := authority.Orders.Load() * int64(frontEnds); got != want {
			t.Errorf("%d front ends fail %d times, want %d", frontEnds, got, want)
		}
	}
}

// The registry may still list a front end that is long gone.
func TestPort443GetsItsRound(t *testing.T) {
	m, _ := newManager(t, func(c *Config) { c.HasHTTP, c.FrontEnds = true, func(context.Context) int { return 2 } })
	for range tlsRound - 1 {
		_ = wantFailure(t, m, "does not find this server")
	}
	must(t, m.maintain(t.Context()))
}

// refusing returns a manager whose authority refuses everything.
func refusing(t *testing.T, retryAfter, page string) *Manager {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(http.StatusTooManyRequests)
		_, _ = io.WriteString(w, page)
	}))
	t.Cleanup(server.Close)
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	return open(t, configFor(t, &pebble.Authority{Directory: server.URL, Roots: roots}))
}

func TestRetryAfter(t *testing.T) {
	for header, want := range map[string]time.Duration{
		"86400": 24 * time.Hour, time.Now().Add(3 * time.Hour).UTC().Format(http.TimeFormat): 3 * time.Hour,
		"999999999": longestRetryAfter, "soon": 0,
	} {
		m := refusing(t, header, "")
		if got := m.nextPause(t.Context(), 0, wantFailure(t, m, "429")); got.Round(time.Hour) != want {
			t.Errorf("after %q it waits %v, want %v", header, got, want)
		}
	}
}

func TestPageOfTheAuthorityIsCut(t *testing.T) {
	m := refusing(t, "", strings.Repeat("<p>Zugriff \xfcberlastet\x1b[2J</p>\r\n", 7000))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { m.Run(ctx); close(ended) }()
	for m.problem.Load() == nil {
		time.Sleep(time.Millisecond)
	}
	cancel()
	<-ended

	text := m.Problem().Error()
	if !utf8.ValidString(text) || strings.ContainsAny(text, "\r\n\x1b") || len(text) > maxErrorBytes || !strings.Contains(text, "Zugriff") {
		t.Errorf("the problem is %q", text)
	}
}
