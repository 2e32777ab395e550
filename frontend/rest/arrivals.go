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
	// slowWarningPeriod is the minimum time between warnings about stalled handshakes. It is long because on the
	// internet, there are always clients that connect and send nothing.
	slowWarningPeriod = 24 * time.Hour
)

// arrivals links the admission of new connections (packages connlimit and handshakes) to the metrics and the log.
type arrivals struct {
	waiting      *atomic.Int64 // connections that are waiting to start their TLS handshake
	isBacklogged func() bool
	// These each count a connection that was closed: because of a connection limit, because it waited too long to start
	// its handshake, or because the client stalled during the handshake.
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
		waiting: waiting, isBacklogged: func() bool { return inFlight() >= admission.Backlog },
		beyondLimit: turnedAway.WithLabelValues("limit").Inc, // connlimit logs these itself
		noTurn:      logged("no_turn", time.Minute, "new connections wait too long for their TLS handshake, and are closed"),
		tooSlow:     logged("too_slow", slowWarningPeriod, "connections that stall in their TLS handshake are closed"),
	}
}

func (a *arrivals) hooks() connlimit.Hooks {
	return connlimit.Hooks{IsCrowded: func() bool { return a.waiting.Load() > 0 }, TurnedAway: a.beyondLimit}
}

// ListenTLS returns a TLS listener to pass to server.Serve. server must come from calling NewServer with h. Unlike
// server.ServeTLS, the listener computes only a few handshakes at a time. The other connections queue, and their time
// in the queue doesn't count towards the timeouts for slow clients.
func (h *Handler) ListenTLS(server *http.Server, inner net.Listener, config *tls.Config) net.Listener {
	config = config.Clone()
	if config.NextProtos == nil {
		config.NextProtos = []string{"h2", "http/1.1"}
	}
	// By default, crypto/tls starts a connection with small records, so that a client can process the first bytes
	// sooner. That would cost a system call for every few kilobytes of the console's scripts, which a browser can't run
	// until it has received them completely.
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
