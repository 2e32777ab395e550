package acme

import (
	"context"
	"crypto/x509"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	protocol "github.com/mholt/acmez/v3/acme"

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
		m.recountAfter = 0

		authority.Orders.Store(0)
		for elapsed, pause := time.Duration(0), time.Duration(0); elapsed < time.Hour; elapsed += pause {
			pause = m.nextPause(t.Context(), pause, wantFailure(t, m, "cannot reach this server"))
		}
		if got := authority.Orders.Load() * int64(frontEnds); got != want {
			t.Errorf("%d front ends fail %d times, want %d", frontEnds, got, want)
		}
	}
}

// Each of three front ends that start together finds only itself in the registry at first.
func TestFrontEndsThatStartTogether(t *testing.T) {
	nobody := testport.Address(t)
	authority := pebble.Start(t, pebble.Config{HTTP: nobody, HTTPS: nobody, Lifetime: time.Hour})
	for range 3 {
		config, registered := configFor(t, authority), 1
		config.HasHTTP = true
		config.FrontEnds = func(context.Context) int {
			defer func() { registered = 3 }()
			return registered
		}
		m := open(t, config)
		m.recountAfter = time.Millisecond
		_ = wantFailure(t, m, "cannot reach this server")
	}
	if got := authority.Orders.Load(); got != 3 {
		t.Errorf("three front ends fail %d times, want 3", got)
	}
}

func TestPauseGrowsWithFrontEndsThatStartLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		m := &Manager{transport: &transport{}, config: Config{
			Domains: []string{domain}, Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
			FrontEnds: func(context.Context) int { return min(1+int(time.Since(began)/time.Minute), 3) },
		}}
		pause := m.backOff(t.Context(), 0, protocol.Problem{Type: protocol.ProblemTypeConnection})
		if pause != time.Hour || time.Since(began) != time.Hour {
			t.Errorf("it waits %v and returns %v, want an hour", time.Since(began), pause)
		}
	})
}

// The registry may still list a front end that is long gone.
func TestPort443GetsItsRound(t *testing.T) {
	m, _ := newManager(t, func(c *Config) { c.HasHTTP, c.FrontEnds = true, func(context.Context) int { return 2 } })
	for range tlsRound - 1 {
		_ = wantFailure(t, m, "cannot reach this server")
	}
	must(t, m.maintain(t.Context()))
}

// refusing returns a manager whose CA rejects every request with status 429, the header retryAfter and the body page.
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
