package rest

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/handshakes"
	"dems/internal/network/connlimit"
)

const (
	// backlog is from how many requests in progress on new connections are held back. So many fill the batches, and
	// more would only make each order and scan wait longer. It is more than one customer or address may have.
	backlog = 640
	// slowWarningPeriod is long, because on the internet somebody is always connecting without a word.
	slowWarningPeriod = 24 * time.Hour
)

// arrivals admits new connections, and counts those that it turns away.
type arrivals struct {
	waiting                      *atomic.Int64 // for their turn
	isBacklogged                 func() bool
	beyondLimit, noTurn, tooSlow func()
}

// newArrivals registers the metrics; inFlight returns how many requests are in progress.
func newArrivals(config Config, inFlight func() float64) *arrivals {
	waiting := new(atomic.Int64)
	with := promauto.With(config.Registry)
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dems_frontend_handshakes_waiting", Help: "Number of new connections that are waiting for their TLS handshake.",
	}, func() float64 { return float64(waiting.Load()) })
	turnedAway := with.NewCounterVec(prometheus.CounterOpts{
		Name: "dems_frontend_connections_turned_away_total",
		Help: "Number of new connections that the front end rejected, by reason.",
	}, []string{"reason"})

	warnings := &connlimit.Warnings{Logger: config.Logger}
	logged := func(reason string, period time.Duration, message string) func() {
		count := turnedAway.WithLabelValues(reason)
		return func() {
			count.Inc()
			warnings.Log(period, message)
		}
	}
	return &arrivals{
		waiting: waiting, isBacklogged: func() bool { return inFlight() >= backlog },
		beyondLimit: turnedAway.WithLabelValues("limit").Inc, // connlimit logs those
		noTurn:      logged("no_turn", time.Minute, "new connections wait too long for their TLS handshake, and are closed"),
		tooSlow:     logged("too_slow", slowWarningPeriod, "connections that stall in their TLS handshake are closed"),
	}
}

func (a *arrivals) hooks() connlimit.Hooks {
	return connlimit.Hooks{IsCrowded: func() bool { return a.waiting.Load() > 0 }, TurnedAway: a.beyondLimit}
}

// ListenTLS returns a listener with TLS for server.Serve, where server is from NewServer for this handler. Unlike with
// server.ServeTLS, handshakes take turns, and the wait for a turn counts against no timeout.
func (h *Handler) ListenTLS(server *http.Server, inner net.Listener, config *tls.Config) net.Listener {
	config = config.Clone()
	if config.NextProtos == nil {
		config.NextProtos = []string{"h2", "http/1.1"}
	}
	// Small records at the start of a connection would cost a system call for every few kilobytes of the console's
	// scripts, which a browser cannot run before it has all of them anyway.
	config.DynamicRecordSizingDisabled = true

	row, a := admission.Limits[admission.Handshakes], h.arrivals
	listener, err := handshakes.Listen(inner, handshakes.Config{
		TLS: config, Turns: row.All, Patience: row.Patience, Waiting: a.waiting, IsBacklogged: a.isBacklogged,
		Timeout: headerTimeout, Note: server.ConnState, NoTurn: a.noTurn, TooSlow: a.tooSlow, Logger: h.config.Logger,
	})
	if err != nil {
		h.config.Logger.Error("TLS handshakes cannot be queued, so a burst of connections delays all clients", "error", err)
		return tls.NewListener(inner, config)
	}
	return listener
}
